import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import t from 'tap';
import type { Test } from 'tap';

import { adminUrlOf, askAdmin } from '../src/admin-client.ts';
import { waitForSilence } from '../src/admin-http.ts';
import { lockstep } from './lockstep.ts';

async function addressOf(t: Test, server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Like a suspended node: the kernel accepts connections, and nobody answers. */
function makeSilentServer(): Server {
  return createServer((socket) => socket.on('error', () => {}));
}

t.test('a node that accepts connections without an answer is silent', async (t) => {
  const url = new URL(`http://${await addressOf(t, makeSilentServer())}`);
  t.equal(await waitForSilence(url, null, { pauseMs: 1, silenceMs: 100 }, new AbortController().signal), true);
});

t.test('a node that answers other requests is not silent', async (t) => {
  const answered = new AbortController();
  let requests = 0;
  const server = createHttpServer((_request, response) => {
    response.writeHead(503).end();
    if (++requests === 3) answered.abort();
  });
  const url = new URL(`http://${await addressOf(t, server)}`);
  t.equal(await waitForSilence(url, null, { pauseMs: 1, silenceMs: 1e9 }, answered.signal), false);
});

t.test('commands for the admin port name a node that does not answer', async (t) => {
  const admin = await addressOf(t, makeSilentServer());
  t.match(await lockstep(['status', '--admin', admin]), {
    code: 3,
    stderr: `lockstep: ${admin} accepts connections but does not answer: its process is suspended or overloaded`,
  });
});

t.test('a backup fails when the node becomes silent', async (t) => {
  const server = createHttpServer((request, response) => {
    if (request.url === '/api/v1/backup?state=true')
      response.write('{"lockstep":"export","version":1,"broker":"paris"}\n');
  });
  const admin = await addressOf(t, server);
  const file = join(t.testdir({}), 'backup');
  t.match(await lockstep(['backup', file, '--admin', admin]), {
    code: 3,
    stderr: `backup was not written: ${admin} accepts connections but does not answer: `,
  });
  t.notOk(existsSync(`${file}.part`));
});

t.test('a backup fails when the connection breaks', async (t) => {
  const server = createHttpServer((request, response) =>
    response.write('{"lockstep":"export","version":1,"broker":"paris"}\n', () => request.socket.end()),
  );
  const admin = await addressOf(t, server);
  t.match(await lockstep(['backup', join(t.testdir({}), 'backup'), '--admin', admin]), {
    code: 1,
    stderr: `backup was not written: ${admin} stopped before its answer was complete`,
  });
});

t.test('a request that takes too long fails, also after the head of its answer', async (t) => {
  for (const sendsHead of [false, true]) {
    const server = createHttpServer((request, response) => {
      if (request.url === '/healthz') response.end();
      else if (sendsHead) response.write('{');
    });
    const url = adminUrlOf({ admin: await addressOf(t, server) });
    await t.rejects(askAdmin(url, 'POST', '/slow', {}, 100), {
      exitCode: 3,
      message: /did not complete the request within 0.1 s: look at its log; it may still perform the request$/,
    });
  }
});

/** Answers with what it has received. */
function makeEchoServer(): Server {
  return createHttpServer((request, response) => {
    const { method, headers } = request;
    void text(request).then((body) =>
      response.end(JSON.stringify({ method, body, login: 'authorization' in headers })),
    );
  });
}

t.test('the admin port may be one that `fetch` refuses', async (t) => {
  const server = makeEchoServer();
  t.teardown(() => server.close());
  // Another program may have one of these ports.
  for (const port of [10_080, 6665, 6666, 6668, 6669]) {
    await once(server.listen(port, '127.0.0.1'), 'listening').catch(() => {});
    if (server.listening) break;
  }
  const admin = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await t.rejects(fetch(`http://${admin}`), { cause: { message: 'bad port' } });
  t.strictSame(await askAdmin(adminUrlOf({ admin }), 'DELETE', '/', { a: 'ä' }), {
    method: 'DELETE',
    body: '{"a":"ä"}',
    login: false,
  });
});

t.test('requests follow redirects, and the login stays at the address that the user has named', async (t) => {
  const other = await addressOf(t, makeEchoServer());
  const proxy = createHttpServer((request, response) => {
    const [, status, to] = request.url!.split('/');
    if (status === 'here') return void response.end(JSON.stringify({ login: 'authorization' in request.headers }));
    const location = { other: `http://${other}/`, here: '/here', loop: request.url! }[to!]!;
    response.writeHead(Number(status), { location }).end();
  });
  const url = adminUrlOf({ admin: `ann:secret@${await addressOf(t, proxy)}` });
  t.strictSame(await askAdmin(url, 'GET', '/302/here'), { login: true });
  t.strictSame(await askAdmin(url, 'POST', '/308/other', {}), { method: 'POST', body: '{}', login: false });
  await t.rejects(askAdmin(url, 'POST', '/302/other', {}), /it answered 302/);
  await t.rejects(askAdmin(url, 'GET', '/302/loop'), /it answered 302/);
});

t.test('an answer without a reason gets the advice for its status', async (t) => {
  const proxy = createHttpServer((request, response) => response.writeHead(Number(request.url!.slice(1))).end());
  const url = adminUrlOf({ admin: await addressOf(t, proxy) });
  await t.rejects(askAdmin(url, 'GET', '/408'), /it answered 408: the request stalled/);
  await t.rejects(askAdmin(url, 'GET', '/413'), /it answered 413: a proxy limits the size/);
  await t.rejects(askAdmin(url, 'GET', '/404'), /it answered 404: check that this is the admin port/);
});
