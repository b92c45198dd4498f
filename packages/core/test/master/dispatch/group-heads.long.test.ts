import t from 'tap';
import { defaultPolicy } from '../../../src/index.ts';
import type { DestinationPolicy, Effect } from '../../../src/index.ts';
import { groupsMax } from '../../../src/master/dispatch/group-room.ts';
import { Bench, deliveries, end, everywhere, send, settle, subscribe, tags } from '../../support/test-bench.ts';
import type { UnsentRequest } from '../../support/test-bench.ts';

const queue = '/queue/q';

/** The letter of a body such as `a1` is its group. A body without a letter has no group. */
function sends(...bodies: string[]): UnsentRequest[] {
  return bodies.map((body) => send('p', queue, body, { group: /^[a-z]?/.exec(body)![0] }));
}

function strictBench(policy: Partial<DestinationPolicy> = {}): Bench {
  const bench = new Bench(everywhere({ strictGroupOrder: true, ...policy }));
  bench.do(subscribe('x', 1, queue));
  return bench;
}

function settleFirst(bench: Bench, outcome: 'ack' | 'requeue' | 'dead-letter', delivered: Effect[]): Effect[] {
  return bench.do(settle('x', 1, outcome, tags(delivered).slice(0, 1)));
}

t.test('a group has one open message, which comes again before the rest; other messages go on', async (t) => {
  const bench = strictBench();
  const first = bench.do(...sends('a1', 'a2', 'b1', '1', 'a3', 'b2', '2'));
  t.same(deliveries(first), ['x/1 a1', 'x/1 b1', 'x/1 1', 'x/1 2']);
  t.same(deliveries(settleFirst(bench, 'requeue', first)), ['x/1 a1 again #2']);
  const second = settleFirst(bench, 'ack', first);
  t.same(deliveries(second), ['x/1 a2']);
  t.same(deliveries(settleFirst(bench, 'dead-letter', second)), ['x/1 a3']);
});

t.test('a redelivery delay holds the group, also for the next master and the next consumer', async (t) => {
  const events: ((bench: Bench) => Effect[])[] = [
    () => [],
    (bench) => [...bench.changeMaster(), ...bench.rest()],
    (bench) => [...bench.do(end('x', 'clean')), ...bench.do(subscribe('y', 1, queue))],
  ];
  for (const event of events) {
    const bench = strictBench({ redeliveryDelay: 1000 });
    t.same(deliveries(settleFirst(bench, 'requeue', bench.do(...sends('a1', 'a2')))), []);
    t.match(deliveries([...event(bench), ...bench.do(...sends('a3', 'b1'))]).join(), /^.\/1 b1$/);
    t.match(deliveries(bench.pass(1000)).join(), /^.\/1 a1 again #2$/);
  }
});

t.test('the next master waits for the open message of a group', async (t) => {
  const bench = strictBench();
  const first = bench.do(...sends('a1', 'a2', 'a3'));
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
  t.match(deliveries(settleFirst(bench, 'ack', first)).join(), /^x\/1 a2[^,]*$/);
});

t.test('a message that expires during its delay frees its group, and a first delay holds nothing', async (t) => {
  const bench = strictBench({ redeliveryDelay: 60_000 });
  settleFirst(bench, 'requeue', bench.do(send('p', queue, 'a1', { group: 'a', ttlMs: 1000 }), ...sends('a2')));
  t.same(deliveries(bench.pass(3000)), ['x/1 a2']);
  const schedule = { delayMs: 1000, periodMs: 0, repeat: 0, cron: '' };
  const second = bench.do(send('p', queue, 'b1', { group: 'b', schedule }), ...sends('b2'));
  t.same(deliveries([...second, ...bench.pass(1000)]), ['x/1 b2']);
  t.same(deliveries(settleFirst(bench, 'ack', second)), ['x/1 b1']);
});

t.test('a change of the policy applies to the messages that wait', async (t) => {
  let strictGroupOrder = false;
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, strictGroupOrder }) });
  const change = (): Effect[] => {
    strictGroupOrder = !strictGroupOrder;
    bench.broker.master!.handlePolicyChange();
    return bench.rest();
  };
  const [a1, a2] = tags(bench.do(subscribe('x', 1, queue), ...sends('a1', 'a2')));
  t.same(deliveries([...change(), ...bench.do(...sends('a3', 'a4', 'a5'), settle('x', 1, 'ack', [a1!]))]), []);
  t.same(deliveries(bench.do(settle('x', 1, 'ack', [a2!]))), ['x/1 a3']);
  t.same(deliveries(change()), ['x/1 a4', 'x/1 a5']);
});

t.test('beyond the limit of groups, further ones wait and keep their order', async (t) => {
  const bench = new Bench(everywhere({ strictGroupOrder: true }));
  const others = Array.from({ length: groupsMax }, (_, i) => send('p', queue, '', { group: `${i}` }));
  for (let from = 0; from < groupsMax; from += 1024) bench.do(...others.slice(from, from + 1024));
  const open = tags(bench.do(...sends('a1'), subscribe('x', 1, queue, 2 * groupsMax)));
  t.equal(open.length, groupsMax);
  t.same(deliveries([...bench.do(settle('x', 1, 'ack', open.slice(0, 10))), ...bench.do(...sends('a2'))]), []);
  t.same(deliveries(bench.do(settle('x', 1, 'ack', open.slice(10)))), ['x/1 a1']);
});
