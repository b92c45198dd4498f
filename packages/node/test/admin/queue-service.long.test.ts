import t from 'tap';

import type { RunnerBench } from '../runner-bench.ts';
import { startQueueBench as start } from './queue-bench.ts';

t.test('a long queue is purged by several commands, and messages that arrive meanwhile stay', async (t) => {
  const { bench, carryOut, send } = await start();
  await send(12_000);
  let longest = 0;
  const outcome = await carryOut({ type: 'purge', queue: '/queue/q' }, (turn) => {
    if (turn === 1) bench.send('p', 1e6);
    for (const { payload } of bench.proposed) longest = Math.max(longest, payload.length);
  });
  t.same(outcome, { done: true, messages: 12_000 });
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 1);
  t.ok(longest < 64 * 1024);
});

/** Moves the message of /queue/other to /queue/q in the first step of an operation. Returns its position. */
function moveOnceBegun(bench: RunnerBench): number {
  const queueAdmin = bench.broker.master!.queueAdmin!;
  const late = queueAdmin.browse('/queue/other', 0, 1)[0]!.position;
  const find = queueAdmin.find.bind(queueAdmin);
  queueAdmin.find = (search) => {
    queueAdmin.move('/queue/other', [late], '/queue/q');
    return find(search);
  };
  return late;
}

t.test('older messages that enter a queue during an operation stay', async (t) => {
  const move = { type: 'move', queue: '/queue/q', to: '/queue/r', count: null } as const;
  for (const request of [
    { type: 'purge', queue: '/queue/q' },
    { type: 'delete', queue: '/queue/q', forced: false },
    { ...move, selector: null },
    { ...move, selector: 'colour IS NULL' },
  ] as const) {
    const { bench, carryOut, send } = await start();
    const messages = 'selector' in request && request.selector !== null ? 600 : 5100;
    await send(messages);
    await send(1, '', '/queue/other');
    const late = moveOnceBegun(bench);
    const outcome = await carryOut(request, () => bench.reads.shift()?.answer());
    t.same(outcome, { done: true, messages });
    t.match(bench.broker.master!.queueAdmin!.browse('/queue/q', 0, 9), [{ position: late }]);
  }
});

t.test('a purge stops if the master has forgotten which messages have entered since it began', async (t) => {
  const { bench, carryOut, send } = await start();
  await send(5100);
  await send(1, '', '/queue/other');
  const { messages } = bench.broker.replica.state;
  const { lateArrivals } = messages;
  const add = lateArrivals.add.bind(lateArrivals);
  lateArrivals.add = (queue, position) => {
    add(queue, position);
    for (let i = 0; i < 65_536; i++) add(messages.queue('/queue/other'), i);
  };
  moveOnceBegun(bench);
  const outcome = await carryOut({ type: 'purge', queue: '/queue/q' });
  t.match(outcome, { done: false, messages: 5000, reason: /^the request has stopped .* cannot tell which messages/ });
});

t.test('the queue of the jobs is neither paused nor moved, but can be resumed', async (t) => {
  const { carryOut } = await start();
  const queue = '/scheduled/jobs';
  t.match(await carryOut({ type: 'pause', queue }), { why: 'refused', reason: /holds the schedules/ });
  t.match(await carryOut({ type: 'move', queue, to: '/queue/q', selector: null, count: null }), { why: 'refused' });
  t.match(await carryOut({ type: 'resume', queue }), { done: true });
});

t.test('a move takes the oldest messages that match its selector, up to its count', async (t) => {
  const { bench, carryOut, send } = await start();
  for (const colour of ['red', 'blue', 'red', 'red']) await send(1, colour);
  const before = [...bench.live];
  const move = { type: 'move', queue: '/queue/q', to: '/queue/r', selector: "colour = 'red'" } as const;
  t.same(await carryOut({ ...move, count: 2 }, () => bench.reads.shift()?.answer()), { done: true, messages: 2 });
  t.same(
    bench.broker.master!.queueAdmin!.browse('/queue/r', 0, 9).map(({ position }) => position),
    [before[0], before[2]],
  );
  t.same(await carryOut({ ...move, selector: null, count: 1 }), { done: true, messages: 1 });
  t.same(await carryOut({ ...move, count: null }, () => bench.reads.shift()?.answer()), {
    done: true,
    messages: 1,
  });
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 0);
});

