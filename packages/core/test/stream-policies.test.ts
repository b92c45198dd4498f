import t from 'tap';

import { defaultPolicy } from '../src/index.ts';
import type { DestinationPolicy, Effect } from '../src/index.ts';
import { Bench, bodyOf, newMessage, send, session, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const plain = { browser: false, noLocal: false, retroactive: false, durableName: null };

function readAll(name: string, destination: string): UnsentRequest {
  return { ...subscribe(name, 1, destination, 99), options: { ...plain, start: 'first' } } as UnsentRequest;
}

function got(effects: readonly Effect[]): string {
  return effects.flatMap((one) => (one.type === 'deliver' ? [bodyOf(one.message)] : [])).join(' ');
}

/** A broker with one policy for all queues. */
function withPolicy(first: Partial<DestinationPolicy>): [Bench, (next: Partial<DestinationPolicy>) => Effect[]] {
  let policy = { ...defaultPolicy, ...first };
  const bench = new Bench({ policyOf: () => policy, hasStreamPolicies: () => policy.isStream });
  const change = (next: Partial<DestinationPolicy>): Effect[] => {
    policy = { ...defaultPolicy, ...next };
    bench.broker.edge.handlePolicyChange();
    bench.broker.master!.updateCollectors();
    return [...bench.do(), ...bench.pass(1100)];
  };
  return [bench, change];
}

t.test('a delayed message waits also if it is the first of a stream, or part of a transaction', async (t) => {
  const [bench] = withPolicy({ isStream: true });
  const schedule = { delayMs: 5000, periodMs: 0, repeat: 0, cron: '' };
  const sends = [{ destination: '/queue/t', message: newMessage('t', { schedule }) }];
  bench.do(send('p', '/queue/s', 's', { schedule }), { type: 'commit', session: session('q'), sends, settlements: [] });
  t.equal(got(bench.do(readAll('a', '/queue/s'), readAll('b', '/queue/t'))), '');
  t.equal(got(bench.pass(5100)), 's t');
});

t.test('a wildcard consumer gets the messages of a stream that becomes a queue', async (t) => {
  const [bench, change] = withPolicy({ isStream: true });
  bench.do(readAll('r', '/queue/s'), send('p', '/queue/s', '1'));
  t.equal(got(bench.do(subscribe('wild', 1, '/queue/>'))), '');
  t.equal(got(change({})), '1');
});

t.test('a wildcard consumer can settle messages that a new stream has removed or kept', async (t) => {
  const [bench, change] = withPolicy({});
  bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/s', body)));
  const held = tags(bench.do(subscribe('wild', 1, '/queue/>', 3)));
  change({ isStream: true, retained: 1 });
  t.equal(got(bench.do(settle('wild', 1, 'ack', held.slice(0, 1)), settle('wild', 1, 'requeue', held.slice(1)))), '');
  t.equal(got(bench.do(readAll('r', '/queue/s'))), '3');
  t.equal(got(bench.do(send('p', '/queue/other', 'x'), readAll('o', '/queue/other'))), 'x');
  t.equal(got(change({})).split(' ').toSorted().join(' '), '3 x');
});

t.test('a reader that resumes learns of a gap if its stream was a queue meanwhile', async (t) => {
  const [bench, change] = withPolicy({ isStream: true });
  const [start] = bench.do(readAll('r', '/queue/s')).flatMap((one) => (one.type === 'reply' ? [one.start] : []));
  change({});
  const taken = bench.do(subscribe('c', 1, '/queue/s'), send('p', '/queue/s', '1'));
  bench.do(settle('c', 1, 'ack', tags(taken)));
  change({ isStream: true });
  const resume = { ...subscribe('r2', 1, '/queue/s'), options: { ...plain, start: { offset: start!.offset } } };
  t.match(bench.do(resume as UnsentRequest), [{ type: 'reply', refusal: null, start: { isGap: true } }]);
});
