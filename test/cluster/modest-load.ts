import type { Test } from 'tap';

import type { Act } from '../chaos/conductor.ts';
import { failOver } from '../chaos/scenarios/fail-over.ts';
import type { FaultScript } from '../chaos/scenarios/fail-over.ts';
import { testScenario } from '../chaos/testing.ts';
import type { ProcessClusterOptions } from '../harness/process-cluster.ts';

const queue = { destination: '/queue/nothing-lost', channel: 'queue' };
const producers = ['p1', 'p2', 'p3'];

const workload: Act['workload'] = (clients) => {
  for (const name of ['c1', 'c2', 'c3']) clients.consume({ name, ...queue, keeps: 10 });
  for (const name of producers) clients.produce({ name, ...queue, paceMs: 150, burst: 5 });
};

/**
 * Like `underLoad` with a twelfth of its pace, for tests that mostly wait for nodes to start. The producers send at full speed during
 * `progress`, and each fault sends messages of its own, so that it still hits some.
 */
export async function underModestLoad(t: Test, script: FaultScript, options?: ProcessClusterOptions): Promise<void> {
  const scenario = failOver(async (loaded) => {
    const progress = async (count: number): Promise<void> => {
      const receipts = loaded.progress(count);
      loaded.run.clients.send(Math.ceil(count / producers.length));
      await receipts;
    };
    await script({ ...loaded, progress });
  }, options);
  const acts: typeof scenario.acts = (system) => scenario.acts(system).map(({ faults }) => ({ workload, faults }));
  const { faults } = await testScenario(t, { ...scenario, acts });
  t.notSame(faults, {}, 'a fault has hit the traffic');
}
