import t from 'tap';

import type { BridgeOptions } from '../../src/bridge/bridge-options.ts';
import type { Mail } from '../link/bench-store.ts';
import { activeMq } from '../../src/bridge/dialects/activemq.ts';
import { BridgeBench, ids, mail } from './bridge-bench.ts';

const wanted = { credit: 10, durable: false, selectors: null };
const halfHour = 30 * 60_000;

function draining(bodies: readonly string[], options: Partial<BridgeOptions<Mail>> = {}): BridgeBench {
  const bench = new BridgeBench({ drains: ['/queue/q', '/queue/other'], listed: [], ...options });
  for (const id of bodies) bench.remote.put(mail(id, '/queue/q'));
  return bench;
}

t.test('a drained queue is fetched completely, without demand or credit', (t) => {
  const bench = draining(ids(7));
  bench.near.free = () => 0;
  bench.connect();
  bench.runUntilIdle();
  t.same([bench.stored(), bench.remote.stored('/queue/q')], [ids(7), []]);
  t.match(bench.memory.drained.queues, [{ queue: '/queue/q', messages: 7, lastMs: Number }]);
  t.end();
});

t.test('a link that only drains fetches no other queue', (t) => {
  const bench = draining(['a'], { drains: ['/queue/q'], listed: ['/queue/other'], fetches: false });
  bench.near.demand.own.setDemand('/queue/other', wanted);
  bench.remote.put(mail('b', '/queue/other'));
  bench.connect();
  bench.runUntilIdle();
  t.same([bench.stored(), bench.remote.subscribed], [['a'], ['/queue/q 5']]);
  t.end();
});

t.test('a message that the log refuses stays unacknowledged, and is stored in its turn later', (t) => {
  const bench = draining(ids(3));
  bench.near.refuses = 'destination';
  bench.connect();
  bench.wait(5000);
  t.same([bench.stored(), bench.remote.stored('/queue/q')], [[], ids(3)]);
  bench.near.refuses = null;
  bench.wait(1000);
  t.same([bench.stored(), bench.remote.stored('/queue/q'), bench.remote.failures], [ids(3), [], 0]);
  t.end();
});

t.test('a queue that is full for days loses nothing to a delivery limit and a consumer timeout', (t) => {
  const bench = draining(ids(200), { prefetch: 1000 });
  bench.messagesMax.set('/queue/q', 10);
  bench.remote.deliveryLimit = 2;
  bench.connect();
  const consumed: string[] = [];
  for (let round = 0; consumed.length < 200 && round < 200; round++) {
    bench.wait(round === 0 ? halfHour : 5000);
    if (round < 20) t.same(bench.obstacles, ['full /queue/q']);
    bench.remote.closeHolders();
    bench.wait(40_000);
    if (round >= 5) consumed.push(...bench.consume());
  }
  t.same(consumed, ids(200));
  t.end();
});

t.test('the prefetch grows again when the queue has room', (t) => {
  const bench = draining(ids(1500), { prefetch: 100 });
  bench.messagesMax.set('/queue/q', 1);
  bench.connect();
  bench.wait(1000);
  t.match(bench.remote.subscribed, ['/queue/q 1']);
  bench.messagesMax.clear();
  bench.wait(1000);
  t.same([bench.stored(), bench.remote.subscribed.toSorted()], [ids(1500), ['/queue/other 100', '/queue/q 100']]);
  t.end();
});

t.test('a message that is too large stays at the remote broker, whatever its delivery limit', (t) => {
  for (const deliveryLimit of [2, Infinity]) {
    const bench = draining(['a', 'large:2000', 'b']);
    bench.messageBytesMax = 1000;
    bench.remote.deliveryLimit = deliveryLimit;
    bench.connect();
    bench.runUntilIdle();
    t.same([bench.stored(), bench.obstacles], [['a', 'b'], ['too-large /queue/q']]);
    for (let round = 0; round < 30; round++) {
      bench.remote.closeHolders();
      bench.wait(halfHour);
    }
    t.same(bench.remote.stored('/queue/q'), ['large:2000']);
    t.same(bench.obstacles, [deliveryLimit === 2 ? 'stopped /queue/q' : 'too-large /queue/q']);
    bench.messageBytesMax = Infinity;
    bench.cut(true);
    bench.connect();
    bench.runUntilIdle();
    t.same([bench.stored(), bench.obstacles], [['a', 'b', 'large:2000'], []]);
  }
  t.end();
});

t.test('a subscription that the remote broker refuses is reported, and costs another queue nothing', (t) => {
  const bench = draining(ids(20));
  bench.messagesMax.set('/queue/q', 10);
  bench.remote.deliveryLimit = 0;
  bench.remote.forbidden = '/queue/other';
  bench.connect();
  bench.wait(halfHour);
  t.same(bench.obstacles, ['full /queue/q', 'not-subscribed /queue/other']);
  bench.remote.forbidden = null;
  bench.messagesMax.clear();
  bench.wait(60_000);
  t.same([bench.stored(), bench.obstacles], [ids(20), []]);
  t.end();
});

t.test('the connection of a full queue with large messages is not read, and that of another queue is', (t) => {
  const large = ids(5).map((id) => `${id}:10000000`);
  const bench = draining(large);
  bench.messagesMax.set('/queue/q', 5);
  bench.connect();
  bench.send('/queue/q', ids(5, 'local'));
  bench.remote.put(mail('a', '/queue/other'));
  bench.wait(1000);
  t.same([bench.remote.unread.size, bench.stored('/queue/other')], [1, ['a']]);
  bench.consume();
  bench.wait(1000);
  t.same([bench.remote.unread.size, bench.stored()], [0, large]);
  t.end();
});

t.test('a full queue does not hold up the other queues of a pattern at ActiveMQ', (t) => {
  const bench = draining(ids(20), { drains: ['/queue/>'], dialect: activeMq });
  bench.messagesMax.set('/queue/q', 3);
  for (const id of ids(20)) bench.remote.put(mail(id, '/queue/other'));
  bench.connect();
  bench.wait(5000);
  t.same([bench.stored(), bench.stored('/queue/other'), bench.obstacles], [ids(3), ids(20), ['full /queue/q']]);
  bench.messagesMax.clear();
  bench.wait(5000);
  t.same([bench.stored(), bench.obstacles], [ids(20), []]);
  t.end();
});

t.test('a queue with a message that can’t be parsed stops, after the messages before it', (t) => {
  const bench = draining(ids(4));
  bench.connect();
  for (let step = 0; step < 100; step++) {
    while (bench.deliverAction());
    const [next] = bench.remote.outbox;
    if (next?.type === 'message' && next.delivery.message.id === 'm2') {
      bench.remote.outbox = [];
      for (const connection of bench.remote.connections) bench.remote.close(connection, 'invalid', 'unreadable');
    }
    if (!bench.deliverEvent()) bench.near.nowMs += 1000;
    bench.turn();
  }
  t.same([bench.stored(), bench.remote.stored('/queue/q')], [ids(2), ['m2', 'm3']]);
  t.ok(bench.obstacles.includes('stopped /queue/q'));
  t.end();
});
