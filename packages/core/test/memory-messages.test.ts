import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker } from '../src/index.ts';
import type { MessageAttributes, Request } from '../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  newMessage,
  noRecords,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';

/** With `persistent:false`. */
function sendTransient(from: string, body: string, more: Partial<MessageAttributes> = {}): UnsentRequest {
  return send(from, queue, body, { persistence: 'no', ...more });
}

function depth(bench: Bench): number {
  return bench.broker.status.queues().find(({ name }) => name === queue)?.depth ?? 0;
}

t.test('a non-persistent message is delivered and acknowledged without an entry in the log', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue));
  const entries = bench.log.commands.length;
  const effects = bench.do(sendTransient('p', 'a'), sendTransient('p', 'b'));
  t.same(deliveries(effects), ['c/1 a', 'c/1 b']);
  t.same(replies(effects), ['p', 'p']);
  t.match(
    effects.find(({ type }) => type === 'deliver'),
    { message: { position: 0, volatileId: /^v\d+-1$/ } },
  );
  t.equal(depth(bench), 2);
  t.same(replies(bench.do(settle('c', 1, 'ack', tags(effects)))), ['c']);
  t.equal(depth(bench), 0);
  t.equal(bench.log.commands.length, entries);
});

t.test('non-persistent messages wait for a consumer in their places among persistent ones', async (t) => {
  const bench = new Bench();
  bench.do(send('p', queue, '1'));
  bench.do(
    sendTransient('p', '2'),
    send('p', queue, '3'),
    sendTransient('p', '4'),
    sendTransient('p', '5'),
    send('p', queue, '6'),
  );
  bench.do(send('p', queue, 'urgent', { priority: 9 }), sendTransient('p', 'most urgent', { priority: 9 }));
  const effects = bench.do(subscribe('c', 1, queue));
  const expected = ['urgent', 'most urgent', '1', '2', '3', '4', '5', '6'];
  t.same(
    deliveries(effects),
    expected.map((body) => `c/1 ${body}`),
  );
  bench.do(settle('c', 1, 'ack', tags(effects)));
  t.equal(depth(bench), 0);
});

t.test('a non-persistent message goes through the log behind a persistent one in flight', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue));
  t.same(deliveries(bench.ask(send('p', queue, 'kept'), sendTransient('p', 'passed'))), []);
  t.same(deliveries(bench.rest()), ['c/1 kept', 'c/1 passed']);
});

t.test('non-persistent messages are lost with their master', async (t) => {
  const bench = new Bench();
  const held = bench.do(
    subscribe('c', 1, queue, 1),
    sendTransient('p', 'held'),
    sendTransient('p', 'waits'),
    send('p', queue, 'kept'),
  );
  t.same(deliveries(held), ['c/1 held']);
  const after = [...bench.changeMaster(), ...bench.rest()];
  t.same(deliveries(after), ['c/1 kept'], 'the prefetch window has room again');
  t.same(replies(bench.do(settle('c', 1, 'ack', tags(held)))), ['c']);
  bench.do(settle('c', 1, 'ack', tags(after)));
  t.equal(depth(bench), 0);
});

t.test('a new master confirms a non-persistent message whose reply was lost', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, queue));
  const { broker } = bench;
  broker.edge.handle({ token: 99, ...sendTransient('p', 'm') } as Request, []);
  // The master accepts the message, and its reply is lost.
  for (const message of broker.edge.takeMessages()) t.ok(broker.master!.handleNodeMessage(bench.options.node, message));
  const effects = [...bench.changeMaster(), ...bench.rest()];
  t.same(replies(effects), ['p']);
  t.same(deliveries(effects), []);
});

t.test('a non-persistent message is dropped after maxDeliveries deliveries', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 2 }));
  let effects = bench.do(subscribe('c', 1, queue), sendTransient('p', 'm'));
  effects = bench.do(settle('c', 1, 'requeue', tags(effects)));
  t.same(deliveries(effects), ['c/1 m again #2']);
  t.same(deliveries(bench.do(settle('c', 1, 'requeue', tags(effects)))), []);
  t.same(
    bench.broker.status.queues().filter((one) => one.depth > 0),
    [],
    'the message is not in the dead letter queue',
  );
});

