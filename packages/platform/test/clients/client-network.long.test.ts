/** TLS, the PROXY protocol and failed handshakes, alone and below WebSocket. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { mock } from 'node:test';

import { networkCompliance } from '@lockstep/testkit';
import { InputBudget } from '@lockstep/kernel';
import type { Address, Connection, Listener, Network } from '@lockstep/kernel';
import t from 'tap';
import type { Test } from 'tap';

import type { ClientTls } from '../../src/clients/client-network.ts';
import { NodeNetwork } from '../../src/node-network.ts';
import { makeAuthority, makeCertificate } from '../certificates.ts';
import { anyOrigin, createTransport, openListener, readAll, tcp, testInBothPlaces, tls, webSocket } from './support.ts';
import type { TestTransport } from './support.ts';

const ours = await makeAuthority('ours');
const theirs = await makeAuthority('theirs');
const broker: ClientTls = await makeCertificate(ours, { name: 'broker', dns: ['localhost'] });
const ann = await makeCertificate(ours, { name: 'ann', uris: ['urn:ann'] });
const stranger = await makeCertificate(theirs, { name: 'ann' });
const client = { ca: Buffer.from(ours.cert) };

function clientCertificate({ cert, key }: { readonly cert: Uint8Array; readonly key: Uint8Array }): {
  cert: Buffer;
  key: Buffer;
} {
  return { cert: Buffer.from(cert), key: Buffer.from(key) };
}

/** A network that accepts connections through a listener's transport, with or without the PROXY protocol. */
class AcceptingNetwork implements Network {
  readonly #transport: TestTransport;
  readonly #dial = new NodeNetwork();
  readonly #before: Buffer | null;

  constructor(transport: TestTransport, proxyProtocol: boolean) {
    this.#transport = transport;
    this.#before = proxyProtocol ? Buffer.from('PROXY UNKNOWN\r\n') : null;
  }

  listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    return this.#transport.listen(address, onConnection, new InputBudget(Infinity));
  }

  async connect(address: Address, timeoutMs: number): Promise<Connection> {
    const connection = await this.#dial.connect(address, timeoutMs);
    if (this.#before !== null) connection.write(this.#before);
    return connection;
  }
}

for (const [where, threads] of [
  ['on the main thread', 0],
  ['in client threads', 2],
] as const) {
  for (const proxyProtocol of [false, true]) {
    t.test(
      `listeners ${where} comply with the network port ${proxyProtocol ? 'behind' : 'without'} a proxy`,
      async (t) => {
        const port = new AcceptingNetwork(createTransport(t, { proxyProtocol, threads }), proxyProtocol);
        networkCompliance(t, () => ({ port, host: '127.0.0.1', run: (work) => work() }));
      },
    );
  }
}

testInBothPlaces(
  t,
  'the names in a client certificate are read if clientCertificates is optional or required',
  async (t, openListener) => {
    for (const [clientCertificates, names] of [
      ['none', []],
      ['optional', ['CN:ann', 'URI:urn:ann']],
      ['required', ['CN:ann', 'URI:urn:ann']],
    ] as const) {
      const made = await openListener(t, { tls: broker, clientCertificates });
      const socket = await tls(t, made.address, { ...client, ...clientCertificate(ann) });
      socket.write('CONNECT');
      const accepted = await made.next();
      await accepted.until(() => accepted.received === 'CONNECT');
      t.same(accepted.connection.certifiedNames, names, clientCertificates);
      accepted.connection.write(Buffer.from('CONNECTED'));
      accepted.connection.end();
      socket.end();
      t.equal(await readAll(socket), 'CONNECTED');
    }
  },
);

testInBothPlaces(
  t,
  'a missing client certificate can be accepted, but one of an unknown authority is refused',
  async (t, openListener) => {
    const optional = await openListener(t, { tls: broker, clientCertificates: 'optional' });
    await tls(t, optional.address, client);
    t.same((await optional.next()).connection.certifiedNames, []);
    await tls(t, optional.address, { ...client, ...clientCertificate(stranger) });
    t.match(await optional.refusal(), /authority that this node does not trust/);
    const required = await openListener(t, { tls: broker, clientCertificates: 'required' });
    await tls(t, required.address, client);
    t.match(await required.refusal(), /has no certificate/);
    t.equal(optional.accepted.length, 1);
    t.equal(required.accepted.length, 0);
  },
);

testInBothPlaces(
  t,
  'a renewed certificate applies to new handshakes, and existing connections stay open',
  async (t, openListener) => {
    const made = await openListener(t, { tls: broker });
    const before = await tls(t, made.address, client);
    const accepted = await made.next();
    made.network.update({ tls: await makeCertificate(theirs, { name: 'renewed' }), hasUsers: false });
    const distrusting = await tls(t, made.address, client);
    t.ok(distrusting.destroyed, 'the client does not trust the new authority');
    await tls(t, made.address, { ca: Buffer.from(theirs.cert) });
    await made.next();
    before.write('x');
    await accepted.until(() => accepted.received === 'x');
  },
);

