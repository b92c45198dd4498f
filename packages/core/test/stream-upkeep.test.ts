import t from 'tap';

import { defaultPolicy, indexBytesOf } from '../src/index.ts';
import type { DestinationPolicy } from '../src/index.ts';
import { depthOf, got, hour, read, refusalOf, sendAll, topics } from './support/stream-readers.ts';
import { Bench, newMessage, send, session } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const rooms = (count: number): string[] => Array.from({ length: count }, (_, i) => `/topic/room.${i}`);
const greet = (count: number): UnsentRequest[] => rooms(count).map((room, i) => send('p', room, String(i)));

/** Counts how often the master has to wait for the log. */
function countCommits(bench: Bench, requests: readonly UnsentRequest[]): number {
  let commits = 0;
  for (bench.ask(...requests); bench.applied < bench.log.commands.length; bench.apply()) commits++;
  return commits;
}

t.test('the first messages to many topics that retain share one commit, also in a transaction', async (t) => {
  const sends = rooms(300).map((destination, i) => ({ destination, message: newMessage(String(i)) }));
  const commit = { type: 'commit', session: session('p'), sends, settlements: [] } as const;
  for (const requests of [greet(300), [commit]]) {
    const bench = new Bench({ ...topics({ retain: 1 }), checksInvariants: false });
    t.equal(countCommits(bench, requests), 1);
    const effects = [bench.do(read('/topic/room.*', 'first')), bench.do(), bench.do()].flat();
    t.equal(
      got(effects),
      rooms(300)
        .map((_, i) => i)
        .join(' '),
    );
  }
});

t.test('first messages of topics count towards the share of streams', async (t) => {
  const indexBytesMax = indexBytesOf(1000, 100);
  const bench = new Bench({ ...topics({ retainFor: hour }), indexBytesMax, checksInvariants: false });
  const refusals = greet(1000).map((request) => refusalOf(bench.do(request)));
  t.match(refusals.find(Boolean), /streams take/);
});

t.test('an idle master looks only at the streams whose oldest message gets too old', async (t) => {
  const policyOf = (name: string): DestinationPolicy => {
    return { ...defaultPolicy, retainFor: name.endsWith('.7') ? 20_000 : hour };
  };
  const bench = new Bench({ policyOf, retainedTopics: () => ['/topic/>'], checksInvariants: false });
  bench.do(...greet(1500));
  bench.changeMaster();
  bench.pass(3000);
  const { list } = bench.broker.replica.state.queues.get('/retained/room.8')!;
  const searches = t.capture(list, 'findFrom', list.findFrom);
  bench.pass(16_000);
  t.same([searches().length, depthOf(bench, '/retained/room.7')], [0, 1]);
  bench.pass(4000);
  t.equal(depthOf(bench, '/retained/room.7'), 0);
  bench.now += hour;
  bench.pass(5000);
  t.same(bench.broker.status.queues(), [], 'all are trimmed and deleted in the end');
});

t.test('a queue that was filled by a version without streams follows its policy after the upgrade', async (t) => {
  const policyOf = (): DestinationPolicy => ({ ...defaultPolicy, stream: true, retain: 2 });
  const bench = Bench.withOldLog({ policyOf, hasStreamPolicies: () => true });
  bench.do(...sendAll('/queue/s', '1 2 3'));
  bench.pass(2000);
  bench.upgrade();
  bench.do(...sendAll('/queue/s', '4 5'));
  bench.pass(3000);
  t.same([bench.broker.replica.isStream('/queue/s'), depthOf(bench, '/queue/s')], [true, 2]);
});
