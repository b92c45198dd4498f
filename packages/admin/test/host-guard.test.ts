/** Protection against DNS rebinding: a foreign name that resolves to this machine arrives as the host of a request. */
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import type { AdminOptions } from '../src/admin-server.ts';
import { guardHosts } from '../src/guards.ts';
import type { AdminHosts } from '../src/guards.ts';
import type { TypedServer } from '../src/typed-server.ts';
import { FakeNode } from './fake-node.ts';

function server(more: Partial<AdminOptions> = {}): TypedServer {
  const page = new Map([['/', { type: 'text/html', content: Buffer.from('x'), isFixed: false }]]);
  const reload = async (): Promise<{ done: true; atNextStart: [] }> => ({ done: true, atNextStart: [] });
  return adminServer({ subject: () => new FakeNode(), page, reload, ...more });
}

t.test('without users, every route refuses foreign host names and says how to allow them', async (t) => {
  const admin = server();
  const { paths } = (await admin.inject('/api/openapi.json')).json<{ paths: Record<string, object> }>();
  const routes = Object.entries(paths).flatMap(([url, methods]) => Object.keys(methods).map((one) => [one, url]));
  t.ok(routes.length > 30);
  for (const [method, url] of [...routes, ['get', '/'], ['head', '/metrics'], ['get', '/nowhere']]) {
    const headers = { host: 'evil.example:8161' };
    const answer = await admin.inject({ method: method!.toUpperCase() as 'GET', url: url!, headers });
    t.equal(answer.statusCode, 403, `${method} ${url}`);
  }
  const { reason } = (await admin.inject({ url: '/metrics', headers: { host: 'evil.example' } })).json();
  t.match(reason, /instead of evil\.example, or allow the name with `admin\.hosts` in the configuration/);
});

t.test('requests for localhost, IP addresses, configured names or no host are answered', async (t) => {
  const admin = server({ hosts: { names: ['Broker-A.example'], isComplete: false } });
  for (const host of [
    'localhost:8161',
    '10.0.0.7:8161',
    '[::1]:8161',
    'broker-a.example:8161',
    'BROKER-A.EXAMPLE',
    '',
  ]) {
    const url = '/api/v1/queues/a/messages';
    t.equal((await admin.inject({ url: '/metrics', headers: { host } })).statusCode, 200, host);
    const origin = `http://${host}`;
    const purge = await admin.inject({ method: 'DELETE', url, headers: { host, ...(host === '' ? {} : { origin }) } });
    t.equal(purge.statusCode, 200, `${host}: a request of its own page`);
  }
  for (const host of ['x.broker-a.example', 'localhost.evil.example', '127.0.0.1.evil.example', 'a b'])
    t.equal((await admin.inject({ url: '/metrics', headers: { host } })).statusCode, 403, host);
});

/** Returns whether a request that arrives at this local address is refused. */
async function isRefused(localAddress: string, host: string, hosts: AdminHosts): Promise<boolean> {
  let hook: (request: object, reply: object) => Promise<unknown> = async () => {};
  const server = { decorateRequest() {}, addHook: (_name: string, added: typeof hook) => (hook = added) };
  guardHosts(server as unknown as TypedServer, hosts);
  const reply = { code: () => ({ send: () => 'refused' }) };
  return (await hook({ host, isGuarded: false, socket: { localAddress } }, reply)) === 'refused';
}

t.test('beyond loopback, every host name is accepted unless the configuration lists names', async (t) => {
  const open = { names: [], isComplete: false };
  t.notOk(await isRefused('172.17.0.2', 'lockstep:8161', open));
  t.ok(await isRefused('::ffff:127.0.0.1', 'lockstep:8161', open));
  const named = { names: ['lockstep'], isComplete: true };
  t.notOk(await isRefused('172.17.0.2', 'lockstep:8161', named));
  t.ok(await isRefused('172.17.0.2', 'evil.example:8161', named));
});

t.test('behind a proxy that replaces Host, the refusal says what the proxy must pass on', async (t) => {
  const admin = server({ hosts: { names: ['console.example'], isComplete: false } });
  const purge = async (host: string): Promise<{ statusCode: number; body: string }> =>
    admin.inject({
      method: 'DELETE',
      url: '/api/v1/queues/a/messages',
      headers: { host, origin: 'https://console.example' },
    });
  t.match(await purge('127.0.0.1:8161'), {
    statusCode: 403,
    body: /from https:\/\/console\.example, but .* host 127\.0\.0\.1:8161\. A proxy must pass on the header Host/,
  });
  t.match(await purge('console.example'), { statusCode: 200 });
  t.match(await purge('console.example:443'), { statusCode: 200 });
  t.match(await purge('console.example:80'), { statusCode: 403 });
});
