import t from 'tap';
import type { Effect, Request } from '../src/index.ts';
import { defaultPolicy } from '../src/model/destination-policy.ts';
import { Cluster } from './support/cluster.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  newMessage,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function commit(of: string, subscription: number, settled: readonly number[]): UnsentRequest {
  const settlements = [{ subscription, outcome: 'ack' as const, tags: settled }];
  const sends = [{ destination: '/queue/out', message: newMessage('out') }];
  return { type: 'commit', session: session(of), sends, settlements };
}

/** The queue or topic and the body of each delivered message. */
function places(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) =>
    effect.type === 'deliver' ? [`${effect.message.destination.slice(7)} ${bodyOf(effect.message)}`] : [],
  );
}

t.test('a subscription to a pattern gets messages from existing and later queues', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/a.x', '1'), send('p', '/queue/b', 'not'));
  const first = bench.do(subscribe('c', 1, '/queue/a.>'));
  t.same([replies(first), places(first)], [['c'], ['a.x 1']]);
  const later = bench.do(send('p', '/queue/a', '2'), send('p', '/queue/a.y.z', '3'), send('p', '/queue/a.x', '4'));
  t.same(places(later).toSorted(), ['a 2', 'a.x 4', 'a.y.z 3']);
  t.equal(new Set(tags([...first, ...later])).size, 4);
  bench.do(settle('c', 1, 'ack', tags(first)), settle('c', 1, 'ack', tags(later)));
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => [name, depth]),
    [
      ['/queue/a.x', 0],
      ['/queue/b', 1],
      ['/queue/a', 0],
      ['/queue/a.y.z', 0],
    ],
  );
  t.same(replies(bench.do(unsubscribe('c', 1))), ['c']);
  t.same(places(bench.do(send('p', '/queue/a.x', '5'))), []);
});

t.test('SUBSCRIBE and UNSUBSCRIBE with a pattern are confirmed even if no queue matches', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(subscribe('c', 1, '/queue/a.*'))), ['c']);
  t.same(replies(bench.do(unsubscribe('c', 1))), ['c']);
  t.same(places(bench.do(send('p', '/queue/a.x', '1'))), []);
});

t.test('the queues of a subscription share one prefetch window in turn', async (t) => {
  const bench = new Bench();
  const names = ['a', 'b', 'c'];
  bench.do(...names.flatMap((name) => ['1', '2'].map((body) => send('p', `/queue/q.${name}`, body))));
  const seen: string[] = [];
  let effects = bench.do(subscribe('c', 1, '/queue/q.*', 1));
  for (let i = 0; i < 6; i++) {
    t.equal(places(effects).length, 1);
    seen.push(...places(effects));
    effects = bench.do(settle('c', 1, 'ack', tags(effects)));
  }
  t.same(
    effects.filter(({ type }) => type === 'deliver'),
    [],
  );
  t.same(seen, ['q.a 1', 'q.a 2', 'q.b 1', 'q.c 1', 'q.b 2', 'q.c 2']);
  const last = bench.do(send('p', '/queue/q.b', '3'), send('p', '/queue/q.a', '3'));
  t.equal(places(last).length, 1);
  t.equal(places(bench.do(settle('c', 1, 'requeue', tags(last)))).length, 1, 'a returned message needs room as well');
});

t.test('a subscription to 1,200 queues gets one message at a time from each', async (t) => {
  const bench = new Bench();
  const count = 1200;
  bench.do(...Array.from({ length: count }, (_, i) => send('p', `/queue/q.${i}`, '1')));
  let effects = bench.do(subscribe('c', 1, '/queue/q.*', 1));
  const seen = new Set<string>();
  for (let at = places(effects); at.length > 0; at = places(effects)) {
    seen.add(at[0]!);
    effects = bench.do(settle('c', 1, 'ack', tags(effects)));
  }
  t.equal(seen.size, count);
  bench.do(...Array.from({ length: 900 }, (_, i) => send('p', `/queue/q.new.${i}`, '1')));
  t.equal(bench.broker.status.queues().length, count + 900, 'the pattern does not match the new queues');
  bench.do(...Array.from({ length: 900 }, (_, i) => send('p', `/queue/q.new${i}`, '1')));
  t.equal(bench.broker.status.queues().length, 1800, 'empty queues are removed with their consumers');
  const again = bench.do(send('p', '/queue/q.7', '2'));
  t.same(places(again), [], 'the window is full');
  t.equal(places(bench.do(settle('c', 1, 'ack', [-count - 1]))).length, 1);
});

