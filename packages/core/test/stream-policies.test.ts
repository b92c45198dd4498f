import t from 'tap';

import { defaultPolicy } from '../src/index.ts';
import type { DestinationPolicy, Effect } from '../src/index.ts';
import { depthOf, got, hour, offsets, read, restart, sendAll, startOf, write } from './support/stream-readers.ts';
import { Bench, newMessage, send, session, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function readAll(name: string, destination: string): UnsentRequest {
  return read(destination, 'first', 99, name);
}

/** A broker with one policy for all queues. */
function withPolicy(
  first: Partial<DestinationPolicy>,
): [Bench, (next: Partial<DestinationPolicy>, isNewMaster?: boolean) => Effect[]] {
  let policy = { ...defaultPolicy, ...first };
  const bench = new Bench({ policyOf: () => policy, hasStreamPolicies: () => policy.stream });
  const change = (next: Partial<DestinationPolicy>, isNewMaster = false): Effect[] => {
    policy = { ...defaultPolicy, ...next };
    if (isNewMaster) bench.changeMaster();
    bench.broker.edge.handlePolicyChange();
    bench.broker.master!.handlePolicyChange();
    return [...bench.do(), ...bench.pass(1100)];
  };
  return [bench, change];
}

t.test('a delayed message waits also if it is the first of a stream, or part of a transaction', async (t) => {
  const [bench] = withPolicy({ stream: true });
  const schedule = { delayMs: 5000, periodMs: 0, repeat: 0, cron: '' };
  const sends = [{ destination: '/queue/t', message: newMessage('t', { schedule }) }];
  bench.do(send('p', '/queue/s', 's', { schedule }), { type: 'commit', session: session('q'), sends, settlements: [] });
  t.equal(got(bench.do(readAll('a', '/queue/s'), readAll('b', '/queue/t'))), '');
  t.equal(got(bench.pass(5100)), 's t');
});

t.test('a wildcard consumer gets the messages of a stream that becomes a queue', async (t) => {
  const [bench, change] = withPolicy({ stream: true });
  bench.do(readAll('r', '/queue/s'), send('p', '/queue/s', '1'));
  t.equal(got(bench.do(subscribe('wild', 1, '/queue/>'))), '');
  t.equal(got(change({})), '1');
});

t.test('a wildcard consumer can settle messages that a new stream has removed or kept', async (t) => {
  const [bench, change] = withPolicy({});
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/s', body)));
  const held = tags(bench.do(subscribe('wild', 1, '/queue/>', 3)));
  change({ stream: true, retain: 1 });
  t.equal(got(bench.do(settle('wild', 1, 'ack', held.slice(0, 1)), settle('wild', 1, 'requeue', held.slice(1)))), '');
  t.equal(got(bench.do(readAll('r', '/queue/s'))), '3');
  t.equal(got(bench.do(send('p', '/queue/other', 'x'), readAll('o', '/queue/other'))), 'x');
  t.equal(got(change({})).split(' ').toSorted().join(' '), '3 x');
});

t.test('a reader that resumes learns of a gap if its stream was a queue meanwhile', async (t) => {
  const [bench, change] = withPolicy({ stream: true });
  const [start] = bench.do(readAll('r', '/queue/s')).flatMap((one) => (one.type === 'reply' ? [one.start] : []));
  change({});
  const taken = bench.do(subscribe('c', 1, '/queue/s'), send('p', '/queue/s', '1'));
  bench.do(settle('c', 1, 'ack', tags(taken)));
  change({ stream: true });
  const resume = read('/queue/s', { offset: start!.offset });
  t.match(bench.do(resume), [{ type: 'reply', refusal: null, start: { isGap: true } }]);
});

t.test('a queue is a stream from its first message, whatever limits its policy has for queues', async (t) => {
  const [bench] = withPolicy({ stream: true, maxMessages: 10, whenFull: 'drop-oldest' });
  bench.do(...sendAll('/queue/s', 'x '.repeat(101).trim()));
  t.same([depthOf(bench, '/queue/s'), bench.broker.replica.isStream('/queue/s')], [101, true]);
});

t.test('a reader hears of what consumers took in between, also after the stream has trimmed older ones', async (t) => {
  const [bench, change] = withPolicy({ stream: true });
  const [first] = offsets(bench.do(send('p', '/queue/s', '1'), readAll('r', '/queue/s')));
  change({});
  const taken = bench.do(...sendAll('/queue/s', '2 3'), subscribe('c', 1, '/queue/s'));
  bench.do(settle('c', 1, 'ack', tags(taken).slice(1, 2)));
  change({ stream: true, retain: 1 });
  restart(bench);
  t.equal(got(bench.do(read('/queue/s', { offset: first! + 1 }))), '!3');
  t.equal(got(bench.do(read('/queue/s', { offset: offsets(taken)[1]! }))), '!3');
  const { offset } = startOf(bench.do(read('/queue/s', 'next')));
  t.equal(startOf(bench.do(read('/queue/s', { offset }))).isGap, false);
});

t.test('a new master ends no stream and routes no topic message until its policies are in force', async (t) => {
  let isInForce = true;
  const policyOf = (): DestinationPolicy => ({ ...defaultPolicy, ...(isInForce && { stream: true, retain: 9 }) });
  const bench = new Bench({ policyOf, hasStreamPolicies: () => isInForce, arePoliciesInForce: () => isInForce });
  bench.do(send('p', '/queue/s', '1'), send('p', '/topic/t', '1'));
  isInForce = false;
  bench.changeMaster();
  bench.do(send('p', '/topic/t', '2'));
  bench.pass(2000);
  t.ok(bench.broker.replica.isStream('/queue/s'));
  isInForce = true;
  bench.broker.master!.handlePolicyChange();
  t.equal(got([...bench.do(), ...bench.do(read('/topic/t', { offset: 0 }))]), '1 2');
});

t.test('a delayed message that is moved to a stream enters it when it is due, also under another master', async (t) => {
  const bench = new Bench();
  const schedule = { delayMs: 5000, periodMs: 0, repeat: 0, cron: '' };
  bench.do(write('1'), send('p', '/queue/q', 'later', { schedule }), send('p', '/queue/q', 'now'));
  bench.pass(2000);
  const admin = bench.broker.master!.queueAdmin!;
  const positions = admin.browse('/queue/q', 0, 9).map(({ position }) => position);
  admin.move('/queue/q', positions, '/queue/s');
  bench.rest();
  restart(bench);
  t.equal(got([...bench.do(read('/queue/s', 'first')), ...bench.pass(2900)]), '1 now');
  t.equal(got(bench.pass(200)), 'later');
  t.same([depthOf(bench, '/queue/s'), depthOf(bench, '/queue/q'), bench.records.positions.size], [3, 0, 3]);
});

t.test('the delayed messages of a queue that becomes a stream enter it when they are due', async (t) => {
  const [bench, change] = withPolicy({});
  const schedule = { delayMs: 5000, periodMs: 0, repeat: 0, cron: '' };
  bench.do(send('p', '/queue/s', '1'), send('p', '/queue/s', 'later', { schedule }), send('p', '/queue/s', '2'));
  change({ stream: true });
  t.equal(got(bench.do(readAll('r', '/queue/s'))), '1 2');
  t.equal(got(bench.pass(4000)), 'later');
  t.equal(bench.records.positions.size, 3);
});

t.test('a topic loses its messages with its policy, but not because a master starts without one', async (t) => {
  const [bench, change] = withPolicy({ retainFor: hour });
  bench.do(...sendAll('/topic/t', '1 2 3'));
  change({ retain: 2 });
  t.equal(depthOf(bench, '/retained/t'), 2);
  change({});
  t.equal(bench.records.positions.size, 0);
  change({ retain: 2 });
  bench.do(send('p', '/topic/t', '4'));
  t.equal(got(bench.do(read('/topic/t', { offset: 1 }))), '!4');
  change({}, true);
  t.equal(depthOf(bench, '/retained/t'), 1);
});

t.test('trimming keeps up with a producer, however many messages it adds in a round trip', async (t) => {
  const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, retain: 10 }), checksInvariants: false });
  bench.do(write('0'));
  bench.ask(...Array.from({ length: 20_000 }, () => send('p', '/queue/s', 'x')));
  bench.apply();
  bench.apply();
  t.equal(depthOf(bench, '/queue/s'), 10);
});

t.test('a time leaves out the older messages that a queue had when it became a stream', async (t) => {
  const [bench] = withPolicy({ stream: true });
  bench.now = 1_000_000;
  bench.do(send('p', '/queue/s', 'old'));
  bench.pass(5000);
  bench.do(send('p', '/queue/s', 'new'));
  t.equal(got(bench.do(read('/queue/s', { timestamp: 1004 }))), 'new');
  t.equal(got(bench.do(read('/queue/s', { timestamp: 1000 }))), 'old new');
});
