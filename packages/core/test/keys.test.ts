import t from 'tap';

import { Broker, lostCommand } from '../src/index.ts';
import type { Effect, MessageAttributes, MessageKey } from '../src/index.ts';
import { checkState } from '../src/state/check-state.ts';
import { Bench, deliveries, everywhere, send, session, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const q = '/queue/q';
const ask: UnsentRequest = { type: 'askKey', session: session('p'), destination: q, key: 'k' };
const later = { schedule: { delayMs: 60_000, periodMs: 0, repeat: 0, cron: '' } };

function keyed(
  action: MessageKey['action'],
  body = '',
  more: Partial<MessageAttributes> = {},
  name = 'k',
): UnsentRequest {
  return send('p', q, body, { ...more, key: { action, name, alias: '' } });
}

function outcomes(effects: readonly Effect[]): string[] {
  return effects.flatMap((one) => (one.type === 'reply' ? (one.key?.outcome ?? one.refusal?.code ?? []) : []));
}

const depthOf = ({ broker }: Bench, queue = q): number => broker.status.describeQueue(queue).depth;

t.test('a key lives while its message is delayed, waits or is held', async (t) => {
  const bench = new Bench();
  t.same(outcomes(bench.do(ask, keyed('remove'))), ['absent', 'absent']);
  t.notOk(bench.broker.replica.state.queues.has(q), 'neither creates the queue');
  const volatile = keyed('keep', 'b', { persistence: 'no' });
  t.same(outcomes(bench.do(keyed('keep', 'a', later), volatile, ask)), ['stored', 'kept', 'present']);
  bench.pass(60_000);
  const held = bench.do(subscribe('c', 1, q));
  t.same(deliveries(held), ['c/1 a']);
  t.same(outcomes(bench.do(volatile)), ['kept']);
  bench.do(settle('c', 1, 'ack', tags(held)));
  t.same(outcomes(bench.do(ask)), ['absent']);
  t.equal(bench.records.positions.size, 0);
  t.same(deliveries(bench.do(keyed('keep', 'c'))), ['c/1 c']);
});

t.test('an outdated message stays with its holder, keeps nothing out, and never comes again', async (t) => {
  for (const outcome of ['ack', 'requeue', 'return', 'dead-letter'] as const) {
    const bench = new Bench();
    const held = bench.do(subscribe('c', 1, q, 1), keyed('keep', 'a'));
    t.same(outcomes(bench.do(keyed('remove'), ask)), ['removed', 'outdated']);
    bench.do(keyed('keep', 'b'));
    bench.changeMaster();
    bench.pass(1000);
    t.equal(depthOf(bench), 2);
    t.same(deliveries(bench.do(settle('c', 1, outcome, tags(held)))), ['c/1 b']);
    t.same([depthOf(bench), depthOf(bench, '/queue/ActiveMQ.DLQ')], [1, 0]);
    t.equal(bench.broker.status.accountOf(q)!.left.outdated, outcome === 'ack' ? 0 : 1);
  }
});

t.test('no consumer gets an outdated message while the log refuses its removal', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, q));
  bench.ask(keyed('replace', 'a'), keyed('replace', 'b'));
  bench.log.refusing = true;
  t.same(deliveries(bench.apply()), ['c/1 b']);
  bench.log.refusing = false;
  bench.pass(250);
  t.equal(depthOf(bench), 1);
});

t.test('a new master removes thousands of outdated messages from a paused queue', async (t) => {
  const bench = new Bench();
  bench.broker.master!.queueAdmin!.pause(q, true);
  bench.ask(...Array.from({ length: 6000 }, () => keyed('replace', 'a', later)));
  bench.apply();
  bench.changeMaster();
  t.equal(depthOf(bench), 6000);
  bench.pass(1000);
  t.equal(depthOf(bench), 1);
  checkState(bench.broker.replica.state);
});

t.test('a repeated SEND gets the answer of its original, and hits no newer message', async (t) => {
  const bench = new Bench();
  const all = (['keep', 'replace', 'remove'] as const).map((action) => keyed(action, 'old', { duplicateId: action }));
  bench.do(...all, keyed('keep', 'new'));
  t.same(outcomes(bench.do(...all)), ['stored', 'stored', 'removed']);
  const kept = keyed('keep', 'kept', { duplicateId: 'kept' });
  t.same(outcomes(bench.do(kept, kept)), ['kept', 'kept']);
  t.same(deliveries(bench.do(subscribe('c', 1, q))), ['c/1 new']);
});

