import t from 'tap';

import { defaultPolicy, indexBytesOf } from '../src/index.ts';
import type { BrokerOptions, StreamLimits } from '../src/index.ts';
import { depthOf, got, hour, read, refusalOf, restart } from './support/stream-readers.ts';
import { Bench, send } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const ofClient: StreamLimits = { ageMs: 7 * 24 * hour, bytesMax: 128 * 2 ** 20 };
const [large, small, other] = ['/queue/large.job-states', '/queue/small.job-states', '/queue/events'];
/** Streams may have 1,000 messages, less 48 for each stream. */
const options = { indexBytesMax: indexBytesOf(2000, 0), checksInvariants: false };

/** Returns the first refusal. */
function write(bench: Bench, name: string, count: number, stream: StreamLimits = ofClient): string | undefined {
  const producer = `p${bench.token}`;
  const requestOf = (i: number): UnsentRequest => ({ ...send(producer, name, `${i}`), stream }) as UnsentRequest;
  return refusalOf(Array.from({ length: count }, (_, i) => bench.do(requestOf(i))).flat());
}

function passHours(bench: Bench, hours: number): void {
  bench.now += hours * hour;
  bench.pass(5000);
}

t.test('the largest stream of states loses its oldest records, so that SENDs go on', async (t) => {
  const bench = new Bench(options);
  write(bench, small, 50);
  const refusals = [];
  for (let round = 0; round < 20; round++) {
    refusals.push(write(bench, large, 150));
    passHours(bench, 2);
    if (round === 10) restart(bench);
  }
  t.same(refusals.filter(Boolean), []);
  t.same([depthOf(bench, small), depthOf(bench, large)], [50, 0.75 * (1000 - 2 * 48) - 50]);
  t.match(got(bench.do(read(large, { offset: 1 }))), /^!/, 'a reader learns of the gap');
});

t.test('the states of the last hour stay, and make room when they are older', async (t) => {
  const bench = new Bench(options);
  t.match(write(bench, large, 1000), /streams take 50%/);
  const full = depthOf(bench, large);
  passHours(bench, 0.99);
  t.equal(depthOf(bench, large), full);
  passHours(bench, 0.02);
  t.equal(write(bench, large, 200), undefined);
});

t.test('a burst takes the states of a quiet queue only when SENDs are about to be refused', async (t) => {
  const bench = new Bench(options);
  write(bench, small, 200);
  passHours(bench, 2);
  write(bench, large, 300);
  write(bench, '/queue/second.job-states', 300);
  bench.pass(5000);
  t.equal(depthOf(bench, small), 200);
  for (let round = 0; round < 11; round++) {
    t.equal(write(bench, large, 20), undefined);
    bench.pass(2000);
  }
  t.match(write(bench, large, 100), /streams take/);
  bench.pass(5000);
  t.equal(depthOf(bench, small), Math.floor(0.02 * (1000 - 3 * 48)), 'so few states would not help');
});

t.test('states keep most of the room that other streams leave, and all records if these leave none', async (t) => {
  const bench = new Bench(options);
  write(bench, small, 50);
  write(bench, other, 800);
  passHours(bench, 2);
  t.same([depthOf(bench, small), depthOf(bench, other)], [50, 800]);
  Object.assign(bench, { options: { ...bench.options, indexBytesMax: indexBytesOf(1600, 0) } });
  restart(bench);
  passHours(bench, 2);
  t.same([depthOf(bench, small), depthOf(bench, other)], [50, 800]);
  t.match(write(bench, small, 1), /streams take/);
});

t.test('a stream whose limits somebody has chosen keeps its records', async (t) => {
  const cases: readonly (readonly [Partial<BrokerOptions>, StreamLimits])[] = [
    [{ policyOf: () => ({ ...defaultPolicy, retainFor: 30 * 24 * hour }) }, ofClient],
    [{ policyOf: () => ({ ...defaultPolicy, stream: true }), hasStreamPolicies: () => true }, ofClient],
    [{}, { ageMs: 24 * hour, bytesMax: 0 }],
  ];
  for (const [more, limits] of cases) {
    const bench = new Bench({ ...options, ...more });
    write(bench, large, 900, limits);
    passHours(bench, 2);
    t.equal(depthOf(bench, large), 900);
  }
});

t.test('states do not fill a virtual host, and those of other hosts stay', async (t) => {
  const hostBytesMax = (host: string): number => (host === 'shop' ? 10_000 : Infinity);
  const bench = new Bench({ checksInvariants: false, hostBytesMax, limitedHostCount: () => 1 });
  write(bench, large, 1000);
  const refusals = [];
  for (let round = 0; round < 20; round++) {
    refusals.push(write(bench, '/queue@shop/a.job-states', 100));
    passHours(bench, 2);
  }
  t.same([refusals.filter(Boolean), depthOf(bench, large)], [[], 1000]);
  t.equal(Math.round(bench.broker.status.describeQueue('/queue@shop/a.job-states').bytes / 100), 75);
});
