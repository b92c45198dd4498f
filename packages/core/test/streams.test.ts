import t from 'tap';

import { defaultPolicy, indexBytesOf, lostCommand } from '../src/index.ts';
import type { BrokerEffect, Effect, Request } from '../src/index.ts';
import { enqueueCommand } from '../src/model/commands/encoder.ts';
import { StreamTimes } from '../src/state/streams/stream-times.ts';
import {
  Bench,
  everywhere,
  newMessage,
  readStoredDeliveries,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  turn,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';
import {
  depthOf,
  got,
  hour,
  offsets,
  read,
  refusalOf,
  restart,
  sendAll,
  startOf,
  topics,
  unlimited,
  write,
} from './support/stream-readers.ts';

t.test('each reader gets all messages from its start, in the order of the log, and removes none', async (t) => {
  const bench = new Bench();
  bench.do(write('1'), send('p', '/queue/s', '2', { priority: 9 }), send('p', '/queue/s', '3', { persistence: 'no' }));
  const all = bench.do(read('/queue/s', 'first'));
  t.equal(got(all), '1 2 3');
  t.same(startOf(all), { offset: offsets(all)[0], isGap: false, origin: 'r1' });
  t.equal(got(bench.do(read('/queue/s', 'last'))), '3');
  t.equal(got(bench.do(read('/queue/s', { offset: offsets(all)[0]! + 1 }))), '2 3');
  t.equal(got(bench.do(read('/queue/s', { offset: 0 }))), '1 2 3');
  t.equal(got(bench.do(subscribe('plain', 1, '/queue/s'), subscribe('wild', 1, '/queue/>'))), '');
  t.equal(got(bench.do(write('4'))), '4 4 4 4 4');
  t.equal(depthOf(bench, '/queue/s'), 4);
});

t.test(
  'ACK and NACK only free the window, and a reader gets what its session sends behind the SUBSCRIBE',
  async (t) => {
    const bench = new Bench();
    bench.do(write('old'));
    let effects = bench.do(read('/queue/s', 'next', 1, 'c'), write('1', unlimited, 'c'), write('2', unlimited, 'c'));
    t.equal(got(effects), '1');
    effects = bench.do(settle('c', 1, 'requeue', tags(effects)));
    t.equal(got(effects), '2');
    t.equal(got(bench.do(settle('c', 1, 'dead-letter', tags(effects)))), '');
    t.same([depthOf(bench, '/queue/s'), depthOf(bench, '/queue/ActiveMQ.DLQ')], [3, 0]);
  },
);

t.test('a reader that has no message yet resumes at the offset of its RECEIPT, under another master', async (t) => {
  const bench = new Bench(topics({ retainFor: hour }));
  bench.do(send('p', '/topic/t', 'old'));
  const { offset } = startOf(bench.do(read('/topic/t', 'next')));
  restart(bench);
  bench.do(...sendAll('/topic/t', '1 2'));
  t.equal(got(bench.do(read('/topic/t', { offset }))), '1 2');
});

t.test('one offset serves a pattern, and retroactive subscribers get the same order', async (t) => {
  const bench = new Bench(topics({ retain: 5 }));
  for (const body of ['b0', 'a1', 'b2', 'a3']) bench.do(send('p', `/topic/room.${body[0]}`, body));
  const retroactive = withOptions(subscribe('x', 1, '/topic/room.*'), { retroactive: true });
  t.equal(got(bench.do(retroactive)), 'b0 a1 b2 a3');
  const all = bench.do(read('/topic/room.*', 'first'));
  t.equal(got(all), 'b0 a1 b2 a3');
  t.equal(got(bench.do(read('/topic/room.*', { offset: offsets(all)[1]! + 1 }))), 'b2 a3');
  t.equal(got(bench.do(send('p', '/topic/room.c', 'c4'), send('p', '/topic/hall', 'no'))), 'c4 c4 c4');
});

t.test('removed messages are a gap only for readers that have not got them, and are counted', async (t) => {
  const bench = new Bench(topics({ retain: 2 }));
  bench.do(...sendAll('/topic/t', '1 2'));
  const slow = bench.do(read('/topic/t', 'first', 1, 'slow'));
  bench.do(...sendAll('/topic/t', '3 4 5'));
  const next = bench.do(settle('slow', 1, 'ack', tags(slow)));
  t.equal(got(next), '!4');
  t.equal(got(bench.do(settle('slow', 1, 'ack', tags(next)))), '5');
  restart(bench);
  const resumed = bench.do(read('/topic/t', { offset: offsets(slow)[0]! + 1 }));
  t.same([got(resumed), startOf(resumed).isGap], ['!4 5', true]);
  t.equal(got(bench.do(read('/topic/t', { offset: offsets(next)[0]! }))), '4 5');
  t.equal(got(bench.do(read('/topic/t', 'first'))), '4 5');
  t.match(bench.broker.status.accountOf('/retained/t'), { entered: 5, left: { displaced: 3 } });
});

t.test('only an offset more than one beyond the end of the log starts at the first message', async (t) => {
  const bench = new Bench();
  bench.do(write('1'));
  t.equal(got(bench.do(read('/queue/s', { offset: bench.broker.replica.applied + 1 }))), '');
  const beyond = bench.do(read('/queue/s', { offset: bench.broker.replica.applied + 2 }));
  t.same([got(beyond), startOf(beyond).isGap], ['!1', true]);
});

t.test('a time selects the start, and age removes messages without a SEND, also after a restart', async (t) => {
  const bench = new Bench();
  bench.now = 1_000_000;
  for (const body of ['1', '2', '3']) {
    bench.do(write(body, { ageMs: 30_000, bytesMax: 0 }));
    bench.pass(5000);
  }
  restart(bench);
  bench.pass(2000);
  t.equal(got(bench.do(read('/queue/s', { timestamp: 0 }))), '1 2 3');
  t.equal(got(bench.do(read('/queue/s', { timestamp: 1005 }))), '2 3');
  t.equal(got(bench.do(read('/queue/s', { timestamp: 9999 }))), '');
  bench.pass(16_000);
  t.equal(got(bench.do(read('/queue/s', { timestamp: 0 }))), '!2 3');
  bench.pass(20_000);
  t.match(bench.broker.status.accountOf('/queue/s'), { entered: 3, left: { expired: 3 } });
});

t.test('a size limit keeps the newest messages, and a policy takes precedence', async (t) => {
  let retainBytes = 0;
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, retainBytes }) });
  bench.do(...['1', '2', '3', '4'].map((body) => write(body, { ageMs: 0, bytesMax: 15 })));
  t.equal(depthOf(bench, '/queue/s'), 3);
  retainBytes = 1;
  bench.broker.master!.handlePolicyChange();
  bench.pass(1000);
  t.equal(got(bench.do(read('/queue/s', 'first'))), '4');
});

