import { fc } from '@lockstep/testkit';
import t from 'tap';

import { planRewrite, sumOf, compactionThreshold } from '../../../src/driver/compaction/plan-rewrite.ts';
import type { RecordFileUsage, RewritePlan } from '../../../src/driver/compaction/plan-rewrite.ts';

const segmentBytes = 10_000;

/** The files after a rewrite: one new file for each segment size of live records. */
function rewritten(uses: readonly RecordFileUsage[], plan: RewritePlan, newId: () => number): RecordFileUsage[] {
  const old = uses.filter(({ id }) => plan.ids.includes(id));
  const rest = uses.filter(({ id }) => !plan.ids.includes(id));
  const liveBytes = sumOf(old, 'liveBytes');
  const first = Math.min(...old.map(({ firstPosition }) => firstPosition));
  const last = Math.max(...old.map(({ lastPosition }) => lastPosition));
  const count = Math.ceil(liveBytes / segmentBytes);
  const span = (last - first + 1) / Math.max(1, count);
  const made = Array.from({ length: count }, (_, i) => ({
    id: newId(),
    firstPosition: first + i * span,
    lastPosition: first + (i + 1) * span - 1,
    bytes: liveBytes / count,
    liveBytes: liveBytes / count,
    damaged: false,
  }));
  return [...rest, ...made].sort((a, b) => a.firstPosition - b.firstPosition);
}

const file = fc.record({
  positions: fc.integer({ min: 1, max: 500 }),
  overlap: fc.oneof({ weight: 9, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: fc.nat(600) }),
  bytes: fc.oneof(fc.constant(segmentBytes), fc.integer({ min: 100, max: segmentBytes })),
  live: fc.oneof(fc.constant(0), fc.constant(1), fc.double({ min: 0, max: 1, noNaN: true })),
  damaged: fc.boolean(),
});

t.test('repeated rewrites reach the size limit, and each one is small and covers adjacent files', async (t) => {
  await fc.assert(
    fc.property(fc.array(file, { maxLength: 150 }), (drawn) => {
      let position = 1;
      let id = 0;
      let uses: readonly RecordFileUsage[] = drawn
        .map(({ positions, overlap, bytes, live, damaged }) => {
          const firstPosition = Math.max(1, position - overlap);
          position = firstPosition + positions;
          const liveBytes = Math.round(bytes * live);
          return { id: ++id, firstPosition, lastPosition: position - 1, bytes, liveBytes, damaged };
        })
        .sort((a, b) => a.firstPosition - b.firstPosition);
      for (let steps = 0; ; steps++) {
        if (steps > 400) return false;
        const plan = planRewrite(uses, segmentBytes);
        if (plan === null) break;
        const taken = uses.filter(({ id }) => plan.ids.includes(id));
        if (plan.ids.length === 0 || (plan.why !== 'dead' && plan.ids.length > 64)) return false;
        if (sumOf(taken, 'liveBytes') > 2 * segmentBytes) return false;
        if (plan.why === 'sparse' && taken.length > 1 && sumOf(taken, 'liveBytes') > segmentBytes) return false;
        const places = taken.map((use) => uses.indexOf(use));
        if (plan.why !== 'dead' && places.some((place, i) => place !== places[0]! + i)) return false;
        uses = rewritten(uses, plan, () => ++id);
      }
      return (
        sumOf(uses, 'bytes') <= compactionThreshold(uses, segmentBytes) && uses.every(({ liveBytes }) => liveBytes > 0)
      );
    }),
    { numRuns: 500 },
  );
  t.pass('for 500 stores');
});

t.test('rewrites collect the old messages of many segments in a few small files', (t) => {
  let id = 0;
  let bytesMax = 0;
  let uses: readonly RecordFileUsage[] = [];
  for (let segment = 0; segment < 1000; segment++) {
    const firstPosition = segment * 100 + 1;
    const added = { id: ++id, firstPosition, lastPosition: firstPosition + 99, bytes: segmentBytes };
    uses = [...uses, { ...added, liveBytes: 10, damaged: false }];
    for (let plan = planRewrite(uses, segmentBytes); plan !== null; plan = planRewrite(uses, segmentBytes)) {
      uses = rewritten(uses, plan, () => ++id);
    }
    bytesMax = Math.max(bytesMax, sumOf(uses, 'bytes'));
  }
  t.ok(bytesMax < segmentBytes * 2, `${bytesMax} bytes at most`);
  t.ok(uses.length <= 32, `${uses.length} files`);
  t.end();
});

t.test('files with mostly live records are not rewritten', (t) => {
  const uses = Array.from({ length: 20 }, (_, i) => {
    const firstPosition = i * 100 + 1;
    return {
      id: i,
      firstPosition,
      lastPosition: firstPosition + 99,
      bytes: segmentBytes,
      liveBytes: 7000,
      damaged: false,
    };
  });
  t.equal(planRewrite(uses, segmentBytes), null);
  t.end();
});

t.test('small files are merged only as far as one file can hold their positions', async (t) => {
  const smallFiles = (distance: number): readonly RecordFileUsage[] =>
    Array.from({ length: 100 }, (_, id) => {
      const position = 1 + id * distance;
      return { id, firstPosition: position, lastPosition: position, bytes: 100, liveBytes: 100, damaged: false };
    });
  t.equal(planRewrite(smallFiles(2 ** 32), segmentBytes), null, 'a rewrite would make the same files again');
  t.same(planRewrite(smallFiles(2 ** 30), segmentBytes), { why: 'small', ids: [0, 1, 2, 3] });
});
