import t from 'tap';
import { defaultPolicy } from '../src/index.ts';
import type { BrokerOptions, DestinationPolicy } from '../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function limited(policy: Partial<DestinationPolicy>): Partial<BrokerOptions> {
  return { ...everywhere({ deadLetterQueue: '/queue/DLQ', ...policy }), hasQueueLimits: () => true };
}

const commit = (from: string, sends: readonly (readonly [string, string])[]): UnsentRequest => ({
  type: 'commit',
  session: session(from),
  sends: sends.map(([destination, body]) => ({ destination, message: newMessage(body) })),
  settlements: [],
});

function depths(bench: Bench): Record<string, number> {
  return Object.fromEntries(bench.broker.status.queues().map(({ name, depth }) => [name.slice(7), depth]));
}

/** Bodies of the messages in the queue, oldest first. */
function content(bench: Bench, queue: string): string[] {
  const effects = bench.do(subscribe('look', 1, `/queue/${queue}`));
  bench.do(end('look', 'clean'));
  return deliveries(effects).map((line) => line.split(' ')[1]!);
}

t.test('a full queue with the policy reject refuses messages, and counts those in flight', async (t) => {
  const bench = new Bench(limited({ maxMessages: 3, whenFull: 'reject' }));
  const asked = ['1', '2', '3', '4'].map((body) => send(`s${body}`, '/queue/a', body));
  bench.ask(...asked.slice(0, 2));
  const effects = [...bench.ask(...asked.slice(2)), ...bench.rest()];
  t.same(replies(effects), ['s1', 's2', 's3', 's4 queue-full']);
  const refusal = effects.flatMap((effect) =>
    effect.type === 'reply' && effect.refusal !== null ? [effect.refusal] : [],
  );
  t.equal(refusal[0]!.message, '/queue/a: the queue is full: 3 messages are allowed (maxMessages)');
  t.same(replies(bench.do(send('s5', '/queue/b', 'x'))), ['s5'], 'another queue has room');
  const [first] = tags(bench.do(subscribe('c', 1, '/queue/a')));
  bench.do(settle('c', 1, 'ack', [first!]));
  t.same(replies(bench.do(send('s6', '/queue/a', '5'), send('s7', '/queue/a', '6'))), ['s6', 's7 queue-full']);
  bench.changeMaster();
  t.same(replies(bench.do(send('s8', '/queue/a', '7'))), ['s8 queue-full'], 'the next master applies the limit');
});

t.test('a transaction that exceeds the limit of a queue with the policy reject is refused', async (t) => {
  const bench = new Bench(limited({ maxMessages: 2, whenFull: 'reject' }));
  bench.do(send('s', '/queue/a', '1'));
  t.same(
    replies(
      bench.do(
        commit('t', [
          ['/queue/b', 'x'],
          ['/queue/a', '2'],
          ['/queue/a', '3'],
        ]),
      ),
    ),
    ['t queue-full'],
  );
  t.same(depths(bench), { a: 1 });
  t.same(
    replies(
      bench.do(
        commit('u', [
          ['/queue/b', 'x'],
          ['/queue/a', '2'],
        ]),
      ),
    ),
    ['u'],
  );
  const small = new Bench(limited({ maxBytes: 20, whenFull: 'reject' }));
  // The size of a message is 3 bytes and twice its body, which a header repeats.
  t.same(replies(small.do(send('s', '/queue/a', 'xxxx'), send('t', '/queue/a', 'xxxx'))), ['s', 't queue-full']);
});

t.test('with the policy reject, a message to several queues needs room in each of them', async (t) => {
  const bench = new Bench(limited({ maxMessages: 2, whenFull: 'reject' }));
  const effects = bench.do(
    send('s', '/queue/a', '1'),
    send('t', '/queue/a,/queue/b', '2'),
    send('u', '/queue/b,/queue/a', '3'),
    send('v', '/queue/b', '4'),
  );
  t.same(replies(effects), ['s', 't', 'u queue-full', 'v']);
  t.same(depths(bench), { a: 2, b: 2 });
});

t.test('a full queue with the policy drop-oldest keeps the newest messages', async (t) => {
  const bench = new Bench(limited({ maxMessages: 3, whenFull: 'drop-oldest' }));
  for (const body of ['1', '2', '3', '4', '5']) bench.do(send('s', '/queue/a', body));
  t.same(depths(bench), { a: 3 });
  bench.ask(send('s', '/queue/a', '6'), send('s', '/queue/a', '7'));
  // The messages are stored, and the oldest are not dropped yet.
  bench.apply(2);
  bench.changeMaster();
  bench.rest();
  t.same(content(bench, 'a'), ['5', '6', '7']);
  t.equal(bench.records.positions.size, 3, 'the records of dropped messages are deleted');
});

