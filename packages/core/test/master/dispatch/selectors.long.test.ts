import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import type { BrokerOptions } from '../../../src/index.ts';
import { filterOf, selecting as selectingFrom } from '../../support/selecting.ts';
import { Bench, deliveries, send, settle, subscribe, tags, unsubscribe } from '../../support/test-bench.ts';
import type { UnsentRequest } from '../../support/test-bench.ts';

const queue = '/queue/q';

function benchOf(options: Partial<BrokerOptions> = {}): Bench {
  return new Bench({ filterOf, ...options });
}

const selecting = (of: string, selector: string, prefetch = 1000): UnsentRequest =>
  selectingFrom(of, queue, selector, prefetch);

t.test('a consumer gets the messages that its selector matches, and the others stay in order', async (t) => {
  const bench = benchOf();
  bench.do(selecting('b', '^b'));
  t.same(deliveries(bench.do(...['a1', 'b1', 'a2', 'b2'].map((body) => send('p', queue, body)))), ['b/1 b1', 'b/1 b2']);
  t.same(deliveries(bench.do(subscribe('all', 1, queue))), ['all/1 a1', 'all/1 a2']);
  t.same(deliveries(bench.do(send('p', queue, 'b3'))).length, 1);
});

t.test('a selector is applied again to a returned message with its new delivery count', async (t) => {
  const bench = benchOf();
  bench.do(selecting('again', '!'), selecting('third', '#3'), selecting('first', '^a#1', 1));
  const delivered = bench.do(send('p', queue, 'a'), send('p', queue, 'b'));
  t.same(deliveries(delivered), ['first/1 a']);
  const second = bench.do(settle('first', 1, 'requeue', tags(delivered)));
  t.same(deliveries(second), ['again/1 a again #2']);
  t.match(deliveries(bench.do(settle('again', 1, 'requeue', tags(second)))), [/a again #3/]);
});

t.test('consumers with selectors are served in turn, and one without matches blocks no other', async (t) => {
  const bench = benchOf();
  bench.do(selecting('none', 'x'), selecting('b', 'm'), subscribe('c', 1, queue), selecting('d', 'm', 1));
  const bodies = ['m1', 'm2', 'm3', 'm4', 'm5'];
  const delivered = deliveries(bench.do(...bodies.map((body) => send('p', queue, body))));
  t.same(delivered, ['b/1 m1', 'c/1 m2', 'd/1 m3', 'b/1 m4', 'c/1 m5']);
  t.same(deliveries(bench.do(send('p', queue, 'x'))).length, 1);
  t.same(deliveries(bench.do(send('p', queue, 'x'), send('p', queue, 'x'))).includes('none/1 x'), true);
});

t.test('consumers with selectors are served by the priorities of messages and consumers', async (t) => {
  const bench = benchOf();
  bench.do(...[4, 9, 0, 9].map((priority, i) => send('p', queue, `${i % 2 === 0 ? 'a' : 'b'}${i}`, { priority })));
  t.same(deliveries(bench.do(selecting('c', 'b|2', 3))), ['c/1 b1', 'c/1 b3', 'c/1 a2']);
  const other = benchOf();
  other.do(subscribe('low', 1, queue), subscribe('high', 1, queue, 1, 1e6, { selector: 'b', priority: 5 }));
  const delivered = deliveries(other.do(send('p', queue, 'a1'), send('p', queue, 'b1'), send('p', queue, 'b2')));
  t.same(delivered.toSorted(), ['high/1 b1', 'low/1 a1', 'low/1 b2']);
});

t.test('a new master applies selectors to all messages again, and repeats no delivery', async (t) => {
  const bench = benchOf();
  bench.do(selecting('a', '^a', 1), selecting('b', '^b'));
  const delivered = bench.do(...['a1', 'b1', 'a2', 'c'].map((body) => send('p', queue, body)));
  t.same(deliveries(delivered), ['a/1 a1', 'b/1 b1']);
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
  t.same(deliveries(bench.do(settle('a', 1, 'ack', tags(delivered).slice(0, 1)))), ['a/1 a2']);
});

t.test('records that a selector needs are read in batches', async (t) => {
  const asked: LogPosition[][] = [];
  const records = {
    payload: () => null,
    read: (positions: readonly LogPosition[]): unknown => asked.push([...positions]),
  };
  const bench = benchOf({ records });
  bench.do(...Array.from({ length: 300 }, (_, i) => send('p', queue, `m${i}`)));
  bench.do(selecting('c', 'm(9|270|280)#', 2));
  t.equal(asked.length, 1);
  t.equal(asked[0]!.length, 256);
  const first = deliveries(bench.do(subscribe('plain', 1, queue, 1)));
  t.same(first, ['plain/1 m0']);
  const delivered: string[] = [];
  for (let i = 0; i < asked.length; i++) {
    const positions = asked[i]!;
    const read = positions.map((at) => bench.log.commands.find(({ position }) => position === at)!.bytes);
    // One record cannot be read, so its message is not selected and stays.
    bench.broker.master!.recordsRead(
      positions,
      read.map((record, at) => (i === 1 && at === 270 - 256 ? null : record)),
    );
    delivered.push(...deliveries(bench.rest()));
  }
  t.same(delivered, ['c/1 m9', 'c/1 m280']);
  t.equal(asked.flat().length, new Set(asked.flat()).size, 'each record is read once');
  t.equal(bench.broker.status.describeQueue(queue).depth, 300);
});

t.test('a search through a long queue does not block other consumers', async (t) => {
  const bench = benchOf();
  const bodies = Array.from({ length: 20_000 }, (_, i) => `${i === 19_999 ? 'last' : 'm'}`);
  bench.do(...bodies.map((body) => send('p', queue, body)));
  let delivered = deliveries(bench.do(selecting('c', 'last'), selecting('d', 'none')));
  t.same(delivered, []);
  let parts = 0;
  for (; delivered.length === 0; parts++) {
    t.ok(bench.broker.nextTimerMs > 0 && bench.broker.nextTimerMs < 10, 'a timer continues the search');
    bench.now += bench.broker.nextTimerMs;
    delivered = deliveries(bench.rest());
  }
  t.same(delivered, ['c/1 last']);
  t.ok(parts >= 4, `${parts}`);
  t.same(deliveries(bench.do(subscribe('plain', 1, queue, 1))), ['plain/1 m']);
});

t.test('a search for many consumers with different header values is split', async (t) => {
  const bench = benchOf();
  bench.do(...Array.from({ length: 4000 }, () => send('p', queue, 'm')));
  const others = Array.from({ length: 100 }, (_, i) => selecting(`c${i}`, `^b${'x'.repeat(i)}`));
  t.same(deliveries(bench.do(...others)), []);
  let parts = 1;
  for (; bench.broker.nextTimerMs < 10; parts++) {
    bench.now += bench.broker.nextTimerMs;
    t.same(deliveries(bench.rest()), []);
  }
  t.ok(parts >= 3 && parts <= 8, `${parts} parts, while a separate search for each consumer would take 98`);
});

t.test('a consumer with a selector leaves all messages to others when it unsubscribes', async (t) => {
  const bench = benchOf();
  bench.do(selecting('a', 'x'), send('p', queue, 'm'), unsubscribe('a', 1));
  t.same(deliveries(bench.do(selecting('b', 'm'))), ['b/1 m']);
  t.same(deliveries(bench.do(unsubscribe('b', 1), selecting('c', 'm!'))), ['c/1 m again']);
});

t.test('66,000 messages that are returned at once are all delivered again, in order', async (t) => {
  const bench = benchOf();
  const count = 66_000;
  const deliveredTags = (...requests: UnsentRequest[]): number[] => {
    const effects = [bench.ask(...requests)];
    while (bench.applied < bench.log.commands.length) effects.push(bench.apply());
    return tags(effects.flat());
  };
  bench.do(subscribe('x', 1, queue, count), selecting('none', 'none'));
  const some = Array.from({ length: count / 10 }, () => send('p', queue, 'm'));
  let sent = 0;
  for (let i = 0; i < 10; i++) sent += deliveredTags(...some).length;
  t.equal(sent, count);
  const again = deliveredTags(subscribe('y', 1, queue, count), unsubscribe('x', 1));
  t.equal(again.length, count);
  t.ok(again.every((tag, i) => i === 0 || tag > again[i - 1]!));
});
