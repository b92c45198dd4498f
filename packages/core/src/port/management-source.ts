import type { SessionId } from '@lockstep/kernel';

import type { Message } from '../model/effects.ts';
import type { DuePeriod } from '../model/due-period.ts';

/** A schedule, or a message that waits for the end of its delay. Its `destination` is where it will be delivered. */
export interface ScheduledMessage {
  readonly message: Message;
  readonly destination: string;
  readonly isSchedule: boolean;
}

export interface ScheduleSearch {
  readonly host: string;
  /** Null: any time. */
  readonly period: DuePeriod | null;
  readonly isVisible: (destination: string) => boolean;
  /** No delayed messages, but all schedules or the one at this position. */
  readonly only?: 'schedules' | number;
}

/** A part of the difference between two readings of the names. */
export interface NameChanges {
  readonly changes: readonly (readonly [name: string, exists: boolean])[];
  /** This is the last part. */
  readonly isComplete: boolean;
}

export interface ManagementFailure {
  readonly code: 'in-use' | 'unavailable' | 'outcome-unknown' | 'invalid-destination' | 'queue-full' | 'unsupported';
  readonly reason: string;
}

/** A client's request to delete a queue or topic, or all jobs. The audit trail records it, like that of an operator. */
export interface DeletionRequest {
  /** For the jobs of a virtual host: the topic of its scheduler. */
  readonly destination: string;
  readonly session: SessionId;
  readonly user: string | null;
}

/** A client's request for those dead letters in the queue `destination` that have come from the queue `cameFrom`. */
export type DeadLetterRequest = DeletionRequest & { readonly cameFrom: string } & (
    | { readonly action: 'retry' }
    | { readonly action: 'retry-message' | 'delete-message'; readonly id: number }
  );

export interface ChangedDeadLetters {
  readonly messages: number;
  /** The dead letters that a retry has left, as when their queue is full. */
  readonly stayed: number;
}

/** What the audit trail records of a client's `DeletionRequest` or `DeadLetterRequest`. */
export interface DeletionEvent {
  readonly action: 'delete' | 'remove-jobs' | DeadLetterRequest['action'];
  readonly user: string | null;
  readonly address: string | null;
  readonly subject: string;
  readonly host?: string;
  readonly result: 'done' | 'refused' | 'failed';
  readonly reason?: string;
  readonly messages?: number;
}

/**
 * What the programs need that manage a broker through their messaging connection, on any node. Names are canonical,
 * and the caller checks the permissions. The promises never reject, and each step of a generator fits into a turn.
 */
export interface ManagementSource {
  /** Includes all that the master had applied at the call. Null: no master has answered. */
  findScheduled(search: ScheduleSearch): Promise<AsyncIterable<readonly ScheduledMessage[]> | null>;
  /** Yields the existing queues or topics of all virtual hosts as changes, and then their changes, without end. */
  followNames(kind: 'queue' | 'topic'): AsyncIterable<NameChanges>;
  /** Deletes a queue or topic that has no consumers. An unknown name is not a failure. */
  deleteDestination(request: DeletionRequest): Promise<ManagementFailure | null>;
  /** An unknown id is not a failure. */
  changeDeadLetters(request: DeadLetterRequest): Promise<ChangedDeadLetters | ManagementFailure>;
  /** Records a request for which the user lacks the permission. */
  noteDenial(request: DeletionRequest | DeadLetterRequest, reason: string): void;
  /** Records the scheduler's command `REMOVEALL`. */
  noteJobRemoval(request: DeletionRequest): void;
}
