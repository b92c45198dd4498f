import { openNodeConnection, parseBrokerUri } from '@lockstep/client/connection';
import type { ClientConnection } from '@lockstep/client/connection';
import { noAttributes } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import { FakeConnection, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import type { BridgeSettings } from '../../src/bridge/bridge-settings.ts';
import { Bridges } from '../../src/bridge/bridges.ts';
import type { BridgeConnection } from '../../src/bridge/connections/bridge-connection.ts';
import type { LinkMessage } from '../../src/protocol/messages.ts';

const nowMs = 1_790_000_000_000;
const series = { broker: 'paris', link: 'far', incarnation: 1, opened: 1 };
const rabbit = 'server:RabbitMQ/3.10.8';
const activeMq = 'server:ActiveMQ/5.17.2';
const mark = `.${Buffer.from(new SimRandom('marks').bytes(12)).toString('base64url')}`;
const settings: BridgeSettings = {
  name: 'far',
  peer: 'stomp',
  uri: 'tcp://far:61613',
  duplex: false,
  include: [],
  exclude: [],
  statics: ['/queue/q'],
  drains: [],
  host: null,
  inFlightMax: 5,
};

/** A bridge to a broker whose bytes the test writes and reads, on the connection that was opened last. */
class Bench {
  readonly connections: FakeConnection[] = [];
  readonly said: LinkMessage<ForwardedMessage>[] = [];
  readonly lost: string[] = [];
  readonly bridges: Bridges;
  monotonicMs = 0;
  readonly #turnEnd: (() => void)[] = [];
  readonly #timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  readonly #clock: Clock = {
    wallMs: () => nowMs,
    monotonicMs: () => this.monotonicMs,
    setTimer: (delayMs, callback) => {
      const timer = { dueMs: this.monotonicMs + delayMs, callback };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    },
    atTurnEnd: (callback) => void this.#turnEnd.push(callback),
    atNextTurn: (callback) => void this.#turnEnd.push(callback),
  };
  readonly #dial: () => Promise<ClientConnection>;
  #end: BridgeConnection | null = null;

  /** `server`: the header by which CONNECTED names the product. */
  constructor(server: string) {
    const clock = this.#clock;
    this.#dial = async (): Promise<ClientConnection> => {
      const connection = new FakeConnection();
      const opening = openNodeConnection(parseBrokerUri(settings.uri).brokers[0]!, {
        network: { connect: async () => connection },
        clock,
        login: null,
        passcode: null,
        heartBeatMs: 5000,
        connectTimeoutMs: 1000,
      });
      await Promise.resolve();
      this.connections.push(connection);
      connection.receive(Buffer.from(`CONNECTED\nversion:1.2\n${server}\n\n\0`));
      return opening;
    };
    const store = { bound: () => null, countFree: () => Infinity, refusalOf: () => null, countDropped() {} };
    this.bridges = new Bridges({
      broker: 'paris',
      random: new SimRandom('marks'),
      clock,
      keeper: { recordedFor: () => [], keepTopics() {}, obstacles: [] },
      storeOf: () => store,
      now: () => 7,
      checksInvariants: true,
    });
  }

  static async open(server: string, link: Partial<BridgeSettings> = {}): Promise<Bench> {
    const bench = new Bench(server);
    bench.#end = bench.bridges.open({ ...settings, ...link }, await bench.#dial(), bench.#dial, {
      message: (_end, message) => void bench.said.push(message),
      lost: (_end, reason) => void bench.lost.push(reason),
    });
    await bench.say({ type: 'hello', broker: 'paris', incarnation: 1, link: 'far', sends: true, takes: true });
    await bench.say({ type: 'begin', series });
    bench.said.length = 0;
    return bench;
  }

  /** Opens a link that is ready to store the messages of its subscription `fetch-1`. */
  static async fetching(server: string, link: Partial<BridgeSettings>): Promise<Bench> {
    const bench = await Bench.open(server, link);
    const id = { broker: `${link.peer ?? 'stomp'}:far`, link: 'far', incarnation: 1, opened: 7 };
    await bench.say({ type: 'progress', progress: { id, received: 0, ended: false, refused: [] } });
    return bench;
  }

  /** The messages that the link has received. */
  get fetched(): readonly ForwardedMessage[] {
    return this.said.flatMap((said) => (said.type === 'handOver' ? [said.message] : []));
  }

  async wait(ms: number): Promise<void> {
    this.monotonicMs += ms;
    for (const timer of [...this.#timers].filter(({ dueMs }) => dueMs <= this.monotonicMs))
      if (this.#timers.delete(timer)) timer.callback();
    await this.#turn();
  }

  async hear(text: string): Promise<void> {
    this.connections.at(-1)!.receive(Buffer.from(text));
    await this.#turn();
  }

  async say(message: LinkMessage<ForwardedMessage>): Promise<void> {
    this.#end!.send(message);
    await this.#turn();
  }

  /** Returns the text that was written since the last call, without CONNECT. */
  wrote(): string {
    return Buffer.from(this.connections.at(-1)!.take())
      .toString()
      .replace(/^CONNECT\n[^\0]*\0\n/, '');
  }

  /** Each round lets the promises of a connection take one step. */
  async #turn(): Promise<void> {
    for (let round = 0; round < 30; round++) {
      for (const callback of this.#turnEnd.splice(0)) callback();
      await Promise.resolve();
    }
  }
}

function message(headers: string, more: Partial<ForwardedMessage> = {}): ForwardedMessage {
  const [headerBlock, body] = [Buffer.from(headers), Buffer.from('hi')];
  const way = { path: ['lyon', 'paris'], origin: '', to: [] };
  return { destination: '/queue/q', timestampMs: 1, envelope: 2, headerBlock, body, attributes: null, ...way, ...more };
}

/** Returns the message that the link receives for a MESSAGE frame with these headers. */
async function fetched(server: string, headers: string): Promise<ForwardedMessage & { readonly headers: string }> {
  const bench = await Bench.fetching(server, { drains: ['/queue/in'], include: ['/queue/a'] });
  await bench.hear(`MESSAGE\nsubscription:fetch-1\nmessage-id:m\nack:k\ndestination:/queue/in\n${headers}\n\nhi\0`);
  const [came] = bench.fetched;
  return { ...came!, headers: Buffer.from(came!.headerBlock).toString() };
}

function handOver(number: number, carried: ForwardedMessage): LinkMessage<ForwardedMessage> {
  return { type: 'handOver', series, number, settled: 0, creditKey: '/queue/q', message: carried };
}

/** Returns the frame that the other broker gets for the message. */
async function sent(server: string, carried: ForwardedMessage): Promise<string> {
  const bench = await Bench.open(server);
  await bench.say(handOver(1, carried));
  return bench.wrote();
}

t.test('a bridge sends the priority and expiry of a message in the headers of the other product', async (t) => {
  const attributes = { ...noAttributes, priority: 7, expiresAtMs: nowMs + 5000 };
  const lifetime = `expiration:5000\nlockstep-expires:${nowMs + 5000}`;
  for (const [server, expiry] of [
    [activeMq, `expires:${nowMs + 5000}`],
    [rabbit, lifetime],
    // A RabbitMQ with `stomp.hide_server_info` names no server.
    ['session:session-0bXhYUpEqLxsB-Zs_1uHRw', lifetime],
  ] as const) {
    const bench = await Bench.open(server);
    await bench.say(handOver(1, message('colour:r\\cd\n', { attributes })));
    const own = `destination:/queue/q\nreceipt:1\npersistent:true\npriority:7\n${expiry}\nlockstep-path:lyon,paris\n`;
    t.equal(bench.wrote(), `SEND\n${own}colour:r\\cd\n\nhi\0\n`);
    await bench.hear('RECEIPT\nreceipt-id:1\n\n\0');
    t.same(bench.said, [{ type: 'taken', upTo: 1, refused: [] }]);
  }
});

t.test('a message expires when it would have at the other broker, as far as its headers tell', async (t) => {
  const seconds = nowMs / 1000;
  for (const [server, headers, inMs] of [
    [rabbit, 'expiration:60000', 60_000],
    [rabbit, `expiration:60000\nlockstep-expires:${nowMs + 7}`, 7],
    [rabbit, `expiration:60000\ntimestamp_in_ms:${nowMs - 50_000}`, 10_000],
    [rabbit, `expiration:60000\ntimestamp:${seconds - 50}`, 10_999],
    [rabbit, `expiration:60000\ntimestamp:${nowMs - 50_000}`, 10_000],
    [rabbit, `expiration:60000\ntimestamp:${seconds - 500}`, 60_000],
    [rabbit, `expiration:60000\ntimestamp:${seconds + 500}`, 60_000],
    [rabbit, 'ttl:64\nexpires:5', null],
    [activeMq, `expires:${nowMs + 9}\nttl:1`, 9],
    [activeMq, 'expires:0\nttl:1', null],
    [activeMq, 'expires:20271231', null],
  ] as const) {
    const { attributes } = await fetched(server, headers);
    t.equal(attributes?.expiresAtMs ?? 0, inMs === null ? 0 : nowMs + inMs, headers);
  }
});

t.test('reply-to is translated for RabbitMQ, and is the same when the message returns', async (t) => {
  for (const [here, there] of [
    ['/queue/a/b', 'reply-to:/queue/a%2Fb'],
    ['/remote-temp-queue/1.x', 'lockstep-reply-to:/remote-temp-queue/1.x'],
    ['/no/such/kind', 'lockstep-reply-to:/no/such/kind'],
    ['/queue/reply-queue.far.a/b%2Cc', 'reply-to:/reply-queue/a/b,c'],
  ] as const) {
    t.match(await sent(rabbit, message(`a:1\nreply-to:${here}\nb:2\n`)), `\n${there}\na:1\nb:2\n\nhi\0`);
    t.equal((await fetched(rabbit, `${there}\na:1`)).headers, `a:1\nreply-to:${here}\n`);
  }
  t.equal((await fetched(rabbit, 'reply-to:/reply-queue/q')).headers, 'reply-to:/queue/q\n', 'a queue of the link');
  const reply = message('', { destination: '/queue/reply-queue.far.amq.gen-x' });
  t.match(await sent(rabbit, reply), '\ndestination:/reply-queue/amq.gen-x\n');
});

t.test('headers that RabbitMQ applies to its users and queues are sent under other names', async (t) => {
  const headers = 'a:1\nuser-id:jo\\ce\nb:2\nx-expires:1\nexpiration:0\n';
  t.match(await sent(rabbit, message(headers)), '\nlockstep-user-id:jo\\ce\nlockstep-x-expires:1\na:1\nb:2\n\nhi\0');
  t.match(await sent(activeMq, message(headers)), `\n${headers}\nhi\0`);
  t.equal((await fetched(rabbit, 'lockstep-user-id:jo\\ce\na:1')).headers, 'a:1\nuser-id:jo\\ce\n');
});

t.test('dead letters keep their original destination in both directions, and do not expire', async (t) => {
  const from = 'original-destination:/queue/a';
  for (const [headers, reason] of [
    [`${from}\ndlqDeliveryFailureCause:java.lang.Throwable\\c Message Expired. Expiration\\c5`, 'expired'],
    [`${from}\noriginalExpiration:0`, 'rejected'],
    [`${from}\ndead-letter-reason:queue-full`, 'queue-full'],
    [`${from}\ndead-letter-reason:rejected\ndead-letter-error:why`, 'rejected; error: why'],
    ['original-destination:/topic/VirtualTopic.a', null],
  ] as const) {
    const { deadLetter } = await fetched(activeMq, headers);
    t.same(deadLetter, reason && { reason, originalDestination: '/queue/a' });
  }
  const dead = { reason: 'expired', originalDestination: '/queue/a' };
  const frame = await sent(rabbit, message('', { deadLetter: dead, attributes: { ...noAttributes, expiresAtMs: 5 } }));
  t.match(frame, `\npersistent:true\n${from}\ndead-letter-reason:expired\nlockstep-path`);
});

t.test('headers cannot make a retry take a message where its sender or the link may not write', async (t) => {
  const own = 'original-destination:/queue/a\noriginalExpiration:0\n';
  const [, there] = /lockstep-path.*\n([^]*)\n\nhi/.exec(await sent(activeMq, message(own)))!;
  t.match(await fetched(activeMq, there!), { deadLetter: null, headers: /^original-destination:.queue.a$/m });
  for (const origin of ['/queue/secret', '/queue@shop/a', '/queue/a,/queue/b', '/queue/*']) {
    const { deadLetter, headers } = await fetched(activeMq, `original-destination:${origin}\ndead-letter-reason:x`);
    t.same([deadLetter, headers], [null, `original-destination:${origin}\n`]);
  }
});

t.test('a message that the subscribers of Q must not get keeps its mark when it returns', async (t) => {
  const mark = 'x-lockstep-route:withheld\n';
  const [, there] = /lockstep-path.*\n([^]*)\n\nhi/.exec(await sent(activeMq, message(mark)))!;
  t.equal((await fetched(activeMq, there!)).headers, mark);
});

t.test('a RabbitMQ queue with its own arguments is used as declared, while it is known to exist', async (t) => {
  const bench = await Bench.open(rabbit);
  await bench.say(handOver(1, message('')));
  t.match(bench.wrote(), /^SEND\ndestination:\/queue\/q\n/);
  await bench.hear(`ERROR\n\nPRECONDITION_FAILED - inequivalent arg 'x-message-ttl' for queue 'q' in vhost '/'\0`);
  t.match(bench.wrote(), /^SEND\ndestination:\/amq\/queue\/q\n/);
  t.same([bench.lost, bench.said, bench.bridges.obstacles], [[], [], []], 'no message is refused');
  await bench.hear('RECEIPT\nreceipt-id:2\n\n\0');
  bench.connections.at(-1)!.break();
  bench.monotonicMs = 60_000;
  await bench.say(handOver(2, message('')));
  t.match(bench.wrote(), /^SEND\ndestination:\/queue\/q\n/, 'the queue may have been deleted meanwhile');
});

t.test('timestamps in seconds from RabbitMQ are converted to milliseconds', async (t) => {
  for (const [server, timestamp, ms] of [
    [rabbit, 1_700_000_000, 1_700_000_000_000],
    [rabbit, 1_700_000_000_123, 1_700_000_000_123],
    [activeMq, 1_700_000_000_123, 1_700_000_000_123],
  ] as const) {
    t.equal((await fetched(server, `timestamp:${timestamp}`)).timestampMs, ms, `${server} ${timestamp}`);
  }
});

t.test('an invalid frame ends the link on its first connection, and pauses one destination on another', async (t) => {
  for (const [text, reason] of [
    ['ERROR\nmessage:not_found\n\nno exchange here\0', /^not_found: no exchange here$/],
    ['\x01\x02 no STOMP\n\n\0', /invalid STOMP/],
    ['CONNECTED\n\n\0', /./],
  ] as const) {
    const bench = await Bench.open('server:Odd');
    await bench.say(handOver(1, message('')));
    await bench.hear(text);
    t.match(bench.bridges.obstacles, [{ link: 'far', destination: '/queue/q', kind: 'refused', cause: reason }]);
    t.same(bench.lost, []);
    bench.connections.pop();
    await bench.hear(text);
    await bench.hear('MESSAGE\n\n\0');
    bench.connections[0]!.break();
    t.equal(bench.lost.length, 1, text);
    t.match(bench.lost[0]!.replace('the remote broker says: ', ''), reason);
  }
});

t.test('the reason in an ERROR that ends the link names the remote broker', async (t) => {
  const bench = await Bench.open(activeMq);
  await bench.hear('ERROR\nmessage:this node is stopping\n\n\0');
  t.same(bench.lost, ['the remote broker says: this node is stopping']);
});

t.test('an ActiveMQ that closes the connection at the subscription to its advisories lacks XStream', async (t) => {
  const [without, complete] = [
    await Bench.open(activeMq, { peer: 'activemq' }),
    await Bench.open(activeMq, { peer: 'activemq' }),
  ];
  const [, receipt] = /jms-advisory-json[^]*\nreceipt:(.*)/.exec(complete.wrote())!;
  await complete.hear(`RECEIPT\nreceipt-id:${receipt}\n\n\0`);
  t.same(complete.lost, []);
  for (const { connections } of [without, complete]) connections[0]!.break();
  t.match(without.lost, [/ lost at the subscription .* lacks XStream: add `xstream.jar`/]);
  t.match(complete.lost, [/ lost$/]);
});

/** A text message as ActiveMQ 5.17 sends it. JMS properties replace its headers, except `subscription` and `ack`. */
function jmsMessage(ack: string, properties: Readonly<Record<string, string>>, body: string = 'hi'): string {
  const own = { expires: '0', destination: '/queue/trips.a', priority: '4', 'message-id': `ID\\capp\\c${ack}` };
  const headers = { ...own, persistent: 'true', timestamp: nowMs, ...properties, ack, subscription: `fetch-1${mark}` };
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
  return `MESSAGE\n${lines.join('')}\n${body}\0\n`;
}

function acknowledgedIn(frames: string): readonly string[] {
  return [...frames.matchAll(/^ACK\nid:(.*)/gm)].map(([, id]) => id!);
}

t.test('a message whose JMS property `destination` is outside the drained pattern stays at ActiveMQ', async (t) => {
  for (const destination of ['Paris', '', '/queue/secret', '/topic/trips.a', '/queue/trips.a,/queue/secret']) {
    const bench = await Bench.fetching(activeMq, { peer: 'activemq', drains: ['/queue/trips.>'] });
    await bench.hear(jmsMessage('1', { destination }) + jmsMessage('2', {}));
    await bench.say({ type: 'taken', upTo: 2, refused: [] });
    t.same([bench.fetched.map((one) => one.destination), acknowledgedIn(bench.wrote())], [['/queue/trips.a'], ['2']]);
    await bench.wait(3_600_000);
    const cause = `the last one names "${destination}"`;
    t.same(bench.bridges.obstacles, [
      { link: 'far', destination: '/queue/trips.>', kind: 'unknown-destination', cause },
    ]);
  }
  const byName = await Bench.fetching(activeMq, { peer: 'activemq', drains: ['/queue/trips.a'] });
  await byName.hear(jmsMessage('1', { destination: 'Paris' }));
  t.match([byName.fetched, byName.bridges.obstacles], [[{ destination: '/queue/trips.a' }], { length: 0 }]);
});

t.test('messages with the same JMS property `message-id` are not duplicates, but a redelivery is', async (t) => {
  const bench = await Bench.fetching(activeMq, { peer: 'activemq', drains: ['/queue/trips.a'] });
  const same = { 'message-id': '42' };
  await bench.hear(jmsMessage('1', { ...same, from: 'Lyon', to: 'Paris' }));
  await bench.say({ type: 'taken', upTo: 1, refused: [] });
  await bench.hear(
    jmsMessage('2', { ...same, from: 'Lyon', to: 'Paris' }, 'ho') +
      jmsMessage('3', { ...same, from: 'Nice', to: 'Paris' }) +
      jmsMessage('4', { ...same, from: 'Lyon', to: 'Paris', timestamp: String(nowMs + 1) }) +
      jmsMessage('5', { ...same, to: 'Paris', from: 'Lyon', redelivered: 'true' }),
  );
  t.same([bench.fetched.length, acknowledgedIn(bench.wrote())], [4, ['1', '5']]);
});

/** Returns the bodies that the link has received, after these bytes in chunks of that size. */
async function bodiesAfter(bench: Bench, text: string, chunkBytes: number = Infinity): Promise<readonly string[]> {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += chunkBytes)
    bench.connections.at(-1)!.receive(bytes.subarray(at, at + chunkBytes));
  await bench.wait(0);
  return bench.fetched.map(({ body }) => Buffer.from(body).toString());
}

t.test('a text message with a wrong JMS property `content-length` arrives whole, and so do the next', async (t) => {
  const binary = `a\0\n${jmsMessage('9', {}).replace(mark, '')}`;
  const second = jmsMessage('2', { 'content-length': String(binary.length) }, binary);
  // Two wrong lengths that reach into the second frame and end at a NUL, so that they look right.
  const reaching = [second.indexOf('\0'), second.length - 2].map((bytes) => 'été\0\n'.length + 2 + bytes);
  for (const length of ['0', '3', '6', '40', ...reaching, '5000', '100000', '9999999999', '-1', 'long', ''])
    for (const chunkBytes of [1, 7, 100, Infinity]) {
      const bench = await Bench.fetching(activeMq, { peer: 'activemq', drains: ['/queue/trips.a'] });
      const frames = jmsMessage('1', { 'content-length': String(length) }, 'été') + second + jmsMessage('3', {});
      t.same(await bodiesAfter(bench, frames, chunkBytes), ['été', binary, 'hi'], `${length} in ${chunkBytes}`);
    }
});

t.test('only a later frame shows that a `content-length` is too large, and the link asks for one', async (t) => {
  const bench = await Bench.fetching(activeMq, { peer: 'activemq', drains: ['/queue/trips.a'] });
  t.match(bench.wrote(), `\nid:fetch-1${mark}\n`);
  const receipt = (): string => `RECEIPT\nreceipt-id:${/^ABORT\n.*\nreceipt:(.*)/m.exec(bench.wrote())![1]}\n\n\0\n`;
  t.same(await bodiesAfter(bench, jmsMessage('1', { 'content-length': '5' }, 'a')), []);
  t.same(await bodiesAfter(bench, `bc\0\n${receipt()}`), ['a\0\nbc'], 'the rest of a binary body was late');
  t.same((await bodiesAfter(bench, jmsMessage('2', { 'content-length': '5000' }))).slice(1), []);
  t.same((await bodiesAfter(bench, `\n${receipt()}`)).slice(1), ['hi']);
  t.same(bench.bridges.obstacles, []);
});

t.test('a frame that does not end is reported, although heart-beats arrive', async (t) => {
  const server = `${activeMq}\nheart-beat:5000,5000`;
  const bench = await Bench.fetching(server, { peer: 'activemq', drains: ['/queue/trips.a'] });
  const beat = async (): Promise<void> => {
    for (let i = 0; i < 3; i++) {
      for (const connection of bench.connections) connection.receive(Buffer.from('\n'));
      await bench.wait(4000);
    }
  };
  await beat();
  t.same(bench.bridges.obstacles, []);
  await bench.hear(jmsMessage('1', { 'content-length': '5000' }));
  await beat();
  t.match(bench.bridges.obstacles, [{ kind: 'not-subscribed', cause: /content-length may be wrong/ }]);
  t.same([bench.fetched, bench.lost], [[], []]);
});

t.test('the bridge answers at once that it cannot locate a message', async (t) => {
  const bench = await Bench.open('');
  await bench.say({ type: 'locate', series, number: 3 });
  t.same(bench.said, [{ type: 'located', series, number: 3, id: null }]);
});
