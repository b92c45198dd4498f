import t from 'tap';
import type { Effect } from '../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  everywhere,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
} from './support/test-bench.ts';

const prefix = '/topic/ActiveMQ.Advisory.';

/** Advisories delivered to session `m`, as `TOPIC: DETAILS` without the common prefix of the topics. */
function advisories(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) => {
    if (effect.type !== 'deliver' || effect.session !== 'm') return [];
    const { details } = JSON.parse(bodyOf(effect.message)) as { details: Record<string, unknown> };
    const text = Object.values(details).join(' ');
    return [`${effect.message.destination.replace(prefix, '')}: ${text}`];
  });
}

t.test('an advisory about a consumer or producer contains their current number', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('before', 1, '/queue/q'));
  bench.do(subscribe('m', 1, `${prefix}Consumer.>`), subscribe('m', 2, `${prefix}Producer.Queue.q`));
  t.same(advisories(bench.do(subscribe('c', 1, '/queue/q'))), ['Consumer.Queue.q: started 2 local']);
  t.same(advisories(bench.do(unsubscribe('c', 1))), ['Consumer.Queue.q: stopped 1 local']);
  t.same(advisories(bench.do(subscribe('c', 2, '/topic/t'), subscribe('c', 3, '/topic/t'))), [
    'Consumer.Topic.t: started 1 local',
    'Consumer.Topic.t: started 2 local',
  ]);
  t.same(advisories(bench.do(end('c', 'clean'))), [
    'Consumer.Topic.t: stopped 1 local',
    'Consumer.Topic.t: stopped 0 local',
  ]);
  const sent = bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'), send('o', '/queue/q', '3'));
  t.same(advisories(sent), ['Producer.Queue.q: started p 1 local', 'Producer.Queue.q: started o 2 local']);
  t.same(advisories(bench.do(end('p', 'lost'))), ['Producer.Queue.q: stopped p 1 local']);
});

t.test('a connection counts as a producer of the 1,000 destinations that it used last', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('m', 1, `${prefix}Producer.Queue.q`), subscribe('m', 2, `${prefix}Producer.Queue.r`));
  t.same(advisories(bench.do(send('p', '/queue/r', '1'), send('p', '/queue/q', '2'), send('p', '/queue/r', '3'))), [
    'Producer.Queue.r: started p 1 local',
    'Producer.Queue.q: started p 1 local',
  ]);
  const replies = Array.from({ length: 999 }, (_, i) => send('p', `/topic/reply-${i}`, 'reply'));
  t.same(advisories(bench.do(...replies)), ['Producer.Queue.q: stopped p 0 local']);
  t.same(advisories(bench.do(send('p', '/queue/q', '4'))), [
    'Producer.Queue.q: started p 1 local',
    'Producer.Queue.r: stopped p 0 local',
  ]);
});

t.test('long destinations displace the older ones of their connection sooner', async (t) => {
  const bench = new Bench({ checksInvariants: false });
  bench.do(subscribe('m', 1, `${prefix}Producer.Queue.q`));
  bench.do(send('p', '/queue/q', '1'));
  // The broker refuses these long names, which takes less time than delivering the messages.
  const lists = Array.from({ length: 140 }, (_, i) => send('p', `/topic/${i}`.padEnd(60_000, 'x'), ''));
  t.same(advisories(bench.do(...lists)), ['Producer.Queue.q: stopped p 0 local']);
  bench.do(end('p', 'clean'));
  const again = bench.do(send('o', '/queue/q', '2'), send('o', '/queue/r', '3'));
  t.same(advisories(again), ['Producer.Queue.q: started o 1 local'], 'an ended connection frees its memory');
});

