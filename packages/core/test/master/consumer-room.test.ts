import t from 'tap';

import { stateHeapShare } from '../../src/index.ts';
import { newMessage } from '../support/test-bench.ts';
import { Cluster, names } from '../support/topic-cluster.ts';

type Name = (typeof names)[number];

/** The master's reserve for the subscriptions of other nodes is then 1,658 consumers. */
const heapBytesMax = stateHeapShare * 54 * 2 ** 20;
const queues = Array.from({ length: 1500 }, (_, i) => `/queue/q.${i < 1240 ? 'most' : 'rest'}.${i}`);

/** Returns a broker whose master is `a`, with a message in each of the queues. */
function start(): Cluster {
  const cluster = new Cluster({ heapBytesMax, checksInvariants: false });
  for (const destination of queues) cluster.ask('a', 'p', { type: 'send', destination, message: newMessage('1') });
  cluster.run();
  return cluster;
}

/** As if other queues took all that is left. */
function fillState({ nodes }: Cluster): void {
  for (const name of names) nodes[name].broker.replica.state.costs.all.heapBytes = heapBytesMax;
}

function subscribe(cluster: Cluster, node: Name, session: string, destination = '/queue/q.>'): number {
  const window = { prefetchMessages: 1, prefetchBytes: 1e6 };
  return cluster.ask(node, session, { type: 'subscribe', subscription: 1, destination, attributes: null, ...window });
}

const errorsOf = (cluster: Cluster, ...sessions: string[]): string[] =>
  sessions.map((session) => cluster.received(session)).filter((text) => text !== '');
const consumersAt = ({ nodes }: Cluster, node: Name): number => nodes[node].broker.edge.subscriptions(null).length - 1;

t.test('workers with a pattern at several nodes do not overdraw the heap of the master', async (t) => {
  const cluster = start();
  fillState(cluster);
  for (const node of ['b', 'c', 'a'] as const) subscribe(cluster, node, `worker-${node}`);
  cluster.run();
  t.equal(cluster.nodes.a.broker.edge.heap.freeBytes, 0);
  t.match(errorsOf(cluster, 'worker-a', 'worker-b', 'worker-c'), [/^ERROR: .*share of the master's heap/, /^ERROR/]);
  const counts = names.map((node) => consumersAt(cluster, node)).filter((count) => count > 0);
  t.same(counts, [queues.length], 'one worker has all queues');
});

t.test('workers of a queue or a short list fit where a further pattern does not', async (t) => {
  const cluster = start();
  fillState(cluster);
  subscribe(cluster, 'b', 'first');
  cluster.run();
  subscribe(cluster, 'c', 'most', '/queue/q.most.*');
  cluster.run();
  subscribe(cluster, 'a', 'pattern');
  cluster.run();
  t.same(errorsOf(cluster, 'first', 'most'), []);
  t.match(cluster.received('pattern'), /master's heap/);
  const tokens = [subscribe(cluster, 'b', 'one', queues[0]), subscribe(cluster, 'b', 'list', queues.slice(-9).join())];
  cluster.run();
  t.same([...tokens.map((one) => cluster.answerTo(one)), ...errorsOf(cluster, 'one', 'list')], ['RECEIPT', 'RECEIPT']);
});

t.test('a master with room takes workers at all nodes, and counts all but one for each queue', async (t) => {
  const cluster = start();
  const master = cluster.nodes.a.broker.master!;
  const idleBytes = master.remoteSubscriptionBytes;
  const countWorkers = (): number => {
    cluster.run();
    return Math.round((master.remoteSubscriptionBytes - idleBytes) / 1024 / queues.length);
  };
  const counts = (['b', 'a', 'c'] as const).map((node) => (subscribe(cluster, node, `worker-${node}`), countWorkers()));
  for (const node of ['b', 'c', 'a'] as const) {
    cluster.ask(node, `worker-${node}`, { type: 'endSession', how: 'clean' });
    counts.push(countWorkers());
  }
  t.same(counts, [0, 1, 2, 1, 0, 0]);
  t.equal(master.remoteSubscriptionBytes, idleBytes);
});
