import t from 'tap';

import { activeMq } from '../../src/bridge/dialects/activemq.ts';
import { BridgeBench, ids, mail } from './bridge-bench.ts';

const wanted = { credit: null, durable: false, selectors: null };
const queues = ['/queue/q.a', '/queue/q.b', '/queue/q.c'];

/** A link to an ActiveMQ, with a prefetch of 5. */
function linked(demand: readonly string[], drains: readonly string[] = []): BridgeBench {
  const bench = new BridgeBench({ dialect: activeMq, reportsConsumers: true, listed: [], drains });
  for (const name of demand) bench.near.demand.own.setDemand(name, wanted);
  bench.connect();
  bench.bridge!.handleLinkMessage({ type: 'grant', limits: demand.map((name) => [name, 1000]) }, 0, []);
  bench.runUntilIdle();
  return bench;
}

function putCopies(bench: BridgeBench, id: string, destinations: readonly string[] = queues): void {
  bench.remote.put(...destinations.map((destination) => mail(id, destination)));
}

/** The messages of each queue: here, and at the remote broker. */
function contents(bench: BridgeBench): readonly (readonly (readonly string[])[])[] {
  return [queues.map((queue) => bench.stored(queue)), queues.map((queue) => bench.remote.stored(queue))];
}

t.test('each topic of a composite gets its copy once, also through patterns that overlap', (t) => {
  const bench = linked(['/topic/*.x', '/topic/a.*']);
  const came: string[] = [];
  const step = bench.near.step.bind(bench.near);
  bench.near.step = (input) => {
    if (input.type === 'received' && input.message.type === 'handOver')
      came.push(`${input.message.message.destination} ${input.message.message.id}`);
    step(input);
  };
  for (const id of ids(20)) putCopies(bench, id, ['/topic/a.x', '/topic/b.x']);
  bench.runUntilIdle();
  t.same([came, bench.remote.failures], [ids(20).flatMap((id) => [`/topic/a.x ${id}`, `/topic/b.x ${id}`]), 0]);
  t.end();
});

t.test('a queue pattern fetches all copies once and in order, on one connection', (t) => {
  for (const stepsPerMessage of [0, 1, 2, 3, 5, 100]) {
    for (const bench of [linked([], ['/queue/q.>']), linked(['/queue/q.>'])]) {
      for (const id of ids(20)) {
        putCopies(bench, id);
        for (let i = 0; i < stepsPerMessage; i++) if (!bench.deliverAction()) bench.deliverEvent();
      }
      bench.runUntilIdle();
      t.same(contents(bench), [queues.map(() => ids(20)), [[], [], []]]);
      t.same([...bench.remote.connections], [1]);
    }
  }
  t.end();
});

t.test('a copy that crosses the ACK of the first is fetched, and later messages do not overtake it', (t) => {
  const bench = linked([], ['/queue/q.>']);
  putCopies(bench, 'copy');
  bench.remote.put(mail('later', '/queue/q.b'));
  const [first, second, third, later] = bench.remote.outbox;
  bench.remote.outbox = [first!];
  bench.runUntilIdle();
  bench.remote.outbox = [second!, third!, later!];
  bench.runUntilIdle();
  t.same(
    [contents(bench), bench.remote.failures],
    [
      [
        [['copy'], ['copy', 'later'], ['copy']],
        [[], [], []],
      ],
      0,
    ],
  );
  t.end();
});

t.test('no ACK deletes the copy for a full queue', (t) => {
  const bench = linked([], ['/queue/q.>']);
  bench.messagesMax.set('/queue/q.a', 0);
  putCopies(bench, 'm');
  bench.wait(5000);
  t.same(contents(bench), [
    [[], ['m'], ['m']],
    [['m'], [], []],
  ]);
  bench.messagesMax.clear();
  bench.wait(5000);
  t.same(
    [contents(bench), bench.remote.failures],
    [
      [
        [['m'], ['m'], ['m']],
        [[], [], []],
      ],
      0,
    ],
  );
  t.end();
});

t.test('copies that are too large stay at the remote broker, and hold up no queue', (t) => {
  const bench = linked([], ['/queue/q.>']);
  bench.messageBytesMax = 1000;
  putCopies(bench, 'large:2000');
  putCopies(bench, 'm');
  bench.runUntilIdle();
  t.same(contents(bench), [queues.map(() => ['m']), queues.map(() => ['large:2000'])]);
  t.end();
});

t.test('after many renewals, queue patterns move to a new connection, and the other subscriptions stay', (t) => {
  const bench = linked(['/queue/q.>', '/queue/r.>', '/topic/t.>', '/topic/name']);
  const [before, subscribed] = [[...bench.remote.connections], bench.remote.subscribed.toSorted()];
  const large = ids(10).map((id) => `${id}:1000000`);
  for (const id of large) {
    putCopies(bench, id);
    bench.remote.put(mail(id, '/queue/r.a'));
    bench.runUntilIdle();
  }
  t.same([contents(bench), bench.stored('/queue/r.a')], [[queues.map(() => large), [[], [], []]], large]);
  const after = [...bench.remote.connections];
  t.same([after.length, after.filter((one) => before.includes(one)).length], [3, 2]);
  t.same([bench.remote.subscribed.toSorted(), bench.obstacles, bench.remote.failures], [subscribed, [], 0]);
  t.end();
});

t.test('topics share no connection with queues, whose messages can end it', (t) => {
  t.equal(linked(['/queue/a', '/queue/b', '/topic/a', '/topic/b']).remote.connections.size, 2);
  t.end();
});
