import t from 'tap';

import { measureMemory, oldGenerationOf } from '../src/read-config.ts';

t.test('the heap stays within a limit that Node.js does not know', async (t) => {
  const limit = 256 * 1024 ** 2;
  const { memoryBytes, heapBytes } = measureMemory(limit);
  t.equal(memoryBytes, limit);
  t.ok(heapBytes <= 0.75 * limit);
});

t.test('the heap is the old generation', async (t) => {
  // The memory, the limit that V8 reports, and its old generation, in MiB.
  for (const [memory, limit, old] of [
    [512, 259, 256],
    [1024, 524, 512],
    [1024, 560, 512],
    [2048, 1120, 1024],
    [8192, 2240, 2048],
    [32_768, 4288, 4096],
    // Options have set these.
    [1024, 800, 800],
    [8192, 300, 300],
  ] as const)
    t.equal(oldGenerationOf(limit * 2 ** 20, memory * 2 ** 20) / 2 ** 20, old, `${limit} of ${memory}`);
});
