import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, createServer } from 'node:tls';
import type { TLSSocket } from 'node:tls';

import t from 'tap';
import type { Test } from 'tap';

import { limitTlsWrites } from '../../src/clients/tls-writes.ts';
import { makeAuthority, makeCertificate } from '../certificates.ts';

const authority = await makeAuthority('ours');
const { cert, key } = await makeCertificate(authority, { name: 'broker', dns: ['localhost'] });

async function openPair(t: Test): Promise<{ server: TLSSocket; client: TLSSocket }> {
  const listener = createServer({ cert: Buffer.from(cert), key: Buffer.from(key) }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const client = connect(port, '127.0.0.1', { ca: authority.cert, servername: 'localhost' }).on('error', () => {});
  const [server] = (await once(listener, 'secureConnection')) as [TLSSocket];
  limitTlsWrites(server.on('error', () => {}));
  listener.close();
  t.teardown(() => [client, server].forEach((socket) => socket.destroy()));
  return { server, client };
}

t.test('writes of all sizes arrive whole and in order, before the end', async (t) => {
  const { server, client } = await openPair(t);
  const sizes = [3_000_000, 1, 0, 32_767, 32_768, 32_769, 7, 65_536];
  const chunks = [...sizes.map((size) => randomBytes(size)), 'ü€'.repeat(20_000), 'short'];
  const reported: number[] = [];
  for (const [i, chunk] of chunks.entries()) server.write(chunk, () => reported.push(i));
  server.end();
  t.ok((await buffer(client)).equals(Buffer.concat(chunks.map((chunk) => Buffer.from(chunk)))));
  t.same(reported, [...chunks.keys()]);
});

for (const side of ['server', 'client'] as const) {
  t.test(`a write that the ${side} cuts off does not count as sent`, async (t) => {
    const pair = await openPair(t);
    const { server, client } = pair;
    const hasFailed = new Promise((resolve) => {
      server.write(new Uint8Array(64 * 2 ** 20), () => resolve(server.destroyed || server.errored !== null));
    });
    await once(client, 'readable');
    pair[side].destroy();
    t.equal(await hasFailed, true);
  });
}
