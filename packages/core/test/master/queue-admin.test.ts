import t from 'tap';
import { Broker } from '../../src/index.ts';
import type { ProposedAdminWork, MessageSearch, Effect, QueueAdmin } from '../../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  everywhere,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
  end,
} from '../support/test-bench.ts';
import type { UnsentRequest } from '../support/test-bench.ts';

const all = { from: 0, through: Infinity, of: 'all', foundMax: 1000, seenMax: 1000 } as const;

function found(bench: Bench, queue: string, search: Partial<MessageSearch> = {}): readonly number[] {
  return bench.broker.master!.queueAdmin!.find({ queue, ...all, ...search }).positions;
}

/** Proposes administrative work and applies it. */
function perform(
  bench: Bench,
  propose: (admin: QueueAdmin) => ProposedAdminWork | null,
): { messages: number; effects: Effect[] } {
  const proposed = propose(bench.broker.master!.queueAdmin!);
  if (proposed === null) throw new Error('the log has refused the command');
  return { messages: proposed.messages, effects: bench.rest() };
}

/** Replaces the broker with one that is restored from its snapshot. */
function restoreFromSnapshot(bench: Bench): void {
  const broker = new Broker(bench.options);
  const restore = broker.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(broker.replica.digest(), bench.broker.replica.digest());
  bench.broker.resign();
  bench.replaceBroker(broker);
}

t.test('a purge deletes ready messages, but not unacknowledged ones', async (t) => {
  const bench = new Bench();
  bench.do(...['1', '2', '3', '4'].map((body) => send('p', '/queue/q', body, body === '3' ? { priority: 9 } : null)));
  const held = bench.do(subscribe('c', 1, '/queue/q', 1));
  t.same(deliveries(held), ['c/1 3']);
  const positions = found(bench, '/queue/q');
  t.equal(positions.length, 4);
  const { messages, effects } = perform(bench, (one) => one.drop('/queue/q', positions, false));
  t.equal(messages, 3);
  t.same(deliveries(effects), []);
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 1);
  t.same([...bench.records.positions], tags(held), 'the records of the other messages are deleted');
  bench.do(settle('c', 1, 'ack', tags(held)), send('p', '/queue/q', '5'));
  t.equal(bench.records.positions.size, 1);
});

t.test('a message is not delivered while its deletion is in flight', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const [one, two] = found(bench, '/queue/q');
  bench.log.refusing = true;
  t.equal(bench.broker.master!.queueAdmin!.drop('/queue/q', [one!], false), null);
  t.equal(bench.broker.master!.queueAdmin!.move('/queue/q', [one!], '/queue/r'), null);
  bench.log.refusing = false;
  t.equal(bench.broker.master!.queueAdmin!.drop('/queue/q', [two!], false)?.messages, 1);
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 1']);
});

t.test('a forced purge deletes unacknowledged messages as well', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const held = tags(bench.do(subscribe('c', 1, '/queue/q', 1)));
  const positions = found(bench, '/queue/q');
  t.equal(perform(bench, (one) => one.drop('/queue/q', positions, true)).messages, 2);
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 0);
  t.same(deliveries(bench.do(send('p', '/queue/q', '3'))), ['c/1 3']);
  t.same(deliveries(bench.do(settle('c', 1, 'ack', held))), []);
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 1);
});

t.test('a moved message keeps its id, order, priority and record', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/a', '1'), send('p', '/queue/b', '2'), send('p', '/queue/a', '3'));
  bench.do(send('p', '/queue/a', '4', { priority: 7, group: 'g' }));
  const positions = found(bench, '/queue/a');
  t.equal(perform(bench, (one) => one.move('/queue/a', positions, '/queue/b')).messages, 3);
  t.equal(
    perform(bench, (one) => one.move('/queue/b', positions, '/queue/b')).messages,
    0,
    'the messages are in that queue already',
  );
  restoreFromSnapshot(bench);
  const got = bench.do(subscribe('c', 1, '/queue/b'));
  t.same(deliveries(got), ['c/1 4', 'c/1 1', 'c/1 2', 'c/1 3']);
  t.same(
    [...tags(got)].sort((a, b) => a - b).filter((id) => positions.includes(id)),
    positions,
  );
  bench.do(settle('c', 1, 'ack', tags(got)));
  t.equal(bench.records.positions.size, 0);
});

