// A lane moves about as fast as its queue gets room, and a queue that stays full costs the link little.
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { Net } from './sites.ts';

t.setTimeout(600_000);

const queue = '/queue/orders';

interface Situation {
  readonly topics: number;
  readonly maxMessages: number;
  readonly delayMs: number;
  readonly backlog: number;
}

/** A branch with a backlog for a small collecting queue at the hub. The link has the pauses of the product. */
function startBacklog({ topics, maxMessages, delayMs, backlog }: Situation) {
  const net = new Net('hub', 'branch');
  const hub = net.at('hub');
  const counts = { sent: 0, transfers: 0, done: 0 };
  net.link('branch', 'hub', { refusalPause: { ms: 1000, msMax: 60_000 }, inFlightMax: 4000 });
  for (const site of net.sites.values()) {
    Object.assign(site.options, { checksInvariants: false });
    site.replace();
  }
  hub.policies.set(queue, { maxMessages, whenFull: 'reject', rejectsTopics: true });
  hub.collectors = [{ queue, topic: '/topic/order.>', selector: '' }];
  net.run();
  hub.broker.master!.handlePolicyChange();
  hub.subscribe('hoarder', queue);
  net.run();
  net.lines.set('branch-hub', { delayMs, bytesPerSecond: Infinity });
  net.tamper = (_, message) => {
    if (message.type === 'handOver') counts.transfers++;
    return [message];
  };
  const publish = (): void => net.at('branch').publish(`/topic/order.${counts.sent % topics}`, String(counts.sent++));
  for (let i = 0; i < backlog; i++) publish();

  /** Runs for that time, with these rates of the producer and the worker. An idle worker saves up no time. */
  const run = (seconds: number, sendsPerSecond: number, jobsPerSecond: number): void => {
    const dueIn = (step: number, rate: number): number =>
      Math.floor(((step + 1) * rate) / 100) - Math.floor((step * rate) / 100);
    for (let step = 0; step < seconds * 100; step++) {
      for (let i = 0; i < dueIn(step, sendsPerSecond); i++) publish();
      const tags = hub.tags.slice(counts.done, counts.done + dueIn(step, jobsPerSecond));
      counts.done += tags.length;
      if (tags.length > 0)
        hub.ask({ type: 'settle', session: 'hoarder', settlement: { subscription: 1, outcome: 'ack', tags } });
      net.run(10);
    }
  };
  const isInOrder = (): boolean => hub.given.every((line, i) => line === `hoarder ${i}`);
  return { counts, run, isInOrder };
}

for (const topics of [1, 500])
  t.test(`the backlog of ${topics} topics drains in order while its producer goes on`, async () => {
    const rates = fc.integer({ min: 600, max: 3000 });
    const property = fc.property(fc.nat(2), fc.integer({ min: 100, max: 150 }), rates, (delay, maxMessages, rate) => {
      const { counts, run, isInOrder } = startBacklog({ topics, maxMessages, delayMs: 10 * delay, backlog: 1000 });
      run(10, 200, rate);
      return counts.sent - counts.done < 100 && isInOrder();
    });
    await fc.assert(property, { numRuns: isShortRun ? 1 : 20, endOnFailure: true });
  });

const small = { topics: 20, maxMessages: 100, delayMs: 10, backlog: 500 };

t.test('a queue that stays full gets one message after each pause, and the pauses double', (t) => {
  const { counts, run } = startBacklog(small);
  run(0.5, 0, 0);
  counts.transfers = 0;
  run(35, 0, 0);
  t.equal(counts.transfers, 5);
  t.end();
});

t.test('a slow worker always has work, and its queue does not make the link hurry', (t) => {
  const { counts, run } = startBacklog(small);
  run(0.5, 0, 0);
  counts.transfers = 0;
  run(15, 0, 20);
  t.equal(counts.done, 300);
  t.ok(counts.transfers < 2 * counts.done, `${counts.transfers} transfers`);
  t.end();
});
