import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { Timers } from '../time/timers.ts';
import type { CostAdmission } from './limits/admission.ts';
import type { EdgeConnections } from './nodes/edge-connection.ts';
import type { Proposer } from './proposer.ts';
import type { Scheduler } from './scheduler.ts';

/** What every part of a mastership gets. */
export interface MasterPorts {
  readonly state: ReplicatedState;
  readonly options: BrokerOptions;
  /** Encodes the names of destinations for commands. */
  readonly names: DestinationNames;
  /** Timers that are due run before `Mastership.flush`. All timers are cancelled when the mastership ends. */
  readonly timers: Timers;
  /** Writes to the log. */
  readonly proposer: Proposer;
  /** Decides whether the broker has room for a proposal. */
  readonly limits: CostAdmission;
  /** The channels to all nodes, including this one. */
  readonly connections: EdgeConnections;
  readonly scheduler: Scheduler;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
}
