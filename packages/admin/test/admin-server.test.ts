import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import type { AdminOptions } from '../src/admin-server.ts';
import type { AdminNode } from '../src/typed-server.ts';
import { consoleFiles } from '../src/console-files.ts';
import { FakeNode } from './fake-node.ts';

const serverOf = (subject: AdminNode | null, page: AdminOptions['page'] = new Map()): ReturnType<typeof adminServer> =>
  adminServer({ subject: () => subject, page });

t.test('/healthz returns 200 even while the node is starting', async (t) => {
  const answer = await serverOf(null).inject('/healthz');
  t.equal(answer.statusCode, 200);
  t.strictSame(answer.json(), { status: 'well' });
});

t.test('/readyz returns 200 or 503 with the readiness of the node', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  const ready = await server.inject('/readyz');
  t.equal(ready.statusCode, 200);
  t.strictSame(ready.json(), { ready: true, role: 'master', reason: 'master' });
  node.ready = false;
  node.role = 'candidate';
  const waiting = await server.inject('/readyz');
  t.equal(waiting.statusCode, 503);
  t.strictSame(waiting.json(), {
    ready: false,
    role: 'candidate',
    reason: 'no master is known',
    waiting: { clients: 3, forMs: 1200, closedInMs: 18_800 },
  });
  const starting = await serverOf(null).inject('/readyz');
  t.equal(starting.statusCode, 503);
  t.strictSame(starting.json(), { ready: false, role: null, reason: 'this node is still starting' });
});

t.test('status and queues are read from the node and never cached', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  const status = await server.inject('/api/v1/status');
  t.equal(status.statusCode, 200);
  t.strictSame(status.json(), node.status());
  t.equal(status.headers['cache-control'], 'no-store');
  t.strictSame((await server.inject('/api/v1/queues')).json(), node.queues());
  t.equal((await serverOf(null).inject('/api/v1/status')).statusCode, 503);
  t.equal((await serverOf(null).inject('/api/v1/queues')).statusCode, 503);
});

t.test('/explain passes the subject to the node and returns its explanation', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  const answer = await server.inject(`/api/v1/explain?subject=${encodeURIComponent('/queue/a b&c')}`);
  t.equal(answer.statusCode, 200);
  t.same(node.asked, ['/queue/a b&c']);
  t.match(answer.json(), {
    subject: '/queue/a b&c',
    kind: 'queue',
    by: 'a',
    confirmed: true,
    summary: '2 messages',
    reasons: [{ code: 'no-consumer', text: String, ready: 2 }],
  });
  for (const query of ['', '?subject=', '?subject=x&subject=y']) {
    const bad = await server.inject(`/api/v1/explain${query}`);
    t.equal(bad.statusCode, 400, query);
    t.match(bad.json(), { reason: /^subject: must be \/queue\/NAME, / });
  }
  t.equal((await serverOf(null).inject('/api/v1/explain?subject=x')).statusCode, 503);
});

t.test('the console is served with a strict content security policy', async (t) => {
  const folder = t.testdir({
    'index.html': '<!doctype html>',
    assets: { 'index-1a2b.js': 'export {};', 'index-1a2b.css': 'a {}', 'index-1a2b.js.map': '{}' },
  });
  const server = serverOf(new FakeNode(), consoleFiles(folder));
  for (const [path, type, caching] of [
    ['/', 'text/html; charset=utf-8', 'no-cache'],
    ['/assets/index-1a2b.css', 'text/css; charset=utf-8', 'public, max-age=31536000, immutable'],
    ['/assets/index-1a2b.js', 'text/javascript; charset=utf-8', 'public, max-age=31536000, immutable'],
  ] as const) {
    const answer = await server.inject(path);
    t.equal(answer.statusCode, 200, path);
    t.equal(answer.headers['content-type'], type);
    t.equal(answer.headers['cache-control'], caching);
    t.match(answer.headers['content-security-policy'], /^default-src 'none'; script-src 'self'; style-src 'self';/);
  }
  t.equal(
    (await server.inject('/assets/index-1a2b.js.map')).statusCode,
    404,
    'other files of the folder are not served',
  );
});

t.test('without a built console, its page names the build command and the API works', async (t) => {
  const server = serverOf(new FakeNode(), consoleFiles('/nowhere'));
  const page = await server.inject('/');
  t.equal(page.statusCode, 503);
  t.match(page.body, /^The files of the console are missing\. .* run `npx --yes pnpm@12 build`/);
  t.equal((await server.inject('/api/v1/status')).statusCode, 200);
});

t.test('unknown paths and methods return 404', async (t) => {
  const server = serverOf(new FakeNode());
  const missing = await server.inject('/api/v1/nothing');
  t.equal(missing.statusCode, 404);
  t.match(missing.json(), {
    error: /^there is no page or route at \/api\/v1\/nothing; \/api\/docs lists the API, and/,
  });
  t.equal((await server.inject({ method: 'DELETE', url: '/api/v1/queues' })).statusCode, 404);
});

t.test('backup and diagnosis refuse requests with a foreign host name', async (t) => {
  const program = { configuration: () => ({}), log: () => '', process: () => ({}), profile: async () => ({}) };
  const server = adminServer({ subject: () => new FakeNode(), page: new Map(), program });
  for (const url of ['/api/v1/backup', '/api/v1/diagnosis']) {
    const answer = await server.inject({ url, headers: { host: 'evil.example' } });
    t.equal(answer.statusCode, 403, url);
  }
});
