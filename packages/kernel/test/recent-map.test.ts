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
