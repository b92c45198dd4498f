/** A new broker begins at feature level 1. No client may meet that level if all members know a higher one. */
import { supportedLevels } from '@lockstep/raft-log';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { Invariants } from '../invariants.ts';
import { stepper } from '../run-seed.ts';
import { SimCluster } from '../sim-cluster.ts';
import { scenario } from './scripted-cluster.ts';

/** Starts the nodes at random times. Returns what each of them offers in the step in which it first serves clients. */
async function offersAtFirst(nodes: readonly string[], seed: number): Promise<readonly object[]> {
  const world = new SimWorld(seed);
  const { simulation } = world;
  const cluster = new SimCluster(world, { ...scenario, nodes }, {}, null);
  const random = simulation.random.fork('starts');
  for (const node of cluster.nodes)
    simulation.schedule(random.between(0, 3000), 'start', null, () => cluster.start(node));
  const offers = new Map<string, object>();
  cluster.watchers.add(() => {
    for (const { name, node } of cluster.nodes) {
      if (node === null || offers.has(name) || !node.broker.edge.isAccepted) continue;
      offers.set(name, { level: node.log.level, hasStreams: node.broker.replica.state.messages.streams.isEnabled });
    }
  });
  const step = stepper({ cluster, invariants: new Invariants() });
  await step(() => (offers.size === nodes.length ? null : 'a node serves no clients'), 20_000);
  return [...offers.values()];
}

for (const nodes of [['n1'], ['n1', 'n2', 'n3'], ['n1', 'n2', 'n3', 'n4', 'n5']]) {
  t.test(`a new broker of ${nodes.length} serves its first client with all features`, async (t) => {
    const expected = nodes.map(() => ({ level: supportedLevels.max, hasStreams: true }));
    for (let seed = 1; seed <= 20; seed++) t.same(await offersAtFirst(nodes, seed), expected, `seed ${seed}`);
  });
}
