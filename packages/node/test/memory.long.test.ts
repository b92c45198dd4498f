import type { SpoolPort } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { RunnerBench } from './runner-bench.ts';
import type { Endpoint } from './runner-bench.ts';

const kib = 1024;
const percent = 2 ** 20;
const deliveriesOf = ({ effects }: Endpoint): number => effects.filter(({ type }) => type === 'deliver').length;
const isClosed = ({ effects }: Endpoint): boolean => effects.at(-1)?.type === 'closeSession';

async function stalledSubscriber(bench: RunnerBench, name: string, bytes: number, count: number): Promise<Endpoint> {
  const endpoint = Object.assign(bench.attach(name), { stalled: true });
  bench.subscribe(name, 1, 1000, `/topic/${name}`);
  await bench.commitAll();
  for (let token = 1; token <= count; token++) bench.send(`to-${name}`, token, bytes, `/topic/${name}`);
  await bench.commitAll();
  return endpoint;
}

async function read(bench: RunnerBench, name: string, endpoint: Endpoint, leftBytes = 0): Promise<void> {
  endpoint.unsentBytes = leftBytes;
  bench.runner.notifyOutputDrained(name as SessionId);
  await bench.turn();
}

const smallPool = { bytesMax: 400 * kib, sharedBytesMax: 100 * kib, sessionShareBytes: 20 * kib };

t.test('topic messages get their frames only when the pool has room', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  const [first, second] = [
    await stalledSubscriber(bench, 'first', 10 * kib, 50),
    await stalledSubscriber(bench, 'second', 10 * kib, 50),
  ];
  t.same([first, second].map(deliveriesOf), [10, 2], 'the first takes what is shared, and the second its share');
  await bench.pass(60_000);
  t.same([first.isDropped, second.isDropped], [false, false], 'nobody is closed while the pool has room');
  for (let round = 0; round < 24; round++) await read(bench, 'second', second);
  t.same([first, second].map(deliveriesOf), [10, 50]);
});

t.test('topic messages without room in the pool move to the spool when memory is short', async (t) => {
  let writtenBytes = 0;
  const spool: SpoolPort = {
    memoryBytes: 100 * kib,
    capacityBytes: () => 1e9,
    isOpenTo: () => true,
    write: (_file, blocks) => blocks.forEach(({ length }) => (writtenBytes += length)),
    read() {},
    remove() {},
  };
  const bench = await RunnerBench.start(1e9, smallPool, { spool });
  const frozen = await stalledSubscriber(bench, 'frozen', 10 * kib, 20);
  for (let token = 21; token <= 100; token++) bench.send('to-frozen', token, 10 * kib, '/topic/frozen');
  await bench.commitAll();
  t.match(bench.broker.edge.topics(), [{ waitingMessages: 80 }], 'they do not wait in the outbox');
  bench.gauge.set({ totalBytes: 66 * percent });
  await bench.turn();
  await bench.pass(1000);
  t.same([writtenBytes > 700 * kib, isClosed(frozen)], [true, false]);
});

t.test('while producers wait, a session gets no more than its share of the pool', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  bench.gauge.set({ totalBytes: 75 * percent });
  t.equal(deliveriesOf(await stalledSubscriber(bench, 'first', 10 * kib, 50)), 2);
});

t.test('producers wait only briefly for a subscriber that has stopped, and five seconds for a slow one', async (t) => {
  let nowMs = 0;
  const bench = await RunnerBench.start(1e9, {}, { monotonicMs: () => nowMs });
  const endpoints = ['stopped', 'slow'].map((name) => bench.attach(name));
  for (const name of ['stopped', 'slow']) bench.subscribe(name, 1, 1, `/topic/${name}`);
  await bench.pass(60_000);
  await bench.commitAll();
  for (let token = 1; token <= 200; token++)
    bench.send('p', token, 100 * kib, token % 2 ? '/topic/stopped' : '/topic/slow');
  await bench.commitAll();
  let tag = 0;
  const closedAfter = async (ms: number): Promise<boolean[]> => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 500) {
      const settlement = { subscription: 1, outcome: 'ack', tags: [++tag] } as const;
      bench.runner.submit({ type: 'settle', session: 'slow' as SessionId, token: 1 + tag, settlement });
      bench.gauge.set({ totalBytes: 75 * percent });
      await bench.pass(500);
    }
    return endpoints.map(isClosed);
  };
  t.same(await closedAfter(4500), [true, false]);
  t.same(await closedAfter(1000), [true, true]);
});

