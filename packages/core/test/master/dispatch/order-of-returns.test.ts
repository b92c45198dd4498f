import t from 'tap';
import { Bench, deliveries, end, send, settle, subscribe, tags } from '../../support/test-bench.ts';

const q = '/queue/q';
const messages = ['1', '2', '3'].map((body) => send('p', q, body));

t.test('no message overtakes one that the exclusive consumer returns', async (t) => {
  for (const outcome of ['requeue', 'return'] as const) {
    const bench = new Bench();
    const held = tags(bench.do(subscribe('c', 1, q, 1, 1e6, { exclusive: true }), ...messages));
    t.match(deliveries(bench.do(settle('c', 1, outcome, held))).join(), /^c\/1 1 again/);
  }
});

t.test('a return by one of several consumers does not hold up the queue', async (t) => {
  const bench = new Bench();
  const held = tags(bench.do(subscribe('c', 1, q, 1), subscribe('d', 1, q, 1), ...messages));
  t.same(deliveries(bench.do(settle('c', 1, 'requeue', held.slice(0, 1)))), ['c/1 3']);
});

t.test('an exclusive consumer with a higher priority starts when the previous one holds nothing', async (t) => {
  for (const leaves of [false, true]) {
    const bench = new Bench();
    const held = tags(bench.do(subscribe('old', 1, q, 1, 1e6, { exclusive: true }), ...messages));
    t.same(deliveries(bench.do(subscribe('new', 1, q, 1, 1e6, { exclusive: true, priority: 1 }))), []);
    t.same(deliveries(bench.do(leaves ? end('old', 'clean') : settle('old', 1, 'ack', held))), [
      leaves ? 'new/1 1 again' : 'new/1 2',
    ]);
  }
});

t.test('the previous exclusive consumer goes on if its successor leaves before it has started', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('old', 1, q, 2, 1e6, { exclusive: true }), messages[0]!);
  t.same(deliveries(bench.do(subscribe('new', 1, q, 1, 1e6, { exclusive: true, priority: 1 }), messages[1]!)), []);
  t.same(deliveries(bench.do(end('new', 'clean'))), ['old/1 2']);
});

t.test('a rejected message that stays in the dead letter queue returns after a second', async (t) => {
  const bench = new Bench();
  const dead = '/queue/ActiveMQ.DLQ';
  const held = tags(bench.do(subscribe('c', 1, dead), send('p', dead, '1')));
  t.same(deliveries([...bench.do(settle('c', 1, 'dead-letter', held)), ...bench.pass(999)]), []);
  t.same(deliveries(bench.pass(1)), ['c/1 1 again #2']);
});
