import t from 'tap';

import { defaultPolicy, discardCommand, lostCommand } from '../src/index.ts';
import type { Collector, DestinationPolicy } from '../src/index.ts';
import { got, offsets, read, restart, sendAll, startOf, topics, unlimited, write } from './support/stream-readers.ts';
import { Bench, send, settle, tags } from './support/test-bench.ts';

/** Removes the messages with these indexes. */
function purge(bench: Bench, queue: string, isRemoved: (index: number) => boolean): void {
  const admin = bench.broker.master!.queueAdmin!;
  const positions = admin.browse(queue, 0, Infinity).flatMap(({ position }, i) => (isRemoved(i) ? [position] : []));
  admin.drop(queue, positions, false);
  bench.rest();
}

t.test('the first message behind each loss has the gap, for every reader that crosses it', async (t) => {
  const bench = new Bench();
  bench.do(write('1'), write('2'));
  bench.do(read('/queue/s', 'next'));
  bench.log.propose([lostCommand, lostCommand]);
  t.equal(got(bench.do(write('3'), write('4'))), '!3 4');
  bench.broker.replica.loseEnd();
  restart(bench);
  bench.do(write('5'), write('6'));
  const all = bench.do(read('/queue/s', 'first'));
  t.same([got(all), startOf(all).isGap], ['1 2 !3 4 !5 6', false]);
  const resumed = offsets(all).map((offset) => bench.do(read('/queue/s', { offset: offset + 1 })));
  t.same(resumed.map(got), ['2 !3 4 !5 6', '!3 4 !5 6', '4 !5 6', '!5 6', '6', '']);
  t.same(
    resumed.map((effects) => startOf(effects).isGap),
    [false, true, false, true, false, false],
  );
  t.equal(got(bench.do(read('/queue/s', 'last'))), '6');
});

t.test('each loss between the messages that a stream adopts is a gap', async (t) => {
  let isStream = false;
  const bench = new Bench({
    policyOf: () => ({ ...defaultPolicy, stream: isStream }),
    hasStreamPolicies: () => isStream,
  });
  bench.do(write('other'));
  for (const body of ['1', '2']) {
    bench.do(send('p', '/queue/q', body));
    bench.log.propose([lostCommand, lostCommand]);
  }
  bench.do(send('p', '/queue/q', '3'));
  bench.broker.replica.loseEnd();
  restart(bench);
  bench.do(send('p', '/queue/q', '4'));
  isStream = true;
  bench.broker.edge.handlePolicyChange();
  bench.broker.master!.handlePolicyChange();
  bench.pass(1100);
  t.equal(got(bench.do(read('/queue/q', 'first'))), '1 !2 !3 !4');
  t.equal(bench.broker.replica.state.messages.streams.records.capture().holes.length, 3, 'neighbours share a hole');
});

t.test('the RECEIPT reports a lost end that no message follows', async (t) => {
  const bench = new Bench();
  bench.do(write('1'));
  const offset = bench.broker.replica.applied + 1;
  bench.broker.replica.loseEnd();
  restart(bench);
  t.equal(startOf(bench.do(read('/queue/s', { offset }))).isGap, true);
  t.equal(startOf(bench.do(read('/queue/s', 'next'))).isGap, false);
});

t.test('messages that are removed between others are a gap at their place, and only in their stream', async (t) => {
  const bench = new Bench(topics({ retain: 9 }));
  for (const body of ['a1', 'b2', 'a3', 'b4', 'a5', 'a6']) bench.do(send('p', `/topic/x.${body[0]}`, body));
  const waiting = bench.do(read('/topic/x.a', 'first', 1, 'c'));
  purge(bench, '/retained/x.a', (i) => i === 2);
  const second = bench.do(settle('c', 1, 'ack', tags(waiting)));
  t.equal(got([...second, ...bench.do(settle('c', 1, 'ack', tags(second)))]), 'a3 !a6');
  restart(bench);
  t.equal(got(bench.do(read('/topic/x.*', 'first'))), 'a1 b2 a3 b4 !a6');
  t.equal(got(bench.do(read('/topic/x.a', { offset: 1 }))), 'a1 a3 !a6');
  t.equal(got(bench.do(read('/topic/x.b', { offset: 1 }))), 'b2 b4');
  purge(bench, '/retained/x.a', (i) => i === 2);
  purge(bench, '/retained/x.a', () => true);
  bench.pass(3000);
  t.match(got(bench.do(read('/topic/x.a', { offset: offsets(second)[0]! + 1 }), send('p', '/topic/x.a', 'a7'))), '!a7');
});

