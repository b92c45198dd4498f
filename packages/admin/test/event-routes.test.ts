import { connect } from 'node:net';

import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';
import { listenAdmin } from './listen-admin.ts';

t.test('the alarms of all nodes are listed, with the nodes that did not answer', async (t) => {
  const node = new FakeNode();
  node.missing = ['c' as NodeId];
  const answer = await adminServer({ subject: () => node, page: new Map() }).inject('/api/v1/alarms');
  t.match([answer.statusCode, answer.json()], [200, [{ code: 'link-down', about: 'lyon', node: 'a' }]]);
  t.equal(answer.headers['lockstep-missing'], 'c');
});

t.test('/history returns the figures of the last hour', async (t) => {
  const node = new FakeNode();
  const answer = await adminServer({ subject: () => node, page: new Map() }).inject('/api/v1/history');
  t.same([answer.statusCode, answer.json()], [200, node.history.ofBroker(3_600_000)]);
});

t.test('events are streamed until a client leaves or stops reading', async (t) => {
  const node = new FakeNode();
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());

  const leaving = new AbortController();
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/events`, { signal: leaving.signal });
  t.equal(response.headers.get('content-type'), 'text/event-stream');
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  const expected = 'retry: 1000\n\nevent: alarms\ndata: []\n\nevent: nodes\ndata: {"term":3}\n\n';
  for (const publish of node.eventListeners) publish('nodes', '{"term":3}');
  let text = '';
  while (text.length < expected.length) text += (await reader.read()).value ?? t.fail('the stream has ended');
  t.equal(text, expected);

  // This client never reads the response.
  const lazy = connect(port, '127.0.0.1').pause();
  lazy.write('GET /api/v1/events HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n');
  const turn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
  while (node.eventListeners.size < 2) await turn();
  const [first, second] = [...node.eventListeners];
  const much = JSON.stringify('x'.repeat(500_000));
  while (node.eventListeners.has(second!)) {
    second!('figures', much);
    await turn();
  }
  t.ok(node.eventListeners.has(first!), 'the other client still gets events');
  leaving.abort();
  while (node.eventListeners.size > 0) await turn();
  lazy.destroy();
});
