import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker, defaultBrokerOptions, ImportWriter } from '../../src/index.ts';
import { StateSnapshotReader } from '../../src/snapshot/read.ts';
import { StateSnapshot } from '../../src/snapshot/write.ts';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { ReplicatedState } from '../../src/state/replicated-state.ts';
import {
  Bench,
  deliveries,
  newMessage,
  noRecords,
  send,
  session,
  settle,
  subscribe,
  tags,
  everywhere,
} from '../support/test-bench.ts';

const kib = 1024;

function restored(bench: Bench, chunks: Iterable<Uint8Array>): Broker {
  const broker = new Broker(bench.options);
  const restore = broker.restore(() => {});
  for (const chunk of chunks) restore.write(chunk);
  restore.finish([]);
  return broker;
}

/** The positions of the records that the chunks refer to. */
function positionsIn(chunks: Iterable<Uint8Array>): number[] {
  const positions: number[] = [];
  const restore = new Broker(defaultBrokerOptions).restore((position) => positions.push(position));
  for (const chunk of chunks) restore.write(chunk);
  return positions.sort((a, b) => a - b);
}

/** A state to which `messages` messages were added, `perQueue` to each queue. Every `gap`th message is left. */
function stateOf(messages: number, perQueue: number, gap = 1): ReplicatedState {
  const state = new ReplicatedState();
  for (let i = 0; i < messages; i++) {
    const queue = state.messages.queue(`/queue/${Math.floor(i / perQueue)}`);
    state.messages.add(queue, 4, i + 1, 256, 0, null);
    if (gap > 1 && i % gap !== 0 && queue.list.find(i + 1)) state.messages.removeFound(queue, null);
  }
  return state;
}

t.test('a snapshot contains the whole state without the bodies of messages', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 2 }));
  bench.do(
    subscribe('c', 1, '/queue/q', 2),
    send('p', '/queue/q', '1'),
    send('p', '/queue/q', '2'),
    send('p', '/queue/r', 'ü'),
  );
  const [one, two] = [...bench.records.positions];
  bench.do(settle('c', 1, 'requeue', [one!]));
  bench.do(settle('c', 1, 'requeue', [one!]));
  bench.do(settle('c', 1, 'requeue', [two!]));
  bench.ask({
    type: 'commit',
    session: session('p'),
    sends: [
      { destination: '/queue/t', message: newMessage('part') },
      { destination: '/queue/t', message: newMessage('part 2') },
    ],
    settlements: [],
  });
  bench.apply(1);
  const copy = restored(bench, bench.broker.replica.snapshot());
  t.equal(copy.replica.digest(), bench.broker.replica.digest());
  t.equal(copy.replica.applied, bench.broker.replica.applied);
  t.equal(copy.replica.storeBytes, bench.broker.replica.storeBytes);
  t.equal(copy.replica.indexBytes, bench.broker.replica.indexBytes);
  bench.broker.resign();
  bench.replaceBroker(copy);
  const effects = ['/queue/q', '/queue/r', '/queue/t', '/queue/ActiveMQ.DLQ'].flatMap((name, i) =>
    bench.do(subscribe('d', i, name)),
  );
  t.same(deliveries(effects), ['d/0 2 again #2', 'd/1 ü', 'd/2 part', 'd/2 part 2', 'd/3 1 again #3']);
  const dead = effects.find((effect) => effect.type === 'deliver' && effect.subscription === 3);
  t.match(dead, {
    message: {
      deadLetter: { reason: 'max-deliveries', originalDestination: '/queue/q' },
      destination: '/queue/ActiveMQ.DLQ',
      envelope: 7,
      attributes: null,
      timestampMs: 1000,
    },
  });
});

t.test('a snapshot refers to all live records, including dead letters and transaction parts', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  bench.do(subscribe('c', 1, '/queue/q'));
  const delivered = tags(bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body))));
  bench.do(settle('c', 1, 'ack', delivered.slice(0, 1)), settle('c', 1, 'requeue', delivered.slice(1, 2)));
  const sends = ['part', 'another'].map((body) => ({ destination: '/queue/t', message: newMessage(body) }));
  bench.ask({ type: 'commit', session: session('p'), sends, settlements: [] });
  bench.apply(1);
  const positions = positionsIn(bench.broker.replica.snapshot());
  t.same(positions, [delivered[1], delivered[2], bench.broker.replica.applied]);
  t.same(
    positions,
    [...bench.records.positions].sort((a, b) => a - b),
  );
});

t.test('a snapshot contains the reasons and original queues of dead letters', async (t) => {
  const writer = new ImportWriter();
  const commands = [writer.begin(1_000).slice()];
  const queue = '/queue/ActiveMQ.DLQ';
  for (let i = 0; i < 5000; i++) {
    const origin = i < 2500 ? 'long' : `${i % 3}-${'x'.repeat(200)}`;
    const deadLetter = { reason: i % 7 === 0 ? 'rejected' : 'max-deliveries', originalDestination: `/queue/${origin}` };
    commands.push(
      writer.message({ queue, topic: null, timestampMs: 1, count: i % 9, deadLetter, ...newMessage('') }).slice(),
    );
  }
  commands.push(writer.end().slice());
  const broker = new Broker(defaultBrokerOptions);
  for (const [i, command] of commands.entries()) broker.apply((i + 1) as LogPosition, command, noRecords, []);
  const copy = new Broker(defaultBrokerOptions);
  const restore = copy.restore(() => {});
  for (const chunk of broker.replica.snapshot()) {
    t.ok(chunk.length <= 64 * kib);
    restore.write(chunk);
  }
  restore.finish([]);
  t.same([...copy.replica.messages()], [...broker.replica.messages()]);
});

