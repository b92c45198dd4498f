import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';

import t from 'tap';

import { lockstep } from './lockstep.ts';

t.test('send and receive request the virtual host in --host, or else the host of the address', async (t) => {
  const connects: string[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.once('data', (bytes) => {
      connects.push(bytes.toString());
      socket.end('ERROR\nmessage:seen\n\n\0');
    });
  });
  t.teardown(() => server.close());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const uri = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const command of ['send', 'receive']) {
    for (const [flags, host] of [
      [['--host', 'orders'], 'orders'],
      [[], '127.0.0.1'],
    ] as const) {
      const { stderr } = await lockstep([command, uri, '/queue/q', ...flags]);
      t.match(stderr, /the broker refused: seen/);
      t.match(connects.splice(0), [new RegExp(`\nhost:${host}\n`)], `${command} ${flags.join(' ')}`);
    }
  }
});