t.test('dead letters return to their original queues with new delivery counts', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  bench.do(send('p', '/queue/a', '1'), send('p', '/queue/b', '2'), send('p', '/queue/ActiveMQ.DLQ', 'plain'));
  for (const [i, queue] of ['/queue/a', '/queue/b'].entries()) {
    const got = bench.do(subscribe('c', i, queue));
    bench.do(settle('c', i, 'requeue', tags(got)), unsubscribe('c', i));
  }
  const dlq = '/queue/ActiveMQ.DLQ';
  t.equal(found(bench, dlq, { of: { cameFrom: '/queue/a' } }).length, 1);
  const dead = found(bench, dlq, { of: 'dead' });
  t.equal(dead.length, 2);
  t.equal(perform(bench, (one) => one.move(dlq, found(bench, dlq), null)).messages, 2, 'other messages stay');
  bench.changeMaster();
  bench.rest();
  const back = bench.do(subscribe('d', 1, '/queue/a'), subscribe('d', 2, '/queue/b'), subscribe('d', 3, dlq));
  t.same(deliveries(back), ['d/1 1 again', 'd/2 2 again', 'd/3 plain']);
  const one = back.find((effect) => effect.type === 'deliver')!;
  t.match(one, { redelivered: true, deliveryCount: 1, message: { destination: '/queue/a', deadLetter: null } });
  bench.do(settle('d', 1, 'requeue', tags(back).slice(0, 1)));
  t.equal(found(bench, dlq, { of: 'dead' }).length, 1, 'the message can become a dead letter again');
});

t.test('dead letters of a deleted durable subscription stay in the dead letter queue', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'c.news' };
  bench.do({ ...subscribe('c', 1, '/topic/news'), options } as UnsentRequest);
  const got = bench.do(send('p', '/topic/news', '1'));
  bench.do(settle('c', 1, 'requeue', tags(got)));
  bench.do(unsubscribe('c', 1), { type: 'endDurable', session: session('c'), durableName: 'c.news' });
  const dlq = '/queue/ActiveMQ.DLQ';
  t.equal(perform(bench, (one) => one.move(dlq, found(bench, dlq), null)).messages, 0);
  t.match(bench.broker.status.queues(), [{ name: dlq, depth: 1 }]);
});

t.test('a dead letter returns to the queue of a virtual topic only where that queue is bound', async (t) => {
  const bench = new Bench();
  const [dlq, queue] = ['/queue/ActiveMQ.DLQ', '/queue/Consumer.A.VirtualTopic.v'];
  bench.do(subscribe('c', 1, queue));
  bench.do(settle('c', 1, 'dead-letter', tags(bench.do(send('p', '/topic/VirtualTopic.v', '1')))));
  bench.do(unsubscribe('c', 1));
  perform(bench, (one) => one.forget(queue));
  t.equal(perform(bench, (one) => one.move(dlq, found(bench, dlq), null)).messages, 0);
  t.match(bench.broker.status.queues(), [{ name: dlq, depth: 1 }]);
  bench.do(subscribe('c', 2, queue));
  t.same(deliveries(perform(bench, (one) => one.move(dlq, found(bench, dlq), null)).effects), ['c/2 1 again']);
});

t.test('a paused queue delivers nothing until it is resumed, even under a new master', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const held = bench.do(subscribe('c', 1, '/queue/q', 1));
  perform(bench, (one) => one.pause('/queue/q', true));
  perform(bench, (one) => one.pause('/queue/empty', true));
  t.same(deliveries(bench.do(settle('c', 1, 'ack', tags(held)))), [], 'unacknowledged messages can be settled');
  t.same(deliveries(bench.changeMaster()), []);
  t.same(deliveries(bench.rest()), []);
  t.match(bench.broker.status.queues(), [
    { name: '/queue/q', depth: 1, paused: true },
    { name: '/queue/empty', depth: 0, paused: true },
  ]);
  restoreFromSnapshot(bench);
  t.same(deliveries(bench.do(subscribe('d', 1, '/queue/q'), subscribe('d', 2, '/queue/empty'))), []);
  t.same(deliveries(bench.do(send('p', '/queue/empty', '3'))), []);
  t.same(deliveries(perform(bench, (one) => one.pause('/queue/q', false)).effects), ['d/1 2']);
  t.same(
    deliveries(perform(bench, (one) => one.forget('/queue/empty')).effects),
    ['d/2 3'],
    'the pause ends when the queue is deleted',
  );
});

t.test("a snapshot has the links' durable subscriptions, in the order of their age", async (t) => {
  const bench = new Bench();
  const kept = (name: string) => ({ name, link: 'old', topic: '/topic/a', state: 'kept' }) as const;
  const ended = { ...kept('c'), state: 'ended' } as const;
  for (const record of [kept('c'), kept('b'), kept('a'), ended, { ...kept('b'), state: 'deleted' } as const])
    perform(bench, (one) => one.keepSubscription(record));
  restoreFromSnapshot(bench);
  t.same([...bench.broker.replica.state.links.keptSubscriptions.values()], [ended, kept('a')]);
});