t.test('a snapshot contains no later commands, even if its chunks are read after them', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'));
  const effects = bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
  const digest = bench.broker.replica.digest();
  const snapshot = bench.broker.replica.snapshot();
  bench.do(
    settle('c', 1, 'requeue', tags(effects).slice(0, 1)),
    settle('c', 1, 'ack', tags(effects).slice(1)),
    send('p', '/queue/q', '4'),
  );
  t.not(bench.broker.replica.digest(), digest);
  t.equal(restored(bench, snapshot).replica.digest(), digest);
});

t.test('a snapshot reads no message when it is taken, and a limited number for each chunk', async (t) => {
  for (const [messages, perQueue, gap] of [
    [100_000, 100_000, 1],
    [200_000, 200_000, 100],
    [100_000, 10, 1],
    [20_000, 1, 1],
  ] as const) {
    const state = stateOf(messages, perQueue, gap);
    const snapshot = new StateSnapshot(state);
    t.equal(snapshot.slots, 0);
    // All messages are deleted before the chunks are read.
    const queues = [...state.queues.values()];
    for (const queue of queues) while (queue.list.findFrom(0)) state.messages.removeFound(queue, null);
    const reader = new StateSnapshotReader(new DestinationNames(), () => {});
    let before = 0;
    let chunks = 0;
    for (const chunk of snapshot) {
      t.ok(chunk.length <= 64 * kib, 'at most 64 KiB');
      t.ok(snapshot.slots - before <= 50_000, `${snapshot.slots - before} slots were read for one chunk`);
      before = snapshot.slots;
      chunks++;
      reader.write(chunk);
    }
    const live = [...reader.finish().queues.values()].reduce((sum, { list }) => sum + list.length, 0);
    t.equal(live, Math.ceil(messages / gap));
    t.ok(chunks > 2 || gap > 1);
  }
});

t.test('a snapshot has the queues and accounts of its beginning, whatever changes between its chunks', async (t) => {
  const state = stateOf(9000, 1, 1);
  const queues = [...state.queues.values()];
  state.accounts.begin(new Map(queues.map(({ name }) => [name, 1])));
  const expected = Buffer.concat([...new StateSnapshot(state)]);
  const changes: ((queue: (typeof queues)[number]) => void)[] = [
    (queue) => state.messages.removeFound(queue, 'purged'),
    (queue) => state.messages.add(queue, 9, queue.list.position + 10_000, 1, 0, null),
    ({ name }) => state.accounts.enter(name),
    ({ list }) => list.setCount(3),
    ({ list }) => list.setNotBefore(5),
    ({ list }) => list.setReturned(),
    ({ list }) => list.countLostConnection(),
    (queue) => (queue.paused = true),
    (queue) => (queue.suspectBelow = 7),
  ];
  const chunks: Uint8Array[] = [];
  for (const chunk of new StateSnapshot(state)) {
    if (chunks.push(chunk) > 1) continue;
    for (const [i, queue] of queues.entries()) if (queue.list.findFrom(0)) changes[i % changes.length]!(queue);
  }
  t.ok(Buffer.concat(chunks).equals(expected));
});

t.test('equal states have equal snapshots, however they were reached', async (t) => {
  const straight = stateOf(5000, 500, 3);
  // The same messages, added and removed in another order among others, in queues that were created in another order.
  const other = new ReplicatedState();
  for (let i = 4999; i >= 0; i--) {
    const queue = other.messages.queue(`/queue/${Math.floor(i / 500)}`);
    other.messages.add(queue, 4, i + 1, i % 3 === 0 ? 256 : 7, 0, null);
    other.messages.queue(`/queue/empty-${i}`);
  }
  for (let i = 0; i < 5000; i++) {
    const queue = other.messages.queue(`/queue/${Math.floor(i / 500)}`);
    if (i % 3 !== 0 && queue.list.find(i + 1)) other.messages.removeFound(queue, null);
  }
  t.ok(Buffer.concat([...new StateSnapshot(straight)]).equals(Buffer.concat([...new StateSnapshot(other)])));
});

t.test('each of several snapshots contains the state at its own time', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'));
  const taken = [];
  for (let i = 0; i < 6; i++) {
    const delivered = tags(bench.do(...Array.from({ length: 300 }, (_, j) => send('p', '/queue/q', `${j}`))));
    bench.do(settle('c', 1, 'ack', delivered.slice(0, 100 * (i % 4))));
    taken.push({ snapshot: bench.broker.replica.snapshot(), digest: bench.broker.replica.digest() });
  }
  for (const { snapshot, digest } of taken.reverse()) t.equal(restored(bench, snapshot).replica.digest(), digest);
});

t.test('a truncated or unknown snapshot is refused and changes nothing', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', '1'));
  const digest = bench.broker.replica.digest();
  const [chunk] = [...bench.broker.replica.snapshot()];
  const restore = bench.broker.restore(() => {});
  restore.write(chunk!.subarray(0, chunk!.length - 1));
  t.throws(() => restore.finish([]), /incomplete/);
  const other = chunk!.slice();
  other[2] = 9;
  t.throws(() => bench.broker.restore(() => {}).write(other), /unknown version 9/);
  t.equal(bench.broker.replica.digest(), digest);
  t.ok(bench.broker.isMaster);
});

t.test('states that differ in the size or delivery count of a message have different digests', async (t) => {
  const digests = ['a', 'bb', 'c'].map((body, i) => {
    const bench = new Bench();
    const delivered = tags(bench.do(subscribe('c', 1, '/queue/q'), send('p', '/queue/q', body)));
    bench.do(settle('c', 1, i < 2 ? 'requeue' : 'discard', [99]));
    if (i === 2) bench.do(settle('c', 1, 'requeue', delivered));
    return bench.broker.replica.digest();
  });
  t.equal(new Set(digests).size, 3);
});
