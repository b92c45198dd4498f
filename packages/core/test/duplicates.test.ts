import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import type { Test } from 'tap';
import { Broker } from '../src/index.ts';
import type { BrokerOptions } from '../src/index.ts';
import {
  Bench,
  deliveries,
  end,
  newMessage,
  noRecords,
  replies,
  send,
  session,
  subscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';

function once(body: string, duplicateId: string, destination: string = queue): UnsentRequest {
  return send('p', destination, body, { duplicateId });
}

/** Bodies of the messages in the queue, with their marks as redelivered. */
function bodiesIn(bench: Bench, destination: string = queue): string[] {
  return deliveries(bench.do(subscribe(`of${destination}`, 1, destination))).map((line) =>
    line.slice(line.indexOf(' ') + 1),
  );
}

t.test('a duplicate message is confirmed, but not stored', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(once('a', '1'), once('again', '1'), once('b', '2'))), ['p', 'p', 'p']);
  t.equal(bench.records.positions.size, 2, 'the record of the duplicate is not kept');
  bench.now += 1_000;
  t.same(replies(bench.do(once('later', '1'))), ['p']);
  t.same(bodiesIn(bench), ['a', 'b']);
});

t.test('a duplicate is dropped after the original was consumed and the master has changed', async (t) => {
  const bench = new Bench();
  const delivered = bench.do(subscribe('c', 1, queue), once('a', '1'));
  bench.do({
    type: 'settle',
    session: session('c'),
    settlement: {
      subscription: 1,
      outcome: 'ack',
      tags: delivered.flatMap((one) => (one.type === 'deliver' ? [one.tag] : [])),
    },
  });
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.do(once('again', '1'))), []);
});

t.test('a message that was in flight during a change of master is stored only once', async (t) => {
  const bench = new Bench();
  bench.ask(once('a', '1'));
  const answers = bench.changeMaster();
  answers.push(...bench.rest(), ...bench.do(once('a', '1')));
  t.same(replies(answers), ['p', 'p']);
  t.same(bodiesIn(bench), ['a']);
});

t.test('each queue has its own duplicate ids', async (t) => {
  const bench = new Bench();
  bench.do(
    once('a', '1'),
    once('b', '1', '/queue/other'),
    send('p', queue, 'c'),
    send('p', queue, 'd', { priority: 4 }),
  );
  t.same(bodiesIn(bench), ['a', 'c', 'd']);
  t.same(bodiesIn(bench, '/queue/other'), ['b']);
});

t.test('a transaction that contains duplicates stores its other messages', async (t) => {
  const bench = new Bench();
  bench.do(once('a', '1'));
  const sends = [
    ['again', '1'],
    ['b', '2'],
    ['twice', '2'],
    ['c', ''],
  ].map(([body, duplicateId]) => ({ destination: queue, message: newMessage(body!, { duplicateId: duplicateId! }) }));
  t.same(replies(bench.do({ type: 'commit', session: session('p'), sends, settlements: [] })), ['p']);
  t.equal(bench.records.positions.size, 3);
  t.same(bodiesIn(bench), ['a', 'b', 'c']);
});

t.test('a refused transaction leaves its duplicate ids unused', async (t) => {
  const bench = new Bench({ messageBytesMax: 100 });
  const sends = ['a', 'x'.repeat(200)].map((body, i) => ({
    destination: queue,
    message: newMessage(body, { duplicateId: `${i}` }),
  }));
  t.same(replies(bench.do({ type: 'commit', session: session('p'), sends, settlements: [] })), ['p too-large']);
  bench.do(send('other', queue, 'a', { duplicateId: '0' }));
  t.same(bodiesIn(bench), ['a']);
});

t.test('a queue remembers the last duplicateIdsMax ids for duplicateAgeMs', async (t) => {
  const bench = new Bench({ duplicateIdsMax: 2, duplicateAgeMs: 100 });
  bench.do(once('a', '1'), once('b', '2'), once('c', '3'));
  bench.do(once('again', '3'), once('anew', '1'));
  bench.now += 100;
  bench.do(once('in time', '1'));
  bench.now += 1;
  bench.do(once('old', '1'));
  t.same(bodiesIn(bench), ['a', 'b', 'c', 'anew', 'old']);
  const without = new Bench({ duplicateIdsMax: 0 });
  without.do(once('a', '1'), once('b', '1'));
  t.same(bodiesIn(without), ['a', 'b']);
});

t.test('an id that is used again after it has expired is remembered anew', async (t) => {
  const bench = new Bench({ duplicateIdsMax: 2, duplicateAgeMs: 100 });
  bench.do(once('a', '1'));
  bench.now += 200;
  bench.do(once('anew', '1'), once('b', '2'), once('again', '1'));
  t.same(bodiesIn(bench), ['a', 'anew', 'b']);
});

