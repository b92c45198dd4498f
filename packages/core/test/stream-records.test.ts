import t from 'tap';

import { defaultPolicy, DestinationPattern, fromRepair, offsetJumpCommand } from '../src/index.ts';
import type { Effect, RetentionRule } from '../src/index.ts';
import { unusedOffsetAt } from '../src/model/commands/streams.ts';
import { findLostRetention } from '../src/model/retention-rules.ts';
import { StreamOffsets } from '../src/state/streams/stream-offsets.ts';
import { got, read, restart, sendAll, startOf, write } from './support/stream-readers.ts';
import { Bench, send } from './support/test-bench.ts';

/** `-r.a r.>`: `/topic/r.a` retains nothing, and the other topics of the pattern do. */
function rules(text: string): readonly RetentionRule[] {
  const words = text.split(' ').filter(Boolean);
  return words.map((word) => ({ topics: `/topic/${word.replace('-', '')}`, narrower: '', retains: word[0] !== '-' }));
}

function retains(list: readonly RetentionRule[], topic: string): boolean {
  return list.find(({ topics }) => DestinationPattern.parse(topics)!.covers(topic))?.retains === true;
}

function withRules(first: string): [Bench, (next: string) => void] {
  let list = rules(first);
  const bench = new Bench({
    policyOf: (name) => ({ ...defaultPolicy, retain: retains(list, name) ? 9 : 0 }),
    retainedTopics: () => list.flatMap((rule) => (rule.retains ? [rule.topics] : [])),
    retentionRules: () => list,
  });
  const change = (next: string): void => {
    list = rules(next);
    bench.broker.edge.handlePolicyChange();
    bench.broker.master!.handlePolicyChange();
    bench.do();
  };
  return [bench, change];
}

const offsetsOf = (effects: readonly Effect[]): number[] =>
  effects.flatMap((one) => (one.type === 'deliver' ? [one.offset!] : []));

t.test('a reader hears that an empty topic has lost its retention, and readers of other topics do not', async (t) => {
  for (const lapse of ['x.>', '-r.a r.> x.>']) {
    const [bench, change] = withRules('r.> x.>');
    const { offset } = startOf(bench.do(read('/topic/r.a', 'next')));
    change(lapse);
    bench.do(...sendAll('/topic/r.a', '1 2'));
    restart(bench);
    change('r.> x.>');
    bench.do(...sendAll('/topic/r.a', '3 4'), send('p', '/topic/x.a', 'x'));
    t.equal(got(bench.do(read('/topic/r.a', { offset }))), '!3 4');
    t.equal(got(bench.do(read('/topic/r.*', { offset }))), '!3 4');
    t.equal(got(bench.do(read('/topic/r.a', 'first'), read('/topic/x.a', { offset }))), '3 4 x');
  }
});

t.test('the reader of a pattern hears when one of its topics stops and resumes, but not of a new one', async (t) => {
  const [bench, change] = withRules('r.a r.b');
  bench.do(read('/topic/r.*', 'next'));
  const gets = (next: string): string => (change(next), got(bench.do(...sendAll('/topic/r.a', '1 2'))));
  t.same(['r.a r.b r.c', 'r.a', 'r.>', 'r.b r.>'].map(gets), ['1 2', '!1 2', '!1 2', '1 2']);
});

t.test('no lapse is forgotten if there are too many to keep their places', async (t) => {
  const many = Array.from({ length: 1001 }, (_, i) => `x.${i}`).join(' ');
  const [bench, change] = withRules(`r.a ${many}`);
  const { offset } = startOf(bench.do(read('/topic/r.a', 'next')));
  change('');
  restart(bench);
  change('r.a');
  bench.do(...sendAll('/topic/r.a', '1 2'));
  t.ok(bench.broker.replica.state.messages.streams.records.shared.lapsed > 0);
  t.equal(got(bench.do(read('/topic/r.a', { offset }))), '!1 2');
});