t.test('a snapshot has the paused links', async (t) => {
  const bench = new Bench();
  for (const link of ['north', 'south']) perform(bench, (one) => one.pauseLink(link, true));
  perform(bench, (one) => one.pauseLink('south', false));
  restoreFromSnapshot(bench);
  t.same([...bench.broker.replica.state.links.paused], ['north']);
});

t.test(
  'a message that was moved in after a position counts as newer, although its own position is older',
  async (t) => {
    const bench = new Bench();
    bench.do(send('p', '/queue/other', 'moved'), send('p', '/queue/q', 'held'), send('p', '/queue/q', 'ready'));
    bench.do(subscribe('c', 1, '/queue/q', 1));
    const through = bench.broker.replica.applied;
    perform(bench, (one) => one.move('/queue/other', found(bench, '/queue/other'), '/queue/q'));
    bench.do(send('p', '/queue/q', 'later'));
    const { value } = bench.broker.master!.queueAdmin!.measure('/queue/q', through).next();
    const { size: freedBytes } = bench.broker.master!.queueAdmin!.browse('/queue/q', 0, 4)[2]!;
    t.same(value, { through, ready: 1, freedBytes, held: 1, newer: 2 });
  },
);

t.test('forget deletes a queue only if it has no messages', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'));
  perform(bench, (one) => one.forget('/queue/q'));
  t.ok(bench.broker.replica.hasQueue('/queue/q'));
  perform(bench, (one) => one.drop('/queue/q', found(bench, '/queue/q'), false));
  perform(bench, (one) => one.forget('/queue/q'));
  t.notOk(bench.broker.replica.hasQueue('/queue/q'));
  perform(bench, (one) => one.forget('/queue/never'));
  t.notOk(bench.broker.replica.hasQueue('/queue/never'));
});

t.test('a search continues where it stopped, and browse returns the states of messages', async (t) => {
  const bench = new Bench();
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
  const first = bench.broker.master!.queueAdmin!.find({ queue: '/queue/q', ...all, foundMax: 2 });
  t.equal(first.positions.length, 2);
  const rest = bench.broker.master!.queueAdmin!.find({ queue: '/queue/q', ...all, from: first.next! });
  t.same([rest.positions.length, rest.next], [1, null]);
  t.same(found(bench, '/queue/q', { through: first.positions[0]! }), first.positions.slice(0, 1));
  t.equal(
    bench.broker.master!.queueAdmin!.find({ queue: '/queue/q', ...all, of: 'dead', seenMax: 2 }).next,
    first.next,
  );
  const got = bench.do(subscribe('c', 1, '/queue/q', 1));
  t.equal(got.flatMap((effect) => (effect.type === 'deliver' ? [bodyOf(effect.message)] : []))[0], '1');
  const page = bench.broker.master!.queueAdmin!.browse('/queue/q', 0, 2);
  t.match(page, [
    { position: first.positions[0], state: 'held', count: 0, redelivered: false },
    { position: first.positions[1], state: 'ready' },
  ]);
  t.same(bench.broker.master!.queueAdmin!.browse('/queue/none', 0, 2), []);
});

t.test('a durable subscription is listed without messages, and is deleted with its queue', async (t) => {
  const bench = new Bench();
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'c.news' };
  bench.do({ ...subscribe('c', 1, '/topic/news'), options } as UnsentRequest);
  const name = '/dsub/c.news';
  t.match(bench.broker.status.queues(), [{ name, depth: 0, consumers: 1, topic: '/topic/news' }]);
  perform(bench, (one) => one.forget(name));
  t.equal(bench.broker.status.describeQueue(name).topic, '/topic/news', 'the subscription has a consumer');
  bench.do(end('c', 'clean'));
  bench.do(send('p', '/topic/news', '1'));
  t.match(bench.broker.status.queues(), [{ name, depth: 1, consumers: 0, topic: '/topic/news' }]);
  perform(bench, (one) => one.drop(name, found(bench, name), false));
  t.match(bench.broker.status.queues(), [{ name, depth: 0 }]);
  perform(bench, (one) => one.forget(name));
  t.same(bench.broker.status.queues(), []);
  t.notOk(bench.broker.status.describeQueue(name).known);
  bench.do(send('p', '/topic/news', '2'));
  t.equal(bench.broker.status.describeQueue(name).depth, 0);
});
