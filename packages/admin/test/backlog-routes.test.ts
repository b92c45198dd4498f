import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

t.test('what waits for a broker that is away can be listed and deleted', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const list = await server.inject('/api/v1/backlogs');
  t.match([list.statusCode, list.json()], [200, [{ broker: 'nice', messages: 4, sinceMs: 1_790_000_000_000 }]]);
  const url = '/api/v1/backlogs/nice';
  t.same((await server.inject({ method: 'DELETE', url })).json(), { done: true, messages: 4 });
  t.equal(node.asked.pop(), 'discard nice');
  t.same((await server.inject({ method: 'DELETE', url: `${url}/oversized` })).json(), { done: true, messages: 1 });
  t.equal(node.asked.pop(), 'discard oversized nice');
  t.same((await server.inject({ method: 'POST', url: `${url}/hand-over` })).json(), { done: true, topics: 1 });
  t.equal(node.asked.pop(), 'hand over nice');
  t.equal((await server.inject({ method: 'DELETE', url, headers: { origin: 'http://evil.example' } })).statusCode, 403);
  t.equal((await server.inject({ method: 'DELETE', url: '/api/v1/backlogs/lyon' })).statusCode, 404);
  node.ready = false;
  t.equal((await server.inject('/api/v1/backlogs')).statusCode, 503);
});
