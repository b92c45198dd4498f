import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import type { Act } from '../chaos/conductor.ts';
import { startNetwork } from '../chaos/systems/network.ts';
import type { NetworkSystem } from '../chaos/systems/network.ts';
import { testScenario } from '../chaos/testing.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, newestRelease, testedReleases } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

const today = {};
/** The messages in each direction during each upgrade, and before and after it. */
const count = isShortRun ? 80 : 200;

function upgrades({ network, places }: NetworkSystem, order: readonly string[]): Act {
  return {
    workload: (clients) => {
      for (const [i, to] of places.entries()) {
        const queue = { destination: `/queue/to-${to.node}`, channel: to.node };
        clients.consume({ name: to.node, ...queue }, clients.at(to));
        clients.produce({ name: `to.${to.node}`, ...queue, paceMs: 0, isUnique: true }, clients.at(places[1 - i]!));
      }
    },
    faults: async (run) => {
      const hasArrived = (channel: string, from: number): boolean =>
        run.history.events.slice(from).some((event) => event.type === 'delivered' && event.channel === channel);
      const pass = async (): Promise<void> => {
        const from = run.history.events.length;
        run.clients.send(count);
        await until('messages in both directions', () => places.every(({ node }) => hasArrived(node, from)));
      };
      await pass();
      for (const name of order) {
        const broker = network.broker(name);
        const [node] = broker.nodes;
        node!.launch = today;
        await run.fault('upgrade', `upgrade of ${name}`, async () => broker.kill(node!, 'SIGTERM'), count);
        broker.revive(node!);
        await pass();
      }
    },
  };
}

/** Upgrades the broker that dials the link first, or the other one. */
async function upgradeInTurn(t: Test, launch: Launch, order: readonly string[]): Promise<void> {
  const plan = [
    { name: 'paris', launch },
    { name: 'rome', launch, links: ['paris'] },
  ];
  await testScenario(t, {
    name: 'upgrade',
    start: async () => startNetwork(plan),
    acts: (system) => [upgrades(system, order)],
  });
}

const orders = [
  ['paris', 'rome'],
  ['rome', 'paris'],
];

for (const [i, version] of testedReleases.entries()) {
  const build = await buildReleased(version);
  // Each release is tested with one order of upgrades, and the orders alternate. In a full run, the newest release is
  // tested with both.
  for (const order of version === newestRelease && !isShortRun ? orders : [orders[i % orders.length]!])
    t.test(
      `linked brokers of ${version} deliver each message once while ${order.join(', then ')} are upgraded`,
      async (t) => upgradeInTurn(t, { build }, order),
    );
}
