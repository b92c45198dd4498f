import { totalmem } from 'node:os';

import t from 'tap';

import { measureMemory } from '../src/read-config.ts';

t.test('the usable memory is the limit of the container, at most the memory of the machine', async (t) => {
  let limit = 0;
  t.intercept(process, 'constrainedMemory', { value: () => limit });
  for (const none of [0, totalmem() + 1, 2 ** 64]) {
    limit = none;
    t.equal(measureMemory().memoryBytes, totalmem(), `${none}: no limit`);
  }
  limit = 64 * 1024 ** 2;
  t.equal(measureMemory().memoryBytes, limit);
});
