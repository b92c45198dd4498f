import { once } from 'node:events';
import { connect as connectTcp, createServer, Socket } from 'node:net';
import type { AddressInfo } from 'node:net';
import { mock } from 'node:test';
import { connect, TLSSocket } from 'node:tls';

import { NodeNetwork } from '../src/node-network.ts';
import type { Address, Connection, Listener, MutualTls, Network, NetworkError } from '@lockstep/kernel';
import { networkCompliance } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { readCertificateNames } from '../src/node-tls.ts';
import { makeAuthority, makeCertificate } from './certificates.ts';

const LOOPBACK = { host: '127.0.0.1', port: 0 };
const ours = await makeAuthority('ours');
const theirs = await makeAuthority('theirs');
const a = await makeCertificate(ours, { name: 'a', uris: ['lockstep://east/a'] });
const b = await makeCertificate(ours, { name: 'b', dns: ['b.example', 'b'] });

/** A network whose connections all use TLS. */
class SecureNetwork implements Network {
  readonly #network = new NodeNetwork();

  listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    return this.#network.listen(address, onConnection, { ...a, onUntrusted: () => {} });
  }

  connect(address: Address, timeoutMs: number): Promise<Connection> {
    return this.#network.connect(address, timeoutMs, b);
  }
}

t.test('NodeNetwork with TLS complies with the network port', async (t) =>
  networkCompliance(t, () => ({ port: new SecureNetwork(), host: '127.0.0.1', run: (work) => work() })),
);

interface TlsListener {
  readonly accepted: Promise<Connection>;
  readonly untrusted: Promise<NetworkError>;
  readonly address: Address;
}

async function listening(t: Test, tls: MutualTls): Promise<TlsListener> {
  const { promise: accepted, resolve: take } = Promise.withResolvers<Connection>();
  const { promise: untrusted, resolve: turnAway } = Promise.withResolvers<NetworkError>();
  const onUntrusted = (_remote: Address, error: NetworkError): void => turnAway(error);
  const listener = await new NodeNetwork().listen(
    LOOPBACK,
    (connection) => {
      connection.start({ data() {}, drain() {}, end: () => connection.end(), close() {} });
      take(connection);
    },
    { ...tls, onUntrusted },
  );
  t.teardown(() => listener.close());
  return { accepted, untrusted, address: listener.address };
}

/** Connects and sends data. Returns the error that ended the connection, or null. */
async function dial(address: Address, tls?: MutualTls): Promise<NetworkError | null> {
  const connection = await new NodeNetwork().connect(address, 5000, tls);
  return new Promise((resolve) => {
    connection.start({ data() {}, drain() {}, end: () => connection.end(), close: resolve });
    connection.write(new Uint8Array(100));
  });
}

t.test('each side gets the names in the certificate of the other', async (t) => {
  const { accepted, address } = await listening(t, a);
  const dialled = await new NodeNetwork().connect(address, 5000, b);
  dialled.start({ data() {}, drain() {}, end() {}, close() {} });
  t.same(dialled.certifiedNames, ['CN:a', 'URI:lockstep://east/a']);
  t.same((await accepted).certifiedNames, ['CN:b', 'DNS:b.example', 'DNS:b']);
  t.same(readCertificateNames(b.cert), ['CN:b', 'DNS:b.example', 'DNS:b']);
  dialled.destroy();
});

t.test('a connection without TLS has no certified names', async (t) => {
  const network = new NodeNetwork();
  const listener = await network.listen(LOOPBACK, (connection) =>
    connection.start({ data() {}, drain() {}, end: () => connection.end(), close() {} }),
  );
  t.teardown(() => listener.close());
  const connection = await network.connect(listener.address, 5000);
  connection.start({ data() {}, drain() {}, end() {}, close() {} });
  t.equal(connection.certifiedNames, undefined);
  connection.destroy();
});

t.test('a server with an untrusted or expired certificate is refused', async (t) => {
  const cases: [string, MutualTls, RegExp][] = [
    [
      'another authority',
      await makeCertificate(theirs, { name: 'a', trusts: ours }),
      /authority that this node does not trust/,
    ],
    ['expired', await makeCertificate(ours, { name: 'a', expired: true }), /expired on \d{4}-/],
  ];
  for (const [name, tls, message] of cases) {
    const { address } = await listening(t, tls);
    await t.rejects(dial(address, b), { code: 'untrusted', message }, name);
  }
});

t.test('a client with an untrusted or expired certificate is refused', async (t) => {
  const cases: [string, MutualTls, RegExp][] = [
    [
      'another authority',
      await makeCertificate(theirs, { name: 'b', trusts: ours }),
      /authority that this node does not trust/,
    ],
    ['expired', await makeCertificate(ours, { name: 'b', expired: true }), /expired on \d{4}-/],
  ];
  for (const [name, tls, message] of cases) {
    const { address, untrusted } = await listening(t, a);
    await dial(address, tls);
    t.match(await untrusted, { code: 'untrusted', message }, name);
  }
});

