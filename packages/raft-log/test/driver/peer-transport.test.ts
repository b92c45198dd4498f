import { encodeText, silentLogger } from '@lockstep/kernel';
import type { Connection, Logger, MutualTls, Network, NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';
import t from 'tap';

import { DetourFile } from '../../src/driver/peers/detour-file.ts';
import type { PeerHello, LocalIdentity, MemberState } from '../../src/driver/peers/peer-hello.ts';
import type { PeerMessage } from '../../src/driver/peers/messages.ts';
import { PeerTransport } from '../../src/driver/peers/peer-transport.ts';
import type { Entry } from '../../src/node/types.ts';
import { meetWithoutLog } from './meetings/own-side.ts';

const port = 7000;

let runs = 0;

/** A node's transport, with everything that it has reported. */
class TestPeer {
  readonly process: SimProcess;
  readonly received: { from: NodeId; message: PeerMessage }[] = [];
  readonly hellos: PeerHello[] = [];
  readonly reachable: NodeId[] = [];
  readonly refusals: { peer: NodeId; atMs: number }[] = [];
  readonly channels: { connection: Connection; from: string }[] = [];
  readonly warnings: string[] = [];
  readonly removedBy: NodeId[] = [];
  /** The callbacks that were passed to `write`. */
  readonly writeCallbacks: (() => void)[] = [];
  /** If set, the events of accepted connections wait here. */
  heldEvents: (() => void)[] | null = null;
  tls: MutualTls | null = null;
  leading = false;
  identity: LocalIdentity;
  transport!: PeerTransport;

  constructor(process: SimProcess, overrides: Partial<LocalIdentity> = {}) {
    this.process = process;
    const node = process.host.name as NodeId;
    this.identity = {
      broker: 'east',
      node,
      clusterId: 'x1',
      state: 'founded' as MemberState,
      incarnation: `${node}1`,
      about: '',
      levels: { min: 1, max: 2 },
      level: 1,
      witness: false,
      run: `${node} ${runs++}`,
      ...overrides,
    };
  }

  async open(members: readonly string[], secret: string | null): Promise<this> {
    const { clock, random } = this.process;
    const network = collectWriteCallbacks(addCertificates(this.#holdEvents(this.process.network)), this.writeCallbacks);
    const others = members.filter((name) => name !== this.process.host.name);
    const log: Logger = { ...silentLogger, warn: (text) => this.warnings.push(text) };
    this.transport = await PeerTransport.open(
      {
        local: () => this.identity,
        peers: new Map(others.map((name) => [name as NodeId, { host: name, port }])),
        listen: { host: '0.0.0.0', port },
        secret: secret === null ? null : encodeText(secret),
        tls: this.tls,
        clock,
        random,
        network,
        log,
        detours: new DetourFile(this.process.disk, clock, log),
        commitIndex: () => 0,
        confirmLog: async () => true,
        parseRecords: (bytes) => (bytes[0] === 0 ? null : [record(bytes.length)]),
        frameBytesMax: 4 * 1024 * 1024,
        bufferedBytesMax: 256 * 1024,
      },
      {
        message: (message, from) => this.received.push({ from, message }),
        reachable: (peer) => this.reachable.push(peer),
        connectionRefused: (peer) => this.refusals.push({ peer, atMs: this.process.host.world.simulation.nowMs }),
        authenticated: (hello) => this.hellos.push(hello),
        identified: () => {},
        duplicate: () => {},
        hasLeft: () => false,
        meet: (meeting) => {
          if (meeting.type === 'refusal') this.removedBy.push(meeting.hello.node);
          return meetWithoutLog(this.identity, meeting);
        },
        acceptsChannels: () => this.leading,
        channel: (connection, from) => this.channels.push({ connection, from }),
      },
    );
    const tick = (): void => {
      this.transport.tick(100);
      clock.setTimer(100, tick);
    };
    tick();
    return this;
  }

  #holdEvents(network: Network): Network {
    const handle = (event: () => void): void => {
      if (this.heldEvents === null) event();
      else this.heldEvents.push(event);
    };
    return {
      connect: (address, timeoutMs) => network.connect(address, timeoutMs),
      listen: (address, onConnection) =>
        network.listen(address, (connection) => {
          const start = connection.start.bind(connection);
          connection.start = (handlers) =>
            start({
              data: (chunk) => handle(() => handlers.data(chunk)),
              drain: () => handle(() => handlers.drain()),
              end: () => handle(() => handlers.end()),
              close: (error) => handle(() => handlers.close(error)),
            });
          onConnection(connection);
        }),
    };
  }
}

const noBytes = new Uint8Array(0);
const anyTls: MutualTls = { cert: noBytes, key: noBytes, ca: noBytes };
/** The names in the certificates of hosts that do not simply contain the host name. */
const otherNames = new Map<string, readonly string[]>();

/** Adds certificate names to the connections that use TLS. */
function addCertificates(network: Network): Network {
  const certified = (connection: Connection): Connection =>
    Object.assign(connection, {
      certifiedNames: otherNames.get(connection.remote.host) ?? [`CN:${connection.remote.host}`],
    });
  return {
    listen: (address, onConnection, tls) =>
      network.listen(address, (connection) => onConnection(tls === undefined ? connection : certified(connection))),
    connect: async (address, timeoutMs, tls) => {
      const connection = network.connect(address, timeoutMs);
      return tls === undefined ? connection : connection.then(certified);
    },
  };
}

/** Records the callbacks that are passed to `write`. Simulated connections never call them. */
function collectWriteCallbacks(network: Network, writeCallbacks: (() => void)[]): Network {
  return {
    listen: (address, onConnection, tls) => network.listen(address, onConnection, tls),
    connect: async (address, timeoutMs, tls) => {
      const connection = await network.connect(address, timeoutMs, tls);
      const write = connection.write.bind(connection);
      connection.write = (chunk, taken) => {
        if (taken !== undefined) writeCallbacks.push(taken);
        return write(chunk);
      };
      return connection;
    },
  };
}

function record(bytes: number): Entry {
  return { index: 1, term: 1, kind: 1, record: new Uint8Array(bytes).fill(7) };
}

const node = (name: string): NodeId => name as NodeId;
const heartbeat = (from: string, to: string, round: number): PeerMessage => ({
  type: 'heartbeat',
  from: node(from),
  to: node(to),
  term: 3,
  commitIndex: 5,
  round,
  admitIndex: null,
  releasedIndex: 0,
  isNotice: false,
});

type Secrets = readonly [string | null, string | null];

async function pair(seed: number, secrets: Secrets, b: Partial<LocalIdentity> = {}, a: Partial<LocalIdentity> = {}) {
  const world = new SimWorld(seed);
  const first = await new TestPeer(world.host('a').start(), a).open(['a', 'b'], secrets[0]);
  const second = await new TestPeer(world.host('b').start(), b).open(['a', 'b'], secrets[1]);
  return { world, a: first, b: second };
}

t.test('authenticated peers exchange messages in both directions', async (t) => {
  const { world, a, b } = await pair(1, ['s', 's']);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  a.transport.send(node('b'), heartbeat('a', 'b', 9));
  const append = { type: 'append', from: node('b'), to: node('a'), term: 3, commitIndex: 0 } as const;
  const entries = [record(40_000)];
  b.transport.send(node('a'), { ...append, previousIndex: 0, previousTerm: 0, entries });
  a.transport.flush();
  b.transport.flush();
  await world.simulation.runUntil(() => a.received.length > 0 && b.received.length > 0, 1000);
  t.same(b.received, [{ from: 'a', message: heartbeat('a', 'b', 9) }]);
  const got = a.received[0]?.message;
  t.equal(got?.type === 'append' && got.entries[0]?.record.length, 40_000);
  t.same(a.warnings, []);
});

t.test('the sender of records learns once per answer that its buffer is free', async (t) => {
  const { world, a, b } = await pair(1, ['s', 's']);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  const free: number[] = [];
  const answer = { type: 'records', from: 1, next: 2, appliedIndex: 3, lacking: [], checksum: 4 } as const;
  const records = (request: number): PeerMessage => {
    const bytes = new Uint8Array(100_000 * request).fill(request);
    return { ...answer, request, bytes, taken: () => free.push(request) };
  };
  a.transport.send(node('b'), records(1));
  a.transport.send(node('b'), heartbeat('a', 'b', 9));
  a.transport.send(node('b'), records(2));
  a.transport.flush();
  t.equal(a.writeCallbacks.length, 2);
  t.same(free, [], 'only the connection reports a free buffer');
  a.writeCallbacks.forEach((taken) => taken());
  t.same(free, [1, 2]);
  await world.simulation.runUntil(() => b.received.length > 2, 1000);
  t.same(
    b.received.map(({ message }) => message.type === 'records' && [message.request, message.bytes.length]),
    [[1, 100_000], false, [2, 200_000]],
  );
  a.transport.send(node('b'), heartbeat('a', 'b', 10));
  a.transport.flush();
  t.equal(a.writeCallbacks.length, 2);
});

t.test('incompatible peers do not connect, and rarely repeat the reason in the log', async (t) => {
  const cases: [string, readonly [string | null, string | null], Partial<LocalIdentity>, RegExp][] = [
    ['another secret', ['s', 'other'], {}, /secret/],
    ['a secret on one side only', ['s', null], {}, /secret/],
    ['another logical broker', ['s', 's'], { broker: 'west' }, /logical broker west/],
    ['another cluster', [null, null], { clusterId: 'x2' }, /cluster x2/],
    ['another node id', [null, null], { node: node('c') }, /node c/],
    [
      'only newer feature levels',
      [null, null],
      { levels: { min: 3, max: 4 } },
      /requires feature level 3, and this node supports levels up to 2/,
    ],
  ];
  for (const [name, secrets, overrides, pattern] of cases) {
    const { world, a, b } = await pair(2, secrets, overrides);
    await world.simulation.runUntil(60_000);
    t.same([a.reachable, b.reachable, a.received, b.received], [[], [], [], []], `${name}: no link`);
    t.match(a.warnings.join('\n'), pattern, name);
    t.ok(a.warnings.length <= 2, `${name}: ${a.warnings.length} warnings in a minute`);
  }
});

t.test('a killed peer is detected within milliseconds, and a cut link does not count as a killed peer', async (t) => {
  const { world, a, b } = await pair(3, [null, null]);
  await world.simulation.runUntil(5000);
  a.refusals.length = 0;
  world.host('b').kill();
  const killedAt = world.simulation.nowMs;
  t.ok(await world.simulation.runUntil(() => a.refusals.length > 0, 1000));
  const took = (a.refusals[0]?.atMs ?? Infinity) - killedAt;
  t.comment(`known after ${took.toFixed(2)} ms`);
  t.ok(took < 50, `${took} ms`);
  t.equal(b.process.state, 'dead');

  const again = await pair(4, [null, null]);
  await again.world.simulation.runUntil(5000);
  again.a.refusals.length = 0;
  again.world.wires.cut('a', 'b');
  await again.world.simulation.runUntil(60_000);
  t.same(again.a.refusals, []);
  again.world.wires.healAll();
  again.a.reachable.length = 0;
  t.ok(await again.world.simulation.runUntil(() => again.a.reachable.length > 0, 5000), 'the peer is reachable again');
});

t.test('messages of an earlier process are dropped once the next one is reachable', async (t) => {
  const { world, a, b } = await pair(5, [null, null]);
  await world.simulation.runUntil(5000);
  a.heldEvents = [];
  b.transport.send(node('a'), heartbeat('b', 'a', 1));
  b.transport.flush();
  await world.simulation.runUntil(() => a.heldEvents!.length > 0, 1000);
  world.host('b').kill();
  a.reachable.length = 0;
  const next = await new TestPeer(world.host('b').start()).open(['a', 'b'], null);
  t.ok(await world.simulation.runUntil(() => a.reachable.length > 0, 5000));
  const events = a.heldEvents;
  a.heldEvents = null;
  for (const event of events) event();
  t.same(a.received, []);
  t.ok(await world.simulation.runUntil(() => next.reachable.length > 0, 5000));
  next.transport.send(node('a'), heartbeat('b', 'a', 2));
  next.transport.flush();
  t.ok(await world.simulation.runUntil(() => a.received.length > 0, 5000));
  t.same(a.received, [{ from: 'b', message: heartbeat('b', 'a', 2) }]);
});

t.test('invalid data from an unknown client only closes its connection', async (t) => {
  const { world, a, b } = await pair(5, ['s', 's']);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  const stranger = world.host('z').start();
  const floods = [
    new Uint8Array(100_000).fill(255),
    new Uint8Array([0, 0, 0, 1, 3]),
    encodeText('GET / HTTP/1.1\r\n\r\n'),
    new Uint8Array([0, 0, 0, 9, 1, 76, 75, 83, 80, 0, 2, 0, 2]),
    new Uint8Array([0, 0, 0, 0]),
    new Uint8Array(2),
  ];
  for (const bytes of floods) {
    let closed = false;
    const connection = await world.simulation.run(() =>
      stranger.network.connect({ host: 'a', port }, 1000).then((made) => {
        made.start({ data() {}, drain() {}, end: () => made.end(), close: () => (closed = true) });
        return made;
      }),
    );
    connection.write(bytes);
    t.ok(await world.simulation.runUntil(() => closed, 5000), `closed after ${bytes.length} bytes`);
  }
  a.transport.send(node('b'), heartbeat('a', 'b', 1));
  a.transport.flush();
  t.ok(await world.simulation.runUntil(() => b.received.length > 0, 1000), 'the members still exchange messages');
  t.ok(a.warnings.length <= 1);
});

t.test('a member that sends an invalid message is disconnected, and connects again', async (t) => {
  const { world, a, b } = await pair(6, [null, null]);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  b.reachable.length = 0;
  const damaged = { index: 1, term: 1, kind: 1, record: new Uint8Array(10) } as const;
  const append = { type: 'append', from: node('b'), to: node('a'), term: 3, commitIndex: 0 } as const;
  b.transport.send(node('a'), { ...append, previousIndex: 0, previousTerm: 0, entries: [damaged] });
  b.transport.flush();
  t.ok(await world.simulation.runUntil(() => b.reachable.length > 0, 5000));
  t.same(a.received, []);
  t.match(a.warnings, ['closed the connection from node b: it sent an invalid message']);
});

t.test(
  'a peer that does not read gets a limited number of entries, and is reported as reachable when it reads again',
  async (t) => {
    const { world, a, b } = await pair(7, [null, null]);
    await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
    a.reachable.length = 0;
    b.process.pause();
    const append = { type: 'append', from: node('a'), to: node('b'), term: 3, commitIndex: 0 } as const;
    for (let turn = 0; turn < 100; turn += 1) {
      a.transport.send(node('b'), { ...append, previousIndex: 0, previousTerm: 0, entries: [record(50_000)] });
      a.transport.send(node('b'), heartbeat('a', 'b', turn));
      a.transport.flush();
    }
    await world.simulation.runUntil(world.simulation.nowMs + 100);
    b.process.resume();
    t.ok(await world.simulation.runUntil(() => a.reachable.length > 0, 5000), 'the peer is reported as reachable');
    await world.simulation.runUntil(world.simulation.nowMs + 100);
    const appends = b.received.filter(({ message }) => message.type === 'append').length;
    t.ok(appends > 0 && appends < 10, `${appends} appends`);
    t.equal(b.received.filter(({ message }) => message.type === 'heartbeat').length, 100, 'heartbeats are always sent');
  },
);

t.test('the transport opens a channel only to a node that leads', async (t) => {
  const { world, a, b } = await pair(8, ['s', 's']);
  await t.rejects(
    world.simulation.run(() => a.transport.dialChannel(node('b'))),
    /does not lead/,
  );
  b.leading = true;
  const tunnel = await world.simulation.run(() =>
    a.transport.dialChannel(node('b')).then((made) => {
      made.write(encodeText('CONNECT'));
      return made;
    }),
  );
  await world.simulation.runUntil(() => b.channels.length > 0, 1000);
  await world.simulation.runUntil(world.simulation.nowMs + 100);
  const client = b.channels[0];
  t.equal(client?.from, 'a');
  let text = '';
  let answer = '';
  let closed = false;
  client?.connection.start({
    data: (chunk) => {
      text += Buffer.from(chunk).toString();
      client.connection.write(encodeText('CONNECTED'));
    },
    drain() {},
    end: () => client.connection.end(),
    close: () => (closed = true),
  });
  await world.simulation.runUntil(() => text.length === 7, 1000);
  t.equal(text, 'CONNECT');
  tunnel.start({ data: (chunk) => (answer += Buffer.from(chunk).toString()), drain() {}, end() {}, close() {} });
  await world.simulation.runUntil(() => answer.length === 9, 1000);
  t.equal(answer, 'CONNECTED');
  tunnel.end();
  t.ok(await world.simulation.runUntil(() => closed, 1000));
});

t.test('with TLS, a peer must have a certificate for its node id', async (t) => {
  const cases: [readonly string[], boolean][] = [
    [['CN:b'], true],
    [['CN:x.example', 'DNS:b'], true],
    [['CN:x', 'URI:lockstep://east/b'], true],
    [['CN:x', 'URI:lockstep://west/b', 'URI:lockstep://east/b'], true],
    [['CN:x', 'URI:https://b'], false],
    [['CN:c'], false],
    [[], false],
    [['CN:b', 'URI:lockstep://east/c'], false],
    [['CN:b', 'URI:lockstep://west/b'], false],
  ];
  t.teardown(() => otherNames.clear());
  for (const [names, welcome] of cases) {
    const world = new SimWorld(`tls ${names.join()}`);
    otherNames.set('b', names);
    const testPeers = ['a', 'b'].map((name) => Object.assign(new TestPeer(world.host(name).start()), { tls: anyTls }));
    for (const testPeer of testPeers) await testPeer.open(['a', 'b'], null);
    await world.simulation.runUntil(60_000);
    const [a, b] = testPeers as [TestPeer, TestPeer];
    t.same([a.reachable, b.reachable], welcome ? [['b'], ['a']] : [[], []], names.join());
    if (welcome) t.same(a.warnings, []);
    else
      t.match(a.warnings.join('\n'), new RegExp(`node b, but its certificate is for ${names.join(', ') || 'no name'}`));
    t.ok(a.warnings.length <= 2, `${a.warnings.length} warnings in a minute`);
  }
});

t.test('a peer learns the new feature levels of an upgraded node when it reconnects', async (t) => {
  const { world, a, b } = await pair(11, [null, null], { levels: { min: 1, max: 1 } });
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  world.host('b').kill();
  a.hellos.length = 0;
  const again = await new TestPeer(world.host('b').start()).open(['a', 'b'], null);
  await world.simulation.runUntil(() => again.reachable.length > 0, 5000);
  await world.simulation.runUntil(() => a.hellos.length > 1, 5000);
  t.ok(a.hellos.length > 1 && a.hellos.every((hello) => hello.levels.max === 2));
});

t.test('a second process with the same node id is refused, and both sides log the reason', async (t) => {
  const { world, a, b } = await pair(12, [null, null]);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  const copy = new TestPeer(world.host('copy').start(), { node: node('b'), clusterId: 'x1' });
  await copy.open(['a'], null);
  await world.simulation.runUntil(10_000);
  a.received.length = 0;
  b.transport.send(node('a'), heartbeat('b', 'a', 1));
  copy.transport.send(node('a'), heartbeat('b', 'a', 2));
  b.transport.flush();
  copy.transport.flush();
  await world.simulation.runUntil(60_000);
  t.same(a.received, [{ from: 'b', message: heartbeat('b', 'a', 1) }]);
  t.match(a.warnings, [/refused a peer connection from copy: another process already runs as node b/]);
  t.match(copy.warnings, [/node a at a:7000 refuses this node: another process already runs as node b/]);
  t.same(b.warnings, []);
  // When the first process ends, the second one can connect.
  world.host('b').kill();
  t.ok(await world.simulation.runUntil(() => copy.transport.isUp(node('a')), 5000));
});

t.test('peers can be added, moved and removed while the transport is open', async (t) => {
  const { world, a, b } = await pair(13, [null, null]);
  await world.simulation.runUntil(() => a.reachable.length > 0 && b.reachable.length > 0, 1000);
  const c = await new TestPeer(world.host('c').start()).open(['a'], null);
  await world.simulation.runUntil(world.simulation.nowMs + 1000);
  t.same(c.reachable, []);
  t.match(c.warnings, [/c is no longer a member of the cluster/]);
  t.same(c.removedBy, ['a']);
  const at = (host: string) => ({ host, port });
  a.transport.setPeers(new Map([[node('c'), at('c')]]));
  t.ok(
    await world.simulation.runUntil(() => c.reachable.length > 0 && a.reachable.includes(node('c')), 5000),
    'c is connected',
  );
  b.removedBy.length = 0;
  t.ok(await world.simulation.runUntil(() => b.removedBy.length > 0, 5000), 'b is informed of its removal');
  t.equal(a.transport.isUp(node('b')), false);

  a.transport.setPeers(new Map([[node('c'), at('elsewhere')]]));
  t.equal(a.transport.isUp(node('c')), false);
  const moved = new TestPeer(world.host('elsewhere').start(), { node: node('c'), incarnation: 'c1' });
  await moved.open(['a'], null);
  t.ok(await world.simulation.runUntil(() => a.transport.isUp(node('c')), 5000), 'c is connected at its new address');
});
