import { Network, patientSettings } from '../../harness/index.ts';
import type { BrokerPlan } from '../../harness/index.ts';
import { clusterSystem, lockstepDialect } from './cluster.ts';
import type { System } from './system.ts';

/** Its places are the last node of each broker, by the broker's name. */
export interface NetworkSystem extends System {
  readonly network: Network;
}

/** Starts linked brokers of Lockstep. Their clients must get no ERROR, and no lease excuses a second delivery. */
export async function startNetwork(plan: readonly BrokerPlan[]): Promise<NetworkSystem> {
  const network = await Network.start(plan.map((broker) => ({ settings: patientSettings, ...broker })));
  const brokers = network.names.map((name) => ({ name, ...clusterSystem(network.broker(name)) }));
  // A message has another position at each broker.
  const has = new Set([...lockstepDialect.has].filter((feature) => feature !== 'positions'));
  return {
    network,
    places: brokers.map(({ name, places }) => ({ node: name, port: places.at(-1)!.port })),
    linked: null,
    dialect: { ...lockstepDialect, has, isExpectedError: () => false },
    exemptRules: new Set(),
    nodes: brokers.flatMap(({ nodes }) => nodes),
    master: null,
    expiredLeases: () => [],
    settled: async () => {
      for (const broker of brokers) await broker.settled();
      for (const { name } of brokers) await network.linked(name);
    },
    leftovers: async (destinations) => {
      const found = brokers.map(async ({ name, leftovers }) => {
        const links = (await network.links(name)).filter(({ bound }) => bound > 0);
        const texts = [...(await leftovers!(destinations)), ...links.map((one) => `${one.bound} bound to ${one.name}`)];
        return texts.map((text) => `broker ${name}: ${text}`);
      });
      return (await Promise.all(found)).flat();
    },
    alarms: async () => {
      const found = brokers.map(async ({ name, alarms }) => (await alarms()).map((text) => `broker ${name}: ${text}`));
      return (await Promise.all(found)).flat();
    },
    counts: null,
    directories: brokers.flatMap(({ directories }) => directories),
    stop: async (keep) => network.stop(keep),
  };
}
