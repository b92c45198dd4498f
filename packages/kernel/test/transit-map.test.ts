import t from 'tap';

import { TransitMap } from '../src/index.ts';

t.test('it keeps its entries and their order while thousands of others come and go', async (t) => {
  const map = new TransitMap<number, string>();
  const keys = Array.from({ length: 20_000 }, (_, key) => key);
  const stays = (key: number): boolean => key % 1000 === 0;
  for (const key of keys) {
    map.set(key, `v${key}`);
    if (key >= 10 && !stays(key - 10)) map.delete(key - 10);
  }
  const left = keys.filter((key) => stays(key) || key >= keys.length - 10);
  t.same([[...map.keys()], [...map.values()], map.size], [left, left.map((key) => `v${key}`), left.length]);
});

t.test('all values can be replaced during one iteration', async (t) => {
  const map = new TransitMap<number, number>();
  for (let key = 0; key < 500; key++) map.set(key, 1);
  for (const key of map.keys()) map.set(key, 0);
  t.same([map.size, new Set(map.values())], [500, new Set([0])]);
});
