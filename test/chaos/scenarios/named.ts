import type { Scenario } from '../conductor.ts';
import { failOver, loseMasters } from './fail-over.ts';
import { faultyNetwork, topologies } from './faulty-network.ts';
import { survivingClients } from './surviving-clients.ts';

type MakeScenario = (options: { readonly seed: number; readonly paceMs: number }) => Scenario;

/** The scenarios that `pnpm chaos --scenario` can name, besides its random faults. */
export const namedScenarios: Readonly<Record<string, MakeScenario>> = {
  'fail-over': ({ seed }) => failOver(loseMasters, { secured: seed % 2 === 1 }),
  'surviving-clients': ({ paceMs }) => survivingClients({ stop: 2, kill: 3, rolling: 3, transfer: 3 }, { paceMs }),
  partitions: ({ paceMs }) => survivingClients({ partition: 6 }, { paceMs }),
  ...Object.fromEntries(
    topologies.map((topology): [string, MakeScenario] => [
      `network-${topology}`,
      // The queue's consumer moves with odd seeds.
      ({ seed }) => faultyNetwork({ topology, messages: 5000, kills: 4, cuts: 4, moves: 6 * (seed % 2), seed }),
    ]),
  ),
};