t.test('the messages of jobs are trimmed, and a new master goes on trimming', async (t) => {
  let retained = 1;
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, retain: retained }) });
  bench.do(send('p', '/topic/t', 'job', { schedule: { delayMs: 10, periodMs: 10, repeat: 20, cron: '' } }));
  bench.pass(500);
  t.equal(depthOf(bench, '/retained/t'), 1);
  retained = 5;
  bench.do(...sendAll('/topic/t', '1 2 3'));
  retained = 2;
  bench.changeMaster();
  bench.pass(1100);
  t.equal(depthOf(bench, '/retained/t'), 2);
});

t.test('a non-persistent message is retained', async (t) => {
  const bench = new Bench(topics({ retain: 1 }));
  bench.do(send('p', '/topic/t', 'v1'), send('p', '/topic/t', 'v2', { persistence: 'no' }));
  t.equal(got(bench.do(read('/topic/t', 'first'))), 'v2');
});

t.test('the empty stream of a topic is deleted, and its gap is still known', async (t) => {
  const bench = new Bench(topics({ retainFor: 2000 }));
  bench.do(send('p', '/topic/a.b', '1'));
  bench.pass(8000);
  t.same(bench.broker.status.queues(), []);
  bench.do(send('p', '/topic/a.b', '2'), send('p', '/topic/a.c', '3'));
  t.equal(got(bench.do(read('/topic/a.*', { offset: 1 }))), '!2 3');
  t.equal(got(bench.do(read('/topic/a.c', { offset: 1 }))), '3');
});

t.test('expired messages are skipped without a gap, and delayed ones enter when they are due', async (t) => {
  const bench = new Bench();
  const schedule = { delayMs: 3000, periodMs: 0, repeat: 0, cron: '' };
  bench.do(
    write('1'),
    send('p', '/queue/s', 'later', { schedule }),
    send('p', '/queue/s', 'brief', { ttlMs: 10 }),
    write('2'),
  );
  bench.pass(20);
  t.equal(got(bench.do(read('/queue/s', { offset: 1 }))), '1 2');
  t.equal(got(bench.pass(3000)), 'later');
  t.equal(got(bench.do(read('/queue/s', { offset: 1 }))), '1 2 later');
});

