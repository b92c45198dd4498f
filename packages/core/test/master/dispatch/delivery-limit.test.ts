import t from 'tap';
import { defaultPolicy } from '../../../src/index.ts';
import type { DestinationPolicy, Effect } from '../../../src/index.ts';
import { Bench, deliveries, end, everywhere, send, settle, subscribe, tags } from '../../support/test-bench.ts';

const queue = '/queue/q';
const sends = (bodies: string) => bodies.split('').map((body) => send('p', queue, body));
const bodiesOf = (effects: Effect[]): string =>
  deliveries(effects)
    .map((line) => line.split(' ')[1]!)
    .toSorted()
    .join('');

function withTwoWorkers(policy: Partial<DestinationPolicy>): Bench {
  const bench = new Bench(everywhere(policy));
  bench.do(subscribe('x', 1, queue), subscribe('y', 1, queue));
  return bench;
}

t.test('all workers together get the deliveries of one period, and unused ones do not add up', async (t) => {
  const bench = withTwoWorkers({ rateLimit: 2, rateLimitPeriod: 1000 });
  bench.pass(10_000);
  t.same(deliveries(bench.do(...sends('abcde'))), ['x/1 a', 'y/1 b']);
  t.equal(bodiesOf(bench.pass(999)), '');
  t.equal(bodiesOf(bench.pass(1)), 'cd');
  t.equal(bodiesOf(bench.pass(1000)), 'e');
  t.equal(bodiesOf(bench.do(...sends('fg'))), 'f');
  t.equal(bodiesOf([...bench.changeMaster(), ...bench.rest()]), 'g', 'a new master begins a new period');
});

t.test('a worker that connects for each job does not escape the rate', async (t) => {
  const bench = new Bench(everywhere({ rateLimit: 1, rateLimitPeriod: 1000 }));
  const first = bench.do(subscribe('x', 1, queue), ...sends('a'));
  bench.do(settle('x', 1, 'ack', tags(first)), end('x', 'clean'));
  t.equal(bodiesOf(bench.do(subscribe('y', 1, queue), ...sends('b'))), '');
  t.equal(bodiesOf(bench.pass(1000)), 'b');
});

t.test('all workers together hold at most the limit, also under the next master', async (t) => {
  const bench = withTwoWorkers({ maxUnacknowledged: 3 });
  const first = bench.do(...sends('abcdef'));
  t.equal(bodiesOf(first), 'abc');
  t.equal(bodiesOf([...bench.changeMaster(), ...bench.rest()]), '');
  t.equal(bodiesOf(bench.do(settle('x', 1, 'ack', tags(first).slice(0, 1)))), 'd');
  bench.do(end('x', 'clean'), end('y', 'clean'));
  t.equal(bodiesOf(bench.do(subscribe('z', 1, queue))), 'bcd');
});

t.test('a change of the policy applies at once', async (t) => {
  let policy: Partial<DestinationPolicy> = { rateLimit: 1, rateLimitPeriod: 3_600_000 };
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, ...policy }) });
  const change = (next: Partial<DestinationPolicy>): Effect[] => {
    policy = next;
    bench.broker.master!.handlePolicyChange();
    return bench.rest();
  };
  t.equal(bodiesOf(bench.do(subscribe('x', 1, queue), ...sends('abcde'))), 'a');
  t.equal(bodiesOf(change({ rateLimit: 1, rateLimitPeriod: 1000 })), '');
  t.equal(bodiesOf(bench.pass(1000)), 'b');
  t.equal(bodiesOf(change({ maxUnacknowledged: 3 })), 'c');
  t.equal(bodiesOf(change({})), 'de');
});