t.test('a move continues after the last chosen message if another one is gone by then', async (t) => {
  const { bench, carryOut, send } = await start();
  await send(3, 'red');
  const [first, second] = [...bench.live];
  const move = { type: 'move', queue: '/queue/q', to: '/queue/r', selector: "colour = 'red'", count: 1 } as const;
  const outcome = await carryOut(move, () => {
    const read = bench.reads.shift();
    if (read !== undefined) bench.broker.master!.queueAdmin!.drop('/queue/q', [first!], false);
    read?.answer();
  });
  t.same(outcome, { done: true, messages: 1 });
  const moved = bench.broker.master!.queueAdmin!.browse('/queue/r', 0, 9);
  t.same(
    moved.map(({ position }) => position),
    [second],
  );
});

t.test('a list of thousands of queues is built over several turns and starts with the deepest', async (t) => {
  const { bench, service, network, send } = await start();
  for (let i = 0; i < 5000; i++) bench.send('p', 1e6 + i, 10, `/queue/${i}`);
  await send(2, '', '/queue/4711');
  for (const isThere of [true, false]) {
    network.master = isThere ? 'a' : null;
    let page: Awaited<ReturnType<typeof service.list>> | null = null;
    void service
      .list({ limit: 2, after: null, search: '47', sort: 'depth', descending: true })
      .then((answer) => (page = answer));
    for (let step = 0; step < 100; step++) await Promise.resolve();
    t.equal(page, null, 'the list is not built in one turn');
    while (page === null) await bench.turn();
    t.match(page, {
      items: [
        { name: '/queue/4711', depth: 3 },
        { name: '/queue/1047', depth: 1 },
      ],
      matched: 199,
    });
  }
});

t.test('consecutive pages list all queues in the order of their names', async (t) => {
  const { bench, service } = await start();
  for (let i = 0; i < 250; i++) bench.send('p', 1e6 + i, 10, `/queue/${i}`);
  await bench.commitAll();
  const names: string[] = [];
  for (let after: string | null = null, isFirst = true; isFirst || after !== null; isFirst = false) {
    const page = await service.list({ limit: 100, after, search: '', sort: 'name', descending: false });
    t.match(page, { matched: 250, items: [{ depth: 1, consumers: 0, paused: false }] });
    names.push(...page.items.map(({ name }) => name));
    after = page.next;
  }
  t.same(names, Array.from({ length: 250 }, (_, i) => `/queue/${i}`).toSorted());
});

t.test('a durable subscription is found by its topic', async (t) => {
  const { bench, service, send } = await start();
  bench.attach('c');
  const windows = { prefetchMessages: 1, prefetchBytes: 1e9, attributes: null };
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'desk.reader' };
  const subscription = { type: 'subscribe', session: 'c' as never, token: 1, subscription: 1 } as const;
  bench.runner.submit({ ...subscription, destination: '/topic/prices', ...windows, options });
  await send(1, '', '/queue/orders');
  const page = await service.list({ limit: 9, after: null, search: 'PRICES', sort: 'name', descending: false });
  t.match(page, { matched: 1, items: [{ name: '/dsub/desk.reader', topic: '/topic/prices' }] });
});