t.test('the memory of TLS counts, although no gauge sees it', async (t) => {
  const { gauge, runner } = await RunnerBench.start();
  gauge.set({ totalBytes: 60 * percent });
  runner.memory.addTransportBytes(15 * percent);
  t.match(runner.checkMemory(), /short of memory/);
  runner.memory.addTransportBytes(-15 * percent);
  t.equal(runner.checkMemory(), null);
});

t.test('an empty pool closes the connection that has not read for the longest, also of an ended session', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  const endpoints: Endpoint[] = [];
  for (const name of ['reader', 'ended', 'stalled']) {
    endpoints.push(await stalledSubscriber(bench, name, 140 * kib, 1));
    if (name === 'ended') bench.runner.sessions.close(name as SessionId);
  }
  const waiting = await stalledSubscriber(bench, 'waiting', 30 * kib, 1);
  await bench.pass(1500);
  await read(bench, 'reader', endpoints[0]!, 139 * kib);
  t.equal(deliveriesOf(waiting), 0);
  await bench.pass(1000);
  t.same([endpoints.map(({ isDropped }) => isDropped), deliveriesOf(waiting)], [[false, true, false], 1]);
  t.equal(bench.runner.memory.poolClosings, 1);
});

t.test('an empty pool keeps the consumer of a queue that reads or settles within 30 s', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  const workers = [];
  for (const name of ['reading', 'settling', 'hung']) {
    const endpoint = await stalledSubscriber(bench, name, name === 'hung' ? 500 * kib : 199 * kib, 1);
    workers.push(Object.assign(endpoint, { hasConsumedQueue: true, settlementCount: 0 }));
  }
  const [reading, settling] = [workers[0]!, workers[1]!];
  for (let round = 1; round <= 4; round++) {
    await bench.pass(29_000);
    t.same(
      workers.map(({ isDropped }) => isDropped),
      [false, false, round > 1],
    );
    await read(bench, 'reading', reading, 250 * kib - round);
    settling.settlementCount++;
  }
  await bench.pass(31_000);
  t.equal(bench.runner.memory.poolClosings, 2);
});

t.test('small messages pass while large ones fill the pool, within a reserve', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  await stalledSubscriber(bench, 'large', 500 * kib, 1);
  const small = await stalledSubscriber(bench, 'small', 10 * kib, 5);
  t.equal(deliveriesOf(small), 2);
  await read(bench, 'small', small);
  t.equal(deliveriesOf(small), 4);
});

/** A worker whose socket takes nothing, and whose next messages have that size. */
async function stalledWorker(bench: RunnerBench, name: string, bytes: number, count: number): Promise<Endpoint> {
  return Object.assign(await stalledSubscriber(bench, name, bytes, count), { hasConsumedQueue: true });
}

t.test('a client that reads gets large messages from the reserve of an empty pool', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  for (let i = 0; i < 10; i++) bench.attach(`idle-${i}`);
  const slow = await stalledWorker(bench, 'slow', 500 * kib, 1);
  const quick = await stalledSubscriber(bench, 'quick', 24 * kib, 5);
  t.equal(deliveriesOf(quick), 1, 'its share still applies');
  for (let round = 0; round < 4; round++) await read(bench, 'quick', quick);
  t.same([deliveriesOf(quick), slow.isDropped], [5, false]);
});

t.test('large messages leave half of the reserve to smaller ones, and get the room that others return', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  for (let i = 0; i < 20; i++) bench.attach(`idle-${i}`);
  await stalledWorker(bench, 'slow', 500 * kib, 1);
  const endpoints = [
    await stalledWorker(bench, 'first', 20 * kib, 1),
    await stalledWorker(bench, 'second', 20 * kib, 1),
    await stalledWorker(bench, 'small', 5 * kib, 1),
  ];
  t.same(endpoints.map(deliveriesOf), [1, 0, 1]);
  await read(bench, 'first', endpoints[0]!);
  t.same(endpoints.map(deliveriesOf), [1, 1, 1]);
});

t.test('a client that has stalled gets nothing from the reserve for a minute', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  for (let i = 0; i < 10; i++) bench.attach(`idle-${i}`);
  const busy = Object.assign(await stalledWorker(bench, 'busy', 500 * kib, 1), { settlementCount: 0 });
  const worker = await stalledWorker(bench, 'worker', 24 * kib, 2);
  await bench.pass(3000);
  await read(bench, 'worker', worker);
  const counts = [];
  for (let round = 0; round < 3; round++) {
    busy.settlementCount++;
    await bench.pass(25_000);
    counts.push(deliveriesOf(worker));
  }
  t.same([counts, busy.isDropped], [[1, 1, 2], false]);
});

