import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

t.test('links can be listed, paused, resumed and released, and appear in the metrics', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const list = await server.inject('/api/v1/links');
  t.match([list.statusCode, list.json()], [200, [{ name: 'lyon', state: 'open', bound: 2 }]]);
  for (const type of ['pause', 'resume', 'release']) {
    const url = `/api/v1/links/lyon/${type}`;
    t.same((await server.inject({ method: 'POST', url })).json(), { done: true });
    t.equal(node.asked.pop(), JSON.stringify({ type, link: 'lyon' }));
    t.equal((await server.inject({ method: 'POST', url, headers: { origin: 'http://evil.example' } })).statusCode, 403);
  }
  // The name of a link that another broker has opened.
  t.equal((await server.inject({ method: 'POST', url: '/api/v1/links/nice%2Fhub/release' })).statusCode, 404);
  t.equal(node.asked.pop(), JSON.stringify({ type: 'release', link: 'nice/hub' }));
  t.match((await server.inject('/metrics')).body, /lockstep_link_up\{link="lyon"\} 1\n/);
  node.ready = false;
  t.equal((await server.inject('/api/v1/links')).statusCode, 503);
});
