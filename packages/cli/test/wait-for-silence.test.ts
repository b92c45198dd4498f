import { existsSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { waitForSilence } from '../src/admin-client.ts';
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
    if (request.url === '/api/v1/backup') response.write('{"lockstep":"export","version":1,"broker":"paris"}\n');
  });
  const admin = await addressOf(t, server);
  const file = join(t.testdir({}), 'backup');
  t.match(await lockstep(['backup', file, '--admin', admin]), {
    code: 3,
    stderr: `backup was not written: ${admin} accepts connections but does not answer: `,
  });
  t.notOk(existsSync(`${file}.part`));
});
