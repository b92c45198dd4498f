import t from 'tap';

import { BufferWatch } from '../src/buffer-watch.ts';

const mebibyte = 1024 * 1024;

/** Allocates 1 MiB in each millisecond for a second. Returns the collections, and the most garbage in MiB. */
function run({ liveShare = 0, sweepMs = 0, step = 1 }): { collections: number; mostGarbage: number; looks: number } {
  const result = { collections: 0, mostGarbage: 0, looks: 0 };
  const memory = { live: 500, garbage: 0, dying: 0, freedAtMs: 0 };
  let nowMs = 0;
  const collectYoung = (): void => {
    result.collections++;
    Object.assign(memory, { garbage: 0, dying: memory.garbage, freedAtMs: nowMs + sweepMs });
  };
  const watch = new BufferWatch({
    bufferBytes: () => {
      result.looks++;
      return (memory.live + memory.garbage + (nowMs < memory.freedAtMs ? memory.dying : 0)) * mebibyte;
    },
    collector: { collectYoung, collectYoungSoon: collectYoung },
  });
  for (; nowMs < 1000; nowMs++) {
    memory.live += step * liveShare;
    memory.garbage += step * (1 - liveShare);
    result.mostGarbage = Math.max(result.mostGarbage, memory.garbage);
    watch.check(nowMs, false);
  }
  return result;
}

for (const sweepMs of [0, 1, 5]) {
  t.test(`dead buffers stay below the 64 MiB of a full collection, if freeing takes ${sweepMs} ms`, async (t) => {
    const { collections, mostGarbage } = run({ sweepMs });
    t.ok(mostGarbage < 48, `${mostGarbage} MiB`);
    t.ok(collections <= 1000 / 32, `${collections} collections`);
  });
}

t.test('buffers that stay alive cause one collection for each 32 MiB, and not one at each look', async (t) => {
  t.ok(run({ liveShare: 1 }).collections <= 1000 / 32);
});

t.test('a large heap gets only collections that cannot cut a full one short', async (t) => {
  const calls: string[] = [];
  let bytes = 0;
  const collector = { collectYoung: () => void calls.push('now'), collectYoungSoon: () => void calls.push('soon') };
  const watch = new BufferWatch({ bufferBytes: () => (bytes += 40 * mebibyte), collector });
  for (const [turn, isHeapLarge] of [false, false, true].entries()) watch.check(100 * turn, isHeapLarge);
  t.same(calls, ['now', 'soon']);
});

t.test('without new buffers, there is no collection, and few turns look at the memory', async (t) => {
  t.match(run({ step: 0 }), { collections: 0, looks: 125 });
});
