import type { ComparisonAnswers, ComparisonBasis, PendingSchedule, QueueFacts } from '@lockstep/core';
import type { History } from '@lockstep/raft-log';

export interface BrokerBasis extends ComparisonBasis {
  readonly broker: string;
  readonly clusterId: string;
  /** The clusters that takeovers have replaced, oldest first. They include those from before feature level 6. */
  readonly formers: readonly { readonly clusterId: string; readonly position: number }[];
  readonly history: History | null;
}

export interface BrokerQueueFacts extends QueueFacts {
  readonly hasHost: boolean;
  /** When the message at `lastPosition` was sent; null: it is not known. */
  readonly lastSentMs: number | null;
}

export interface BrokerAnswers extends ComparisonAnswers {
  readonly queues: readonly BrokerQueueFacts[];
  /**
   * One item for each duplicate id in the query's `ids`. After a takeover, a producer may have repeated a SEND with
   * that id. If the repeated SEND is a delayed topic message that is not due yet, the item is its schedule; null: no
   * such schedule was found.
   */
  readonly resentJobs: readonly (PendingSchedule | null)[];
}

/** Without a query, `basis` is set. */
export type ComparisonOutcome =
  | { readonly done: true; readonly basis: BrokerBasis | null; readonly answers: BrokerAnswers | null }
  | { readonly done: false; readonly why: 'no-leader'; readonly reason: string };