testInBothPlaces(t, 'a WebSocket over TLS has the names in the client certificate', async (t, openListener) => {
  const made = await openListener(t, { tls: broker, clientCertificates: 'optional', webSocket: anyOrigin() });
  const socket = webSocket(t, made.address, {
    secure: true,
    ...client,
    ...clientCertificate(ann),
    rejectUnauthorized: false,
  });
  await once(socket, 'open');
  socket.send('CONNECT');
  const accepted = await made.next();
  await accepted.until(() => accepted.received === 'CONNECT');
  t.same(accepted.connection.certifiedNames, ['CN:ann', 'URI:urn:ann']);
});

testInBothPlaces(t, "a page of another site does not get the browser's client certificate", async (t, openListener) => {
  const namesFor = async (origins: readonly string[] | null, origin: string): Promise<unknown> => {
    const layer = { origins, anonymous: false, messageBytesMax: 1000 };
    const made = await openListener(t, {
      tls: broker,
      clientCertificates: 'optional',
      webSocket: layer,
      hasUsers: true,
    });
    const headers = { host: 'broker.example:61615' };
    const options = { secure: true, ...client, ...clientCertificate(ann), rejectUnauthorized: false, headers };
    await once(webSocket(t, made.address, { ...options, origin }), 'open');
    return (await made.next()).connection.certifiedNames;
  };
  const names = ['CN:ann', 'URI:urn:ann'];
  t.same(await namesFor(null, 'https://other.example'), []);
  t.same(await namesFor(null, 'https://broker.example'), [], 'another port is another site');
  t.same(await namesFor(null, 'https://broker.example:61615'), names, 'a library names the listener');
  t.same(await namesFor(['https://app.example'], 'https://app.example'), names);
});

/** Sends the bytes in two parts, which are split at `cut`. */
async function writeInParts(socket: Socket, bytes: Buffer, cut: number): Promise<void> {
  await new Promise((resolve) => socket.write(bytes.subarray(0, cut), resolve));
  socket.write(bytes.subarray(cut));
}

testInBothPlaces(
  t,
  'the PROXY header sets the address of a client, also before TLS and WebSocket',
  async (t, openListener) => {
    const header = Buffer.from('PROXY TCP4 203.0.113.9 127.0.0.1 4711 80\r\n');
    const plain = await openListener(t, { proxyProtocol: true });
    for (const cut of [0, 3, header.length - 1, header.length, header.length + 2]) {
      const socket = await tcp(t, plain.address);
      await writeInParts(socket, Buffer.concat([header, Buffer.from('CONNECT')]), cut);
      const accepted = await plain.next();
      await accepted.until(() => accepted.received === 'CONNECT');
      t.same(accepted.connection.remote, { host: '203.0.113.9', port: 4711 });
    }
    const secure = await openListener(t, { proxyProtocol: true, tls: broker });
    const below = await tcp(t, secure.address);
    below.write(header);
    const socket = await tls(t, secure.address, { ...client, socket: below });
    socket.write('CONNECT');
    const acceptedSecure = await secure.next();
    await acceptedSecure.until(() => acceptedSecure.received === 'CONNECT');
    t.same(acceptedSecure.connection.remote, { host: '203.0.113.9', port: 4711 });
    const pages = await openListener(t, { proxyProtocol: true, webSocket: anyOrigin() });
    const upgrade = [
      'GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n',
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n',
    ];
    const frame = Buffer.from([0x82, 0x81, 0, 0, 0, 0, 0x78]);
    const raw = await tcp(t, pages.address);
    raw.write(Buffer.concat([header, Buffer.from(upgrade.join('')), frame]));
    const acceptedPage = await pages.next();
    await acceptedPage.until(() => acceptedPage.received === 'x');
    t.same(acceptedPage.connection.remote, { host: '203.0.113.9', port: 4711 });
  },
);

testInBothPlaces(t, 'a client without the required PROXY header is refused', async (t, openListener) => {
  const made = await openListener(t, { proxyProtocol: true });
  const socket = await tcp(t, made.address);
  const end = readAll(socket);
  socket.write('CONNECT\n\n\0');
  t.equal(await end, '');
  t.match(await made.refusal(), /does not start with a PROXY protocol header/);
  const leaving = await tcp(t, made.address);
  leaving.write('PROX');
  leaving.end();
  t.equal(await readAll(leaving), '', 'a client that closes the connection within the header gets no answer');
  t.equal(made.accepted.length, 0);
});

/** Stops the timers of this process. Only the returned function lets time pass, however slow the machine is. */
function stopTime(t: Test): (ms: number) => void {
  mock.timers.enable({ apis: ['setTimeout'] });
  t.teardown(() => mock.timers.reset());
  return (ms) => mock.timers.tick(ms);
}

