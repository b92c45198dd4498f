import t from 'tap';

import { ExpiredCounts } from '../../src/master/queues/expired-counts.ts';

t.test('only the 1,000 queues with the latest expiries keep a count, and the total has all', async (t) => {
  const counts = new ExpiredCounts();
  for (let i = 0; i < 1000; i++) counts.add(`/queue/${i}`, 1);
  counts.add('/queue/0', 1);
  counts.add('/queue/new', 1);
  t.same(
    ['0', '1', '2', 'new'].map((name) => counts.countFor(`/queue/${name}`)),
    [2, 0, 1, 1],
  );
  t.equal(counts.total, 1002);
});
