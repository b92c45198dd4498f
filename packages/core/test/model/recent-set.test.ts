import t from 'tap';

import { RecentSet } from '../../src/model/recent-set.ts';

t.test('a full set forgets its oldest item, and a repeated item takes no place', async (t) => {
  const set = new RecentSet<string>(2);
  t.same(
    ['a', 'b', 'a', 'b', 'c'].map((item) => set.add(item)),
    [true, true, false, false, true],
  );
  t.same(
    ['a', 'b', 'c'].map((item) => set.has(item)),
    [false, true, true],
  );
});
