import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

const serverOf = (subject: FakeNode | null): ReturnType<typeof adminServer> =>
  adminServer({ subject: () => subject, page: new Map() });

t.test('topics, subscriptions and connections are listed, with the nodes that did not answer', async (t) => {
  const node = new FakeNode();
  const server = serverOf(node);
  for (const what of ['topics', 'subscriptions', 'connections'] as const) {
    const answer = await server.inject(`/api/v1/${what}`);
    t.same([answer.statusCode, answer.json()], [200, (await node.clients.all(what)).items]);
    t.notOk('lockstep-missing' in answer.headers);
    t.equal((await serverOf(null).inject(`/api/v1/${what}`)).statusCode, 503);
  }
  node.missing = ['b', 'c'] as NodeId[];
  t.equal((await server.inject('/api/v1/connections')).headers['lockstep-missing'], 'b,c');
});

t.test('a connection can be closed, but not by a page of another site', async (t) => {
  const server = serverOf(new FakeNode());
  const remove = async (id: string, headers: Record<string, string> = {}) =>
    server.inject({ method: 'DELETE', url: `/api/v1/connections/${id}`, headers });
  t.same((await remove('b-1-1')).json(), { done: true });
  const unknown = await remove('x');
  t.match([unknown.statusCode, unknown.json()], [404, { done: false, reason: 'no node has a connection x' }]);
  t.equal((await remove('b-1-1', { origin: 'http://evil.example' })).statusCode, 403);
});
