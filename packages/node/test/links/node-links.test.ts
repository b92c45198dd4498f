import type { AdvisoryEvent, ForwardedMessage } from '@lockstep/core';
import type { ConnectionPort, LinkDetails, LinkInput, LinkPhase } from '@lockstep/federation';
import { TurnQueue } from '@lockstep/kernel';
import type { Clock, Connection, LogFields } from '@lockstep/kernel';
import { FakeConnection } from '@lockstep/testkit';
import t from 'tap';

import { wrapLockstepConnection } from '../../src/links/link-connector.ts';
import type { LinkSettings } from '../../src/links/link-settings.ts';
import { NodeLinks } from '../../src/links/node-links.ts';
import type { BrokerLinks } from '../../src/links/node-links.ts';

const hello = { type: 'hello', broker: 'lyon', incarnation: 3, link: 'hub', sends: true, takes: false } as const;

function link(name: string, more: Partial<LinkSettings> = {}): LinkSettings {
  return {
    name,
    peer: 'lockstep' as const,
    host: null,
    uri: 'tcp://127.0.0.1:1',
    duplex: true,
    include: [],
    exclude: [],
    statics: [],
    drains: [],
    networkTtl: 8,
    preferLocal: true,
    login: null,
    passcode: null,
    tls: { ca: null, cert: null, key: null },
    inFlightMax: 10,
    replayDelayMs: 100,
    bytesPerSecondMax: Infinity,
    messageBytesMax: Infinity,
    ...more,
  };
}

/** A clock that does not advance. */
const frozenClock: Clock = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  setTimer: () => ({ cancel() {} }),
  atTurnEnd: (callback) => callback(),
  atNextTurn: (callback) => callback(),
};

/** Stands in for `MasterLinks`, and records the calls that it gets. A link is open after its hello. */
class FakeLinks implements BrokerLinks {
  readonly calls: string[] = [];
  readonly nextTurnInMs = Infinity;
  readonly isOutdated = false;
  readonly #states = new Map<string, LinkDetails>();

  get details(): readonly LinkDetails[] {
    return [...this.#states.values()];
  }

  add({ name, connects, sends, takes }: Parameters<BrokerLinks['add']>[0]): void {
    this.calls.push(`add ${name}${connects ? '' : ` guest ${sends} ${takes}`}`);
    this.#set(name, 'waiting', null);
  }

  remove(name: string): void {
    this.calls.push(`remove ${name}`);
    this.#states.delete(name);
  }

  notify(name: string, input: LinkInput<ForwardedMessage>): void {
    const what = input.type === 'received' ? input.message.type : 'reason' in input ? input.reason : input.type;
    this.calls.push(`${name}: ${what}`);
    if (input.type === 'received') this.#set(name, 'open', null);
    else if (input.type === 'connected') this.#set(name, 'greeting', null);
    else if (input.type === 'disconnected') this.#set(name, 'waiting', input.reason);
    else if (input.type === 'pause') this.#set(name, 'paused', null);
  }

  processTurn(): void {}
  hasConnected(): boolean {
    return false;
  }
  lostDemand(): readonly [] {
    return [];
  }
  remoteDemand(): readonly [] {
    return [];
  }
  readonly awayBacklogs = [];
  readonly refusals = [];
  readonly oversized = [];
  readonly endedSubscriptions = [];
  readonly overflows = [];
  readonly furtherLinks = new Map();
  handOverBacklog(): number {
    return 0;
  }
  discardOversized(): number {
    return 0;
  }
  discardBacklog(): boolean {
    return true;
  }
  discardHost(): void {}
  release(): boolean {
    return true;
  }

  close(): void {
    this.calls.push('close');
  }

  #set(name: string, state: LinkPhase, reason: string | null): void {
    const lastError = reason === null ? null : { reason, atMs: 0 };
    const counts = { bound: 0, handedOver: 0, taken: 0 };
    this.#states.set(name, { name, state, peer: 'far', downSinceMs: null, lastError, ...counts });
  }
}
const demandTurns = new TurnQueue(frozenClock, Infinity);

class Bench {
  readonly masterships: FakeLinks[] = [];
  readonly lines: string[] = [];
  readonly advisories: AdvisoryEvent[] = [];
  /** The results of the next attempts to connect. */
  readonly dials: (Connection | Error)[] = [];
  readonly links: NodeLinks;
  port: ConnectionPort | null = null;
  canOpen = true;
  hostOfBound: string | null = null;
  pausedLinks: ReadonlySet<string> = new Set();
  #isMaster = false;

