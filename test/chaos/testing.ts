import type { Test } from 'tap';

import type { ProcessClusterOptions } from '../harness/index.ts';
import { conduct } from './conductor.ts';
import type { Act, Scenario } from './conductor.ts';
import { listCounts, summarize } from './report/summary.ts';
import type { RunSummary } from './report/summary.ts';
import { failOver } from './scenarios/fail-over.ts';
import type { FaultScript } from './scenarios/fail-over.ts';
import type { System } from './systems/system.ts';

/** Plays acts on a running system. The test fails if a rule is broken, or no message was delivered. */
export async function testActs(t: Test, system: System, acts: readonly Act[], name = 'acts'): Promise<RunSummary> {
  const { history, verdict } = await conduct(system, acts, (what) => t.comment(what));
  const summary = summarize(name, 1, history.events, verdict);
  t.ok(summary.counts['deliveries']! > 0, listCounts(summary.counts));
  t.same(summary.examples, {}, 'no rule is broken');
  if (!t.passing()) history.save(system.directories[0]!);
  return summary;
}

/** Runs a scenario as a test, and keeps its logs, data and history if it fails. */
export async function testScenario<S extends System>(t: Test, scenario: Scenario<S>): Promise<RunSummary> {
  const system = await scenario.start();
  t.teardown(async () => system.stop(!t.passing()));
  t.comment(`logs and history in ${system.directories.join(', ')} if this fails`);
  return testActs(t, system, scenario.acts(system), scenario.name);
}

/** Runs the scenario `fail-over` with the test's own faults. */
export async function underLoad(t: Test, script: FaultScript, options?: ProcessClusterOptions): Promise<RunSummary> {
  const summary = await testScenario(t, failOver(script, options));
  t.notSame(summary.faults, {}, 'a fault has hit the traffic');
  return summary;
}
