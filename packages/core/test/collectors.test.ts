// Queues that collect topics by their policy, and queues that their clients declare with an expiry.
import t from 'tap';
import { Broker } from '../src/index.ts';
import type { BrokerOptions, Collector, Message } from '../src/index.ts';
import {
  Bench,
  bodyOf,
  deliveries,
  end,
  everywhere,
  newMessage,
  replies,
  send,
  session,
  subscribe,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const filterOf = (selector: string) => ({ matches: (message: Message) => bodyOf(message).includes(selector) });

const collector = (queue: string, topic: string, selector = ''): Collector => ({ queue, topic, selector });

function depths(bench: Bench): string[] {
  return [...bench.broker.status.queues()].map(({ name, depth }) => `${name} ${depth}`).toSorted();
}

/** A bench whose collectors can be replaced, without ending the turn. */
function collecting(first: readonly Collector[], options: Partial<BrokerOptions> = {}) {
  let collectors = first;
  const bench = new Bench({ filterOf, collectors: () => collectors, ...options });
  const replace = (next: readonly Collector[]): void => {
    collectors = next;
    bench.broker.master!.handlePolicyChange();
  };
  return { bench, replace };
}

t.test('a queue collects each selected message once, beside those sent to it', async (t) => {
  const { bench } = collecting([
    collector('/queue/all', '/topic/a.>'),
    collector('/queue/all', '/topic/a.b'),
    collector('/queue/some', '/topic/a.*', 'x'),
    collector('/queue/some', '/topic/a.*', 'y'),
  ]);
  t.same(depths(bench), ['/queue/all 0', '/queue/some 0']);
  bench.do(...['x', 'y', 'xy', 'z'].map((body) => send('p', '/topic/a.b', body)));
  bench.do(send('p', '/topic/other', 'x'), send('p', '/queue/some', 'direct'));
  const sends = ['y2', 'z2'].map((body) => ({ destination: '/topic/a.c', message: newMessage(body) }));
  bench.do({ type: 'commit', session: session('p'), sends, settlements: [] });
  t.same(depths(bench), ['/queue/all 6', '/queue/some 5']);
  const effects = bench.do(subscribe('c', 1, '/queue/some'));
  t.same(deliveries(effects), ['c/1 x', 'c/1 y', 'c/1 xy', 'c/1 direct', 'c/1 y2']);
  t.same(
    effects.flatMap((effect) => (effect.type === 'deliver' ? [effect.message.topic] : [])),
    ['/topic/a.b', '/topic/a.b', '/topic/a.b', null, '/topic/a.c'],
  );
});

t.test('a change applies to the next message, and deletes none', async (t) => {
  const { bench, replace } = collecting([collector('/queue/q', '/topic/a')]);
  bench.do(send('p', '/topic/a', '1'));
  replace([collector('/queue/q', '/topic/b')]);
  bench.do(send('p', '/topic/b', '2'), send('p', '/topic/a', 'missed'));
  replace([]);
  bench.do(send('p', '/topic/b', 'missed'));
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 1', 'c/1 2']);
});

t.test('more collectors than one turn changes are all bound before a message passes', async (t) => {
  const { bench, replace } = collecting([]);
  replace(Array.from({ length: 2500 }, (_, i) => collector(`/queue/q${i}`, `/topic/t${i}`)));
  t.same(replies(bench.do(send('p', '/topic/t2499', '1'))), ['p']);
  t.equal(bench.broker.status.describeQueue('/queue/q2499').depth, 1);
});

t.test('collectors survive a snapshot and a new master, and no idle time ends them', async (t) => {
  const { bench } = collecting([collector('/queue/q', '/topic/a', 'x')], everywhere({ deleteIdle: 1000 }));
  bench.pass(5000);
  const entries = bench.log.commands.length;
  bench.changeMaster();
  t.equal(
    bench.log.commands.filter(({ bytes }, i) => i >= entries && Buffer.from(bytes).includes('/topic/a')).length,
    0,
  );
  bench.do(send('p', '/topic/a', 'x'));
  const restored = new Broker({ ...bench.options, run: 'another' });
  const restore = restored.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.same(restored.replica.collectorsOf('/topic/a'), [collector('/queue/q', '/topic/a', 'x')]);
  t.same(restored.replica.bindings(), [], 'a backup leaves them to the settings');
  t.same(depths(bench), ['/queue/q 1']);
});

function expire(of: string, queue: string, unusedMs: number, onlyIfNew = false): UnsentRequest {
  return { type: 'expireQueue', session: session(of), queue, unusedMs, onlyIfNew };
}

t.test('an unused queue goes after its time, and its messages expire', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/e'), expire('c', '/queue/e', 3000));
  bench.pass(10_500);
  bench.do(end('c', 'clean'), send('p', '/queue/e', 'dropped', { persistence: 'no' }), send('p', '/queue/e', 'kept'));
  bench.pass(2900);
  t.same(depths(bench), ['/queue/e 2']);
  bench.pass(1200);
  t.same(depths(bench), ['/queue/ActiveMQ.DLQ 1']);
  bench.do(send('p', '/queue/e', 'new'));
  bench.pass(10_000);
  t.same(depths(bench), ['/queue/ActiveMQ.DLQ 1', '/queue/e 1'], 'a new queue of that name has no expiry');
});