t.test('a replica with another limit for duplicate ids stays equal', async (t) => {
  const bench = new Bench({ duplicateIdsMax: 1 });
  bench.do(once('a', '1'), once('b', '2'), once('c', '1'));
  const replica = new Broker({ ...bench.options, duplicateIdsMax: 9 });
  for (const { position, bytes } of bench.log.commands) {
    replica.apply(position as LogPosition, bytes, noRecords, []);
  }
  t.equal(replica.replica.digest(), bench.broker.replica.digest());
});

/** Sends messages with that many ids, takes a snapshot and returns a bench that continues from it. */
function restoredAfter(t: Test, options: Partial<BrokerOptions>, ids: number): Bench {
  const bench = new Bench(options);
  for (let i = 0; i < ids; i += 100) {
    bench.do(...Array.from({ length: 100 }, (_, j) => once(`${i + j}`, `id-${i + j}`)));
  }
  const snapshot = bench.broker.replica.snapshot();
  const digest = bench.broker.replica.digest();
  bench.do(once('behind the snapshot', 'other'));
  const copy = new Broker(bench.options);
  const restore = copy.restore(() => {});
  for (const chunk of snapshot) restore.write(chunk);
  restore.finish([]);
  t.equal(copy.replica.digest(), digest, 'the snapshot contains no later command');
  for (const { position, bytes } of bench.log.commands) {
    if (position > copy.replica.applied) copy.apply(position as LogPosition, bytes, noRecords, []);
  }
  t.equal(copy.replica.digest(), bench.broker.replica.digest(), 'the restored broker forgets the same ids');
  bench.replaceBroker(copy);
  return bench;
}

t.test('a snapshot contains the duplicate ids in their order', async (t) => {
  const bench = restoredAfter(t, { duplicateIdsMax: 1500 }, 3000);
  const depth = (): number => bench.broker.status.queues()[0]!.depth;
  t.equal(depth(), 3001);
  bench.do(...[2999, 2000, 1501].map((i) => once('again', `id-${i}`)));
  t.equal(depth(), 3001);
  bench.do(once('long ago', 'id-1500'));
  t.equal(depth(), 3002);
});

t.test('a duplicate topic message is not delivered, even after a change of master', async (t) => {
  const bench = new Bench();
  const durable = { browser: false, noLocal: false, retroactive: false, durableName: 'n' };
  bench.do(subscribe('live', 1, '/topic/t'), {
    ...subscribe('away', 1, '/topic/kept'),
    options: durable,
  } as UnsentRequest);
  bench.do(end('away', 'clean'));
  const sendWithDuplicate = (topic: string): string[] => {
    const sent = [
      send('p', topic, 'a', { duplicateId: 'a' }),
      send('p', topic, 'b'),
      send('q', topic, 'a', { duplicateId: 'a' }),
    ];
    return replies(bench.do(...sent));
  };
  t.same(sendWithDuplicate('/topic/kept'), ['p', 'p', 'q']);
  const effects = bench.do(send('p', '/topic/t', 'a', { duplicateId: 'a' }), send('p', '/topic/t', 'b'));
  t.same(deliveries(effects), ['live/1 a', 'live/1 b']);
  t.same(deliveries(bench.do(send('q', '/topic/t', 'a', { duplicateId: 'a' }))), []);
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.do(send('q', '/topic/t', 'a', { duplicateId: 'a' }), send('q', '/topic/t', 'c'))), [
    'live/1 c',
  ]);
  const kept = bench.broker.status.queues().find(({ name }) => name === '/dsub/n');
  t.equal(kept?.depth, 2);
});

t.test('subscribers get a topic message once, whichever of it and its duplicate is in a transaction', async (t) => {
  const bench = new Bench();
  // The durable subscription makes the transaction itself store the messages.
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'n' };
  bench.do(subscribe('live', 1, '/topic/t'), { ...subscribe('away', 1, '/topic/t'), options } as UnsentRequest);
  bench.do(end('away', 'clean'));
  const alone = (id: string): UnsentRequest => once(id, id, '/topic/t');
  const commit = (...ids: string[]): UnsentRequest => {
    const sends = ids.map((id) => ({ destination: '/topic/t', message: newMessage(id, { duplicateId: id }) }));
    return { type: 'commit', session: session('p'), sends, settlements: [] };
  };
  t.same(deliveries(bench.do(alone('a'))), ['live/1 a']);
  t.same(deliveries(bench.do(commit('a', 'b', 'b'))), ['live/1 b']);
  bench.changeMaster();
  bench.rest();
  const repeated = bench.do(commit('b', 'c'), alone('b'));
  t.same([replies(repeated), deliveries(repeated)], [['p', 'p'], ['live/1 c']]);
  t.same(deliveries(bench.do(send('p', queue, 'in flight'), alone('a'), alone('d'))), ['live/1 d']);
});