t.test('the last step closes the largest client, and one more for each measurement', async (t) => {
  const bench = await RunnerBench.start();
  const endpoints = [10, 30, 0, 20].map((size, i) =>
    Object.assign(bench.attach(`s${i}`), { inputBytes: size * percent }),
  );
  const closedAt = async (share: number): Promise<boolean[]> => {
    bench.gauge.set({ heapBytes: share * percent });
    bench.runner.wake();
    await bench.pass(5000);
    return endpoints.map(isClosed);
  };
  t.same(await closedAt(89), [false, false, false, false]);
  t.same(await closedAt(91), [false, true, false, false]);
  t.match(endpoints[1]!.effects.at(-1), { message: /out of memory/ });
  t.same(await closedAt(91), [false, true, false, true]);
  await closedAt(91);
  t.same(await closedAt(99), [true, true, false, true], 'a small client is not the cause');
});

t.test('the last step closes enough clients to get back to the step before it', async (t) => {
  const bench = await RunnerBench.start();
  const endpoints = Array.from({ length: 20 }, (_, i) =>
    Object.assign(bench.attach(`c${i}`), { inputBytes: 2 * percent }),
  );
  bench.gauge.set({ totalBytes: 95 * percent });
  bench.runner.wake();
  await bench.pass(5000);
  t.equal(endpoints.filter(isClosed).length, 8);
});

t.test('queues without consumers count the room for a pattern that drains them', async (t) => {
  const bench = await RunnerBench.start();
  const reservedBytes = (): number => {
    bench.runner.checkMemory();
    return bench.runner.memory.usedBytes;
  };
  for (let token = 1; token <= 200; token++) bench.send('p', token, 10, `/queue/q.${token}`);
  await bench.commitAll();
  t.equal(reservedBytes(), 200 * 3 * kib);
  bench.attach('idle');
  bench.subscribe('idle', 1, 1, '/queue/empty');
  await bench.commitAll();
  t.equal(reservedBytes(), 200 * 3 * kib, 'the consumer of another queue takes none of it');
  bench.attach('worker');
  bench.subscribe('worker', 1, 1000, '/queue/q.>');
  await bench.commitAll();
  t.equal(reservedBytes(), 0, 'the gauge sees what the pattern has taken');
});

t.test('the last step makes room for the deliveries of such a pattern before it comes', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const large = Object.assign(bench.attach('large'), { inputBytes: 20 * percent });
  // The consumers of these queues would take 3 % of the memory, and their first deliveries 2 %.
  for (let token = 1; token <= 1024; token++) bench.send('p', token, 10, `/queue/q.${token}`);
  await bench.commitAll();
  const isClosedAt = async (share: number): Promise<boolean> => {
    bench.gauge.set({ heapBytes: share * percent });
    bench.runner.wake();
    await bench.pass(5000);
    return isClosed(large);
  };
  t.notOk(await isClosedAt(84.5));
  t.ok(await isClosedAt(85.5));
});

t.test('high resident memory empties the caches, and slows nobody', async (t) => {
  const bench = await RunnerBench.start();
  bench.gauge.set({ totalBytes: 10 * percent }, true);
  t.equal(bench.runner.checkMemory(), null);
  await bench.pass(5000);
  t.equal(bench.cacheReleases, 1);
});

t.test('a session gets no more than its share of the pool for as long as resident memory is high', async (t) => {
  const bench = await RunnerBench.start(1e9, smallPool);
  bench.gauge.set({ totalBytes: 10 * percent }, true);
  t.equal(deliveriesOf(await stalledSubscriber(bench, 'first', 10 * kib, 3)), 2);
  bench.gauge.set({ totalBytes: 10 * percent }, false);
  t.ok(deliveriesOf(await stalledSubscriber(bench, 'second', 10 * kib, 50)) > 2);
});

t.test('windows freeze before producers wait, but only if unsettled messages take much memory', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const [worker, other] = [bench.attach('worker'), bench.attach('other')];
  bench.subscribe('worker', 1);
  bench.gauge.set({ totalBytes: 66 * percent });
  const afterSends = async (from: number): Promise<number> => {
    await bench.pass(1000);
    for (let token = from; token < from + 50; token++) bench.send('p', token);
    await bench.commitAll();
    return deliveriesOf(worker);
  };
  t.equal(await afterSends(1), 50);
  other.unacknowledged = 20_000;
  t.equal(await afterSends(51), 50);
  bench.gauge.set({});
  t.equal(await afterSends(101), 150);
});

