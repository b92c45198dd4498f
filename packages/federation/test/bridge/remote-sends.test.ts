import t from 'tap';

import type { BridgeAction } from '../../src/bridge/bridge-types.ts';
import type { Mail } from '../link/bench-store.ts';
import { activeMq } from '../../src/bridge/dialects/activemq.ts';
import type { Dialect } from '../../src/bridge/dialects/dialect.ts';
import { rabbitMq } from '../../src/bridge/dialects/rabbitmq.ts';
import { BridgeBench, ids, mail } from './bridge-bench.ts';

const minute = 60_000;

function connected(dialect: Dialect = rabbitMq, listed = ['/queue/q', '/queue/other']): BridgeBench {
  const bench = new BridgeBench({ dialect, fetches: false, listed, prefetch: 100 });
  bench.connect();
  bench.runUntilIdle();
  return bench;
}

t.test('a full queue that ends connections keeps its messages here in order, and costs another queue nothing', (t) => {
  const bench = connected();
  const { remote } = bench;
  let room = 10;
  remote.isDeadly = ({ destination }) => destination === '/queue/q' && remote.stored('/queue/q').length >= room;
  bench.send('/queue/q', ids(40));
  bench.send('/queue/other', ids(300));
  bench.wait(10 * minute);
  t.same(remote.stored('/queue/other'), ids(300));
  t.same(bench.obstacles, ['refused /queue/q']);
  t.ok(remote.failures < 90, 'the link tries at long intervals');
  room = Infinity;
  bench.wait(minute);
  t.same([[...new Set(remote.stored('/queue/q'))], bench.stored(), bench.obstacles], [ids(40), [], []]);
  t.ok(remote.stored('/queue/q').length <= 50, 'only messages whose receipt was lost are repeated, once');
  t.end();
});

for (const [product, dialect] of Object.entries({ rabbitmq: rabbitMq, activemq: activeMq })) {
  for (const [what, culprits] of [
    ['too large', ['a:6000000', 'b:5000000']],
    ['refused for its content', ['a', 'b']],
  ] as const) {
    t.test(`${product}: a message that is ${what} stays in its queue, and the others pass`, (t) => {
      const bench = connected(dialect);
      const { remote } = bench;
      remote.isDeadly = ({ id }) => /^[ab]/.test(id);
      bench.send('/queue/q', [...culprits, ...ids(20)]);
      bench.wait(10 * minute);
      bench.send('/queue/q', ['late:11']);
      bench.wait(2000);
      t.same([remote.stored('/queue/q').toSorted(), bench.stored()], [[...ids(20), 'late:11'].toSorted(), culprits]);
      t.same(bench.obstacles, ['message-refused /queue/q']);
      remote.isDeadly = () => false;
      bench.wait(2 * minute);
      t.same([bench.stored(), remote.stored('/queue/q').slice(-2), bench.obstacles], [[], culprits, []]);
      t.end();
    });
  }

  t.test(`${product}: a blocked queue does not hold up another, and gets each message once`, (t) => {
    const bench = connected(dialect);
    bench.remote.blocks = ({ id }) => id === 'm5';
    bench.send('/queue/q', ids(200));
    bench.wait(1000);
    bench.send('/queue/other', ids(300, 'o'));
    bench.wait(minute);
    t.same([bench.remote.stored('/queue/other'), bench.obstacles], [ids(300, 'o'), ['unconfirmed /queue/q']]);
    bench.remote.unblock();
    bench.wait(minute);
    t.same([bench.remote.stored('/queue/q'), bench.stored(), bench.obstacles], [ids(200), [], []]);
    t.end();
  });
}

t.test('the link is told when a destination takes messages again, because it does not ask by itself', (t) => {
  const bench = connected();
  bench.remote.forbidden = '/queue/q';
  bench.send('/queue/q', ['a']);
  bench.wait(10_000);
  const out: BridgeAction<Mail>[] = [];
  t.notOk(bench.bridge!.admits('/queue/q', 0, bench.near.nowMs));
  bench.bridge!.flush(bench.near.nowMs + minute, out);
  t.match(out, [{ type: 'toLink', message: { type: 'grant', limits: [['/queue/q', 0]] } }]);
  t.end();
});