t.test('a removal that finds nothing leaves its id, for no other SEND', async (t) => {
  const bench = new Bench();
  const removal = keyed('remove', '', { duplicateId: 'same' });
  t.same(outcomes(bench.do(removal, keyed('keep', 'a', { duplicateId: 'same' }))), ['absent', 'stored']);
  const other = keyed('remove', '', { duplicateId: 'other' }, 'l');
  bench.do(other, keyed('keep', 'b', {}, 'l'));
  t.same(outcomes(bench.do(other)), ['absent']);
});

t.test('a schedule with a key leaves one run after 40 periods', async (t) => {
  for (const action of ['keep', 'replace'] as const) {
    const bench = new Bench();
    bench.do(keyed(action, 'run', { schedule: { delayMs: 100, periodMs: 100, repeat: 99, cron: '' } }));
    bench.pass(4100);
    t.equal(depthOf(bench), 1);
  }
});

t.test('a replacement at the limit displaces no other key', async (t) => {
  for (const limit of [{ maxMessages: 2 }, { maxBytes: 10 }]) {
    const bench = new Bench({ ...everywhere({ ...limit, whenFull: 'drop-oldest' }), hasQueueLimits: () => true });
    bench.do(keyed('replace', 'a', {}, 'other'), keyed('replace', 'b'));
    bench.do(keyed('replace', 'c'));
    t.same(deliveries(bench.do(subscribe('c', 1, q))), ['c/1 a', 'c/1 c']);
  }
});

t.test('keys count for the heap, and a full broker answers questions and removals', async (t) => {
  const bench = new Bench({ heapBytesMax: 20_000 });
  bench.do({ type: 'beginIndependent', session: session('p') }, keyed('keep'));
  const answers = outcomes(bench.do(...Array.from({ length: 200 }, (_, i) => keyed('keep', '', {}, `key${i}`))));
  t.same([answers[0], answers.at(-1)], ['stored', 'store-full']);
  t.ok(bench.broker.replica.state.costs.all.heapBytes <= 20_000);
  t.same(outcomes(bench.do(ask, keyed('remove'))), ['present', 'removed']);
  t.same(outcomes(bench.do(keyed('keep'))), ['stored']);
});

t.test('a snapshot has the keys of its own moment, also after chunks were merged', async (t) => {
  const bench = new Bench();
  const names = Array.from({ length: 3000 }, (_, i) => `key${i}`);
  bench.do(subscribe('c', 1, q, 1), ...names.map((name) => keyed('keep', '', {}, name)));
  bench.do(...names.filter((_, i) => i % 10 !== 1).map((name) => keyed('remove', '', {}, name)));
  bench.log.propose([lostCommand]);
  bench.pass(1000);
  const digest = bench.broker.replica.digest();
  const snapshot = bench.broker.replica.snapshot();
  bench.do(...names.map((name) => keyed('replace', '', {}, name)));
  const other = new Broker(bench.options);
  const restore = other.restore(() => {});
  for (const chunk of snapshot) restore.write(chunk);
  restore.finish([]);
  t.equal(other.replica.digest(), digest);
  t.match(other.replica.state.queues.get(q)!.keys, { messages: 301, supersededBytes: 3 });
  checkState(other.replica.state);
});

t.test('a message whose acknowledgement may be lost keeps no later one out', async (t) => {
  const bench = new Bench();
  bench.do(keyed('keep', 'a'));
  bench.log.propose([lostCommand]);
  t.same(outcomes(bench.do(keyed('keep', 'b'), keyed('keep', 'c'))), ['stored', 'kept']);
  t.equal(depthOf(bench), 2);
});

t.test('a postponed message waits for its time, and counts no delivery', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  const held = bench.do(subscribe('c', 1, q), send('p', q, 'a'));
  const settlement = { subscription: 1, outcome: 'return', delayMs: 500, tags: tags(held) } as const;
  t.same(deliveries([...bench.do({ type: 'settle', session: session('c'), settlement }), ...bench.pass(499)]), []);
  t.same(deliveries(bench.pass(1)), ['c/1 a again']);
});
