import t from 'tap';
import { Bench, deliveries, replies, send, subscribe } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const options = { browser: false, noLocal: false, retroactive: false, durableName: null };

function subscribeWith(of: string, destination: string, more: object): UnsentRequest {
  const request = subscribe(of, 1, destination) as Extract<UnsentRequest, { type: 'subscribe' }>;
  return { ...request, options: { ...options, ...more } };
}

t.test('a queue A::Q receives the topic A only if a subscriber binds it', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('plain', 1, '/queue/A::P'));
  t.same(replies(bench.do(subscribeWith('c', '/queue/Q,/queue/A::Q', { bindsQualified: true }))), ['c']);
  t.same(deliveries(bench.do(send('p', '/topic/A', '1'))), ['c/1 1']);
});

t.test('the literal name is needed below feature level 5, and for its own durable subscriptions', async (t) => {
  t.ok(new Bench({ featureLevel: () => 4 }).broker.edge.needsLiteralName('/queue/A::Q'));
  const bench = new Bench({ featureLevel: () => 5 });
  bench.do(subscribeWith('all', '/topic/>', { durableName: 'all' }));
  t.notOk(bench.broker.edge.needsLiteralName('/topic/A::Q'));
  bench.do(subscribeWith('one', '/topic/A::Q', { durableName: 'one' }));
  t.ok(bench.broker.edge.needsLiteralName('/topic/A::Q'));
});