t.test('transient messages count as dropped if they are refused, or wait when the link ends', (t) => {
  const bench = connected();
  const pass = (id: string): void =>
    void bench.near.outbox.push({ type: 'pass', creditKey: null, message: mail(id, '/topic/t') });
  bench.remote.isDeadly = ({ id }) => id.startsWith('a');
  pass('a:6000000');
  bench.wait(minute);
  t.same(bench.drops.splice(0), ['/topic/t link-refused']);
  for (const id of ['sent', 'waiting']) pass(id);
  bench.turn();
  bench.cut();
  t.same(bench.drops, ['/topic/t link-down']);
  t.end();
});

t.test('a few large messages without a receipt do not keep the link’s window closed', (t) => {
  const bench = connected();
  bench.remote.blocks = () => true;
  bench.send('/queue/q', ['a:9000000', 'b:9000000']);
  bench.wait(minute);
  t.match([bench.near.link.details.bound, bench.stored()], [0, ['a:9000000', 'b:9000000']]);
  t.end();
});

t.test('messages that were confirmed behind an unconfirmed one are not repeated when the link reconnects', (t) => {
  const bench = connected();
  bench.remote.blocks = ({ destination }) => destination === '/queue/q';
  bench.send('/queue/q', ['first']);
  bench.send('/queue/other', ids(5));
  bench.runUntilIdle();
  bench.cut();
  bench.remote.unblock();
  bench.connect();
  bench.runUntilIdle();
  t.same([bench.remote.stored('/queue/q'), bench.remote.stored('/queue/other')], [['first'], ids(5)]);
  t.end();
});

t.test('many destinations take turns on a few connections, which close when they are idle', (t) => {
  const queues = ids(50, '/queue/');
  const bench = connected(rabbitMq, [...queues]);
  for (const queue of queues) bench.send(queue, ids(2));
  bench.runUntilIdle();
  t.same(
    queues.map((queue) => bench.remote.stored(queue)),
    queues.map(() => ids(2)),
  );
  t.equal(bench.remote.connections.size, 16);
  bench.wait(3 * minute);
  t.same([bench.remote.connections.size, bench.bridge!.nextMs(bench.near.nowMs)], [0, Infinity]);
  t.end();
});

t.test('ActiveMQ gets messages in transactions, in order', (t) => {
  const bench = connected(activeMq);
  bench.send('/queue/q', ids(250));
  bench.runUntilIdle();
  t.same([bench.remote.stored('/queue/q'), bench.stored()], [ids(250), []]);
  t.ok(bench.remote.transactions > 0 && bench.remote.transactions < 12);
  t.end();
});

t.test('a transaction that ActiveMQ has no memory for is rolled back, and smaller ones follow', (t) => {
  const bench = connected(activeMq);
  bench.remote.transactionMax = 20;
  bench.send('/queue/q', ids(250));
  bench.wait(minute);
  t.same([bench.remote.stored('/queue/q'), bench.stored()], [ids(250), []]);
  t.end();
});

t.test('no message is lost when the link breaks, or ActiveMQ drops messages, at any step of a transaction', (t) => {
  for (const fault of ['cut', 'forbidden']) {
    for (let steps = 0; steps < 40; steps++) {
      const bench = connected(activeMq);
      bench.send('/queue/q', ids(20));
      bench.turn();
      for (let step = 0; step < steps; step++) if (!bench.deliverAction()) bench.deliverEvent();
      if (fault === 'forbidden') bench.remote.forbidden = '/queue/q';
      else {
        bench.cut();
        bench.connect();
      }
      bench.wait(5000);
      bench.remote.forbidden = null;
      bench.wait(minute);
      t.same([...new Set(bench.remote.stored('/queue/q'))], ids(20), `${fault} after ${steps} steps`);
    }
  }
  t.end();
});