  constructor(settings: readonly LinkSettings[]) {
    const line = (message: string, _fields?: LogFields): void => void this.lines.push(message);
    this.links = new NodeLinks(settings, {
      checksInvariants: true,
      now: () => 0,
      bridges: { admits: () => true, obstacles: [] },
      keeper: { begin() {}, end() {}, setLinks() {} },
      broker: 'paris',
      clock: frozenClock,
      demandTurns,
      logger: { debug: line, info: line, warn: line, error: line },
      open: (_options, port) => {
        if (!this.canOpen) return null;
        this.port = port;
        this.masterships.push(new FakeLinks());
        return this.masterships.at(-1)!;
      },
      isMaster: () => this.#isMaster,
      absentLinks: () => [{ name: 'absent' } as never],
      hasLinked: () => false,
      pausedLinks: () => this.pausedLinks,
      hasSeries: () => false,
      hostOfBound: (name) => (name === 'lyon/hub' ? this.hostOfBound : null),
      dial: async () => {
        const result = this.dials.shift() ?? new Error('nobody is there');
        if (result instanceof Error) throw result;
        return wrapLockstepConnection(result, { clock: frozenClock, demandTurns });
      },
      advise: (event) => void this.advisories.push(event),
      idOfTransfer: () => null,
      wake() {},
    });
  }

  turn(isMaster: boolean): void {
    this.#isMaster = isMaster;
    this.links.flush();
  }

  /** Returns the calls for the links of this mastership since this getter was last read. */
  get calls(): readonly string[] {
    return this.masterships.at(-1)!.calls.splice(0);
  }

  /** Connects, and waits for the result. */
  async connect(name: string): Promise<void> {
    this.port!.connect(name);
    for (let i = 0; i < 5; i++) await Promise.resolve();
    this.turn(true);
  }
}

const saidHello = Buffer.from(`SEND\ndestination:/link\n\n${JSON.stringify(hello)}\0`);
const heardHello = Buffer.from(`MESSAGE\ndestination:/link\n\n${JSON.stringify(hello)}\0`);

t.test('configured links run on the master and end with its mastership', async (t) => {
  const bench = new Bench([link('north')]);
  bench.turn(false);
  t.equal(bench.masterships.length, 0);
  bench.turn(true);
  t.same(bench.calls, ['add north']);
  const connection = new FakeConnection();
  bench.dials.push(connection);
  await bench.connect('north');
  connection.receive(heardHello);
  t.same(bench.calls, ['north: connected', 'north: hello']);
  bench.port!.send('north', { type: 'taken', upTo: 3, refused: [] });
  t.equal(connection.written.length, 0, 'messages are written at the end of the turn');
  bench.turn(true);
  t.match(Buffer.from(connection.take()).toString(), /^SEND\ndestination:\/link\n[^]*"upTo":3/);
  connection.bufferedBytes = 700;
  t.equal(bench.port!.countUnsentBytes('north'), 700);
  bench.turn(false);
  t.same(bench.calls, ['close']);
  t.match(Buffer.from(connection.take()).toString(), /^ERROR\nmessage:the master has changed/);
  t.ok(connection.ended);
  bench.turn(true);
  t.same(bench.calls, ['add north'], 'the next mastership starts the links again');
});

t.test('the log reports once that a link is down, with the reason, and once that it is up', async (t) => {
  const bench = new Bench([link('north')]);
  bench.turn(true);
  for (let i = 0; i < 3; i++) await bench.connect('north');
  t.same(bench.lines, ['link north is down: nobody is there']);
  t.same(bench.advisories, [], 'a link that was never up causes no advisory');
  const connection = new FakeConnection();
  bench.dials.push(connection);
  await bench.connect('north');
  connection.receive(heardHello);
  bench.turn(true);
  connection.break();
  bench.turn(true);
  t.same(bench.lines.slice(1), [
    'link north: connected with broker far',
    'link north is down: the connection was lost',
  ]);
  t.match(bench.advisories, [
    { kind: 'NetworkBridge', details: { event: 'started', link: 'north' } },
    { kind: 'NetworkBridge', details: { event: 'stopped', link: 'north', reason: 'the connection was lost' } },
  ]);
});