t.test('if a topic of a pattern is trimmed, the gap comes before and behind what the reader may miss', async (t) => {
  const bench = new Bench(topics({ retain: 3 }));
  for (const body of ['a1', 'b2', 'a3', 'b4', 'a5', 'a6', 'a7']) bench.do(send('p', `/topic/x.${body[0]}`, body));
  t.equal(got(bench.do(read('/topic/x.*', { offset: 1 }))), '!b2 !b4 a5 a6 a7');
});

t.test('a message that is lost while it waits for its copy is a gap', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', 'moved'), write('1'));
  const admin = bench.broker.master!.queueAdmin!;
  const positions = admin.browse('/queue/q', 0, 1).map(({ position }) => position);
  admin.move('/queue/q', positions, '/queue/s');
  bench.log.propose([discardCommand('/queue/s', positions, 'lost')]);
  bench.do(write('2'));
  t.equal(got(bench.do(read('/queue/s', 'first'))), '1 !2');
});

t.test('no hole is forgotten if there are too many to keep their places', async (t) => {
  const bench = new Bench({ checksInvariants: false });
  bench.do(write('first'), ...sendAll('/queue/s', 'x '.repeat(2400).trim()));
  purge(bench, '/queue/s', (i) => i % 2 === 1);
  restart(bench);
  t.equal(bench.broker.replica.state.messages.streams.records.capture().holes.length, 1000);
  const effects = bench.do(read('/queue/s', 'first', 5000));
  for (let turn = 0; turn < 5; turn++) effects.push(...bench.do());
  const bodies = got(effects).split(' ');
  t.same(bodies.slice(0, 2), ['first', '!x']);
  t.same(new Set(bodies.slice(200)), new Set(['!x']));
});

t.test('the first reader binds the stream of a virtual topic, also if a message has made it before', async (t) => {
  const queue = '/queue/Consumer.a.VirtualTopic.x';
  const policyOf = (name: string): DestinationPolicy => ({ ...defaultPolicy, stream: name === queue });
  for (const declaration of [{}, { stream: unlimited }]) {
    const bench = new Bench({ policyOf, hasStreamPolicies: () => true });
    bench.do(send('p', queue, 'direct'));
    t.equal(got(bench.do({ ...read(queue, 'first'), ...declaration })), 'direct');
    t.equal(got(bench.do(send('p', '/topic/VirtualTopic.x', 'collected'))), 'collected');
  }
});

t.test('a stream that stops collecting a topic has a gap before and behind the messages that it misses', async (t) => {
  let collectors: readonly Collector[] = [];
  const bench = new Bench({ collectors: () => collectors });
  const collect = (...names: readonly string[]): void => {
    collectors = names.map((topic) => ({ queue: '/queue/s', topic, selector: '' }));
    bench.broker.master!.handlePolicyChange();
    bench.rest();
  };
  bench.do(write('1'));
  collect('/topic/t');
  bench.do(...sendAll('/topic/t', '2'));
  collect();
  bench.do(...sendAll('/topic/t', '3'), write('4'), write('5'), ...sendAll('/topic/t', '6'));
  restart(bench);
  collect('/topic/t');
  bench.do(...sendAll('/topic/t', '7 8'));
  t.equal(got(bench.do(read('/queue/s', 'first'))), '1 2 !4 5 !7 8');
});

t.test('a reader of a pattern goes on when the message of a paused stream is removed', async (t) => {
  const bench = new Bench(topics({ retain: 9 }));
  const admin = bench.broker.master!.queueAdmin!;
  bench.do(read('/topic/x.*', 'next'), send('p', '/topic/x.a', 'a1'));
  admin.pause('/retained/x.a', true);
  t.equal(got(bench.do(send('p', '/topic/x.a', 'a2'), send('p', '/topic/x.b', 'b3'))), '');
  admin.drop('/retained/x.a', [admin.browse('/retained/x.a', 0, 2)[1]!.position], false);
  t.equal(got(bench.do()), '!b3');
});
