import { spawnSync } from 'node:child_process';

import { programHeapBytes } from '@lockstep/node';
import { memoryKnownToRuntime } from '@lockstep/platform';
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
    [256, 262, 256],
    [512, 268, 256],
    [1024, 536, 512],
    [2048, 1072, 1024],
    [3000, 1596, 1500],
    [8192, 2144, 2048],
    [16_384, 4192, 4096],
    // Options have set these.
    [1024, 800, 800],
    [8192, 300, 300],
  ] as const)
    t.equal(oldGenerationOf(limit * 2 ** 20, memory * 2 ** 20) / 2 ** 20, old, `${limit} of ${memory}`);
});

t.test('the heap has the size that options of Node.js give it', async (t) => {
  const program = `
    import { measureMemory } from '${import.meta.resolve('@lockstep/config')}';
    console.log(measureMemory().heapBytes);`;
  // Node.js rounds a percentage down to whole MiB.
  const percent = (100 * 150.5 * 2 ** 20) / memoryKnownToRuntime();
  for (const [variable, flags] of [
    ['--max-old-space-size=150', []],
    [`--max-old-space-size-percentage=${percent}`, []],
    ['', ['--max_old_space_size_percentage', String(percent)]],
    [`--max-old-space-size-percentage="${percent}"`, ['--max-old-space-size=100']],
    ['--max-old-space-size-percentage=90', [`--max-old-space-size-percentage=${percent}`]],
  ] as const) {
    const { stdout, stderr } = spawnSync(process.execPath, [...flags, '--input-type=module', '--eval', program], {
      env: { ...process.env, NODE_OPTIONS: variable },
      encoding: 'utf8',
    });
    t.same([(Number(stdout) + programHeapBytes) / 2 ** 20, stderr], [150, ''], [variable, ...flags].join(' '));
  }
});
