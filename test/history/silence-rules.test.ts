import t from 'tap';

import type { HistoryEvent } from './history.ts';
import { findIdleWorkers, measureSilences } from './silence-rules.ts';
import { at, confirmed, delivered, sent } from './test-histories.ts';
import { judge } from './verdict.ts';

const beginning = [
  at(-1, { type: 'subscribed', consumer: 'c', channel: 'q' }),
  at(0, { type: 'silenceBegan', node: 'a', channel: 'q', producers: ['p', 'r'], leaseMs: 10_000 }),
];

/** In each of these seconds, each of the producers sends a message and gets its receipt. */
function receipts(fromSecond: number, toSecond: number, producers = ['p', 'r']): readonly HistoryEvent[] {
  return Array.from({ length: toSecond - fromSecond + 1 }, (_, i) => fromSecond + i).flatMap((second) =>
    producers
      .flatMap((name) => [sent(`${name}-${second}`), confirmed(`${name}-${second}`)])
      .map((step) => at(1000 * second, step)),
  );
}

const idleMsOf = (...events: readonly HistoryEvent[]): number => measureSilences([...beginning, ...events])[0]!.idleMs;

t.test('workers may wait for half of the lease after the first receipt, however long the election takes', (t) => {
  t.same(findIdleWorkers([...beginning, ...receipts(20, 25), at(29_000, delivered('p-20'))]), []);
  t.same(judge([...beginning, ...receipts(4, 10), at(14_000, delivered('p-4'))]).idleWorkers, [
    'while a was silent, the other workers got nothing for 6000 ms',
  ]);
  t.end();
});

t.test('each delivery ends a wait', (t) => {
  t.equal(idleMsOf(...receipts(1, 4), at(4500, delivered('p-1')), ...receipts(5, 9)), 4000);
  t.equal(
    idleMsOf(...receipts(1, 4), at(4500, delivered('x-1', 'd', false, { channel: 'x' })), ...receipts(5, 9)),
    8000,
  );
  t.end();
});

t.test('only the time in which all healthy nodes confirm messages counts', (t) => {
  t.equal(idleMsOf(...receipts(1, 4), ...receipts(7, 11)), 4000);
  t.equal(idleMsOf(...receipts(1, 7, ['p', 'other']), ...receipts(8, 9)), 1000);
  t.equal(idleMsOf(...receipts(1, 2), ...receipts(3, 9, ['p'])), 1000);
  t.end();
});

t.test('the measurement ends with the silence, or when a worker at a healthy node loses its connection', (t) => {
  const around = (event: HistoryEvent): number => idleMsOf(...receipts(1, 3), event, ...receipts(4, 12));
  t.equal(around(at(3500, { type: 'silenceEnded' })), 2000);
  t.equal(around(at(3500, { type: 'disconnected', consumer: 'c', node: 'b' })), 2000);
  t.equal(around(at(3500, { type: 'disconnected', consumer: 'c', node: 'a' })), 11_000);
  t.equal(around(at(3500, { type: 'disconnected', consumer: 'other', node: 'b' })), 11_000);
  t.end();
});
