import { BoundedCache } from '@lockstep/kernel';
import t from 'tap';

import { DestinationNames } from '../../../src/model/commands/destination-names.ts';

t.test('the cache keeps 10,000 ordinary names, but not 1,000 long routes', async (t) => {
  const isFirstKeptAfter = (count: number, length: number): boolean => {
    // All caches share one limit. An entry above that limit empties the caches of earlier tests.
    const other = new BoundedCache<true>();
    other.set('', true, 2 ** 30);
    other.clear();
    const names = new DestinationNames();
    const first = names.bytesOf('/queue/first');
    for (let i = 0; i < count; i++) names.bytesOf(`/queue/${i}`.padEnd(length, 'x'));
    return names.bytesOf('/queue/first') === first;
  };
  t.ok(isFirstKeptAfter(10_000, 40));
  t.notOk(isFirstKeptAfter(1000, 10_000));
});
