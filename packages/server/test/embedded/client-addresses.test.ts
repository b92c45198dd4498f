import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import t from 'tap';

import { connect } from '@lockstep/client';

import { createBroker } from '../../src/embedded/index.ts';

t.test('a client that connects by WebSocket reports a port that does not serve it', async (t) => {
  const broker = await createBroker();
  t.teardown(() => broker.close());
  const overTcp = broker.url.slice('tcp://'.length);
  await t.rejects(connect(`ws://${overTcp}`), {
    code: 'unreachable',
    message: new RegExp(`^${overTcp} has no WebSocket at /: `),
    advice: /^Match the scheme to the port: /,
  });
  const web = createServer((_, response) => response.writeHead(404).end()).listen(0, '127.0.0.1');
  await once(web, 'listening');
  t.teardown(() => web.close());
  const address = `127.0.0.1:${(web.address() as AddressInfo).port}`;
  const message = `${address} has no WebSocket at /stomp: Unexpected server response: 404`;
  await t.rejects(connect(`ws://${address}/stomp`), { message });
});
