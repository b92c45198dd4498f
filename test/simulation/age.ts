/** Lets a month pass in the middle of a simulated run, to find timers and counters that overflow. */
import type { BrokerNode } from '@lockstep/node';
import type { SimRandom } from '@lockstep/testkit';

import type { FeatureName } from './features/names.ts';
import { knownSeeds } from './known-seeds.ts';
import type { SimCluster } from './sim-cluster.ts';

const ageChance = 0.25;
/** More than the 2^31 ms that fit into a signed 32-bit number, or into a timer of Node.js. */
const ageMs = 30 * 86_400_000;
/** Half the range of a 32-bit counter. */
const deliveries = 2 ** 31;
const retryMs = 50;
/** The known seeds get no age, because it would change their runs. */
const fixedSeeds = new Set(knownSeeds.map(({ seed }) => seed));

/** The checks of these features compare the broker's times with the simulated time, in which no month passes. */
const timedFeatures: ReadonlySet<FeatureName> = new Set(['expiry', 'schedules', 'ack-timeout']);

/**
 * Selects when a month passes in this run (`letAgePass`), as a fraction of the time with faults, from 0 to 1. Null: no
 * month passes.
 */
export function drawAge(random: SimRandom, seed: number, features: readonly FeatureName[]): number | null {
  if (fixedSeeds.has(seed) || features.some((feature) => timedFeatures.has(feature))) return null;
  return random.chance(ageChance) ? random.between(0, 1) : null;
}

/**
 * A connection counts as blocked only after a while. Until then, `parkedBytes` has its waiting frames, unless the node
 * has no master and reads nothing.
 */
function mayHoldFrames({ producers, broker }: BrokerNode): boolean {
  return producers.connections > 0 || producers.parkedBytes > 0 || !broker.edge.isAccepting;
}

/**
 * Lets a month pass in an instant, while all processes run and all clients stay connected. Both clocks of each machine
 * move on, and so does the master's count of deliveries. While a node may hold back a producer's frame, the month is
 * postponed, because that frame would rightly time out.
 */
export function letAgePass(cluster: SimCluster): void {
  if (cluster.nodes.some(({ node }) => node !== null && mayHoldFrames(node))) {
    cluster.world.simulation.schedule(retryMs, 'age', null, () => letAgePass(cluster));
    return;
  }
  cluster.events.count('months passed');
  for (const { host, node } of cluster.nodes) {
    host.clock.skip(ageMs);
    const dispatcher = node?.broker.master?.dispatcher;
    if (dispatcher !== undefined) dispatcher.lastDelivery += deliveries;
  }
}
