import t from 'tap';
import type { ImportedMessage, MessageImport } from '../../src/index.ts';
import { policyStream } from '../../src/model/stream-rules.ts';
import { ClockBench, day } from '../support/clock-bench.ts';
import { Bench, deliveries, newMessage, send, subscribe, withOptions } from '../support/test-bench.ts';

const bytesMax = 1_000_000;

function imported(queue: string, body: string, topic: string | null = null): ImportedMessage {
  return { queue, topic, timestampMs: 5_000, count: 0, deadLetter: null, ...newMessage(body) };
}

function beginImport(bench: Bench): MessageImport {
  const one = bench.broker.master!.queueAdmin!.beginImport(bytesMax);
  if (one === null) throw new Error('the log has refused the command');
  return one;
}

function depth(bench: Bench, queue = '/queue/q'): number {
  return bench.broker.status.describeQueue(queue).depth;
}

t.test('imported messages appear all at once, at the end of the import', (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q', 10));
  const one = beginImport(bench);
  for (const body of ['1', '2']) t.equal(one.add(imported('/queue/q', body)), 'accepted');
  t.equal(one.end(), 'later', 'the messages are not stored yet');
  t.same(deliveries(bench.rest()), []);
  t.same(
    deliveries(bench.do(send('p', '/queue/q', 'own'))),
    ['c/1 own'],
    'the broker delivers other messages meanwhile',
  );
  t.equal(depth(bench), 1);
  t.type(one.end(), 'number');
  t.same(
    deliveries(bench.rest()),
    ['c/1 1 again', 'c/1 2 again'],
    'they are marked as redelivered, since a later message was delivered before',
  );
  t.equal(depth(bench), 3);
  t.end();
});

t.test('an unfinished import is void after the next one has started or the time has been set', (t) => {
  const bench = new Bench();
  beginImport(bench).add(imported('/queue/q', 'left'));
  bench.rest();
  const second = beginImport(bench);
  second.add(imported('/queue/q', 'whole'));
  bench.rest();
  t.type(second.end(), 'number');
  bench.rest();
  t.equal(depth(bench), 1);
  t.equal(bench.records.positions.size, 1, 'the records of the unfinished import are deleted');

  const clocked = new ClockBench(day);
  const third = beginImport(clocked.bench);
  third.add(imported('/queue/q', 'late'));
  clocked.bench.rest();
  clocked.offMs = 0;
  t.equal(clocked.bench.broker.setTime(), true);
  clocked.bench.rest();
  t.equal(third.isVoid, true);
  t.equal(third.end(), 'void', 'the end of a void import is not written to the log');
  clocked.bench.rest();
  t.equal(depth(clocked.bench), 0);
  t.end();
});

t.test('an import creates durable subscriptions with their messages and owners', (t) => {
  const bench = new Bench();
  const queue = '/dsub/c.n';
  const binding = { queue, topic: '/topic/t', selector: '', notFrom: '' };
  const one = beginImport(bench);
  t.equal(one.declare({ ...binding, owner: 'ann' }), null);
  one.add(imported(queue, 'kept', '/topic/t'));
  bench.rest();
  t.same(bench.broker.replica.bindings(), [], 'the binding appears at the end of the import');
  t.type(one.end(), 'number');
  bench.rest();
  t.match(bench.broker.replica.bindings(), [binding]);
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  t.equal(depth(bench, queue), 1);
  t.equal(
    beginImport(bench).declare({ ...binding, topic: '/topic/other', owner: null }),
    `${queue} already exists with another binding`,
    'the subscription exists with another topic',
  );
  t.end();
});

t.test('an import does not replace what clients have declared or used since its line', (t) => {
  const bench = new Bench();
  const queue = '/dsub/c.n';
  const first = beginImport(bench);
  t.equal(first.declare({ queue, topic: '/topic/old', selector: '', notFrom: '', owner: null }), null);
  bench.do(withOptions(subscribe('c', 1, '/topic/new', 10), { durableName: 'c.n' }));
  bench.do(send('p', '/topic/new', 'confirmed'));
  t.same(first.end(), { conflict: `${queue} already exists with another binding` });
  bench.rest();
  t.equal(depth(bench, queue), 1);

  const second = beginImport(bench);
  t.equal(second.declare(policyStream('/queue/q')), null);
  bench.do(send('p', '/queue/q', 'work'));
  t.same(second.end(), { conflict: '/queue/q is a stream in the export, but a queue in use here' });
  t.end();
});

t.test('an import continues after the log has refused a message', (t) => {
  const bench = new Bench();
  const one = beginImport(bench);
  bench.log.refusing = true;
  t.equal(one.add(imported('/queue/q', '1')), 'later');
  t.equal(bench.broker.master!.queueAdmin!.beginImport(bytesMax), null);
  bench.log.refusing = false;
  t.equal(one.add(imported('/queue/q', '1')), 'accepted');
  bench.rest();
  t.type(one.end(), 'number');
  bench.rest();
  t.equal(depth(bench), 1);
  t.equal(beginImport(bench).add(imported('/queue/q', 'x'.repeat(bytesMax))), 'too-large');
  t.end();
});