t.test('moved messages get new offsets in their order, and a purge of one topic skips no other', async (t) => {
  const bench = new Bench(topics({ retain: 9 }));
  bench.do(...sendAll('/queue/q', 'm1 m2'), write('1'));
  const before = bench.do(read('/queue/s', 'first'));
  const admin = bench.broker.master!.queueAdmin!;
  const positionsOf = (queue: string): number[] => admin.browse(queue, 0, 9).map(({ position }) => position);
  admin.move('/queue/q', positionsOf('/queue/q'), '/queue/s');
  const moved = bench.rest();
  t.equal(got(moved), 'm1 m2');
  t.ok(offsets(moved)[0]! > offsets(before)[0]!);
  for (const body of ['a1', 'b2', 'a3', 'b4']) bench.do(send('p', `/topic/x.${body[0]}`, body));
  const first = bench.do(read('/topic/x.*', 'first', 1, 'c'));
  admin.drop('/retained/x.a', positionsOf('/retained/x.a'), false);
  bench.rest();
  const second = bench.do(settle('c', 1, 'ack', tags(first)));
  t.equal(got([...second, ...bench.do(settle('c', 1, 'ack', tags(second)))]), 'b2 !b4');
});

t.test('a transaction whose parts readers have passed enters behind them, before later messages', async (t) => {
  const bench = new Bench();
  bench.do(write('0'));
  bench.do(read('/queue/s', 'next'));
  const sends = ['t1', 't2'].map((body) => ({ destination: '/queue/s', message: newMessage(body) }));
  bench.ask({ type: 'commit', session: session('p'), sends, settlements: [] }, send('p', '/queue/s', 'after'));
  bench.apply(1);
  // The next master gets a message of another producer before this node repeats the rest.
  const effects: BrokerEffect[] = [];
  bench.broker.resign();
  bench.broker.edge.detach(effects);
  bench.log.truncate(bench.applied);
  bench.broker.startMastership(bench.log).setWindow(1 << 26, '');
  bench.broker.flush(effects, true);
  bench.log.propose([enqueueCommand('/queue/s', bench.now, newMessage('other'))]);
  const seen = bench.rest();
  bench.broker.edge.attach(effects);
  t.equal(got([...seen, ...bench.do()]), 'other t1 t2 after');
  t.equal(got(bench.do(read('/queue/s', 'first'))), '0 other t1 t2 after');
});

t.test('a transaction keeps its order if one of its topics has no stream yet', async (t) => {
  const bench = new Bench(topics({ retain: 9 }));
  bench.do(send('p', '/topic/x.old', '0'));
  const sends = ['new', 'old'].map((body) => ({ destination: `/topic/x.${body}`, message: newMessage(body) }));
  bench.do({ type: 'commit', session: session('p'), sends, settlements: [] });
  t.equal(got(bench.do(read('/topic/x.*', 'first'))), '0 new old');
});

t.test('a reader goes on after a snapshot, and learns of what it has skipped', async (t) => {
  const [behind, ahead] = [new Bench(topics({ retain: 2 })), new Bench(topics({ retain: 2 }))];
  for (const bench of [behind, ahead]) bench.do(send('p', '/topic/t', '1'));
  t.equal(got(behind.do(read('/topic/t', 'first'))), '1');
  ahead.do(...sendAll('/topic/t', '2 3 4'));
  const effects: BrokerEffect[] = [];
  const restore = behind.broker.restore(() => {});
  for (const chunk of ahead.broker.replica.snapshot()) restore.write(chunk);
  restore.finish(effects);
  behind.broker.flush(effects, false);
  t.equal(got(readStoredDeliveries(behind.broker, effects, (position) => ahead.log.record(position)!)), '!3 4');
});

t.test('an unreadable record, a lost entry and a lost end of the log are gaps', async (t) => {
  const bench = new Bench();
  bench.do(write('1'), write('2'));
  const effects: BrokerEffect[] = [];
  bench.broker.edge.handle({ ...read('/queue/s', 'first'), token: 99 } as Request, effects);
  turn(bench.broker, 'local', effects, true);
  const [first, ...others] = effects.filter((one) => one.type === 'deliverStored');
  bench.broker.edge.handleUndeliverable(first!);
  t.equal(got(bench.readStoredDeliveries(others)), '!2');
  const resumeAfter = (damage: () => void): string => {
    const offset = bench.broker.replica.applied + 1;
    damage();
    bench.do(write('new'));
    return got(bench.do(read('/queue/s', { offset })));
  };
  t.equal(
    resumeAfter(() => bench.log.propose([lostCommand])),
    '!new',
  );
  t.equal(
    resumeAfter(() => (bench.broker.replica.loseEnd(), restart(bench))),
    '!new',
  );
});

