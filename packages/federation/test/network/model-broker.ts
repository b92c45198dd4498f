import type { BrokerState } from './broker-state.ts';
import type { Consumer, Subscriber } from './clients.ts';
import type { Command, Mail } from './commands.ts';
import type { Judge } from './judge.ts';
import type { LinkEnd, Network } from './sim-network.ts';
import type { World } from './world.ts';

/** Bugs that a mutant puts into the model broker, in the parts for which core is responsible. */
export interface Bugs {
  /** The dispatcher delivers bound messages to local consumers. */
  readonly givesBound?: boolean;
  /** A new master returns bound messages to their queues without asking the remote broker. */
  readonly unbindsAlone?: boolean;
  /** Only the master records the topic messages received from an origin. */
  readonly forgetsSeen?: boolean;
  /** A restored broker keeps its old incarnation. */
  readonly keepsIncarnation?: boolean;
  /** Only the master knows the interests of other brokers. */
  readonly forgetsInterests?: boolean;
}

/** The part of a `SimBroker` that outlasts its masters. */
export interface ModelBroker extends LinkEnd {
  readonly world: World;
  readonly network: Network;
  readonly judge: Judge;
  readonly bugs: Bugs;
  readonly state: BrokerState;
  readonly consumers: readonly Consumer[];
  readonly subscribers: readonly Subscriber[];
  readonly replies: string;
  propose(command: Command, reliable: boolean): void;
  coming(queue: string): number;
  publish(mail: Mail): void;
}