t.test('a queue with consumers is deleted only by force', async (t) => {
  const { bench, carryOut, send } = await start();
  t.match(await carryOut({ type: 'delete', queue: '/queue/q', forced: false }), { done: false, why: 'not-found' });
  await send(3);
  bench.attach('c');
  bench.subscribe('c', 1, 1);
  await bench.commitAll();
  const refused = await carryOut({ type: 'delete', queue: '/queue/q', forced: false });
  t.match(refused, { done: false, why: 'busy', reason: /^1 consumer has subscribed to \/queue\/q: / });
  t.same(
    await carryOut({ type: 'purge', queue: '/queue/q' }),
    { done: true, messages: 2 },
    'the consumer holds the third message',
  );
  t.same(await carryOut({ type: 'delete', queue: '/queue/q', forced: true }), { done: true, messages: 1 });
});

t.test('a purge continues when the log or the master is available again, but a move with a count fails', async (t) => {
  const { bench, network, carryOut, send } = await start();
  await send(2);
  bench.refusing = true;
  const purged = await carryOut({ type: 'purge', queue: '/queue/q' }, (turn) => (bench.refusing = turn < 5));
  t.same(purged, { done: true, messages: 2 });
  await send(2);
  network.master = null;
  const again = await carryOut(
    { type: 'purge', queue: '/queue/q' },
    (turn) => (network.master = turn > 5 ? 'a' : null),
  );
  t.same(again, { done: true, messages: 2 });
  network.master = null;
  const move = { type: 'move', queue: '/queue/q', to: '/queue/r', selector: null, count: 1 } as const;
  t.match(await carryOut(move), { done: false, why: 'unknown', messages: 0 });
  t.match(await carryOut({ type: 'pause', queue: '/queue/q' }), { done: false, why: 'no-leader' });
});

t.test('a purge that repeats a step without a reply says that its count may be too low', async (t) => {
  const { bench, network, carryOut, send } = await start();
  await send(2);
  network.lost = 1;
  t.match(await carryOut({ type: 'purge', queue: '/queue/q' }), { done: true, warning: /the count may be too low/ });
  t.equal(bench.broker.status.describeQueue('/queue/q').depth, 0);
});

t.test('a move waits while a node that has not attached may hold messages, and says how far it got', async (t) => {
  const { bench, network, carryOut, send } = await start();
  await send(12_000);
  const queueAdmin = bench.broker.master!.queueAdmin!;
  const move = { type: 'move', queue: '/queue/q', to: '/queue/r', selector: null, count: 11_000 } as const;
  const depth = (): number => bench.broker.status.describeQueue('/queue/q').depth;
  let waits = 0;
  // The second command has to wait for longer than a step, and then no master answers.
  queueAdmin.awaitsHolders = () => depth() < 12_000 && ++waits > 0;
  const outcome = await carryOut(move, () => {
    if (waits > 0) network.master = null;
  });
  t.match(outcome, { done: false, messages: 5000, reason: /^the request has stopped after at least 5000 messages: / });
  t.equal(depth(), 7000);
});

t.test('a purge is refused while moved messages are still entering its queue', async (t) => {
  const { bench, carryOut, send } = await start();
  await send(1);
  let arriving = 9;
  const queueAdmin = bench.broker.master!.queueAdmin!;
  queueAdmin.countCopiesFor = () => arriving--;
  t.match(await carryOut({ type: 'purge', queue: '/queue/q' }), { why: 'busy', reason: /still getting 8 messages/ });
  queueAdmin.countCopiesFor = () => arriving;
  t.same(await carryOut({ type: 'purge', queue: '/queue/q' }), { done: true, messages: 1 }, 'the copies are stuck');
});

