import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

const usual = { limit: 100, after: null, search: '', descending: false };
const cursor = Buffer.from(JSON.stringify([7, '/queue/a'])).toString('base64url');

t.test('lists are returned in pages if the query has limit, after, search or sort', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const second = node.queues().map((one) => ({ ...one, name: '/queue/b' }));
  node.furtherPages = [second];
  t.same(
    (await server.inject('/api/v1/queues')).json(),
    [...node.queues(), ...second],
    'a list without these keys is complete',
  );
  node.furtherPages = [];
  node.asked.length = 0;
  t.match((await server.inject('/api/v1/queues?limit=5')).json(), {
    items: [{ name: '/queue/a' }],
    matched: 1,
    next: null,
  });
  for (const path of [
    'queues?search=Ord%2Fers',
    `queues?sort=-depth&after=${cursor}`,
    'topics?sort=consumers',
    'subscriptions?limit=1000',
    'connections?search=',
  ]) {
    t.equal((await server.inject(`/api/v1/${path}`)).statusCode, 200, path);
  }
  t.same(
    node.asked.map((text) => JSON.parse(text) as unknown),
    [
      { ...usual, limit: 5, sort: 'name' },
      { ...usual, search: 'Ord/ers', sort: 'name' },
      { ...usual, sort: 'depth', descending: true, after: cursor },
      { ...usual, what: 'topics', sort: 'consumers' },
      { ...usual, what: 'subscriptions', limit: 1000, sort: 'destination' },
      { ...usual, what: 'connections', sort: 'id' },
    ],
  );
  for (const query of ['limit=0', 'limit=1001', 'limit=x', 'after=x', 'sort=colour', 'search=a&search=b']) {
    for (const list of ['queues', 'topics']) {
      const answer = await server.inject(`/api/v1/${list}?${query}`);
      t.match([answer.statusCode, answer.json()], [400, { reason: new RegExp(`^${query.split('=')[0]}: must be`) }]);
    }
  }
});
