import { fc } from '@lockstep/testkit';
import t from 'tap';

import { MergeBudget, StreamMerge } from '../src/edge/streams/stream-merge.ts';
import { got, hour, read, topics } from './support/stream-readers.ts';
import { Bench, send, settle, tags, unsubscribe } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

t.test('the readers of a node together keep a bounded number of streams, and one alone keeps all', async (t) => {
  const streams = numbers(2000).map(String);
  const budget = new MergeBudget(() => streams.length);
  const merges = numbers(100).map(() => new StreamMerge(budget));
  const fill = (merge: StreamMerge): void => streams.forEach((name, i) => merge.add(name, 1 + ((i * 7919) % 2000)));
  const countKept = (merge: StreamMerge): number => streams.filter((name) => merge.positionOf(name) > 0).length;
  merges.forEach(fill);
  t.ok(merges.reduce((sum, merge) => sum + countKept(merge), 0) <= 2 * 32_768);
  for (const merge of merges) merge.clear();
  fill(merges[0]!);
  t.equal(countKept(merges[0]!), streams.length);
});

t.test('a reader with room for a part of its topics gets every message once and in order', async () => {
  const rooms = 150;
  const bench = new Bench({ ...topics({ retainFor: hour }), checksInvariants: false });
  const sent: number[] = [];
  const say = (room: number): UnsentRequest => send('p', `/topic/room.${room}`, String(sent.push(sent.length) - 1));
  const settleDown = (...requests: UnsentRequest[]): ReturnType<Bench['do']> => {
    const effects = bench.do(...requests);
    while (bench.broker.needsTurn) effects.push(...bench.do());
    return effects;
  };
  settleDown(...numbers(rooms).map(say));
  // These 256 readers leave each reader room for 128 topics.
  settleDown(...numbers(256).map(() => read('/topic/room.*', 'first', 1)));
  let readers = 0;
  const batches = fc.array(fc.array(fc.nat(rooms + 50), { maxLength: 12 }), { maxLength: 6 });
  await fc.assert(
    fc.property(batches, fc.constantFrom('/topic/room.*', '/topic/>,/topic/room.3,/topic/*.*'), (later, sources) => {
      const name = `reader-${++readers}`;
      const bodies: string[] = [];
      for (let effects = settleDown(read(sources, 'first', 20, name)); got(effects) !== '';) {
        bodies.push(got(effects));
        effects = settleDown(settle(name, 1, 'ack', tags(effects)), ...(later.pop() ?? []).map(say));
      }
      settleDown(unsubscribe(name, 1));
      return bodies.join(' ') === sent.join(' ');
    }),
    { numRuns: 6 },
  );
});

t.test('readers of a pattern share the work of counting their lags', async (t) => {
  const [rooms, readers] = [400, 128];
  const bench = new Bench({ ...topics({ retainFor: hour }), checksInvariants: false });
  const settleDown = (...requests: UnsentRequest[]): void => {
    for (bench.do(...requests); bench.broker.needsTurn;) bench.do();
  };
  settleDown(...numbers(2 * rooms).map((i) => send('p', `/topic/room.${i % rooms}`, 'x')));
  settleDown(...numbers(readers).map((i) => read('/topic/room.*', 'first', readers - i)));
  const steps = [...bench.broker.edge.eachSubscription(null)];
  const lags = steps.flatMap((one) => (typeof one === 'number' ? [] : [one.waitingMessages + one.unsettled]));
  t.same(lags, numbers(readers).fill(2 * rooms));
  const cost = steps.reduce<number>((sum, one) => sum + (typeof one === 'number' ? one : 0), 0);
  t.ok(cost < rooms * readers, `it has cost ${cost}`);
});
