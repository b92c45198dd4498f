import t from 'tap';
import { Replica } from '../src/index.ts';
import type { Collector, SubscriptionOptions } from '../src/index.ts';
import { linkCommand } from '../src/model/commands/links.ts';
import { hashChunks } from '../src/snapshot/digest.ts';
import { Bench, end, send, session, subscribe, withOptions } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

function subscribeWith(of: string, destination: string, options: Partial<SubscriptionOptions>): UnsentRequest {
  return withOptions(subscribe(of, 1, destination), options);
}

function declare(of: string, isExclusive: boolean, isAutoDelete: boolean): UnsentRequest[] {
  return [
    { type: 'registerOwner', session: session(of), owner: `owner-${of}` },
    subscribeWith(of, `/queue/${of}`, { declares: { isExclusive, isAutoDelete } }),
  ];
}

function expire(queue: string, unusedMs: number): UnsentRequest {
  return { type: 'expireQueue', session: session('p'), queue, unusedMs, onlyIfNew: false };
}

/** Creates, changes and removes declarations of every kind. Yields the name of each step when it is complete. */
function* steps(bench: Bench, collectors: Collector[]): Generator<string> {
  // A broker with links also stores the topics of removed declarations.
  bench.log.propose([linkCommand({ type: 'setIncarnation', after: 0, self: { broker: 'b', incarnation: 1 } })]);
  bench.do(subscribeWith('d1', '/topic/t.>,/topic/u', { durableName: 'one', owner: 'ann/ä' }));
  bench.do(subscribeWith('d2', '/topic/t.a', { durableName: 'two', owner: '' }));
  bench.do(subscribe('v', 1, '/queue/Consumer.A.VirtualTopic.X'));
  bench.do(...declare('x1', true, false), ...declare('x2', true, false));
  bench.do(...declare('xa', true, true), ...declare('a', false, true));
  bench.do(expire('/queue/e1', 5000), expire('/queue/e2', 60_000));
  for (const to of ['/topic/t.a', '/queue/x1', '/queue/a', '/queue/e1']) bench.do(send('p', to, 'm'));
  yield 'created';
  bench.do(end('d1', 'clean'), subscribeWith('d3', '/topic/w', { durableName: 'one', owner: 'bob' }));
  bench.do(expire('/queue/e2', 20_000));
  yield 'replaced';
  bench.do(end('x1', 'clean'), end('d2', 'clean'), { type: 'endDurable', session: session('p'), durableName: 'two' });
  collectors.pop();
  bench.broker.master!.handlePolicyChange();
  bench.pass(10_000);
  yield 'some removed';
  bench.do(end('x2', 'clean'), end('xa', 'clean'), end('a', 'clean'));
  collectors.pop();
  bench.broker.master!.handlePolicyChange();
  bench.pass(30_000);
  yield 'more removed';
}

/** Version 0.10.0 produces these: the step, the hash of the log, and the digest of the state. */
const released: readonly string[] = [
  'created 221c6e9286fd0e8d ed4771aac45f5f44',
  'replaced 97ea8ff4c9fe2642 ab65661d4d78f505',
  'some removed 788fd5d97bb42108 c1ace4f5aacdca21',
  'more removed bc817524874de024 056bf886ad354162',
];

t.test('declarations have the same bytes in the log and in snapshots as in the released version', async (t) => {
  const collectors = [
    { queue: '/queue/c', topic: '/topic/t.*', selector: '' },
    { queue: '/queue/c', topic: '/topic/t.a', selector: 'a\n= 1' },
  ];
  const filterOf = () => ({ matches: () => true });
  const bench = new Bench({ hashedIdBytesMax: 0, collectors: () => collectors, filterOf });
  const found: string[] = [];
  for (const step of steps(bench, collectors)) {
    const { replica } = bench.broker;
    found.push(`${step} ${hashChunks(bench.log.commands.map(({ bytes }) => bytes))} ${replica.digest()}`);
    const restored = new Replica();
    const restore = restored.restore(() => {});
    for (const chunk of replica.snapshot()) restore.write(chunk);
    restore.finish();
    t.equal(restored.digest(), replica.digest(), `${step}: a snapshot restores the state`);
  }
  t.same(found, released);
});