t.test('a node that idle clients fill refuses further ones before its producers wait', async (t) => {
  const bench = await RunnerBench.start();
  const isTaken = async (name: string, share: number): Promise<boolean> => {
    bench.gauge.set({ heapBytes: share * percent });
    t.equal(bench.runner.checkMemory(), null);
    await bench.pass(1000);
    const { effects } = bench.attach(name);
    bench.subscribe(name, 1, 1, '/topic/t');
    await bench.commitAll();
    return !JSON.stringify(effects).includes('short of memory');
  };
  t.ok(await isTaken('a', 66), 'something else takes the memory');
  Object.assign(bench.attach('idle'), { subscriptionCount: 12_000 });
  t.notOk(await isTaken('b', 66));
  t.ok(bench.runner.memory.refusesConnections());
  t.ok(await isTaken('c', 64));
  t.notOk(bench.runner.memory.refusesConnections());
});

t.test('TLS connections can reach that step between two measurements', async (t) => {
  const bench = await RunnerBench.start();
  const { memory } = bench.runner;
  bench.gauge.set({ totalBytes: 10 * percent });
  memory.update();
  memory.addTransportBytes(56 * percent);
  memory.update();
  await bench.pass(1);
  t.ok(memory.refusesConsumers);
});

t.test('the messages of a hung subscriber give up the memory that they shared with a busy topic', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const [hung, other] = [bench.attach('hung'), bench.attach('other')];
  for (const name of ['hung', 'other']) bench.subscribe(name, 1, 50, '/topic/rare');
  await bench.commitAll();
  for (let i = 0; i < 200; i++) {
    bench.send('p', 2 * i + 1, 100 + i, '/topic/rare');
    // Other messages fill the slab.
    for (let filler = 0; filler < 8; filler++) bench.send(`busy-${i}`, filler + 1, 1000, '/topic/busy');
  }
  await bench.commitAll();
  const messagesOf = ({ effects }: Endpoint) => effects.flatMap((one) => (one.type === 'deliver' ? [one.message] : []));
  const countSlabs = (): number => new Set(messagesOf(hung).map(({ body }) => body.buffer)).size;
  for (const [i, { body }] of messagesOf(hung).entries()) body.fill(i);
  t.equal(countSlabs(), 50);
  bench.gauge.set({ totalBytes: 66 * percent });
  bench.runner.wake();
  await bench.pass(1000);
  t.ok(
    messagesOf(hung).every(({ body }, i) => body.every((byte) => byte === i) && body === messagesOf(other)[i]!.body),
  );
  for (let tag = 1; tag <= 150; tag++) {
    const settlement = { subscription: 1, outcome: 'ack', tags: [tag] } as const;
    bench.runner.submit({ type: 'settle', session: 'hung' as SessionId, token: 1 + tag, settlement });
    await bench.turn();
  }
  t.same(
    messagesOf(hung).map(({ body }) => body.length),
    Array.from({ length: 200 }, (_, i) => 100 + i),
  );
  t.ok(countSlabs() <= 7, 'delivered and waiting messages lie side by side');
});

t.test('producers wait only for memory that their waiting frees', async (t) => {
  const bench = await RunnerBench.start();
  const waitsAt = async (share: number, ms: number): Promise<boolean> => {
    bench.gauge.set({ totalBytes: share * percent });
    bench.runner.wake();
    await bench.pass(ms);
    return bench.runner.checkMemory() !== null;
  };
  const producer = bench.attach('producer');
  t.ok(await waitsAt(75, 4500));
  bench.runner.callWhenMemoryFree(producer);
  await bench.pass(1000);
  t.equal(producer.resumes, 1, 'a wait that frees nothing ends');
  t.notOk(await waitsAt(79, 1));
  t.ok(await waitsAt(81, 1000), 'further growth is slowed again');
  t.notOk(await waitsAt(72, 1));
  t.ok(await waitsAt(78, 1), 'growth counts from the lowest point');
  t.notOk(await waitsAt(60, 1));
  t.ok(await waitsAt(71, 1), 'the node forgets what has been freed');
  t.ok(await waitsAt(91, 60_000), 'the last step has no end');
  await waitsAt(60, 1);
  bench.isStateFull = true;
  t.ok(await waitsAt(75, 60_000), 'nor has the wait for a full state');
});