t.test('requests that do not fit are refused', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', 'plain'), write('1', { ageMs: hour, bytesMax: 0 }), subscribe('c', 1, '/queue/used'));
  const declare = (queue: string): string | undefined =>
    refusalOf([...bench.do({ ...send(queue, queue, 'x'), stream: unlimited } as UnsentRequest), ...bench.pass(600)]);
  t.match(refusalOf(bench.do(read('/queue/q', 'first'))), 'is no stream');
  t.match(refusalOf(bench.do(read('/topic/t', 'first'))), 'retains nothing');
  t.match(declare('/queue/q'), 'has messages or consumers');
  t.match(declare('/queue/used'), 'has messages or consumers');
  t.match(refusalOf(bench.do(write('2', { ageMs: 1000, bytesMax: 0 }, 'other'))), 'x-max-age differs');
  t.same([depthOf(bench, '/queue/q'), depthOf(bench, '/queue/s')], [1, 1]);
});

t.test('a policy makes a queue a stream and a queue again, and its subscribers are told', async (t) => {
  let isStream = false;
  const bench = new Bench({
    policyOf: () => ({ ...defaultPolicy, stream: isStream }),
    hasStreamPolicies: () => isStream,
  });
  const change = (to: boolean): Effect[] => {
    isStream = to;
    bench.broker.edge.handlePolicyChange();
    bench.broker.master!.handlePolicyChange();
    return [...bench.do(), ...bench.pass(1100)].filter(({ type }) => type === 'closeSession');
  };
  bench.do(...sendAll('/queue/s', '1 2'), subscribe('c', 1, '/queue/s', 1));
  t.match(change(true), [{ session: 'c', message: 'has become a stream' }]);
  t.equal(got(bench.do(read('/queue/s', 'first', 9, 'r'))), '1 2');
  t.match(change(false), [{ session: 'r', message: 'is no stream any more' }]);
  t.equal(got(bench.do(subscribe('d', 1, '/queue/s'))), '1 2');
});

t.test('what a version without streams has retained can be read after the upgrade', async (t) => {
  const bench = Bench.withOldLog(topics({ retain: 2 }));
  bench.do(...sendAll('/topic/t', '1 2 3'));
  bench.upgrade();
  t.equal(got(bench.do(read('/topic/t', { offset: 1 }))), '!2 3');
});

t.test('streams get half of the index, topics with retain alone more, and queues keep the rest', async (t) => {
  const indexBytesMax = indexBytesOf(1000, 0);
  for (const [policy, share] of [
    [{ retainFor: hour }, 0.5],
    [{ retain: 5000 }, 0.8],
  ] as const) {
    const bench = new Bench({ ...topics(policy), indexBytesMax });
    const effects = bench.do(...Array.from({ length: 1000 }, () => send('p', '/topic/t', 'x')));
    t.match(refusalOf(effects), `streams take ${share * 100}% of limits.indexBytes`);
    t.ok(bench.broker.replica.streamUsage.indexBytes <= indexBytesMax * share + indexBytesOf(0, 1));
    t.same(replies(bench.do(send('q', '/queue/q', 'x'))), ['q']);
  }
});

t.test('a retroactive subscriber that stalls in its replay stays connected, and misses nothing', async (t) => {
  const bench = new Bench({ ...everywhere({ retain: 1000 }), topicBacklogBytesMax: 5000 });
  const bodies = Array.from({ length: 60 }, (_, i) => String(i));
  bench.do(...sendAll('/topic/t', bodies.slice(0, 5).join(' ')));
  let effects = bench.do(withOptions(subscribe('c', 1, '/topic/t', 2), { retroactive: true }));
  const all = [...effects];
  for (const body of bodies.slice(5)) all.push(...bench.do(send('p', '/topic/t', body)));
  while (tags(effects).length > 0) all.push(...(effects = bench.do(settle('c', 1, 'ack', tags(effects)))));
  all.push(...bench.do(send('p', '/topic/t', 'live')));
  t.equal(got(all), [...bodies, 'live'].join(' '));
});

t.test('the table of times stays small, and never starts a reader too late', async (t) => {
  const times = new StreamTimes();
  for (let second = 1; second <= 200_000; second++) times.note(second * 10, second * 1000);
  t.ok(times.capture()[0].length < 32_768);
  for (const second of [2, 5000, 100_000, 199_000, 200_000]) {
    const early = second - times.positionAt(second) / 10;
    t.ok(early >= 0 && early <= Math.max(2, (200_000 - second) / 500), `${second}: ${early} s early`);
  }
});
