import type { TurnBudget, TurnList } from '@lockstep/kernel';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerEffect } from '../model/effects.ts';
import type { WindowFreeze } from '../model/prefetch-window.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { NodeOutbox } from './nodes/node-outbox.ts';
import type { MergeBudget } from './streams/stream-merge.ts';

export interface EdgeOptions extends BrokerOptions {
  /** See `BrokerTime.delayStartMs`. */
  readonly delayStartMs: () => number;
  /** A connection to the master is open, on which the master will report the time. */
  readonly onAttach: () => void;
  /** The master has reported the logical broker's time. */
  readonly onMasterTime: (timeMs: number) => void;
}

/** What all parts of the edge share. */
export interface EdgeContext {
  readonly options: EdgeOptions;
  readonly names: DestinationNames;
  /** Installing a snapshot replaces this object, so parts must not keep a reference to it. */
  readonly state: ReplicatedState;
  readonly outbox: NodeOutbox;
  readonly turns: TurnList<BrokerEffect[]>;
  /** Messages that clients may still receive in this turn of the event loop. */
  readonly turnBudget: TurnBudget;
  readonly mergeBudget: MergeBudget;
  readonly freeze: WindowFreeze;
}
