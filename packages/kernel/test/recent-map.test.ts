import t from 'tap';

import { RecentMap } from '../src/recent-map.ts';

t.test('a full map drops its oldest key', async (t) => {
  const map = new RecentMap<number, string>(3);
  for (let key = 1; key <= 100; key++) map.set(key, 'first');
  t.same([...map.keys()], [98, 99, 100]);
  map.set(98, 'second').set(1, 'second');
  t.same([...map.keys()], [99, 100, 1], 'only a dropped key becomes new again');
  map.delete(100);
  map.set(2, 'second').set(3, 'second');
  t.same([...map.keys()], [1, 2, 3], 'a deletion makes room');
});

t.test('setNewest moves a known key to the end', async (t) => {
  const map = new RecentMap<string, number>(2);
  for (const [i, key] of ['a', 'b', 'a', 'c'].entries()) map.setNewest(key, i);
  t.same(Object.fromEntries(map), { a: 2, c: 3 });
});

t.test('as a set, it tells which keys are new, and a repeated key takes no place', async (t) => {
  const set = new RecentMap<string>(2);
  t.same(
    ['a', 'b', 'a', 'b', 'c'].map((key) => set.add(key)),
    [true, true, false, false, true],
  );
  t.same([...set.keys()], ['b', 'c']);
});
