import { fc } from '@lockstep/testkit';
import t from 'tap';

import { Fifo } from '../../src/model/fifo.ts';

/** The counts fall on both sides of the border between two blocks. */
const step = fc.tuple(fc.constantFrom('push', 'shift', 'pop'), fc.constantFrom(1, 2, 100, 255, 256, 257, 600));

t.test('a queue behaves like an array', async () => {
  const behavesAlike = fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
    const [fifo, array] = [new Fifo<number>(), [] as number[]];
    let next = 0;
    return steps.every(([operation, count]) => {
      for (let i = 0; i < count; i++) {
        if (operation === 'push') fifo.push(array[array.push(next++) - 1]!);
        else if (fifo[operation]() !== array[operation]()) return false;
      }
      const hasSameEnds = fifo.peek() === array[0] && fifo.at(array.length) === undefined;
      return hasSameEnds && fifo.size === array.length && array.every((item, i) => fifo.at(i) === item);
    });
  });
  await fc.assert(behavesAlike);
});
