import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

const post = (node: FakeNode, path: string, payload: object, headers: Record<string, string> = {}) =>
  adminServer({ subject: () => node, page: new Map() }).inject({
    method: 'POST',
    url: `/api/v1/${path}/messages`,
    payload,
    headers,
  });

t.test('a message is published with its headers and its text or base64 body', async (t) => {
  const node = new FakeNode();
  const headers = { priority: '7', 'a b': 'c:d' };
  t.same((await post(node, 'queues/a', { headers, body: 'é' })).json(), { done: true });
  await post(node, 'queues/%2Fqueue%2Fa.b', { bodyBase64: Buffer.from('x').toString('base64') });
  await post(node, 'topics/t', {});
  t.same(
    node.asked.map((text) => JSON.parse(text) as unknown),
    [
      { destination: '/queue/a', headers: Object.entries(headers), body: 'é' },
      { destination: '/queue/a.b', headers: [], body: 'x' },
      { destination: '/topic/t', headers: [], body: '' },
    ],
  );
});

t.test('invalid messages and messages from other sites are not published', async (t) => {
  const node = new FakeNode();
  for (const payload of [
    { body: 7 },
    { body: 'x', bodyBase64: 'eA==' },
    { bodyBase64: '?' },
    { headers: [] },
    { headers: { a: 1 } },
    { headers: { receipt: 'r' } },
  ]) {
    const answer = await post(node, 'queues/a', payload);
    t.match([answer.statusCode, answer.json()], [400, { done: false, why: 'refused', reason: String }]);
  }
  const refused = await post(node, 'queues/a', { headers: { receipt: 'r' } });
  t.equal((refused.json() as { readonly reason: string }).reason, 'headers: receipt: is set by the broker');
  for (const path of ['queues/a.*', 'queues/%2Ftopic%2Ft', 'topics/%2Fqueue%2Fa', 'topics/a.>']) {
    t.equal((await post(node, path, {})).statusCode, 400, path);
  }
  t.equal((await post(node, 'queues/a', {}, { origin: 'http://evil.example' })).statusCode, 403);
  t.same(node.asked, []);
});

t.test('a message that cannot be published returns a status code and the reason', async (t) => {
  for (const [why, code] of [
    ['refused', 400],
    ['no-leader', 503],
    ['unknown', 504],
  ] as const) {
    const node = new FakeNode();
    node.published = { done: false, why, reason: `because of ${why}` };
    const answer = await post(node, 'queues/a', {});
    t.match([answer.statusCode, answer.json()], [code, node.published]);
  }
});
