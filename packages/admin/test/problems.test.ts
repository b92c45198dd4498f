import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

t.test('errors are returned as problem details, together with the fields of the route', async (t) => {
  const node = new FakeNode();
  node.queueAdminResult = { done: false, why: 'busy', reason: 'it has consumers', messages: 2 };
  const server = adminServer({
    subject: () => node,
    page: new Map(),
    reload: async () => ({ done: false, reason: 'nothing has changed: users.0.name: missing' }),
  });
  const headers = { 'content-type': 'application/json' };
  for (const [method, url, status, title, detail] of [
    ['DELETE', '/api/v1/queues/a', 409, 'Conflict', 'it has consumers'],
    ['GET', '/api/v1/nothing', 404, 'Not Found', /^there is no page or route at /],
    ['POST', '/api/v1/transfer', 400, 'Bad Request', /JSON/],
    ['POST', '/api/v1/reload', 400, 'Bad Request', /^nothing has changed: users/],
  ] as const) {
    const answer = await server.inject({ method, url, headers, ...(url.endsWith('transfer') ? { payload: '{' } : {}) });
    t.equal(answer.statusCode, status, url);
    t.match(answer.headers['content-type'], /^application\/problem\+json/);
    t.match(answer.json(), { type: 'about:blank', title, status, detail });
  }
  t.match((await server.inject({ method: 'DELETE', url: '/api/v1/queues/a' })).json(), node.queueAdminResult);
});

t.test('unknown keys in a query or body are refused', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const query = await server.inject('/api/v1/queues?limt=5');
  t.match(
    [query.statusCode, query.json()],
    [400, { reason: 'limt: unknown key; known keys: limit, after, search, sort' }],
  );
  const body = await server.inject({
    method: 'POST',
    url: '/api/v1/queues/a/move',
    payload: { to: 'b', selektor: 'x' },
  });
  t.match([body.statusCode, body.json()], [400, { done: false, reason: /^selektor: unknown key/ }]);
  t.same(node.asked, []);
});
