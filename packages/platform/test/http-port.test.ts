import { once } from 'node:events';
import { createServer } from 'node:http';
import type { IncomingMessage, RequestListener } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';

import t from 'tap';

import { HttpPort } from '../src/http-port.ts';
import type { HttpPortOptions } from '../src/http-port.ts';
import { KeepAlive } from '../src/keep-alive.ts';
import { SocketSlots } from '../src/socket-slots.ts';
import { makeAuthority, makeCertificate } from './certificates.ts';

const answer: RequestListener = (request, response) => void response.end(`answer to ${request.url}`);

function open(more: Partial<HttpPortOptions>, host = '127.0.0.1'): Promise<HttpPort> {
  const options: HttpPortOptions = {
    createServer: (listener) => createServer(listener),
    clock: { setTimer: () => ({ cancel: () => {} }) },
    keepAlive: new KeepAlive(),
    slots: new SocketSlots(10),
    createApplication: async () => ({ answer, close: async () => {} }),
    ...more,
  };
  return HttpPort.open({ host, port: 0 }, options);
}

async function ask(port: HttpPort, path: string, host = '127.0.0.1'): Promise<[number, string]> {
  const response = await fetch(`http://${host}:${port.port}${path}`);
  return [response.status, await response.text()];
}

t.test('`close` ends open connections', async (t) => {
  let accepted: Promise<unknown> = Promise.resolve();
  const port = await open({
    createServer: (listener) => {
      const server = createServer(listener);
      accepted = once(server, 'connection');
      return server;
    },
  });
  const idle = connect(port.port, '127.0.0.1');
  // The system resets a connection that the port has not accepted yet.
  await Promise.all([once(idle, 'connect'), accepted]);
  const ended = once(idle.resume(), 'close');
  await port.close();
  await t.resolves(ended);
});

t.test('a port of `localhost` is open at all its addresses', async (t) => {
  const port = await open({}, 'localhost');
  t.teardown(() => port.close());
  t.same(await ask(port, '/a', 'localhost'), [200, 'answer to /a']);
  t.same(await ask(port, '/a', '127.0.0.1'), [200, 'answer to /a']);
});

t.test('an HTTPS port closes although a connection has not begun its handshake', async (t) => {
  const certificate = await makeCertificate(await makeAuthority('ours'), { name: 'a' });
  let accepted: Promise<unknown> = Promise.resolve();
  const port = await open({
    createServer: (listener) => {
      // The handshake's timeout is so long that only closing the port can end the connection.
      const { cert, key } = certificate;
      const server = createHttpsServer(
        { cert: Buffer.from(cert), key: Buffer.from(key), handshakeTimeout: 2 ** 30 },
        listener,
      );
      accepted = once(server, 'connection');
      return server;
    },
  });
  const idle = connect(port.port, '127.0.0.1').resume();
  const ended = once(idle, 'close');
  await accepted;
  await port.close();
  await t.resolves(ended);
});

/** Sends a byte of a body every two seconds of a fake clock, or nothing. Returns when the port gives up, and its answer. */
async function upload(bytes: number, isSilent: boolean, isRefused: boolean): Promise<[number, string] | null> {
  let timers: (() => void)[] = [];
  const { promise: arrived, resolve: received } = Promise.withResolvers<IncomingMessage>();
  const wait: RequestListener = (request, response) => {
    if (isRefused) response.writeHead(401).end();
    received(request);
  };
  const port = await open({
    clock: { setTimer: (_ms, callback) => (timers.push(callback), { cancel: () => {} }) },
    createApplication: async () => ({ answer: wait, close: async () => {} }),
  });
  const client = connect(port.port, '127.0.0.1');
  const answered = text(client).catch(() => '');
  client.write(`POST / HTTP/1.1\r\nhost: x\r\ncontent-length: ${bytes}\r\n\r\n`);
  const { socket } = await arrived;
  try {
    for (let seconds = 2; seconds <= 60; seconds += 2) {
      const { bytesRead } = socket;
      if (!isSilent) client.write('x');
      while (socket.bytesRead < bytesRead + (isSilent ? 0 : 1))
        await new Promise((resolve) => void setImmediate(resolve));
      const due = timers;
      timers = [];
      for (const callback of due) callback();
      if (socket.destroyed) return [seconds, await answered];
    }
    return null;
  } finally {
    await port.close();
  }
}

t.test('a large body may arrive slowly, but must not pause for ten seconds', async (t) => {
  t.equal(await upload(20_000_000, false, false), null);
  t.match(await upload(20_000_000, true, false), [10, /^HTTP\/1\.1 408/]);
  t.match(await upload(1000, false, false), [10, /^HTTP\/1\.1 408/], 'a small body gets ten seconds in all');
  t.match(await upload(20_000_000, false, true), [10, /^HTTP\/1\.1 401/], 'and so does that of a refused request');
});
