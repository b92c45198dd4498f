import t from 'tap';
import { Broker, noAttributes } from '../src/index.ts';
import type { BrokerEffect, MasterMessage, MessageAttributes, NodeMessage, Request } from '../src/index.ts';
import {
  Bench,
  deliveries,
  everywhere,
  newMessage,
  replies,
  send,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';
const deadLetters = '/queue/DLQ.q';

/** With `persistent:false`. */
function sendTransient(body: string, more: Partial<MessageAttributes> = {}): UnsentRequest {
  return send('p', queue, body, { persistence: 'no', ...more });
}

function depths({ broker }: Bench): Record<string, number> {
  return Object.fromEntries(broker.status.queues().flatMap(({ name, depth }) => (depth > 0 ? [[name, depth]] : [])));
}

t.test('non-persistent messages keep their places among persistent ones, also under the next master', async (t) => {
  const bench = new Bench();
  bench.do(sendTransient('1'), send('p', queue, '2'), sendTransient('3'), sendTransient('urgent', { priority: 9 }));
  bench.changeMaster();
  t.same(deliveries(bench.do(subscribe('c', 1, queue))), ['c/1 urgent', 'c/1 1', 'c/1 2', 'c/1 3']);
});

t.test('the ACK of a non-persistent message is answered when the log has it', async (t) => {
  const bench = new Bench();
  const held = bench.do(subscribe('c', 1, queue), sendTransient('m'));
  t.same(replies(bench.ask(settle('c', 1, 'ack', tags(held)))), []);
  t.same(replies(bench.rest()), ['c']);
  t.same(depths(bench), {});
});

t.test('the index limits small non-persistent messages', async (t) => {
  const bench = new Bench({ indexBytesMax: 4096 });
  const answers = Array.from({ length: 200 }, () => replies(bench.do(sendTransient(''))).join());
  t.equal(answers.indexOf('p store-full'), depths(bench)[queue]);
});

t.test('a non-persistent message is dropped where another becomes a dead letter', async (t) => {
  for (const outcome of ['requeue', 'dead-letter'] as const) {
    const bench = new Bench(everywhere({ maxDeliveries: 1, deadLetterQueue: deadLetters }));
    const held = bench.do(subscribe('c', 1, queue), sendTransient('dropped'), send('p', queue, 'kept'));
    bench.do(settle('c', 1, outcome, tags(held)));
    t.same(depths(bench), { [deadLetters]: 1 }, outcome);
  }
  const expiring = new Bench(everywhere({ expired: 'dead-letter', deadLetterQueue: deadLetters }));
  const expiresAtMs = expiring.now + 100;
  expiring.do(sendTransient('dropped', { expiresAtMs }), send('p', queue, 'kept', { expiresAtMs }));
  expiring.now += 2000;
  expiring.rest();
  t.same(depths(expiring), { [deadLetters]: 1 }, 'expired');
  const policy = everywhere({ messagesMax: 2, whenFull: 'dead-letter', deadLetterQueue: deadLetters });
  const full = new Bench({ ...policy, hasQueueLimits: () => true });
  full.do(sendTransient('dropped'), send('p', queue, 'kept'), sendTransient('3'), sendTransient('4'));
  t.same(depths(full), { [queue]: 2, [deadLetters]: 1 }, 'queue full');
});

t.test('a snapshot keeps which messages are non-persistent', async (t) => {
  const bench = new Bench();
  bench.do(sendTransient('a'), send('p', queue, 'b'));
  const restored = new Broker(bench.options);
  const restore = restored.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  const { list } = restored.replica.state.queues.get(queue)!;
  const found = [];
  for (let from = 0; list.findFrom(from); from = list.position + 1)
    found.push([list.found.isNonPersistent, list.count]);
  t.same(found, [
    [true, 0],
    [false, 0],
  ]);
});

const fromEarlierVersion = {
  number: 1,
  stored: 0,
  destination: queue,
  timestampMs: 1000,
  message: { ...newMessage('old'), attributes: { ...noAttributes, persistence: 'no' } },
} as const;

t.test('a master stores the queue messages that a node of an earlier version publishes', async (t) => {
  const bench = new Bench({ featureLevel: () => 2 });
  const { edge } = bench.broker;
  const master = bench.broker.master!;
  const exchange = (...messages: NodeMessage[]): readonly MasterMessage[] => {
    for (const message of messages) master.handleNodeMessage(bench.options.node, message);
    master.flush(true);
    return master.takeMessages().get(bench.options.node) ?? [];
  };
  edge.attach([]);
  const answers = exchange(...edge.takeMessages());
  t.match(answers.at(-1), { type: 'memory', isFull: true }, 'it asks the node to use the log');
  for (const message of answers) edge.handleMasterMessage(message, []);
  const publish = { type: 'publish', from: 1, sender: '', ...fromEarlierVersion } as const;
  t.same(exchange(publish, publish, { type: 'skip', number: 2 }), [{ type: 'published', number: 2, refusal: null }]);
  t.same(deliveries(bench.do(subscribe('c', 1, queue))), ['c/1 old']);
});

t.test('a node delivers and settles the messages in the memory of a master of an earlier version', async (t) => {
  const bench = new Bench();
  const { edge } = bench.broker;
  const stored = tags(bench.do(subscribe('c', 1, queue), send('p', queue, 'stored')));
  const effects: BrokerEffect[] = [];
  for (const position of [-0.5, -0.25]) {
    const delivery = { type: 'deliverFromMemory', consumer: 1, position, counts: 2, epoch: 7 } as const;
    edge.handleMasterMessage({ ...delivery, ...fromEarlierVersion }, effects);
  }
  t.match(effects, [{ type: 'deliver', tag: -0.5, message: { volatileId: 'v7-1' } }, { tag: -0.25 }]);
  edge.handle({ token: 99, ...settle('c', 1, 'ack', [-0.5]) } as Request, []);
  t.match(edge.takeMessages(), [{ type: 'settleInMemory', consumer: 1, outcome: 'ack', positions: [-0.5] }]);
  edge.attach([]);
  t.match(edge.takeMessages(), [{ type: 'attach', consumers: [{ held: stored, heldInMemory: [-0.25] }] }]);
});
