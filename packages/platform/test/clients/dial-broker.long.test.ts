import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';

import type { NetworkError } from '@lockstep/kernel';
import { parseBrokerUri } from '@lockstep/client/connection';
import t from 'tap';

import { dialBroker } from '../../src/clients/dial-broker.ts';
import { makeAuthority, makeCertificate } from '../certificates.ts';

async function portOf(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

t.test('a broker that breaks the connection after the TLS handshake is reported as untrusted', async (t) => {
  const ours = await makeAuthority('ours');
  const { cert, key } = await makeCertificate(ours, { name: 'broker', dns: ['localhost'] });
  const secure = createTlsServer({ cert: Buffer.from(cert), key: Buffer.from(key) });
  const inner = await portOf(secure);
  const sockets: Socket[] = [];
  const wire = createServer((outside) => {
    const inside = connect(inner, '127.0.0.1');
    sockets.push(outside, inside);
    outside.pipe(inside).pipe(outside, { end: false });
  });
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    wire.close();
    secure.close();
  });
  const [broker] = parseBrokerUri(`ssl://localhost:${await portOf(wire)}`).brokers;
  const connection = await dialBroker(broker!, 5000, { ca: Buffer.from(ours.cert), cert: null, key: null });
  const closed = new Promise<NetworkError | null>((resolve) => {
    connection.start({ data() {}, drain() {}, end: () => connection.end(), close: resolve });
  });
  sockets[0]!.end('no record of TLS');
  t.equal((await closed)?.code, 'untrusted');
});

for (const scheme of ['ssl', 'ws', 'wss']) {
  t.test(`a broker that does not answer the handshake of ${scheme} is reported as a timeout`, async (t) => {
    const silent = createServer((socket) => socket.on('error', () => {}).resume());
    t.teardown(() => void silent.close());
    const [broker] = parseBrokerUri(`${scheme}://127.0.0.1:${await portOf(silent)}`).brokers;
    await t.rejects(dialBroker(broker!, 50, { ca: null, cert: null, key: null }), { code: 'timeout' });
  });
}
