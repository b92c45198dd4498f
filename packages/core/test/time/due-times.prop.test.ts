import { fc } from '@lockstep/testkit';
import t from 'tap';

import { DueTimes } from '../../src/time/due-times.ts';

t.test('each key is due once, at its last time, and the earliest comes first', async () => {
  const change = fc.tuple(fc.nat(20), fc.oneof(fc.nat(50), fc.constantFrom(Infinity, -Infinity)));
  await fc.assert(
    fc.property(fc.array(change, { size: 'medium' }), fc.nat(50), (changes, nowMs) => {
      const [due, times] = [new DueTimes<number>(), new Map(changes)];
      for (const [key, dueMs] of changes) due.set(key, dueMs);
      const taken: number[] = [];
      for (let key = due.takeDue(nowMs); key !== undefined; key = due.takeDue(nowMs)) taken.push(times.get(key)!);
      const expected = [...times.values()].filter((dueMs) => dueMs <= nowMs).sort((a, b) => a - b);
      return taken.join() === expected.join();
    }),
  );
});
