import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { InputBudget } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import t from 'tap';
import { WebSocket } from 'ws';

import { makeAuthority, makeCertificate } from '../certificates.ts';
import { anyOrigin, createTransport } from './support.ts';

const authority = await makeAuthority('ours');
const tls = await makeCertificate(authority, { name: 'broker', dns: ['localhost'] });
const trust = { ca: authority.cert, servername: 'localhost' };
/** More than the operating system buffers. */
const stepBytes = 12 * 2 ** 20;
const message = new Uint8Array(6 * stepBytes);
/** Input for each transport: a masked WebSocket frame of one byte. */
const input = Uint8Array.of(0x82, 0x81, 0, 0, 0, 0, 1);

async function dial(transport: string, port: number): Promise<Socket> {
  if (transport === 'tcp') return connect(port, '127.0.0.1');
  if (transport === 'ssl') return connectTls(port, '127.0.0.1', trust);
  const webSocket = new WebSocket(`${transport}://127.0.0.1:${port}/`, trust).on('error', () => {});
  const [{ socket }] = (await once(webSocket, 'upgrade')) as [IncomingMessage];
  return socket;
}

for (const transport of ['tcp', 'ssl', 'ws', 'wss']) {
  for (const threads of [0, 1]) {
    t.test(`${transport} with ${threads} client threads reports that its peer reads a large write`, async (t) => {
      const listeners = createTransport(t, {
        threads,
        webSocket: transport.startsWith('ws') ? anyOrigin() : null,
        ...(transport === 'ssl' || transport === 'wss' ? { tls } : {}),
      });
      const { promise: accepted, resolve: accept } = Promise.withResolvers<Connection>();
      const address = { host: '127.0.0.1', port: 0 };
      const listener = await listeners.listen(address, (one) => accept(one), new InputBudget(Infinity));
      const client = (await dial(transport, listener.address.port)).on('error', () => {});
      const server = await accepted;
      let leftBytes = 0;
      let onSent = (): void => {};
      let onInput: () => void;
      client.on('data', ({ length }: Buffer) => (leftBytes -= length) <= 0 && client.pause());
      server.start({ data: () => onInput(), drain() {}, end() {}, close() {}, sent: () => onSent() });
      if (server.writeMessage === undefined) server.write(message);
      else server.writeMessage([message]);
      // A client thread could pass the whole first step on during its call of `write`. Input shows that the call has ended.
      client.once('data', () => client.write(input));
      await new Promise<void>((resolve) => (onInput = resolve));
      for (let step = 0; step < 3; step++) {
        leftBytes = stepBytes;
        client.resume();
        await new Promise<void>((resolve) => (onSent = resolve));
        t.equal(server.sentBytes, 0);
      }
      client.destroy();
      server.destroy();
      await listener.close();
    });
  }
}