t.test('consumers that come and go between two checks keep a queue and a virtual topic', async (t) => {
  const bench = new Bench(everywhere({ deleteIdle: 3000, expired: 'discard' }));
  const queues = ['/queue/e', '/queue/Consumer.A.VirtualTopic.x'];
  bench.do(expire('a', '/queue/e', 3000), send('p', '/queue/e', '1'));
  const kept: number[] = [];
  for (let i = 0; i < 6; i++) {
    bench.do(...queues.map((queue, at) => subscribe(`c${i}`, at + 1, queue)));
    bench.do(end(`c${i}`, 'clean'));
    bench.pass(2100);
    kept.push(depths(bench).length);
  }
  t.same(kept, [2, 2, 2, 2, 2, 2]);
  bench.pass(3000);
  t.same(depths(bench), []);
});

t.test('a durable subscription with many messages expires in steps, under a new master too', async (t) => {
  const bench = new Bench(everywhere({ expired: 'dead-letter' }));
  const request = subscribe('c', 1, '/topic/t') as Extract<UnsentRequest, { type: 'subscribe' }>;
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'n' };
  bench.do({ ...request, options }, expire('c', '/dsub/n', 3000));
  bench.do(end('c', 'clean'));
  bench.do(...Array.from({ length: 4500 }, (_, i) => send('p', '/topic/t', String(i))));
  bench.pass(2000);
  bench.changeMaster();
  bench.pass(2900);
  t.same(depths(bench), ['/dsub/n 4500']);
  bench.pass(2000);
  bench.do(send('p', '/topic/t', 'later'));
  t.same(depths(bench), ['/queue/ActiveMQ.DLQ 4500']);
});

t.test('a producer declares the expiry of a new queue only, and nobody that of an exclusive one', async (t) => {
  const bench = new Bench(everywhere({ expired: 'discard' }));
  const request = subscribe('o', 1, '/queue/mine') as Extract<UnsentRequest, { type: 'subscribe' }>;
  const declares = { isExclusive: true, isAutoDelete: false };
  const options = { browser: false, noLocal: false, retroactive: false, durableName: null, declares };
  bench.do({ type: 'registerOwner', session: session('o'), owner: 'o' }, { ...request, options });
  bench.do({ type: 'unsubscribe', session: session('o'), subscription: 1 });
  bench.do(send('p', '/queue/old', '1'), send('p', '/queue/mine', '1'));
  bench.do(expire('p', '/queue/old', 1000, true), expire('c', '/queue/mine', 1000));
  for (let i = 0; i < 2; i++) {
    bench.do(expire('p', '/queue/new', 1000, true), send('p', '/queue/new', '1'));
    bench.pass(3000);
    t.same(depths(bench), ['/queue/mine 1', '/queue/old 1']);
  }
});

/** Policies in which only /queue/delay has a time to live. */
function delaying(timeToLiveMs: () => number): Pick<BrokerOptions, 'policyOf'> {
  const policyOf = (name: string) =>
    everywhere(name === '/queue/delay' ? { timeToLive: timeToLiveMs(), deadLetterQueue: '/queue/due' } : {}).policyOf(
      name,
    );
  return { policyOf };
}

const withDelay = ['/queue/delay', '/queue/other'].map((queue) => collector(queue, '/topic/a'));

t.test("a queue's time to live applies to the messages that it collects, and to no other queue", async (t) => {
  let timeToLiveMs = 5000;
  const { bench, replace } = collecting(
    withDelay,
    delaying(() => timeToLiveMs),
  );
  const sends = [{ destination: '/topic/a', message: newMessage('committed') }];
  bench.do(send('p', '/topic/a', 'plain'), send('p', '/topic/a', 'brief', { ttlMs: 500 }));
  bench.do({ type: 'commit', session: session('p'), sends, settlements: [] });
  timeToLiveMs = 20_000;
  replace(withDelay);
  bench.do(send('p', '/topic/a', 'later'));
  bench.pass(4900);
  t.same(depths(bench), ['/queue/delay 3', '/queue/other 3'], 'a shorter time of the sender counts');
  bench.pass(1200);
  t.same(depths(bench), ['/queue/delay 1', '/queue/due 2', '/queue/other 3']);

  const restored = new Broker({ ...bench.options, run: 'another' });
  const restore = restored.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  const entries = bench.log.commands.length;
  bench.replaceBroker(restored);
  t.notOk(
    bench.log.commands.slice(entries).some(({ bytes }) => Buffer.from(bytes).includes('/collector/')),
    'a snapshot has the time',
  );
  bench.pass(15_000);
  t.same(depths(bench), ['/queue/delay 0', '/queue/due 3', '/queue/other 3']);
});
