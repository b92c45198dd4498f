/** Rights that depend on the state hold also at a node that has not applied the log. */
import t from 'tap';

import { newMessage } from './support/test-bench.ts';
import { TopicBench } from './support/topic-bench.ts';

const queue = '/queue/inbox';
const window = { prefetchMessages: 10, prefetchBytes: 1e6, attributes: null, options: null };

/** Node b makes the request while it does not know that the queue has, or has had, a consumer at node c. */
function askAtLaggingNode(
  request: Record<string, unknown>,
  history: 'new' | 'consumed' | 'left',
): [TopicBench, number] {
  const cluster = new TopicBench();
  if (history !== 'new') cluster.ask('c', 'bob', { type: 'subscribe', subscription: 1, destination: queue, ...window });
  cluster.run();
  if (history === 'left') cluster.ask('c', 'bob', { type: 'endSession', how: 'clean' });
  cluster.run();
  const token = cluster.ask('b', 'ann', request);
  cluster.run();
  cluster.pass(600);
  return [cluster, token];
}

t.test("the master decides whether a producer's declaration concerns a new queue", async (t) => {
  const declare = (scope: string, history: 'new' | 'left'): unknown => {
    const request = { type: 'declareStream', destination: queue, stream: { ageMs: 0, bytesMax: 1, scope } };
    const [cluster, token] = askAtLaggingNode(request, history);
    return [cluster.answerTo(token), cluster.nodes.a.broker.replica.isStream(queue)];
  };
  t.same(declare('new', 'new'), ['RECEIPT', true]);
  t.same(declare('new', 'left'), ['forbidden', false]);
  t.same(declare('none', 'new'), ['forbidden', false]);
  t.same(declare('any', 'left'), ['RECEIPT', true]);
  const expires = (history: 'new' | 'consumed'): boolean => {
    const [cluster] = askAtLaggingNode({ type: 'expireQueue', queue, unusedMs: 60_000, onlyIfNew: true }, history);
    return cluster.nodes.a.broker.replica.state.declarations.expiryOf(queue) !== undefined;
  };
  t.same([expires('new'), expires('consumed')], [true, false]);
});

t.test('a request with a recheck is judged by the state of the master, and holds back later ones', async (t) => {
  const cluster = new TopicBench();
  const { b } = cluster.nodes;
  b.appliesLog = false;
  cluster.subscribe('a', 'bob', { durableName: 'd', owner: 'bob' });
  cluster.ask('a', 'bob', { type: 'endSession', how: 'clean' });
  const recheck = (): string | null => b.broker.replica.durableOwnerOf('/dsub/d');
  const tokens = [
    cluster.ask('b', 'ann', { type: 'endDurable', durableName: 'd', recheck }),
    cluster.ask('b', 'ann', { type: 'send', destination: queue, message: newMessage('later') }),
  ];
  cluster.run();
  b.appliesLog = true;
  cluster.run();
  t.same(
    tokens.map((token) => cluster.answerTo(token)),
    ['forbidden', 'behind-refused'],
  );
  t.not(cluster.nodes.a.broker.replica.topicOf('/dsub/d'), null);
});