t.test('a queue is shown with its depth and state, and its messages with headers and truncated bodies', async (t) => {
  const { bench, service, network, carryOut, send } = await start();
  t.equal(await service.queue('/queue/q'), null);
  await send(3, 'red');
  await carryOut({ type: 'pause', queue: '/queue/q' });
  const queue = { name: '/queue/q', depth: 3, consumers: 0, unsettled: 0, paused: true };
  const all = { limit: 9, after: null, search: '', sort: 'name', descending: false };
  t.match(await service.list(all), { items: [queue], matched: 1, next: null });
  t.match(await service.queue('/queue/q'), { ...queue, ready: 3, by: 'a', confirmed: true });
  const [first, second, third] = [...bench.live];
  const page = service.page({ queue: '/queue/q', from: 0, limit: 2, bodyBytes: 2 });
  await bench.turn();
  bench.reads.shift()?.answer({ 3: 'lost' });
  t.match(await page, {
    queue: '/queue/q',
    messages: [
      {
        id: `${first}`,
        state: 'ready',
        bodyBytes: 4,
        body: 'bo',
        truncated: true,
        headers: { colour: 'red', 'message-id': `${first}`, destination: '/queue/q', 'content-length': '4' },
      },
      { id: `${second}`, state: 'set-aside' },
    ],
    next: third,
  });
  t.same((await page)?.messages[1]?.headers, {});
  network.master = null;
  t.match(await service.queue('/queue/q'), { depth: 3, confirmed: false });
  t.equal(await service.page({ queue: '/queue/q', from: 0, limit: 2, bodyBytes: 2 }), null);
});

t.test('an operation on an unknown queue succeeds with a warning that names the nearest one', async (t) => {
  const { service, carryOut, send } = await start();
  await send(1, '', '/queue/orders');
  await send(1);
  const warning = '/queue/odrers was unknown: it had no messages and no consumers; did you mean /queue/orders?';
  const move = { type: 'move', selector: null, count: null } as const;
  const queue = '/queue/odrers';
  const refused = await carryOut({ type: 'delete', queue, forced: false });
  t.match(refused, { why: 'not-found', reason: '/queue/odrers does not exist; did you mean /queue/orders?' });
  t.match(await service.carryOut({ type: 'delete', queue, forced: false }, () => false), { reason: /exist$/ });
  t.same(await carryOut({ ...move, queue, to: '/queue/q' }), { done: true, messages: 0, warning });
  for (const type of ['purge', 'retry', 'pause'] as const)
    t.same(await carryOut({ type, queue }), { done: true, messages: 0, warning }, type);
  t.match(await carryOut({ type: 'resume', queue: '/queue/order' }), { warning: /did you mean \/queue\/orders\?/ });
  t.match(await carryOut({ ...move, queue: '/queue/q', to: '/queue/Orders' }), { messages: 1, warning: /orders\?/ });
  t.same(await carryOut({ ...move, queue: '/queue/orders', to: '/queue/parked' }), { done: true, messages: 1 });
});

t.test('a purge includes the messages that a client has just returned', async (t) => {
  const { bench, carryOut, send } = await start();
  await send(3);
  const session = 'p' as never;
  const window = { prefetchMessages: 9, prefetchBytes: 1e6, attributes: null, options: null };
  bench.runner.submit({ type: 'subscribe', session, token: 1e6, subscription: 1, destination: '/queue/q', ...window });
  await bench.commitAll();
  t.match(bench.broker.status.queues(), [{ unsettled: 3 }]);
  bench.runner.submit({ type: 'endSession', session, how: 'clean' });
  await bench.turn();
  t.same(await carryOut({ type: 'purge', queue: '/queue/q' }), { done: true, messages: 3 });
});

t.test('a retry warns of the dead letters that it leaves', async (t) => {
  const { bench, carryOut } = await start();
  const running = bench.broker.master!.queueAdmin!.beginImport(100_000)!;
  await bench.commitAll();
  const content = { envelope: 0, headerBlock: new Uint8Array(0), body: new Uint8Array(1), attributes: null };
  for (const originalDestination of ['/topic/t', '/queue/Consumer.A.VirtualTopic.v', '/queue/q']) {
    const deadLetter = { reason: 'rejected', originalDestination };
    running.add({ queue: '/queue/dead', topic: null, timestampMs: 1, count: 1, deadLetter, ...content });
  }
  await bench.commitAll();
  t.type(running.end(), 'number');
  await bench.commitAll();
  t.match(await carryOut({ type: 'retry', queue: null }), { messages: 1, warning: /^left 2 dead letters whose / });
});
