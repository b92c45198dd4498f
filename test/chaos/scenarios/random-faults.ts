import type { Scenario } from '../conductor.ts';
import { addJmsClients, usualDrops } from '../jms/jms-workload.ts';
import { injectFaults } from '../nemeses/inject-faults.ts';
import type { FaultPlan } from '../nemeses/inject-faults.ts';
import type { System } from '../systems/system.ts';
import { addFeatureClients } from './feature-workload.ts';

/**
 * Clients for every feature, and faults from a seed. The same seed gives the same faults, although their effects depend on
 * the speed of the processes. `paceMs`: the time between two messages of a producer.
 */
export function randomFaults<S extends System>(
  name: string,
  start: () => Promise<S>,
  plan: FaultPlan<S> & { readonly paceMs: number },
): Scenario<S> {
  const clientOptions = { paceMs: plan.paceMs, random: plan.random.fork('clients') };
  const jmsOptions = { paceMs: plan.paceMs, drops: usualDrops(plan.random.fork('drops')) };
  return {
    name,
    start,
    acts: (system) => [
      {
        workload: async (clients) => {
          if (system.jms !== undefined) await addJmsClients(clients, system.jms, jmsOptions);
          await addFeatureClients(clients, { ...clientOptions, linked: system.linked });
        },
        faults: async (run) => injectFaults(system, plan, run),
      },
    ],
  };
}
