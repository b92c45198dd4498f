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

const level4 = { featureLevel: () => 4 };

t.test('a non-persistent SEND is answered once, before the log has applied it', async (t) => {
  const bench = new Bench(level4);
  t.same(replies(bench.ask(sendTransient('a'), sendTransient('b'))), ['p', 'p']);
  t.same(replies(bench.rest()), []);
  t.same(depths(bench), { [queue]: 2 });
  t.same(replies(bench.ask(sendTransient('c', { duplicateId: 'c' }))), [], 'unless it has a duplicate id');
  t.same(replies(new Bench({ featureLevel: () => 3 }).ask(sendTransient('d'))), [], 'or the master may be older');
});

t.test('the messages of a producer that is ahead of the log wait for each other', async (t) => {
  const bench = new Bench(level4);
  const waitMsOf = (request: UnsentRequest): number => {
    bench.ask(request);
    return bench.log.lastWaitMs;
  };
  const waitMsAtRest = (): number => {
    bench.rest();
    return waitMsOf(sendTransient('m'));
  };
  t.same([waitMsOf(sendTransient('a')), waitMsOf(sendTransient('b'))], [0, 2]);
  t.equal(waitMsOf(send('other', queue, 'c')), 0, 'those of other producers do not wait');
  t.same([waitMsAtRest(), waitMsAtRest(), waitMsAtRest()], [2, 2, 0], 'it ends when the log keeps up');
  const later = Array.from({ length: 512 }, waitMsAtRest);
  t.equal(later.filter((waitMs) => waitMs > 0).length, 2, 'one message in 256 tests whether the producer is faster');
});

t.test('the reply to a non-persistent SEND does not overtake that to a persistent one', async (t) => {
  const bench = new Bench(level4);
  const early = bench.ask(sendTransient('a'), send('p', queue, 'b'), sendTransient('c'), sendTransient('d'));
  const tokens = (effects: readonly BrokerEffect[]): number[] =>
    effects.flatMap((effect) => (effect.type === 'reply' ? [effect.token - bench.token + 4] : []));
  t.same([tokens(early), tokens(bench.rest())], [[1], [2, 3, 4]]);
});

t.test('a browser finds a non-persistent message whose producer has its reply', async (t) => {
  const bench = new Bench(level4);
  bench.ask(sendTransient('a'));
  const options = { browser: true, noLocal: false, retroactive: false, durableName: null };
  const early = bench.ask({ ...subscribe('c', 1, queue), options } as UnsentRequest);
  t.same(deliveries([...early, ...bench.rest()]), ['c/1 a']);
});

t.test('the index limits small non-persistent messages', async (t) => {
  const bench = new Bench({ ...level4, indexBytesMax: 4096 });
  const answers = Array.from({ length: 200 }, () => replies(bench.do(sendTransient(''))).join());
  t.equal(answers.indexOf('p store-full'), depths(bench)[queue]);
});

for (const deadLetterNonPersistent of [false, true])
  t.test(
    `a non-persistent message is ${deadLetterNonPersistent ? 'kept by the policy' : 'dropped'} where another becomes a dead letter`,
    async (t) => {
      const dying = { deadLetterQueue: deadLetters, deadLetterNonPersistent };
      const count = deadLetterNonPersistent ? 2 : 1;
      for (const outcome of ['requeue', 'dead-letter'] as const) {
        const bench = new Bench(everywhere({ maxDeliveries: 1, ...dying }));
        const held = bench.do(subscribe('c', 1, queue), sendTransient('transient'), send('p', queue, 'kept'));
        bench.do(settle('c', 1, outcome, tags(held)));
        t.same(depths(bench), { [deadLetters]: count }, outcome);
      }
      const expiring = new Bench(everywhere({ expired: 'dead-letter', ...dying }));
      const expiresAtMs = expiring.now + 100;
      expiring.do(sendTransient('transient', { expiresAtMs }), send('p', queue, 'kept', { expiresAtMs }));
      expiring.now += 2000;
      expiring.rest();
      t.same(depths(expiring), { [deadLetters]: count }, 'expired');
      const policy = everywhere({ maxMessages: 2, whenFull: 'dead-letter', ...dying });
      const full = new Bench({ ...policy, hasQueueLimits: () => true });
      full.do(sendTransient('transient'), send('p', queue, 'kept'), sendTransient('3'), sendTransient('4'));
      t.same(depths(full), { [queue]: 2, [deadLetters]: count }, 'queue full');
    },
  );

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
  for (const position of [-0.5, 3.25]) {
    const delivery = { type: 'deliverFromMemory', consumer: 1, position, counts: 2, epoch: 7 } as const;
    edge.handleMasterMessage({ ...delivery, ...fromEarlierVersion }, effects);
  }
  t.match(effects, [{ type: 'deliver', tag: -0.5, message: { volatileId: 'v7-1' } }, { tag: 3.25 }]);
  edge.handle({ token: 99, ...settle('c', 1, 'ack', [-0.5]) } as Request, []);
  t.match(edge.takeMessages(), [{ type: 'settleInMemory', consumer: 1, outcome: 'ack', positions: [-0.5] }]);
  edge.attach([]);
  t.match(edge.takeMessages(), [{ type: 'attach', consumers: [{ held: stored, heldInMemory: [3.25] }] }]);
});
