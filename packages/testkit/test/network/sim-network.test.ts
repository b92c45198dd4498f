import { patternBytes, startRecording, assertSameBytes, SimWorld } from '@lockstep/testkit';
import type { RecordedConnection, SimProcess } from '@lockstep/testkit';
import t from 'tap';

interface ConnectedHosts {
  readonly world: SimWorld;
  readonly a: SimProcess;
  readonly endOfA: RecordedConnection;
  readonly endOfB: RecordedConnection;
}

async function connectHosts(seed: number): Promise<ConnectedHosts> {
  const world = new SimWorld(seed);
  const a = world.host('a').start();
  const b = world.host('b').start();
  let endOfB: RecordedConnection | undefined;
  await b.network.listen({ host: 'b', port: 7 }, (connection) => {
    endOfB = startRecording(connection);
  });
  const endOfA = await world.simulation.run(() => a.network.connect({ host: 'b', port: 7 }, 1000).then(startRecording));
  return { world, a, endOfA, endOfB: endOfB as RecordedConnection };
}

t.test('data that is sent over a cut link arrives in order after the link is repaired', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  endOfA.connection.write(patternBytes(10, 1));
  world.wires.cut('a', 'b');
  endOfA.connection.write(patternBytes(10, 2));
  endOfB.connection.write(patternBytes(10, 3));
  await world.simulation.runUntil(5000);
  t.same([endOfA.recorder.receivedBytes, endOfB.recorder.receivedBytes], [0, 0]);
  world.wires.heal('a', 'b');
  await world.simulation.runUntil(6000);
  assertSameBytes(
    t,
    endOfB.recorder.received,
    new Uint8Array([...patternBytes(10, 1), ...patternBytes(10, 2)]),
    'data from a to b',
  );
  assertSameBytes(t, endOfA.recorder.received, patternBytes(10, 3), 'data from b to a');
});

t.test('a link that is cut in one direction carries data in the other', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  world.wires.cutOneWay('a', 'b');
  endOfA.connection.write(patternBytes(10));
  endOfB.connection.write(patternBytes(10));
  await world.simulation.runUntil(1000);
  t.same([endOfA.recorder.receivedBytes, endOfB.recorder.receivedBytes], [10, 0]);
});

t.test('an isolated host cannot be reached, and the other hosts stay connected', async (t) => {
  const { world, a, endOfA, endOfB } = await connectHosts(1);
  world.host('c').start();
  world.wires.isolate('c');
  endOfA.connection.write(patternBytes(10));
  await world.simulation.runUntil(1000);
  t.equal(endOfB.recorder.receivedBytes, 10);
  await t.rejects(
    world.simulation.run(() => a.network.connect({ host: 'c', port: 7 }, 500)),
    { code: 'timeout' },
  );
});

t.test('a line with a bandwidth delivers data gradually, and slows only its own direction', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  const { simulation } = world;
  const startMs = simulation.nowMs;
  world.wires.link('a', 'b').bytesPerSecond = 14_600;
  for (const { connection } of [endOfA, endOfB]) connection.write(patternBytes(146_000));
  await simulation.runUntil(startMs + 2050);
  t.same([endOfB.recorder.receivedBytes, endOfA.recorder.receivedBytes], [29_200, 146_000]);
  await simulation.runUntil(startMs + 10_100);
  t.equal(endOfB.recorder.receivedBytes, 146_000);
});

t.test('a sender on a cut link times out, and its peer gets a reset after the repair', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  world.wires.giveUpMs = 15_000;
  world.wires.cut('a', 'b');
  endOfA.connection.write(patternBytes(10));
  await world.simulation.runUntil(14_000);
  t.same(endOfA.recorder.closes, []);
  await world.simulation.runUntil(17_000);
  t.match(endOfA.recorder.closes, [{ code: 'timeout' }]);
  t.same(endOfB.recorder.closes, []);
  world.wires.healAll();
  await world.simulation.runUntil(18_000);
  t.match(endOfB.recorder.closes, [{ code: 'reset' }]);
  t.equal(endOfB.recorder.receivedBytes, 0);
});

t.test('a connect over a cut link succeeds if the link is repaired before the timeout', async (t) => {
  const { world, a } = await connectHosts(1);
  world.wires.cut('a', 'b');
  world.simulation.schedule(1500, 'heal', null, () => world.wires.healAll());
  t.ok(await world.simulation.run(() => a.network.connect({ host: 'b', port: 7 }, 10_000)));
  t.ok(world.simulation.nowMs > 1500);
});

t.test('a connect to an unknown host fails as unreachable', async (t) => {
  const { world, a } = await connectHosts(1);
  await t.rejects(
    world.simulation.run(() => a.network.connect({ host: 'nowhere', port: 7 }, 100)),
    { code: 'unreachable' },
  );
});

t.test('breakConnections resets the connections between two hosts at both ends', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  world.wires.breakConnections('b', 'a');
  await world.simulation.runUntil(100);
  t.match([endOfA.recorder.closes, endOfB.recorder.closes], [[{ code: 'reset' }], [{ code: 'reset' }]]);
});

t.test('a link with a breakChance of 1 resets a connection when data arrives', async (t) => {
  const { world, endOfA, endOfB } = await connectHosts(1);
  world.wires.link('a', 'b').breakChance = 1;
  endOfA.connection.write(patternBytes(10));
  await world.simulation.runUntil(100);
  t.match([endOfA.recorder.closes, endOfB.recorder.closes], [[{ code: 'reset' }], [{ code: 'reset' }]]);
  t.equal(endOfB.recorder.receivedBytes, 0);
});

t.test('the receiver gets some chunks split and others joined', async (t) => {
  let [split, joined] = [0, 0];
  for (let seed = 0; seed < 20; seed++) {
    const { world, endOfA, endOfB } = await connectHosts(seed);
    for (let i = 0; i < 50; i++) endOfA.connection.write(patternBytes(100));
    await world.simulation.run(() => endOfB.recorder.until(() => endOfB.recorder.receivedBytes === 5000));
    for (const { length } of endOfB.recorder.chunks) {
      if (length % 100 !== 0) split++;
      if (length > 100) joined++;
    }
  }
  t.ok(split > 20 && joined > 20, `${split} split, ${joined} joined`);
});
