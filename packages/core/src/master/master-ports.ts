import type { TurnList } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { Timers } from '../time/timers.ts';
import type { CostAdmission } from './limits/admission.ts';
import type { EdgeConnections } from './nodes/edge-connection.ts';
import type { Proposer } from './proposer.ts';

/** What every part of a mastership gets. */
export interface MasterPorts {
  readonly state: ReplicatedState;
  readonly options: BrokerOptions;
  readonly names: DestinationNames;
  /** Timers that are due run before `Mastership.flush`. All timers are cancelled when the mastership ends. */
  readonly timers: Timers;
  readonly proposer: Proposer;
  readonly limits: CostAdmission;
  readonly connections: EdgeConnections;
  /**
   * The parts of the mastership that have work. In each turn, their `flush` is called with whether the master may
   * dispatch.
   */
  readonly turns: TurnList<boolean>;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
}