t.test('a composite subscription gets messages from all its queues and topics', async (t) => {
  const bench = new Bench();
  const first = bench.do(subscribe('c', 1, '/queue/a,/topic/t,/queue/b'));
  t.same(replies(first), ['c']);
  const both = bench.do(send('p', '/queue/a,/queue/b', '1'));
  t.same(places(both), ['a 1', 'b 1']);
  const [inA = 0, inB = 0] = tags(both);
  t.not(inA, inB);
  const topicMessages = bench.do(send('p', '/topic/t', '2'));
  t.same(places(topicMessages), ['t 2']);
  bench.do(settle('c', 1, 'ack', [inB, ...tags(topicMessages)]));
  bench.do(end('c', 'clean'));
  t.same(deliveries(bench.do(subscribe('d', 1, '/queue/b'), subscribe('d', 2, '/queue/a'))), ['d/2 1 again']);
  t.same(places(bench.do(send('p', '/topic/t', '3'))), []);
});

t.test('a transaction settles messages in several queues, or none if it is refused', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/a', '1'), send('p', '/queue/b', '2'), send('p', '/queue/b', '3'));
  const delivered = tags(bench.do(subscribe('c', 1, '/queue/a,/queue/b')));
  t.same(replies(bench.do(commit('c', 1, delivered.slice(0, 2)))), ['c']);
  const depths = (): unknown => bench.broker.status.queues().map(({ name, depth }) => `${name} ${depth}`);
  t.same(depths(), ['/queue/a 0', '/queue/b 1', '/queue/out 1']);
  t.same(replies(bench.do(commit('c', 1, [delivered[2]!, -99]))), ['c no-such-message']);
  t.same(depths(), ['/queue/a 0', '/queue/b 1', '/queue/out 1']);
});

t.test('a lost connection counts a delivery only for the subscription’s oldest message', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q.*'));
  bench.do(send('p', '/queue/q.b', '1'));
  bench.do(send('p', '/queue/q.a', '2'), send('p', '/queue/q.b', '3'));
  bench.do(end('c', 'lost'));
  const effects = bench.do(subscribe('d', 1, '/queue/q.a'), subscribe('d', 2, '/queue/q.b'));
  t.same(deliveries(effects).toSorted(), ['d/1 2 again', 'd/2 1 again #2', 'd/2 3 again']);
});

t.test('a subscription to a pattern keeps its messages over a change of master', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q.a', '1'), send('p', '/queue/q.b', '2'), send('p', '/queue/q.c', '3'));
  const held = bench.do(subscribe('c', 1, '/queue/q.*', 2));
  t.same(places(held), ['q.a 1', 'q.b 2']);
  t.same(places([...bench.changeMaster(), ...bench.rest()]), []);
  const next = bench.do(settle('c', 1, 'ack', tags(held).slice(0, 1)));
  t.same(places(next), ['q.c 3']);
  t.same(places(bench.do(send('p', '/queue/q.d', '4'))), []);
  t.same(places(bench.do(settle('c', 1, 'ack', tags(next)))), ['q.d 4']);
});

t.test('a subscription to a pattern gets messages after its broker is restored from a snapshot', async (t) => {
  const source = new Bench({ run: 'r1' });
  source.do(subscribe('c', 1, '/queue/q.*'));
  const chunks = [...source.broker.replica.snapshot()];
  source.do(send('p', '/queue/q.a', '1'));
  const after = [...source.broker.replica.snapshot()];
  t.notSame(chunks, after);
  const effects: Effect[] = [];
  const restore = source.broker.restore(() => {});
  for (const chunk of after) restore.write(chunk);
  restore.finish([]);
  effects.push(...source.changeMaster(), ...source.rest());
  t.same(places(source.do(send('p', '/queue/q.b', '2'))), ['q.b 2']);
});

t.test('a browser of several queues gets the messages of one queue after the other', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q.b', '1'), send('p', '/queue/q.a', '2'), send('p', '/queue/x', '3'));
  const options = { browser: true, noLocal: false, retroactive: false, durableName: null };
  const effects = bench.do({ ...subscribe('c', 1, '/queue/x,/queue/q.*,/queue/q.a'), options } as UnsentRequest);
  t.same(places(effects), ['x 3', 'q.a 2', 'q.b 1']);
});