t.test('non-persistent messages expire, and are redelivered after a delay', async (t) => {
  const bench = new Bench(everywhere({ redeliveryDelayMs: 5000 }));
  const held = bench.do(subscribe('c', 1, queue), sendTransient('p', 'm'));
  t.same(deliveries(bench.do(settle('c', 1, 'requeue', tags(held)))), []);
  bench.do(unsubscribe('c', 1), sendTransient('p', 'short', { expiresAtMs: bench.now + 3000 }));
  t.equal(depth(bench), 2);
  bench.now += 4000;
  bench.rest();
  t.equal(depth(bench), 1);
  bench.now += 4000;
  t.same(deliveries(bench.do(subscribe('d', 1, queue))), ['d/1 m again #2']);
});

t.test('unacknowledged non-persistent messages return to their places as redelivered', async (t) => {
  for (const leave of [unsubscribe('c', 1), end('c', 'lost'), end('c', 'clean')]) {
    const bench = new Bench();
    bench.do(subscribe('c', 1, queue, 2), sendTransient('p', 'a'), sendTransient('p', 'b'), sendTransient('p', 'c'));
    bench.do(leave);
    t.same(deliveries(bench.do(subscribe('d', 1, queue))), ['d/1 a again', 'd/1 b again', 'd/1 c']);
  }
});

t.test('an ACK for a non-persistent message counts while its node is detached', async (t) => {
  const bench = new Bench();
  const delivered = bench.do(subscribe('c', 1, queue), sendTransient('p', 'a'), sendTransient('p', 'b'));
  const [first] = tags(delivered);
  bench.broker.edge.detach([]);
  bench.do(settle('c', 1, 'ack', [first!]));
  bench.broker.edge.attach([]);
  t.same(deliveries([...bench.do(), ...bench.rest()]), []);
  t.same(deliveries(bench.do(unsubscribe('c', 1), subscribe('d', 1, queue))), ['d/1 b again']);
});

t.test('a transaction can settle a non-persistent message', async (t) => {
  const bench = new Bench();
  const held = bench.do(subscribe('c', 1, queue), sendTransient('p', 'm'), send('p', queue, 'kept'));
  const commit = (outcome: 'ack', of: readonly number[], sends: string[]): UnsentRequest => ({
    type: 'commit',
    session: session('c'),
    sends: sends.map((body) => ({ destination: '/queue/other', message: newMessage(body) })),
    settlements: [{ subscription: 1, outcome, tags: of }],
  });
  t.same(replies(bench.do(commit('ack', tags(held), ['one', 'two']))), ['c']);
  t.equal(depth(bench), 0);
  const again = bench.do(sendTransient('p', 'n'));
  t.same(replies(bench.do(commit('ack', tags(again), []))), ['c']);
  t.equal(depth(bench), 0);
  const last = bench.do(sendTransient('p', 'o'));
  t.same(replies(bench.do(commit('ack', [...tags(last), 4711], []))), ['c no-such-message']);
  t.equal(depth(bench), 1);
});

t.test('non-persistent messages go through the log while the memory for them is full', async (t) => {
  const bench = new Bench({ memoryBytesMax: 1000 });
  const entries = (): number => bench.log.commands.length;
  while (entries() < 20 && depth(bench) < 200) bench.do(sendTransient('p', `${depth(bench)}`));
  t.ok(entries() === 20, 'some messages are in the log');
  const count = depth(bench);
  const effects = bench.do(subscribe('c', 1, queue));
  t.same(
    deliveries(effects),
    Array.from({ length: count }, (_, i) => `c/1 ${i}`),
  );
  bench.do(settle('c', 1, 'ack', tags(effects)));
  const before = entries();
  bench.do(sendTransient('p', 'after'));
  t.equal(entries(), before);
});

t.test('messages in the master’s memory do not change the replicated state', async (t) => {
  const bench = new Bench();
  const other = new Broker({ ...bench.options, node: 'other' });
  const effects = bench.do(
    subscribe('c', 1, queue, 3),
    sendTransient('p', 'a'),
    send('p', queue, 'b'),
    sendTransient('q', 'c'),
  );
  bench.do(settle('c', 1, 'ack', tags(effects).slice(1, 2)), sendTransient('p', 'd', { priority: 2 }));
  bench.do(end('c', 'lost'));
  for (const { position, bytes } of bench.log.commands) other.apply(position as LogPosition, bytes, noRecords, []);
  t.equal(bench.broker.replica.digest(), other.replica.digest());
  t.equal(depth(bench), 3);
  bench.broker.resign();
  t.equal(depth(bench), 0);
  t.equal(bench.broker.replica.digest(), other.replica.digest());
});