t.test('the policy drop-oldest applies to bytes, and spares unacknowledged messages', async (t) => {
  const bench = new Bench(limited({ maxBytes: 15, whenFull: 'drop-oldest' }));
  const held = tags(bench.do(send('s', '/queue/a', '1'), subscribe('c', 1, '/queue/a', 1)));
  for (const body of ['2', '3', '4', '5']) bench.do(send('s', '/queue/a', body));
  t.same(depths(bench), { a: 3 });
  const next = bench.do(settle('c', 1, 'ack', held));
  t.same(deliveries(next), ['c/1 4']);
});

t.test('a full queue with the policy dead-letter turns its oldest messages into dead letters', async (t) => {
  const bench = new Bench(limited({ maxMessages: 2, whenFull: 'dead-letter' }));
  for (const body of ['1', '2', '3', '4', '5', '6']) bench.do(send('s', '/queue/a', body));
  t.same(depths(bench), { a: 2, DLQ: 2 });
  const effects = bench.do(subscribe('c', 1, '/queue/DLQ'));
  t.same(deliveries(effects), ['c/1 3', 'c/1 4']);
  const dead = effects.flatMap((effect) => (effect.type === 'deliver' ? [effect.message.deadLetter] : []));
  t.same(dead[0], { reason: 'queue-full', originalDestination: '/queue/a' });
});

t.test('a new limit applies to messages that are already in the queue', async (t) => {
  let policy = defaultPolicy;
  let limits = false;
  const bench = new Bench({ policyOf: () => policy, hasQueueLimits: () => limits });
  for (const body of ['1', '2', '3']) bench.do(send('s', '/queue/a', body));
  policy = { ...defaultPolicy, maxMessages: 1, whenFull: 'drop-oldest' };
  limits = true;
  bench.ask();
  bench.rest();
  t.same(content(bench, 'a'), ['3']);
});

t.test('a full queue with the policy wait accepts messages, and reports that it is full', async (t) => {
  const bench = new Bench(limited({ maxMessages: 10 }));
  const sendStatus = (): unknown => bench.broker.edge.sendStatusOf('/queue/a');
  for (let i = 0; i < 8; i++) bench.do(send('s', '/queue/a', 'x'));
  t.equal(sendStatus(), null);
  bench.ask(send('s', '/queue/a', 'x'));
  const nearly = 'the queue is nearly full: 9 of 10 messages (maxMessages)';
  t.same(sendStatus(), { isFull: false, reason: nearly }, 'the message in flight counts');
  bench.rest();
  t.same(sendStatus(), { isFull: false, reason: nearly }, 'the stored message counts once');
  t.same(replies(bench.do(send('s', '/queue/a', 'x'), send('s', '/queue/a', 'x'))), ['s', 's']);
  t.same(sendStatus(), { isFull: true, reason: 'the queue is full: 11 of 10 messages (maxMessages)' });
  t.equal(bench.broker.edge.sendStatusOf('/queue/b'), null);
  const held = tags(bench.do(subscribe('c', 1, '/queue/a')));
  bench.do(settle('c', 1, 'ack', held));
  t.equal(sendStatus(), null);
});

t.test('the send status gives the reason why the master has made its window smaller', async (t) => {
  const bench = new Bench();
  t.equal(bench.broker.edge.sendStatusOf('/queue/a'), null);
  bench.broker.master!.setWindow(1000, 'the disk is filling');
  bench.ask();
  t.same(bench.broker.edge.sendStatusOf('/queue/a'), { isFull: false, reason: 'the disk is filling' });
  bench.broker.master!.setWindow(1000, '');
  bench.ask();
  t.equal(bench.broker.edge.sendStatusOf('/queue/a'), null);
});

t.test('queue limits apply to non-persistent messages', async (t) => {
  const sendTransient = (from: string, body: string): UnsentRequest =>
    send(from, '/queue/a', body, { persistence: 'no' });
  const rejecting = new Bench(limited({ maxMessages: 2, whenFull: 'reject' }));
  t.same(replies(rejecting.do(sendTransient('s', '1'), sendTransient('t', '2'), sendTransient('u', '3'))), [
    's',
    't',
    'u queue-full',
  ]);
  const dropping = new Bench(limited({ maxMessages: 2, whenFull: 'drop-oldest' }));
  for (const body of ['1', '2', '3']) dropping.do(sendTransient('s', body));
  t.same(content(dropping, 'a'), ['2', '3']);
});
