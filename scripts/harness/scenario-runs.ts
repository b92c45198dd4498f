import { conduct, listCounts, summarize } from '@lockstep/test/chaos';
import type { RunSummary, Scenario } from '@lockstep/test/chaos';

import { print } from '../shared/command-line.ts';

/** Runs a scenario for a measurement. If a rule is broken, the exit code is 1, and logs, data and history stay. */
export async function measureScenario(
  scenario: Scenario,
  seed: number,
  onFault?: (what: string) => void,
): Promise<RunSummary> {
  const system = await scenario.start();
  let mustKeep = true;
  try {
    const { history, verdict } = await conduct(system, scenario.acts(system), onFault);
    const summary = summarize(scenario.name, seed, history.events, verdict);
    mustKeep = !summary.isClean;
    if (mustKeep) history.save(system.directories[0]!);
    return summary;
  } finally {
    await system.stop(mustKeep);
    if (mustKeep) {
      process.exitCode = 1;
      process.stderr.write(`logs, data and history: ${system.directories.join(', ')}\n`);
    }
  }
}

/** Prints the counts of a run, and examples of the rules that it has broken. */
export function printSummary({ counts, broken, examples }: RunSummary): void {
  print(`  ${listCounts(counts)}`);
  for (const [rule, some] of Object.entries(examples)) print(`  ${rule}, ${broken[rule]} times: ${some.join('; ')}`);
}
