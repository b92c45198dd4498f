import t from 'tap';
import { Broker } from '../src/index.ts';
import type { BrokerEffect, MessageAttributes } from '../src/index.ts';
import { Bench, deliveries, everywhere, replies, send, settle, subscribe, tags } from './support/test-bench.ts';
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

t.test('a non-persistent SEND is answered once, before the log has applied it', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.ask(sendTransient('a'), sendTransient('b'))), ['p', 'p']);
  t.same(replies(bench.rest()), []);
  t.same(depths(bench), { [queue]: 2 });
  t.same(replies(bench.ask(sendTransient('c', { duplicateId: 'c' }))), [], 'unless it has a duplicate id');
});

t.test('the messages of a producer that is ahead of the log wait for each other', async (t) => {
  const bench = new Bench();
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
  const bench = new Bench();
  const early = bench.ask(sendTransient('a'), send('p', queue, 'b'), sendTransient('c'), sendTransient('d'));
  const tokens = (effects: readonly BrokerEffect[]): number[] =>
    effects.flatMap((effect) => (effect.type === 'reply' ? [effect.token - bench.token + 4] : []));
  t.same([tokens(early), tokens(bench.rest())], [[1], [2, 3, 4]]);
});

t.test('a browser finds a non-persistent message whose producer has its reply', async (t) => {
  const bench = new Bench();
  bench.ask(sendTransient('a'));
  const options = { browser: true, noLocal: false, retroactive: false, durableName: null };
  const early = bench.ask({ ...subscribe('c', 1, queue), options } as UnsentRequest);
  t.same(deliveries([...early, ...bench.rest()]), ['c/1 a']);
});

t.test('the index limits small non-persistent messages', async (t) => {
  const bench = new Bench({ indexBytesMax: 4096 });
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