t.test('advisories report created and deleted queues and topics, but not advisory topics', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('m', 1, `${prefix}>`), subscribe('m', 2, `${prefix}Consumer.Topic.>`));
  t.same(advisories(bench.do(subscribe('m', 3, `${prefix}Queue`), subscribe('n', 1, '/topic/ActiveMQ.>'))), []);
  t.same(
    advisories(bench.do({ type: 'claim', session: session('n'), clientId: 'me' })),
    [],
    'a claimed client-id causes no advisory',
  );
  const queue = advisories(bench.do(send('p', '/queue/q', '1')));
  t.same(
    queue.filter((line) => line.startsWith('Queue')),
    ['Queue: created', 'Queue: created'],
    'both subscriptions get the advisory',
  );
  bench.do({ type: 'unsubscribe', session: session('m'), subscription: 3 });
  const topic = bench.do(
    subscribe('c', 1, '/topic/t'),
    subscribe('c', 2, '/topic/t'),
    unsubscribe('c', 1),
    unsubscribe('c', 2),
  );
  t.same(
    advisories(topic).filter((line) => line.startsWith('Topic')),
    ['Topic: created', 'Topic: destroyed'],
  );
  bench.broker.master!.queueAdmin!.drop('/queue/q', [...bench.records.positions], true);
  bench.rest();
  bench.broker.master!.queueAdmin!.forget('/queue/q');
  t.same(advisories(bench.rest()), ['Queue: destroyed']);
});

t.test('a dead letter is reported after the log has moved it to its queue', async (t) => {
  const bench = new Bench(everywhere({ maxDeliveries: 1 }));
  bench.do(subscribe('m', 1, `${prefix}MessageDLQd.Queue.>`), send('p', '/queue/a.b', '1'));
  const got = bench.do(subscribe('c', 1, '/queue/a.b'));
  const [id] = tags(got);
  t.same(advisories(bench.ask(settle('c', 1, 'requeue', [id!]))), [], 'the move is not applied yet');
  t.same(advisories(bench.rest()), [`MessageDLQd.Queue.a.b: ${id} max-deliveries /queue/ActiveMQ.DLQ 1`]);
});

t.test('advisory subscriptions survive a change of master, which is announced', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('m', 1, `${prefix}MasterBroker`), subscribe('m', 2, `${prefix}Consumer.Queue.q`));
  const all = bench.do(subscribe('x', 1, '/topic/>'));
  t.same(deliveries(all), []);
  bench.do(subscribe('c', 1, '/queue/q'));
  const changed = [...bench.changeMaster(), ...bench.rest()];
  t.same(advisories(changed), ['MasterBroker: started local'], 'consumers that stay are not reported again');
  bench.broker.edge.detach([]);
  bench.broker.master!.handleNodeDetached('local');
  bench.broker.edge.attach([]);
  t.same(advisories(bench.do()), [], 'the node reattaches to the same master');
  const next = bench.do(subscribe('c', 2, '/queue/q'));
  t.same(advisories(next), ['Consumer.Queue.q: started 2 local']);
  t.notOk(next.some((effect) => effect.type === 'deliver' && effect.session === 'x'));
  bench.do(end('m', 'clean'));
  t.same(deliveries(bench.do(unsubscribe('c', 2))), []);
});

t.test('an expired message is reported once', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('m', 1, `${prefix}Expired.Queue.q`), send('p', '/queue/q', '1', { expiresAtMs: bench.now + 10 }));
  const [id] = [...bench.records.positions];
  const effects: Effect[] = [];
  for (let second = 0; second < 3; second++) {
    bench.now += 1000;
    effects.push(...bench.rest());
  }
  t.same(advisories(effects), [`Expired.Queue.q: ${id}`]);
});

t.test('a full queue is reported once each time it fills up', async (t) => {
  const bench = new Bench({ ...everywhere({ maxMessages: 2, whenFull: 'drop-oldest' }), hasQueueLimits: () => true });
  bench.do(subscribe('m', 1, `${prefix}FULL.Queue.q`));
  const fill = (): string[] => advisories(bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2')));
  t.same(fill(), ['FULL.Queue.q: messages 2 2 drop-oldest']);
  t.same(fill(), [], 'the queue was full already');
  bench.broker.master!.queueAdmin!.drop('/queue/q', [...bench.records.positions], true);
  bench.rest();
  bench.do(send('p', '/queue/q', '1'));
  t.same(advisories(bench.do(send('p', '/queue/q', '2'))), ['FULL.Queue.q: messages 2 2 drop-oldest']);
});

t.test('in a list, a wildcard in the first level brings no advisories either', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('m', 1, `/topic/>,${prefix}Producer.Queue.q`));
  t.same(advisories(bench.do(send('p', '/queue/other', '1'), send('p', '/queue/q', '2'))), [
    'Producer.Queue.q: started p 1 local',
  ]);
});
