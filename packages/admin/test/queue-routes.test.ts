import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

const serverOf = (subject: FakeNode | null): ReturnType<typeof adminServer> =>
  adminServer({ subject: () => subject, page: new Map() });

type Server = ReturnType<typeof serverOf>;
type Answer = Awaited<ReturnType<Server['inject']>>;
const post = (server: Server, path: string, payload?: object): Promise<Answer> =>
  server.inject({ method: 'POST', url: `/api/v1/${path}`, ...(payload === undefined ? {} : { payload }) });

t.test('a queue and its messages can be read', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  for (const name of ['a', '%2Fqueue%2Fa', '%2Famq%2Fqueue%2Fa']) {
    const answer = await server.inject(`/api/v1/queues/${name}`);
    t.match([answer.statusCode, answer.json()], [200, { name: '/queue/a', depth: 2, by: 'a', confirmed: true }], name);
  }
  t.equal((await server.inject('/api/v1/queues/b')).statusCode, 404);
  t.equal((await server.inject('/api/v1/queues/%2Ftopic%2Fa')).statusCode, 400);
  t.match((await server.inject('/api/v1/queues/a/messages')).json(), {
    queue: '/queue/a',
    messages: { length: 0 },
    next: null,
  });
  await server.inject(`/api/v1/queues/${'x'.repeat(1000)}/messages?from=7&limit=3&bytes=0`);
  t.same(
    node.asked.map((text) => JSON.parse(text) as unknown),
    [
      { queue: '/queue/a', from: 0, limit: 100, bodyBytes: 4096 },
      { queue: `/queue/${'x'.repeat(1000)}`, from: 7, limit: 3, bodyBytes: 0 },
    ],
  );
  for (const query of ['from=-1', 'limit=0', 'limit=1001', 'bytes=x', 'from=1&from=2']) {
    t.equal((await server.inject(`/api/v1/queues/a/messages?${query}`)).statusCode, 400, query);
  }
  node.ready = false;
  t.equal((await server.inject('/api/v1/queues/a/messages')).statusCode, 503);
  for (const path of ['', '/a', '/a/messages']) {
    t.equal((await serverOf(null).inject(`/api/v1/queues${path}`)).statusCode, 503);
  }
});

t.test('purge, delete, move, retry, pause and resume are passed to the node', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  const remove = (path: string): Promise<Answer> => server.inject({ method: 'DELETE', url: `/api/v1/queues/${path}` });
  const answers = [
    await remove('a/messages'),
    await remove('a'),
    await remove('a?force=true'),
    await post(server, 'queues/a/move', { to: 'b' }),
    await post(server, 'queues/a/move', { to: '/queue/b', selector: 'x > 1', count: 5 }),
    await post(server, 'queues/a/retry'),
    await post(server, 'retry'),
    await post(server, 'queues/a/pause', {}),
    await server.inject({
      method: 'POST',
      url: '/api/v1/queues/a.b%20c/resume',
      payload: '',
      headers: { 'content-type': 'application/json' },
    }),
  ];
  for (const answer of answers) t.same([answer.statusCode, answer.json()], [200, { done: true, messages: 3 }]);
  const queue = '/queue/a';
  t.same(
    node.asked.map((text) => JSON.parse(text) as unknown),
    [
      { type: 'purge', queue },
      { type: 'delete', queue, forced: false },
      { type: 'delete', queue, forced: true },
      { type: 'move', queue, to: '/queue/b', selector: null, count: null },
      { type: 'move', queue, to: '/queue/b', selector: 'x > 1', count: 5 },
      { type: 'retry', queue },
      { type: 'retry', queue: null },
      { type: 'pause', queue },
      { type: 'resume', queue: '/queue/a.b c' },
    ],
  );
});

t.test('a failed queue command returns a status code and the reason', async (t) => {
  const cases = [
    ['refused', 400],
    ['not-found', 404],
    ['busy', 409],
    ['no-leader', 503],
    ['unknown', 504],
  ] as const;
  for (const [why, code] of cases) {
    const node = new FakeNode();
    node.queueAdminResult = { done: false, why, reason: `because of ${why}`, messages: 1 };
    const answer = await post(serverOf(node), 'queues/a/pause');
    t.match([answer.statusCode, answer.json()], [code, { reason: `because of ${why}`, messages: 1 }]);
  }
  t.equal((await post(serverOf(null), 'retry')).statusCode, 503);
});

t.test('invalid requests and requests from other sites change no queues', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  for (const payload of [
    {},
    { to: 'a' },
    { to: '/topic/b' },
    { to: 'b.>' },
    { to: 'é'.repeat(128) },
    { to: 'b', count: 0 },
    { to: 'b', count: '3' },
    { to: 'b', selector: 7 },
    { to: 'b', selector: 'x =' },
  ]) {
    const answer = await post(server, 'queues/a/move', payload);
    t.match([answer.statusCode, answer.json()], [400, { done: false, reason: String }], JSON.stringify(payload));
  }
  t.equal((await post(server, 'queues/a.*/pause')).statusCode, 400);
  const headers = { origin: 'http://evil.example', host: 'evil.example' };
  for (const [method, path] of [
    ['DELETE', 'queues/a'],
    ['DELETE', 'queues/a/messages'],
    ['POST', 'queues/a/pause'],
    ['POST', 'retry'],
  ] as const) {
    t.equal((await server.inject({ method, url: `/api/v1/${path}`, headers })).statusCode, 403, path);
  }
  const url = '/api/v1/queues/a/messages';
  t.equal(
    (await server.inject({ url, headers: { host: 'evil.example:8161' } })).statusCode,
    403,
    'another site cannot read messages',
  );
  t.equal((await server.inject({ url, headers: { host: '127.0.0.1:8161' } })).statusCode, 200);
  t.equal(node.asked.length, 1);
});
