import { fc } from '@lockstep/testkit';
import t from 'tap';

import { Heap } from '../../src/model/heap.ts';

const ascending = (one: number, other: number): number => one - other;

t.test('keys leave in ascending order, however pushes and pops alternate', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(30)), { size: 'medium' }), (steps) => {
      const heap = new Heap();
      const model: number[] = [];
      return steps.every((key) => {
        if (key !== null) {
          heap.push(key);
          model.push(key);
          model.sort(ascending);
        } else if (model.shift() !== undefined) heap.pop();
        return heap.size === model.length && heap.firstKey === (model[0] ?? Infinity);
      });
    }),
  );
});

t.test('the items that `retain` keeps leave by their keys, and then in their own order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(5), fc.nat(50)), { size: 'medium' }), (entries) => {
      const heap = new Heap<number>({ isBefore: (one, other) => one < other });
      for (const [key, item] of entries) heap.push(key, item);
      heap.retain((_key, item) => item % 3 !== 0);
      const taken = Array.from({ length: heap.size }, () => [heap.firstKey, heap.pop()]);
      const expected = entries.filter(([, item]) => item % 3 !== 0).sort((a, b) => a[0] - b[0] || a[1] - b[1]);
      return taken.join(' ') === expected.join(' ');
    }),
  );
});
