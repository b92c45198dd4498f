import t from 'tap';

import { BoundedCache, limitCaches } from '../src/index.ts';

t.beforeEach(() => {
  limitCaches(100_000);
  // An entry above the limit empties the caches of earlier tests.
  const cache = new BoundedCache<true>();
  cache.set('', true, 100_000);
  cache.clear();
});
t.afterEach(() => limitCaches(12 * 1024 * 1024));

t.test('a cache holds many small entries, and few with long keys or large values', async (t) => {
  const countKept = (keyLength: number, valueBytes: number): number => {
    const cache = new BoundedCache<true>();
    const keys = Array.from({ length: 500 }, (_, i) => String(i).padEnd(keyLength));
    for (const key of keys) cache.set(key, true, valueBytes);
    t.ok(cache.get(keys.at(-1)!));
    return keys.filter((key) => cache.get(key)).length;
  };
  t.equal(countKept(10, 0), 500);
  t.ok(countKept(10_000, 0) < 5);
  t.ok(countKept(10, 20_000) < 5);
});

t.test('any number of caches stay within one limit', async (t) => {
  const caches = Array.from({ length: 100 }, () => new BoundedCache<true>());
  for (const key of ['first', 'second']) {
    for (const cache of caches) cache.set(key, true, 10_000);
    t.ok(caches.filter((cache) => cache.get(key)).length < 10);
  }
});

t.test('a cache that is cleared gives its room back', async (t) => {
  const [steady, changing] = [new BoundedCache<true>(), new BoundedCache<true>()];
  steady.set('key', true, 0);
  for (let i = 0; i < 1000; i++) {
    changing.set('key', true, 10_000);
    changing.clear();
  }
  t.ok(steady.get('key'));
});
