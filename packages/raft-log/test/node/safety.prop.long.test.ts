import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import { SimCluster } from './sim-cluster.ts';

const stepCount = 4000;

/** For more seeds: `SAFETY_SEEDS=5000 node test/node/safety.prop.long.test.ts`. */
const seeds = Number(process.env['SAFETY_SEEDS'] ?? (isShortRun ? 15 : 60));

/** How often rare events must have happened per seed, because runs without them would prove nothing. */
const least: Readonly<Record<string, number>> = {
  elections: 3,
  reads: 20,
  'joint configurations': 0.2,
  promotions: 0.1,
  'leadership transfers': 0.1,
};

for (const size of [1, 2, 3, 5]) {
  t.test(`a cluster of initial size ${size} stays safe under faults, and makes progress after them`, (t) => {
    let committed = 0;
    const seen: Record<string, number> = {};
    for (let seed = 0; seed < seeds; seed += 1) {
      const cluster = new SimCluster(seed, size);
      try {
        cluster.run(stepCount);
        const stuck = cluster.heal();
        if (stuck !== null) t.fail(`seed ${seed}: ${stuck}`);
        cluster.invariants.checkLogs(cluster.members);
      } catch (error) {
        t.fail(`seed ${seed}: ${String(error)} ${error instanceof Error ? error.stack : ''}`);
      }
      committed += cluster.invariants.lastCommitted;
      for (const [what, count] of Object.entries(cluster.invariants.seen)) seen[what] = (seen[what] ?? 0) + count;
    }
    t.comment(`${committed} entries committed; ${JSON.stringify(seen)}`);
    t.ok(committed > seeds * 25, 'entries are committed despite the faults');
    // A short run has too few seeds for rare events.
    if (size >= 2 && !isShortRun)
      for (const [what, count] of Object.entries(least))
        t.ok(seen[what]! > seeds * count, `there are more than ${count} ${what} per seed`);
    if (size >= 3 && !isShortRun)
      t.ok(seen['continued leadership transfers']! > 0, 'a transfer continues with another member if its target dies');
    t.end();
  });
}
