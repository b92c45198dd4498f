import { fc } from '@lockstep/testkit';
import t from 'tap';

import { isInRanges, toRanges } from '../../src/model/recovery.ts';

t.test('ranges join numbers unless one that must stay outside lies between them', async (t) => {
  t.same(toRanges([10, 2, 1, 9, 5]), [
    [1, 2],
    [5, 5],
    [9, 10],
  ]);
  t.same(toRanges([10, 2, 1, 9, 5], [2, 7]), [
    [1, 5],
    [9, 10],
  ]);
});

t.test('ranges have all their numbers, and none of the others', async () => {
  const numbers = fc.array(fc.integer({ min: 1, max: 40 }));
  const property = fc.property(numbers, numbers, (inside, others) => {
    const ranges = toRanges(inside, others);
    return [...inside, ...others].every((number) => isInRanges(ranges, number) === inside.includes(number));
  });
  await fc.assert(property);
});
