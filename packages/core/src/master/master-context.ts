import type { TurnList } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { Timers } from '../time/timers.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { MasterSettlements } from './master-settlements.ts';
import type { Proposer } from './proposer.ts';
import type { StoreLimits } from './store-limits.ts';

/** What the parts of one mastership have in common. */
export interface MasterContext {
  readonly state: ReplicatedState;
  readonly options: BrokerOptions;
  readonly names: DestinationNames;
  readonly proposer: Proposer;
  readonly dispatcher: Dispatcher;
  readonly settlements: MasterSettlements;
  readonly limits: StoreLimits;
  readonly timers: Timers;
  /** The parts with work are told whether the master may dispatch. */
  readonly turns: TurnList<boolean>;
  /** The logical broker's time, milliseconds since the epoch. */
  readonly now: () => number;
}
