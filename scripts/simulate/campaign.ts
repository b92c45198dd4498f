import { runSeeds } from '@lockstep/test/harness';
import type { SeedJob } from '@lockstep/test/harness';
import type { SeedReport } from '@lockstep/test/simulation';

import { print } from '../shared/command-line.ts';
import { describe } from './print.ts';
import { Tally } from './tally.ts';

/**
 * Runs the first `count` seeds from `from` on that are wanted. Prints each failure with the command that repeats it, and
 * how often rare states occurred. Returns how many failed.
 */
export async function campaign(
  from: number,
  count: number,
  jobs: number,
  kind: Readonly<Record<'federation' | 'steady' | 'standby' | 'neighbours', boolean>>,
  isWanted: (seed: number) => boolean,
): Promise<number> {
  const flag = Object.entries(kind)
    .map(([name, isChosen]) => (isChosen ? `--${name} ` : ''))
    .join('');
  let failed = 0;
  let simulatedMs = 0;
  let events = 0;
  let next = from;
  let left = count;
  const nodes = new Tally();
  const faults = new Tally();
  const seen = new Tally();
  const started = performance.now();
  const done = (report: SeedReport): void => {
    simulatedMs += report.simulatedMs;
    events += report.events;
    nodes.add({ [`nodes: ${report.nodes}`]: 1 });
    faults.add(report.faults);
    seen.add(report.seen);
    if (report.violation === null) return;
    failed++;
    describe(report);
    print(`replay: pnpm simulate ${flag}--seed ${report.seed} --log`);
  };
  const nextJob = (): SeedJob | null => {
    if (left-- <= 0) return null;
    while (!isWanted(next)) next++;
    return { seed: next++, ...kind };
  };
  await runSeeds(jobs, nextJob, (_job, report) => done(report));
  const seconds = (performance.now() - started) / 1000;
  nodes.print(kind.federation ? 'networks' : 'clusters');
  faults.print('faults');
  seen.print('seen');
  print(
    `${count} seeds, ${failed} failed, ${seconds.toFixed(0)} s on ${jobs} cores: ${(simulatedMs / 1000).toFixed(0)} s simulated, ` +
      `${(simulatedMs / 1000 / seconds).toFixed(0)} times real time, ${((seconds * 1000 * jobs) / count).toFixed(0)} ms a seed, ` +
      `${((seconds * 1e6 * jobs) / events).toFixed(1)} µs an event`,
  );
  return failed;
}