t.test('each topic that loses its retention is in the result, for all short lists of rules', async (t) => {
  const words = ['', 'r.a', '-r.a', 'r.*', '-r.*', '*.a', '-*.a', '>'];
  const lists = words.flatMap((one) => words.flatMap((two) => ['', '>'].map((last) => rules(`${one} ${two} ${last}`))));
  const missed = lists.flatMap((before) =>
    lists.flatMap((after) => {
      const lost = findLostRetention(before, after).map((topics) => ({ topics, narrower: '', retains: true }));
      const isMissed = (topic: string): boolean =>
        retains(before, topic) && !retains(after, topic) && !retains(lost, topic);
      return ['/topic/r.a', '/topic/r.b', '/topic/x.a'].some(isMissed) ? [{ before, after }] : [];
    }),
  );
  t.same(missed.slice(0, 1), []);
  t.same(findLostRetention(rules('-r.a r.>'), rules('x -r.a r.>')), []);
});

t.test('an offset with another origin starts at the first message', async (t) => {
  const bench = new Bench();
  bench.do(write('1'), write('2'));
  const { offset, origin } = startOf(bench.do(read('/queue/s', 'last')));
  restart(bench);
  t.equal(got(bench.do(read('/queue/s', { offset, origin }))), '2');
  t.equal(got(bench.do(read('/queue/s', { offset, origin: 'other' }))), '!1 2');
});

t.test('a backup of another broker puts all its offsets in doubt, and one of this broker none', async (t) => {
  const bench = new Bench();
  const restore = (origin: string, body: string): void => {
    const messages = bench.broker.master!.queueAdmin!.beginImport(1 << 20)!;
    messages.origin = origin;
    const content = { envelope: 0, headerBlock: new Uint8Array(), body: Buffer.from(body), attributes: null };
    messages.add({ queue: '/queue/s', topic: null, timestampMs: 0, count: 0, deadLetter: null, ...content });
    bench.rest();
    messages.end();
    bench.rest();
  };
  bench.do(write('own'));
  restore('r1', 'again');
  const before = bench.do(read('/queue/s', { offset: 0 }));
  t.equal(got(before), 'own again');
  restore('other', 'restored');
  bench.do(write('new'), write('newer'));
  restart(bench);
  const all = bench.do(read('/queue/s', 'first'));
  t.same([got(all), offsetsOf(all).slice(0, 2)], ['own again restored !new newer', offsetsOf(before)]);
  const { applied } = bench.broker.replica;
  for (let offset = 0; offset < applied + 9; offset++)
    t.match(got(bench.do(read('/queue/s', { offset }))), /^!.*restored/, `offset ${offset}`);
  const resumed = offsetsOf(all).map((last) => got(bench.do(read('/queue/s', { offset: last + 1, origin: 'r1' }))));
  t.same(resumed, ['again restored !new newer', 'restored !new newer', '!new newer', 'newer', '']);
  t.equal(bench.broker.status.describeQueue('/queue/s').stream?.lastOffset, offsetsOf(all).at(-1));
});

t.test('after a repair with unknown effects, the origin does not vouch for an earlier offset', async (t) => {
  const bench = new Bench();
  bench.do(write('1'), write('2'));
  const { offset, origin } = startOf(bench.do(read('/queue/s', 'last')));
  bench.log.propose([offsetJumpCommand(fromRepair, 0)]);
  bench.rest();
  t.equal(got(bench.do(read('/queue/s', { offset, origin }))), '!2');
});

t.test('offsets stay below those of a later restore, however far the log skips', async (t) => {
  const [timeMs, far] = [1_800_000_000_000, 7e12];
  const restored = (atMs: number): number => {
    const offsets = new StreamOffsets();
    offsets.jump('other', 5, unusedOffsetAt(atMs));
    return offsets.offsetOf(6);
  };
  for (const isRestored of [false, true]) {
    const offsets = new StreamOffsets();
    if (isRestored) offsets.jump('first', 5, unusedOffsetAt(timeMs));
    const [kept, lost] = [offsets.offsetOf(20), offsets.offsetOf(30)];
    offsets.skip(20, far, unusedOffsetAt(timeMs + 1000));
    const recovered = offsets.offsetOf(far + 9);
    offsets.jump('second', far + 10, unusedOffsetAt(timeMs + 2000));
    const all = [kept, lost, recovered, offsets.offsetOf(far + 11), restored(timeMs + 3000)];
    t.same(
      all,
      all.toSorted((one, other) => one - other),
    );
    const positions = [kept, lost, recovered].map((offset) => offsets.resumeAt(offset, undefined)?.position);
    t.same(positions, [20, 30, far + 9]);
  }
});
