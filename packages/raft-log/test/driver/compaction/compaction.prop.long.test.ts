import { isShortRun, SimDevice, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { addRecords, entry } from '../storage/harness.ts';
import { batch, crashHistory, options, segmentBytes } from './crash-history.ts';
import { someOf, StoreBench } from './store-bench.ts';
import type { Step } from './store-bench.ts';

t.test('a crash at any moment loses no live record and no entry above the snapshot', async (t) => {
  const seeds = isShortRun ? 2 : 12;
  let crashes = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const found = await crashHistory(seed);
    t.equal(found.wrong, null, `seed ${seed}`);
    crashes += found.crashes;
  }
  t.ok(crashes > 25 * seeds, `${crashes} crashes`);
});

t.test('a crash at any operation of a compaction loses no live record', async (t) => {
  const random = new SimRandom('each');
  const steps = new Map<number, Step>();
  const device = new SimDevice(random.fork('device'));
  const survivors: { readonly at: number; readonly device: SimDevice }[] = [];
  let operations = 0;
  let watching = false;
  const bench = await StoreBench.open(device, options, steps, () => {
    if (!watching) return;
    operations += 1;
    for (const survival of [0, 1, 0.5]) survivors.push({ at: operations, device: device.crashClone(survival) });
  });
  for (let turn = 0; turn < 60; turn++) {
    await bench.append(batch(bench, random, 0.03));
    if (bench.storage.bytesSinceSnapshot > segmentBytes) await bench.snapshot();
  }
  watching = true;
  const taken = await bench.compact();
  watching = false;
  t.ok(taken > 1 && operations > 20, `${taken} steps, ${operations} operations`);
  const faults: string[] = [];
  for (const survivor of survivors) {
    const again = await StoreBench.open(survivor.device, options, steps);
    const wrong = await again.fault();
    // Compaction must also work with the files that the crash left.
    await again.compact();
    const after = await again.fault();
    if (wrong !== null || after !== null) faults.push(`operation ${survivor.at}: ${wrong}, later ${after}`);
  }
  t.same(faults, []);
});

t.test('compaction keeps a record above the snapshot, even if nothing refers to it', async (t) => {
  const bench = await StoreBench.open(new SimDevice(new SimRandom('above')), options);
  await bench.append([{ keep: true, drop: [], filler: 0 }]);
  await bench.snapshot();
  // Such records arrive before the snapshot of a leader is installed.
  await addRecords(bench.storage, [entry(7, 1)]);
  await bench.compact();
  const reads = await bench.storage.reader.read([7]);
  t.equal(typeof reads[0], 'object', 'the record is still there');
});

t.test('a follower above its own limit rewrites nearly full files only if that helps', async (t) => {
  const stepsWith = async (disk: Partial<StoreBench['diskLimits']>): Promise<number> => {
    const bench = await StoreBench.open(new SimDevice(new SimRandom('excess')), options);
    for (let turn = 0; turn < 12; turn++) {
      const drop = (i: number): number[] => (i === 4 ? [bench.last + 1] : []);
      await bench.append([0, 1, 2, 3, 4].map((i) => ({ keep: true, drop: drop(i), filler: segmentBytes / 8 })));
      await bench.snapshot();
    }
    await bench.compact();
    Object.assign(bench.diskLimits, { isShort: true }, disk);
    return bench.compact();
  };
  t.equal(await stepsWith({ excessBytes: 100 * segmentBytes }), 0, 'other programs have filled the disk');
  t.ok(await stepsWith({ excessBytes: 1 }), 'the dead records make up the excess');
  t.ok(await stepsWith({ excessBytes: 100 * segmentBytes, lacksDrainRoom: true }), 'the master waits for room');
});

interface Workload {
  /** Completes the title of the test. */
  readonly condition: string;
  readonly seed: string;
  readonly step: (bench: StoreBench, random: SimRandom) => Step[];
}

const workloads: readonly Workload[] = [
  {
    condition: 'if each file contains one old message',
    seed: 'one old message in each file',
    step: (bench) => {
      const first = bench.last + 1;
      return Array.from({ length: 10 }, (_, i) => ({
        keep: true,
        // Each message is dropped by the next one, except every 200th.
        drop: (first + i) % 200 === 1 ? [] : [first + i - 1].filter((position) => position % 200 !== 0),
        filler: 100,
      }));
    },
  },
  ...[0.005, 0.02, 0.1].map((share): Workload => ({
    condition: `if each batch drops ${share * 100} % of the live messages`,
    seed: `lifetimes drawn, ${share * 100} % of all that live end in each batch`,
    step: (bench, random) => {
      const drops = someOf(bench.live, share, random);
      return Array.from({ length: 10 }, (_, i) => ({
        keep: true,
        drop: drops.filter((_, at) => at % 10 === i),
        filler: random.chance(0.1) ? random.below(1000) : 50,
      }));
    },
  })),
  {
    condition: 'if messages are dropped in order behind a long backlog',
    seed: 'in order, behind a long backlog',
    step: (bench) => {
      const first = bench.last + 1;
      return Array.from({ length: 10 }, (_, i) => ({ keep: true, drop: [first + i - 2000], filler: 100 }));
    },
  },
];

for (const { condition, seed, step } of workloads) {
  t.test(`the disk usage is at most twice the live records plus four segments ${condition}`, async (t) => {
    const size = 16 * 1024;
    const random = new SimRandom(seed);
    const device = new SimDevice(random.fork('device'));
    const bench = await StoreBench.open(device, { segmentBytes: size, retainBytes: size });
    let worst = -Infinity;
    let liveBytesMax = 0;
    for (let turn = 0; turn < 400; turn++) {
      await bench.append(step(bench, random));
      if (bench.storage.bytesSinceSnapshot > Math.max(size, bench.storage.snapshot?.bytes ?? 0)) await bench.snapshot();
      await bench.compact();
      if (turn % 5 !== 0) continue;
      const { liveBytes } = bench;
      liveBytesMax = Math.max(liveBytesMax, liveBytes);
      worst = Math.max(worst, device.usedBytes() - 2 * liveBytes - 4 * size);
    }
    t.equal(await bench.fault(), null);
    t.ok(worst <= 0, `at worst ${worst} bytes above the limit, with up to ${liveBytesMax} live bytes`);
  });
}
