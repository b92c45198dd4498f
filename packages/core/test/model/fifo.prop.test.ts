import { fc } from '@lockstep/testkit';
import t from 'tap';

import { Fifo } from '../../src/model/fifo.ts';

t.test('a queue behaves like an array', async (t) => {
  const run = fc.tuple(fc.constantFrom('push', 'shift', 'pop'), fc.constantFrom(1, 2, 70, 150));
  fc.assert(
    fc.property(fc.array(run, { maxLength: 20 }), (runs) => {
      const fifo = new Fifo<number>();
      const items: number[] = [];
      let next = 0;
      for (const [step, count] of runs) {
        for (let i = 0; i < count; i++) {
          if (step === 'push') fifo.push((items[items.length] = next++));
          else if (fifo[step]() !== items[step]()) return false;
          const { length } = items;
          const found = [fifo.size, fifo.peek(), fifo.at(0), fifo.at(1), fifo.at(length - 1), fifo.at(length)];
          const expected = [length, items[0], items[0], items[1], items.at(-1), undefined];
          if (found.some((value, at) => value !== expected[at])) return false;
        }
      }
      return true;
    }),
  );
  t.pass();
});
