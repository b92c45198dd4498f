import { SimRandom } from '@lockstep/testkit';
import t from 'tap';
import { RemoteInterests, ReceivedNumbers } from '../../src/index.ts';

t.test('ReceivedNumbers accepts each number once in any order, and merges them into one range', (t) => {
  for (let seed = 0; seed < 50; seed++) {
    const random = new SimRandom(seed);
    const seen = new ReceivedNumbers();
    const known = new Set<number>();
    for (let i = 0; i < 300; i++) {
      const number = 1 + random.below(60);
      if (seen.add(number) === known.has(number)) t.fail(`seed ${seed}: ${number} is not detected as new or known`);
      known.add(number);
    }
    for (let number = 1; number <= 60; number++) seen.add(number);
    t.same(seen.ranges, [[1, 60]]);
  }
  t.end();
});

t.test('ReceivedNumbers keeps at most 1,024 ranges, and forgets the lowest numbers', (t) => {
  const seen = new ReceivedNumbers();
  for (let number = 1; number <= 4000; number += 2) seen.add(number);
  t.equal(seen.ranges.length, 1024);
  t.notOk(seen.add(3999), 'the latest numbers are known');
  t.ok(seen.add(1), 'the first number is forgotten');
  t.notOk(new ReceivedNumbers(seen.ranges).add(3999), 'a restored set knows the same numbers');
  t.end();
});

t.test('a topic message goes once to each broker with demand for its name or a matching pattern', (t) => {
  const interests = new RemoteInterests();
  const want = (destination: string, broker: string): void =>
    interests.set({ destination, broker, since: [1, 1, 1], durable: false });
  want('/topic/prices.gold', 'b');
  want('/topic/prices.>', 'a');
  want('/topic/prices.>', 'b');
  t.same(interests.brokersFor('/topic/prices.gold'), ['a', 'b']);
  t.same(interests.brokersFor('/topic/news'), []);
  interests.delete('/topic/prices.>', 'a');
  interests.delete('/topic/prices.>', 'b');
  t.same(interests.brokersFor('/topic/prices.gold'), ['b']);
  t.same(interests.brokersFor('/topic/prices.tin'), []);
  t.end();
});

t.test('beyond 16 routes, every replica forgets the same one, whatever the order of its map', async (t) => {
  const names = Array.from({ length: 16 }, (_, i) => `route-${String(i).padStart(2, '0')}`);
  for (const order of [names, names.toReversed()]) {
    const received = new ReceivedNumbers();
    // The routes `route-03` and `route-09` share the lowest number.
    for (const name of order) received.noteRoute(name, name === 'route-03' || name === 'route-09' ? 1 : 5);
    received.noteRoute('new', 6);
    t.same(
      [...names, 'new'].filter((name) => !received.routes.has(name)),
      ['route-03'],
    );
  }
});
