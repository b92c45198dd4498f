import { SimRandom } from '@lockstep/testkit';

import { Swarm } from '../draw/swarm.ts';
import { userEntry } from '../run.ts';
import type { FrameStep, Headers, Run, Step } from '../run.ts';

/** Most of what a subscription can leave behind. The swarm adds headers from the tables. */
const kinds: readonly Headers[] = [
  {},
  {},
  { durable: 'true', 'auto-delete': 'false' },
  { durable: 'true', 'auto-delete': 'false', selector: 'priority < 5' },
  { 'activemq.subscriptionName': 'd' },
  { 'activemq.subscriptionName': 'd', selector: 'priority > 4' },
  { 'x-queue-name': 'named', durable: 'true', 'auto-delete': 'false' },
  { exclusive: 'true' },
  { browser: 'true' },
];

/** A burst takes less time than single frames, so no header may start a timer, as for the end of an auto-delete queue. */
const timed =
  /expir|ttl|delay|deliver[y-]|schedul|timeout|max-age|timestamp|reply-to|^ack$|prefetch|window|auto-delete|x-queue-name|max-length/i;
const forms = [
  'queue',
  'qualified',
  'qualified topic',
  'bare',
  'built-in exchange',
  'pattern',
  'composite',
  'virtual topic',
];

/** One client at `rome`, whose frames concern the same few subscriptions. `checkOrder` repeats them at `paris`. */
export function drawOrderRun(seed: number): Run {
  const random = new SimRandom(`order ${seed}`);
  const swarm = new Swarm(random, ['topic', ...[random.pick(forms), random.pick(forms)].slice(random.below(3))]);
  const extras = (command: string): Headers =>
    Object.fromEntries(
      Object.entries(random.chance(0.3) ? swarm.headers(command) : {}).filter(
        ([name, value]) => !timed.test(name) && !/\{|timestamp/.test(value) && name !== 'transaction',
      ),
    );
  const subscriptions = Array.from({ length: random.pick([1, 2, 4]) }, (): Headers => {
    const [id, drawn] = [String(random.below(2)), swarm.destination('SUBSCRIBE')];
    // Replaces a pattern for the queues of a virtual topic by one name. A pattern binds such a queue only when it
    // reaches the queue, which is some time after the queue's first message.
    const destination = drawn.replace(/^\/queue\/Consumer\..*>$/, '/queue/Consumer.x.VirtualTopic.orders');
    // Without ACKs, deliveries change no queue.
    return { ...extras('SUBSCRIBE'), ...random.pick(kinds), id, destination, ack: 'client-individual' };
  });
  const steps: Step[] = [];
  const add = (command: FrameStep['command'], headers: Headers): void =>
    void steps.push({ kind: 'frame', client: 'ann1', command, headers });
  const open = new Map<string | undefined, Headers>();
  while (steps.length < 60) {
    const wanted = random.pick(subscriptions);
    const { id, destination } = wanted;
    const choice = random.below(10);
    if (choice === 0) steps.push({ kind: 'wait', ms: 100 });
    else if (choice <= 4) {
      const to = random.chance(0.6) && !/[*>#]/.test(destination!) ? destination! : swarm.destination('SEND');
      const transaction = random.chance(0.15) && { transaction: 't' };
      if (transaction) add('BEGIN', transaction);
      add('SEND', { priority: random.pick(['1', '9']), ...extras('SEND'), destination: to, ...transaction });
      if (transaction) add('COMMIT', transaction);
    } else if (open.has(id)) {
      add('UNSUBSCRIBE', random.chance(0.5) ? open.get(id)! : { id: id! });
      open.delete(id);
    } else {
      add('SUBSCRIBE', wanted);
      open.set(id, wanted);
    }
  }
  // With users, a node catches up with the master before each durable request, which hides some bugs.
  const hasUsers = random.chance(0.5);
  const settings = hasUsers ? { users: [userEntry('ann')] } : {};
  return {
    seed,
    law: 'order',
    nodes: random.pick([1, 1, 3]),
    ...(!hasUsers && { isOpen: true }),
    file: {},
    settings: { paris: settings, rome: settings },
    clients: {
      ann1: {
        user: 'ann',
        broker: 'rome',
        node: random.below(3),
        headers: random.chance(0.6) ? { 'client-id': 'one' } : {},
      },
    },
    steps,
  };
}
