import { hostOf } from '@lockstep/kernel';
import t from 'tap';

import type { BrokerOptions } from '../src/index.ts';
import { depthOf, restart } from './support/stream-readers.ts';
import { Bench, send } from './support/test-bench.ts';

const minute = 60_000;
/** An eighth of this index has less room than 100 ids need. */
const small = { duplicateIdsMax: 100, duplicateAgeMs: 10 * minute, indexBytesMax: 40_000 };
const queueOf = (host: string): string => `/queue@${host}/q`;

function sendIds(bench: Bench, host: string, from: number, to: number): void {
  for (let i = from; i < to; i++) bench.do(send('p', queueOf(host), 'x', { duplicateId: `${i}` }));
}

function startWith(counts: Readonly<Record<string, number>>, options: Partial<BrokerOptions> = {}): Bench {
  const bench = new Bench({ ...small, ...options });
  for (const [host, count] of Object.entries(counts)) sendIds(bench, host, 0, count);
  return bench;
}

/** The first id that each host has, and their number. */
function idsOf(bench: Bench): Record<string, readonly number[]> {
  const result: Record<string, readonly number[]> = {};
  for (const { destination, id } of bench.broker.replica.state.duplicateIds.all()) {
    const [first = Number(id), count = 0] = result[hostOf(destination)] ?? [];
    result[hostOf(destination)] = [first, count + 1];
  }
  return result;
}

t.test('the hosts with the most outdated ids lose their oldest, and only after their window', async (t) => {
  const bench = startWith({ quiet: 10, b: 70, c: 90 });
  bench.pass(10 * minute);
  t.same(idsOf(bench), { quiet: [0, 10], b: [0, 70], c: [0, 90] });
  sendIds(bench, 'b', 70, 100);
  bench.pass(2 * minute);
  t.same(idsOf(bench), { quiet: [0, 10], b: [25, 45 + 30], c: [45, 45] });
  const entries = bench.log.commands.length;
  bench.pass(5 * minute);
  t.equal(bench.log.commands.length, entries, 'an idle broker writes nothing more');
  restart(bench);
  sendIds(bench, 'b', 70, 100);
  t.equal(depthOf(bench, queueOf('b')), 100, 'the others are still detected');
});

t.test('a single host and a large node keep all ids', async (t) => {
  const benches = [startWith({ a: 100 }), startWith({ a: 100, b: 100 }, { indexBytesMax: 1_000_000 })];
  for (const bench of benches) bench.pass(20 * minute);
  t.same(
    benches.map(({ broker }) => broker.replica.state.duplicateIds.length),
    [100, 200],
  );
});

t.test('an outage does not make ids outdated', async (t) => {
  const bench = startWith({ a: 100, b: 100 });
  bench.now += 24 * 60 * minute;
  restart(bench);
  bench.pass(9 * minute);
  sendIds(bench, 'a', 0, 100);
  t.same([idsOf(bench), depthOf(bench, queueOf('a'))], [{ a: [0, 100], b: [0, 100] }, 100]);
  bench.pass(2 * minute);
  t.same(idsOf(bench), { a: [50, 50], b: [50, 50] });
});
