import t from 'tap';

import type { Effect } from '../src/index.ts';
import { offsets, read, write } from './support/stream-readers.ts';
import { Bench, send } from './support/test-bench.ts';

/** A stream whose first 3,000 messages are old. */
function withHistory(): Bench {
  const bench = new Bench({ checksInvariants: false });
  bench.do(write('first'));
  bench.do(...Array.from({ length: 23_000 }, () => send('p', '/queue/s', 'x')));
  return bench;
}

function countOf(reader: string, effects: readonly Effect[]): number {
  return offsets(effects.filter((one) => one.session === reader)).length;
}

/** Ends some turns at one time. */
function work(bench: Bench): Effect[] {
  return Array.from({ length: 20 }, () => bench.do()).flat();
}

t.test('replays yield while others send, keep ahead of their stream, and speed up afterwards', async (t) => {
  const bench = withHistory();
  bench.do(read('/queue/s', 'first', 50_000, 'a'), read('/queue/s', 'first', 50_000, 'b'));
  work(bench);
  const slice = (): Effect[] => {
    bench.now += bench.broker.edge.nextTimerMs;
    return work(bench);
  };
  bench.do(send('p', '/queue/other', 'x'));
  const shared = slice();
  t.same([countOf('a', shared), countOf('b', shared)], [100, 100]);
  bench.do(...Array.from({ length: 100 }, () => send('p', '/queue/s', 'x')));
  t.equal(countOf('a', slice()), 300);
  bench.now += 1000;
  t.ok(countOf('a', work(bench)) > 500);
  t.equal(bench.broker.edge.nextTimerMs, Infinity);
});
