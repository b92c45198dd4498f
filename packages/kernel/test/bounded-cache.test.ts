import t from 'tap';

import { BoundedCache } from '../src/index.ts';

t.test('a cache holds many small entries, and few with long keys or large values', async (t) => {
  const countKept = (keyLength: number, valueBytes: number): number => {
    const cache = new BoundedCache<true>(100_000);
    const keys = Array.from({ length: 500 }, (_, i) => String(i).padEnd(keyLength));
    for (const key of keys) cache.set(key, true, valueBytes);
    t.ok(cache.get(keys.at(-1)!));
    return keys.filter((key) => cache.get(key)).length;
  };
  t.equal(countKept(10, 0), 500);
  t.ok(countKept(10_000, 0) < 5);
  t.ok(countKept(10, 20_000) < 5);
});