t.test('a handshake that takes too long is ended at each step', async (t) => {
  const steps: readonly (readonly [string, Parameters<typeof openListener>[1], string])[] = [
    ['the PROXY header', { proxyProtocol: true }, 'PROXY TCP4 1.2'],
    ['TLS: nothing', { tls: broker }, ''],
    ['TLS: half of a hello', { tls: broker }, '\x16\x03\x01\x02\x00\x01'],
    ['HTTP: nothing', { webSocket: anyOrigin() }, ''],
    ['HTTP: a head without end', { webSocket: anyOrigin() }, 'GET / HTTP/1.1\r\nHost: x\r\nX: '],
    ['HTTP below TLS', { tls: broker, webSocket: anyOrigin() }, ''],
  ];
  for (const [name, options, start] of steps) {
    const made = await openListener(t, { ...options, handshakeMs: 50 });
    const socket = await tcp(t, made.address);
    const end = readAll(socket);
    if (start !== '') socket.write(Buffer.from(start, 'latin1'));
    await end;
    t.match(await made.refusal(), /no handshake within 50 ms/, name);
    t.equal(made.accepted.length, 0);
  }
  const pass = stopTime(t);
  const both = await openListener(t, { tls: broker, webSocket: anyOrigin(), handshakeMs: 200 });
  const secure = await tls(t, both.address, client);
  const end = readAll(secure);
  secure.write('GET / HTTP/1.1\r\n');
  pass(200);
  await end;
  t.equal(await both.refusal(), 'no handshake within 200 ms', 'TLS and HTTP share one time limit');
});

t.test('a refused client is not reported again when its time limit expires', async (t) => {
  const pass = stopTime(t);
  const made = await openListener(t, { tls: broker, handshakeMs: 100 });
  const socket = await tcp(t, made.address);
  const end = readAll(socket);
  socket.write('CONNECT\naccept-version:1.2\nhost:x\n\n\0');
  await end;
  t.match(await made.refusal(), /it does not use TLS/);
  pass(1000);
  t.same(made.refusals.length, 1);
});

t.test('TLS starts for a few clients in each turn, and their time limit starts with it', async (t) => {
  const pass = stopTime(t);
  const reasons: string[] = [];
  const perTurn = [0];
  const onRefused = (_remote: Address, why: string): void => {
    perTurn[perTurn.length - 1]!++;
    if (reasons.push(why) === 10) pass(2000);
  };
  const made = await openListener(t, { tls: broker, onRefused });
  const sockets: Socket[] = [];
  for (let i = 0; i < 60; i++) sockets.push(await tcp(t, made.address));
  // Connections are accepted in order, so all earlier ones are.
  await tls(t, made.address, client);
  await made.next();
  pass(29_000);
  // The refusal of a client without TLS shows when it had its turn.
  for (const socket of sockets) socket.write('GET / HTTP/1.1\r\n\r\n');
  while (reasons.length < sockets.length) await new Promise((resolve) => setImmediate(resolve, perTurn.push(0)));
  t.ok(Math.max(...perTurn) <= 8, perTurn.filter(Boolean).join(' '));
  t.same(new Set(reasons), new Set(['accept: it uses HTTP']));
});

t.test('clients that are silent or stop within their hello do not delay the handshakes of others', async (t) => {
  stopTime(t);
  const made = await openListener(t, { tls: broker });
  for (let i = 0; i < 100; i++) {
    const socket = await tcp(t, made.address);
    if (i % 2 === 0) socket.write(Buffer.from('\x16\x03\x01\x02\x00\x01', 'latin1'));
  }
  (await tls(t, made.address, client)).write('CONNECT');
  const accepted = await made.next();
  await accepted.until(() => accepted.received === 'CONNECT');
  t.same(made.refusals, []);
});

t.test('too many incomplete handshakes end the oldest of them, and complete ones succeed', async (t) => {
  const made = await openListener(t, { tls: broker });
  const half: Socket[] = [];
  let gone = 0;
  for (let i = 0; i < 1100; i += 1) {
    const socket = await tcp(t, made.address);
    socket.once('close', () => (gone += 1));
    half.push(socket);
  }
  const socket = await tls(t, made.address, client);
  socket.write('CONNECT');
  const accepted = await made.next();
  await accepted.until(() => accepted.received === 'CONNECT');
  t.ok(gone > 50, 'the oldest are closed');
  t.notOk(half.at(-1)?.destroyed, 'the newest is open');
});

for (const threads of [0, 1])
  t.test(`closing a listener ends incomplete handshakes and keeps connections: ${threads} threads`, async (t) => {
    const network = createTransport(t, { proxyProtocol: true, threads });
    const connections: Connection[] = [];
    const address = { host: '127.0.0.1', port: 0 };
    const { promise: took, resolve: tookOne } = Promise.withResolvers<void>();
    const listener = await network.listen(
      address,
      (connection) => {
        connection.start({ data() {}, drain() {}, end() {}, close() {} });
        connections.push(connection);
        tookOne();
      },
      new InputBudget(1000),
    );
    const whole = await tcp(t, listener.address);
    whole.write('PROXY UNKNOWN\r\n');
    await took;
    const half = await tcp(t, listener.address);
    half.write('PROXY');
    const ended = readAll(half);
    await listener.close();
    t.equal(await ended, '');
    const answer = once(whole, 'data');
    connections[0]!.write(Buffer.from('x'));
    t.equal(String((await answer)[0]), 'x');
    connections[0]!.destroy();
  });
