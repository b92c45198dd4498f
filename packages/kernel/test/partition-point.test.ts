import t from 'tap';

import { partitionPoint } from '../src/partition-point.ts';

t.test('partitionPoint finds every boundary, also at the ends and without items', async (t) => {
  for (let length = 0; length <= 6; length++) {
    const items = Array.from({ length }, (_, i) => i);
    const boundaries = [...items, length];
    const found = boundaries.map((boundary) => partitionPoint(items, (item) => item < boundary));
    t.same(found, boundaries);
  }
});
