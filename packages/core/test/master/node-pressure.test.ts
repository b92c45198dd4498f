import t from 'tap';

import { newMessage } from '../support/test-bench.ts';
import { TopicBench } from '../support/topic-bench.ts';

function subscribe(cluster: TopicBench, node: 'b' | 'c', session: string, destination: string): string | undefined {
  const request = { subscription: 1, destination, attributes: null, prefetchMessages: 1000, prefetchBytes: 1e6 };
  const token = cluster.ask(node, session, { type: 'subscribe', ...request });
  cluster.run();
  return cluster.answerTo(token);
}

function fill(cluster: TopicBench, count: number): void {
  for (let i = 0; i < count; i++)
    cluster.ask('a', 'p', { type: 'send', destination: '/queue/q', message: newMessage('1') });
  cluster.run();
}

const inFlight = ({ nodes }: TopicBench): number =>
  nodes.a.broker.master!.dispatcher.countConsumers('/queue/q').inFlight;

t.test('the master freezes the windows of a slave, also after it has attached again', async (t) => {
  const cluster = new TopicBench();
  const { edge } = cluster.nodes.b.broker;
  edge.setPressure({ freezesWindows: true, refusesConsumers: false });
  subscribe(cluster, 'b', 'worker', '/queue/q');
  fill(cluster, 100);
  t.equal(inFlight(cluster), 16);
  cluster.attach('b', 'a');
  t.equal(inFlight(cluster), 16);
  edge.setPressure({ freezesWindows: false, refusesConsumers: false });
  cluster.run();
  t.equal(inFlight(cluster), 100);
});

t.test('the master refuses the idle consumers of a slave that is short of memory, and of no other node', async (t) => {
  const cluster = new TopicBench();
  fill(cluster, 1);
  cluster.nodes.b.broker.edge.setPressure({ freezesWindows: false, refusesConsumers: true });
  t.equal(subscribe(cluster, 'b', 'idle', '/queue/empty'), 'store-full');
  t.equal(subscribe(cluster, 'b', 'worker', '/queue/q'), 'RECEIPT');
  t.equal(subscribe(cluster, 'c', 'other', '/queue/empty'), 'RECEIPT');
  t.equal(cluster.nodes.b.broker.edge.namedConsumers, 1);
});

for (const destination of ['/queue/q', '/queue/*']) {
  t.test(`the consumers of ${destination} at one node hold no more than the cap, and a few each`, async (t) => {
    const cluster = new TopicBench({ deliveriesMax: 100 });
    fill(cluster, 400);
    subscribe(cluster, 'b', 'hung', destination);
    t.equal(inFlight(cluster), 101);
    subscribe(cluster, 'b', 'late', destination);
    cluster.pass(1000);
    t.equal(inFlight(cluster), 101 + 16, 'a further worker is served');
    cluster.attach('b', 'a');
    t.ok(inFlight(cluster) <= 101 + 2 * 16, 'the cap outlasts an attachment');
    cluster.ask('b', 'hung', { type: 'endSession', how: 'clean' });
    cluster.run();
    cluster.pass(100);
    t.equal(inFlight(cluster), 101, 'the other worker gets the room');
    subscribe(cluster, 'c', 'other', destination);
    t.equal(inFlight(cluster), 202, 'each node has a cap of its own');
  });
}
