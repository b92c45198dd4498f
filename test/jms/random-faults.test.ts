/** The JMS clients of `pnpm chaos --jms`. The gate has them only on one node, where they drop their own connections. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { brokenBuilds } from '../chaos/broken-builds.ts';
import { conduct } from '../chaos/conductor.ts';
import { withJms } from '../chaos/jms/jms-access.ts';
import { addJmsClients } from '../chaos/jms/jms-workload.ts';
import { nemeses } from '../chaos/nemeses/index.ts';
import { jmsNemeses } from '../chaos/nemeses/jms-nemeses.ts';
import { randomFaults } from '../chaos/scenarios/random-faults.ts';
import { clusterSystem } from '../chaos/systems/cluster.ts';
import { startLockstep } from '../chaos/systems/lockstep.ts';
import { testActs, testScenario } from '../chaos/testing.ts';
import { nodeOptionsFor, SimRandom, until } from '../harness/index.ts';
import { judge } from '../history/verdict.ts';
import { clientVersions } from './java.ts';
import { startJmsCluster } from './jms-cluster.ts';
import type { Act } from '../chaos/conductor.ts';
import type { System } from '../chaos/systems/system.ts';
import type { SourceEdit } from '../harness/index.ts';
import type { Test } from 'tap';

t.setTimeout(0);

async function startNode(t: Test, edits: readonly SourceEdit[]): Promise<System> {
  const launch = edits.length === 0 ? {} : { nodeOptions: nodeOptionsFor(edits) };
  const cluster = await startJmsCluster({ nodes: 1, launch });
  const system = withJms(clusterSystem(cluster), '6');
  t.teardown(async () => system.stop(!t.passing()));
  return system;
}

function droppingAct({ jms }: System, faults: Act['faults']): Act {
  const options = { paceMs: 100, drops: { everyMs: 2000, random: new SimRandom('drops') } };
  return {
    workload: async (clients) => {
      await addJmsClients(clients, jms!, options);
    },
    faults,
  };
}

t.test('JMS clients that drop their connections see no broken rule', async (t) => {
  const system = await startNode(t, []);
  await testActs(t, system, [droppingAct(system, async (run) => run.progress(30, ['jms.sender']))]);
});

if (!isShortRun) {
  for (const [name, { edits, breaks }] of Object.entries(brokenBuilds).filter(([, { needsJms }]) => needsJms)) {
    t.test(`the checker detects the bug ${name}`, async (t) => {
      const system = await startNode(t, edits);
      const act = droppingAct(system, async ({ history }) => {
        // During the run, a transaction also looks half done while one of its messages is still on its way.
        const lasts = (violation: string): boolean =>
          breaks !== 'halfTransactions' || violation.includes('was processed by');
        await until('a violation', () => judge(history.events)[breaks].some(lasts));
      });
      const { verdict } = await conduct(system, [act]);
      t.ok(verdict[breaks]!.length > 0, breaks);
    });
  }

  for (const jms of clientVersions) {
    t.test(`client ${jms} sees no broken rule under faults`, async (t) => {
      const kinds = ['kill', 'stop', 'all', 'partition', 'power', 'transfer', 'full'];
      const chosen = { ...Object.fromEntries(kinds.map((kind) => [kind, nemeses[kind]!])), ...jmsNemeses };
      const plan = { seconds: null, paceMs: 200, random: new SimRandom(jms), nemeses: chosen };
      const summary = await testScenario(
        t,
        randomFaults(jms, async () => startLockstep({ jms }), plan),
      );
      t.same(Object.keys(summary.faults).sort(), Object.keys(chosen).sort());
    });
  }
}