t.test('an incoming link is named after its broker, and a newer connection replaces the older one', async (t) => {
  const bench = new Bench([]);
  bench.turn(true);
  t.equal(bench.masterships.length, 0, 'nothing is opened for a broker without links');
  const [older, newer] = [new FakeConnection(), new FakeConnection()];
  bench.links.accept(older);
  older.receive(saidHello);
  bench.turn(true);
  t.same(bench.calls, ['add lyon/hub guest false true', 'lyon/hub: connected', 'lyon/hub: hello']);
  bench.links.accept(newer);
  newer.receive(saidHello);
  t.same(bench.calls, ['lyon/hub: replaced by a new connection', 'lyon/hub: connected', 'lyon/hub: hello']);
  t.match(Buffer.from(older.take()).toString(), /^ERROR/);
  older.receive(saidHello);
  t.same(bench.calls, [], 'messages of the older connection are ignored');
  const self = new FakeConnection();
  bench.links.accept(self);
  self.receive(Buffer.from(saidHello.toString().replace('lyon', 'paris')));
  t.match(
    Buffer.from(self.take()).toString(),
    /^MESSAGE\n[^]*"broker":"paris"[^]*ERROR\nmessage:[^\n]*has the same id as this broker/,
  );
  t.same(bench.calls, [], 'a link of the broker to itself is refused');
  const rude = new FakeConnection();
  bench.links.accept(rude);
  rude.receive(Buffer.from('SEND\ndestination:/link\n\n{"type":"grant","limits":[]}\0'));
  t.match(Buffer.from(rude.take()).toString(), /^ERROR\nmessage:the first message of a link must be a hello/);
});

t.test('a second broker with the same id cannot take over the link of the first', async (t) => {
  const bench = new Bench([]);
  const [first, second] = [new FakeConnection(), new FakeConnection()];
  for (const connection of [first, second]) bench.links.accept(connection);
  first.receive(saidHello);
  bench.turn(true);
  t.equal(bench.calls.length, 3);
  second.receive(Buffer.from(saidHello.toString().replace(/"incarnation":\d+/, '"incarnation":99')));
  t.match(Buffer.from(second.take()).toString(), /^ERROR\nmessage:[^\n]*a different broker with the same id/);
  t.same([bench.calls, first.take().length], [[], 0]);
});

t.test('a broker of another virtual host cannot claim a link to which messages are bound', async (t) => {
  const bench = new Bench([]);
  bench.hostOfBound = 'shop';
  const [stranger, owner] = [new FakeConnection(), new FakeConnection()];
  bench.links.accept(stranger, 'blog');
  stranger.receive(saidHello);
  bench.turn(true);
  t.equal(bench.calls.at(-1), 'lyon/hub@blog: hello', 'it gets a link of its own');
  bench.links.accept(owner, 'shop');
  owner.receive(saidHello);
  t.equal(bench.calls.at(-1), 'lyon/hub: hello');
});

t.test('a reload starts new links, ends removed links and keeps unchanged links', async (t) => {
  const bench = new Bench([link('north'), link('south'), link('west')]);
  bench.turn(true);
  t.same(bench.calls, ['add north', 'add south', 'add west']);
  bench.links.reload([link('north'), link('south', { duplex: false }), link('east')]);
  t.same(bench.calls, ['remove west', 'remove south', 'add south', 'add east']);
  bench.links.reload([link('north', { networkTtl: 3 })]);
  t.same(bench.calls, ['close'], 'a changed networkTtl restarts all links');
});

t.test('the links follow the pauses of the replicated state', async (t) => {
  const bench = new Bench([link('north'), link('south')]);
  bench.turn(true);
  t.same(bench.calls, ['add north', 'add south']);
  bench.pausedLinks = new Set(['north']);
  bench.turn(true);
  t.same(bench.calls, ['north: pause']);
  bench.pausedLinks = new Set(['south']);
  bench.turn(true);
  t.same(bench.calls, ['north: resume', 'south: pause']);
  bench.turn(false);
  bench.turn(true);
  t.same(bench.calls, ['add north', 'add south', 'south: pause']);
});

t.test('a broker that connects before the links of the mastership can open waits for them', async (t) => {
  const bench = new Bench([]);
  const connection = new FakeConnection();
  bench.canOpen = false;
  bench.links.accept(connection);
  connection.receive(saidHello);
  bench.turn(true);
  t.same(bench.links.details, [{ name: 'absent' }], 'operators see the links that the log knows');
  t.same([bench.masterships, connection.ended], [[], false]);
  bench.canOpen = true;
  bench.turn(true);
  t.match(bench.links.details, [{ state: 'open' }]);
});

t.test('the attempts to open the links end only with the mastership', async (t) => {
  const bench = new Bench([]);
  const connection = new FakeConnection();
  bench.canOpen = false;
  bench.links.accept(connection);
  bench.turn(true);
  connection.break();
  t.equal(bench.links.hasWork, true);
  bench.turn(false);
  t.equal(bench.links.hasWork, false);
});
