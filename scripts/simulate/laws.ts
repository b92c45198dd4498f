import { runSeeds } from '@lockstep/test/harness';
import { explainFinding, runLawSeed } from '@lockstep/test/laws';
import type { LawReport } from '@lockstep/test/laws';

import { print } from '../shared/command-line.ts';
import { describe, logOf } from './print.ts';
import { Tally } from './tally.ts';

/** Runs one seed, and prints the smallest run for each of its findings. Returns their number. */
export async function tryLawsOnce(seed: number, isLogged: boolean): Promise<number> {
  const report = await runLawSeed({ seed, ...(isLogged && { log: logOf }) });
  describe(report);
  for (const finding of report.findings) print(`\n${await explainFinding(seed, finding)}`);
  return report.findings.length;
}

/** Runs all seeds, whatever fails, and prints each finding at once and all by rule at the end. Returns how many seeds failed. */
export async function tryLaws(from: number, count: number, jobs: number): Promise<number> {
  const seedsByRule = new Map<string, Map<string, number[]>>();
  const seen = new Tally();
  let [next, done, failed] = [from, 0, 0];
  await runSeeds(
    jobs,
    () => (next < from + count ? { seed: next++, laws: true } : null),
    ({ seed }, report: Omit<LawReport, 'findings'> & Partial<LawReport>) => {
      seen.add(report.seen);
      if (++done % 100 === 0 && done < count) print(`${done} of ${count} seeds have run`);
      if (report.violation === null) return;
      failed++;
      // A worker that has ended reports no findings.
      const { findings = [{ rule: report.violation.invariant, shape: report.violation.detail }] } = report;
      for (const { rule, shape } of findings) {
        print(`seed ${seed}: ${rule}: ${shape}`);
        seedsByRule
          .getOrInsertComputed(rule, () => new Map())
          .getOrInsert(shape, [])
          .push(seed);
      }
    },
  );
  seen.print('seen');
  for (const [rule, shapes] of seedsByRule) {
    print(`\nBROKEN: ${rule}`);
    for (const [shape, seeds] of [...shapes].toSorted(([, one], [, other]) => other.length - one.length))
      print(`  ${seeds.length} x ${shape} (seed ${seeds.slice(0, 3).join(', ')})`);
  }
  print(
    `\n${count} seeds, ${failed} failed${failed === 0 ? '' : '; to shrink a failure: pnpm simulate --laws --seed N'}`,
  );
  return failed;
}
