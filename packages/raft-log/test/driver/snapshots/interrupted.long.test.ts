import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { TransferBench } from './bench.ts';

/** A short run takes every seventh step. These still include each ending, before and after an operation. */
const stride = isShortRun ? 7 : 1;

/** The ways in which the receiver ends. */
const endings = {
  'the process dies': (bench: TransferBench, name: string): void => bench.cluster.kill(name),
  'the power fails': (bench: TransferBench, name: string): void => bench.cluster.world.host(name).crash(),
  'the power fails, nothing unsynced is left': (bench: TransferBench, name: string): void =>
    bench.cluster.world.host(name).crash({ survival: 0 }),
};

interface Case {
  readonly bench: TransferBench;
  readonly victim: string;
}

/** A cluster with a stopped member whose disk is empty or out of date. */
async function prepareCluster(kind: 'wiped' | 'stale'): Promise<Case> {
  const bench = await TransferBench.founded(`interrupted ${kind}`);
  await bench.fill(60);
  const [victim = ''] = bench.followers;
  await bench.caughtUp(victim);
  if (kind === 'wiped') bench.wipe(victim);
  else bench.cluster.kill(victim);
  await bench.fill(kind === 'stale' ? 150 : 60, 'keep late');
  return { bench, victim };
}

/**
 * Starts the member and ends it before or after the given disk operation, counted from the first one of the snapshot
 * transfer. Returns false if the transfer has fewer operations.
 */
async function endAtOperation(
  { bench, victim }: Case,
  step: number,
  end: (bench: TransferBench, name: string) => void,
): Promise<boolean> {
  const { simulation } = bench.cluster.world;
  const { device } = bench.cluster.world.host(victim);
  const member = bench.cluster.start(victim);
  let left = step;
  let hasStarted = false;
  device.intercept = (_operation, path) => {
    hasStarted ||= path.endsWith('.part');
    if (hasStarted) left -= 1;
    if (left !== 0) return false;
    simulation.schedule(0, 'crash', null, () => end(bench, victim));
    return step % 2 === 0;
  };
  await bench.cluster.until(() => member.process.state === 'dead', 200);
  const ended = member.process.state === 'dead' || !(await bench.caughtUp(victim));
  if (ended) await bench.cluster.until(() => member.process.state === 'dead');
  device.intercept = null;
  return ended;
}

for (const kind of ['wiped', 'stale'] as const) {
  t.test(`a ${kind} member recovers from a kill or crash at any disk operation of a snapshot transfer`, async (t) => {
    const names = Object.keys(endings) as (keyof typeof endings)[];
    let steps = 0;
    for (let step = 1; ; step += stride) {
      const name = names[step % names.length]!;
      const one = await prepareCluster(kind);
      const { bench, victim } = one;
      if (!(await endAtOperation(one, step, endings[name]))) break;
      steps = step;
      bench.cluster.start(victim);
      const what = `step ${step}, ${name}`;
      if (!(await bench.caughtUp(victim)))
        t.fail(`${what}: the member does not catch up`, { logText: bench.cluster.logText() });
      const [found, truth] = [await bench.readBack(victim), bench.truth()];
      if (JSON.stringify([...found]) !== JSON.stringify([...truth])) t.same(found, truth, what);
    }
    t.ok(steps > 40, `${steps} steps`);
  });
}
