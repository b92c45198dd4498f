import type { SimRandom, SimWorld } from '@lockstep/testkit';

import type { EventCounter } from '../event-counter.ts';
import type { LinkWatch, NetworkLog } from './link-watch.ts';
import type { NetworkHistory } from './network-history.ts';
import type { NetworkScenario } from './network-scenario.ts';
import type { SimBroker } from './sim-broker.ts';

/** The network that a fault affects. */
export interface NetworkStage {
  readonly world: SimWorld;
  readonly scenario: NetworkScenario;
  readonly brokers: readonly SimBroker[];
  readonly watch: LinkWatch;
  readonly history: NetworkHistory;
  readonly events: EventCounter;
  readonly random: SimRandom;
  readonly log: NetworkLog | null;
  /** Called when a broker stops, and will return with an older state. */
  readonly onRestore: () => void;
  /** Called with the queue of a durable subscription that a repair has lost. */
  readonly onLostSubscription: (queue: string) => void;
}

/** Starts a fault and returns the function that ends it, or null if the fault is impossible now. */
export type NetworkFault = (stage: NetworkStage) => (() => void) | null;