t.test('a subscription to a pattern gets non-persistent messages, and can settle them', async (t) => {
  const bench = new Bench();
  const kept = { persistence: 'no' } as const;
  bench.do(send('p', '/queue/q.a', '1', kept));
  const first = bench.do(subscribe('c', 1, '/queue/q.*', 2));
  t.same(places(first), ['q.a 1']);
  const second = bench.do(send('p', '/queue/q.b', '2', kept));
  t.same(places(second), ['q.b 2']);
  t.same(places(bench.do(send('p', '/queue/q.b', '3', kept))), []);
  t.same(places(bench.do(settle('c', 1, 'ack', tags(first)))), ['q.b 3']);
  bench.do(unsubscribe('c', 1));
  t.same(places(bench.do(subscribe('c', 2, '/queue/q.b'), subscribe('c', 3, '/queue/q.a'))), ['q.b 2', 'q.b 3']);
});

t.test('a lost connection does not count a delivery that timed out before', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/a,/queue/b', 10, 1e6, { ackTimeoutMs: 1000 }), subscribe('d', 1, '/queue/a'));
  const [first] = tags(bench.do(send('p', '/queue/a', '1')));
  t.type(first, 'number');
  bench.pass(1000);
  t.same(deliveries(bench.do(send('p', '/queue/b', '2'))), ['c/1 2']);
  bench.do(end('c', 'lost'));
  t.same(deliveries(bench.do(subscribe('e', 1, '/queue/b'))), ['e/1 2 again #2']);
});

t.test('a subscription to a pattern skips queues that its client may not read', async (t) => {
  let hidden = '/queue/a.secret';
  const bench = new Bench({ mayRead: (_session, queue) => queue !== hidden });
  const sent = (body: string): Effect[] =>
    bench.do(send('p', '/queue/a.open', `open ${body}`), send('p', '/queue/a.secret', `secret ${body}`));
  sent('1');
  t.same(places(bench.do(subscribe('c', 1, '/queue/a.*'))), ['a.open open 1']);
  t.same(places(sent('2')), ['a.open open 2']);
  hidden = '/queue/a.open';
  bench.broker.edge.recheckAccess(session('c'));
  t.same(places(bench.do()).toSorted(), ['a.secret secret 1', 'a.secret secret 2']);
  t.same(places(sent('3')), ['a.secret secret 3']);
});

t.test('no message overtakes the check of new permissions', async (t) => {
  let hidden = '';
  const bench = new Bench({ mayRead: (_session, queue) => queue !== hidden });
  bench.do(subscribe('c', 1, '/queue/a.*'));
  t.same(places(bench.do(send('p', '/queue/a.secret', '1'))), ['a.secret 1']);
  hidden = '/queue/a.secret';
  bench.broker.edge.noteAccessChange();
  t.same(places(bench.do(send('p', '/queue/a.secret', '2'))), []);
  bench.do();
  t.same(places(bench.do(subscribe('d', 1, '/queue/a.secret'))), ['a.secret 1', 'a.secret 2']);
});

t.test('new permissions keep the consumers that have the ackTimeout of a policy', async (t) => {
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, ackTimeout: 60_000 }) });
  bench.do({ ...subscribe('c', 1, '/queue/a,/queue/b'), attributes: null, acknowledges: true } as UnsentRequest);
  bench.broker.edge.recheckAccess(session('c'));
  t.same(places(bench.do(send('p', '/queue/a', '1'))), ['a 1']);
});

t.test('a pattern on a slave gets the non-persistent messages of more queues than it keeps idle', async (t) => {
  const count = 2500;
  const received: number[] = [];
  const cluster = Cluster.started({ onEffects: (effects) => received.push(...tags(effects)) });
  const ask = (node: number, request: UnsentRequest): void => cluster.handle(node, { ...request, token: 1 } as Request);
  for (let i = 0; i < count; i++) ask(0, send('p', `/queue/q.${i}`, '', { persistence: 'no' }));
  cluster.rest();
  ask(1, subscribe('c', 1, '/queue/q.*', 50));
  for (let round = 0, settled = 0; round < 200; round++) {
    cluster.rest();
    if (round < 20 || settled === received.length) continue;
    ask(1, settle('c', 1, 'ack', received.slice(settled)));
    settled = received.length;
  }
  t.equal(received.length, count);
});
