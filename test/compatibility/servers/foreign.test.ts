import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

import t from 'tap';

/** A program that keeps a connection open until the program ends. */
const connect = (port: number): string =>
  `require('node:net').connect(${port}, '127.0.0.1').on('close', () => process.exit())`;

t.test('a server and its children end with the process that started it', async (t) => {
  const directory = t.testdir();
  const listener = createServer().listen(0, '127.0.0.1');
  t.teardown(() => listener.close());
  await once(listener, 'listening');
  const program = connect((listener.address() as AddressInfo).port);
  const server = ['-c', '"$0" -e "$1" & "$0" -e "$1"; true', process.execPath, program];
  const starter = `import { spawnServer } from ${JSON.stringify(new URL('foreign.ts', import.meta.url).href)};
    await spawnServer('sh', ${JSON.stringify(server)}, {}, ${JSON.stringify(directory)});`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', starter], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });

  const sockets: Socket[] = [];
  while (sockets.length < 2) sockets.push(...((await once(listener, 'connection')) as [Socket]));
  const ends = sockets.map(async (socket) => once(socket.on('error', () => undefined).resume(), 'close'));
  t.ok(child.kill('SIGKILL'));
  t.equal((await Promise.all(ends)).length, 2);
});