t.test('a client without a certificate is refused', async (t) => {
  const { address, untrusted } = await listening(t, a);
  const socket = connect({ ...address, ca: Buffer.from(a.ca), checkServerIdentity: () => undefined });
  socket.on('error', () => {});
  t.match(await untrusted, { code: 'untrusted', message: /has no certificate/ });
  socket.destroy();
});

for (const [alert, message] of [
  [42, /: the peer rejects the certificate, or requires one$/],
  [48, /: the peer does not trust the authority that signed the certificate$/],
  [116, /: the peer requires a certificate$/],
] as const) {
  t.test(`the alert ${alert} of a peer is explained`, async (t) => {
    // A record with a fatal alert (RFC 8446 §5.1, §6).
    const record = Uint8Array.of(21, 3, 3, 0, 2, 2, alert);
    const peer = createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end(record)));
    await once(peer.listen(0, LOOPBACK.host), 'listening');
    t.teardown(() => peer.close());
    const address = { ...LOOPBACK, port: (peer.address() as AddressInfo).port };
    await t.rejects(dial(address, b), { code: 'untrusted', message });
  });
}

t.test('a client without TLS is refused', async (t) => {
  const { address, untrusted } = await listening(t, a);
  await dial(address);
  t.match(await untrusted, { code: 'untrusted' });
});

t.test('a client that connects and closes at once is not reported as untrusted', async (t) => {
  const network = new NodeNetwork();
  let reports = 0;
  const { promise: accepted, resolve: accept } = Promise.withResolvers<void>();
  const listener = await network.listen(
    LOOPBACK,
    (connection) => {
      connection.start({ data() {}, drain() {}, end: () => connection.end(), close() {} });
      accept();
    },
    { ...a, onUntrusted: () => (reports += 1) },
  );
  t.teardown(() => listener.close());
  const probe = await network.connect(listener.address, 5000);
  await new Promise((resolve) => {
    probe.start({ data() {}, drain() {}, end() {}, close: resolve });
    probe.destroy();
  });
  // When a later connection is accepted, the probe has been handled.
  const later = await network.connect(listener.address, 5000, b);
  later.start({ data() {}, drain() {}, end() {}, close() {} });
  await accepted;
  later.destroy();
  t.equal(reports, 0);
});

t.test('an outgoing TLS connection sends small writes at once', async (t) => {
  const network = new SecureNetwork();
  const listener = await network.listen(LOOPBACK, (accepted) => accepted.destroy());
  t.teardown(() => listener.close());
  const calls = t.capture(TLSSocket.prototype, 'setNoDelay', Socket.prototype.setNoDelay);
  const connection = await network.connect(listener.address, 60_000);
  const own = calls().filter(({ receiver }) => (receiver as Socket).localPort === connection.local.port);
  connection.destroy();
  t.match(own, [{ args: [true] }]);
});

t.test('the TLS handshake has more time than the TCP connection', async (t) => {
  const { address } = await listening(t, a);
  const relay = createServer().listen(0, LOOPBACK.host);
  await once(relay, 'listening');
  t.teardown(() => relay.close());
  mock.timers.enable({ apis: ['setTimeout'] });
  t.teardown(() => mock.timers.reset());
  const dialled = new NodeNetwork().connect({ ...LOOPBACK, port: (relay.address() as AddressInfo).port }, 1000, b);
  const [socket] = (await once(relay, 'connection')) as [Socket];
  await once(socket, 'readable');
  mock.timers.tick(4000);
  const onward = connectTcp(address);
  for (const one of [socket, onward]) one.on('error', () => {});
  socket.pipe(onward).pipe(socket);
  const connection = await dialled.catch((error: NetworkError) => error);
  t.match(connection, { certifiedNames: ['CN:a'] });
  for (const one of [socket, onward]) one.destroy();
  if ('start' in connection) connection.start({ data() {}, drain() {}, end: () => connection.destroy(), close() {} });
});

t.test('a TLS connection to a machine that does not answer ends after the time for TCP', async (t) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  t.teardown(() => mock.timers.reset());
  const begun = new Promise<Socket>((resolve) => {
    t.capture(Socket.prototype, 'connect', function (this: Socket) {
      resolve(this);
      return this;
    });
  });
  const dialled = new NodeNetwork().connect({ ...LOOPBACK, port: 1 }, 1000, b);
  const socket = await begun;
  mock.timers.tick(1000);
  t.ok(socket.destroyed);
  mock.timers.runAll();
  await t.rejects(dialled, { code: 'timeout' });
});
