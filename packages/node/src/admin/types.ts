import type { ClockDone, QueueAdminDone, QueueView, SettingsLoss } from '@lockstep/api';
import type { ImportExcess, MoveExcess, SettingsRevision } from '@lockstep/core';

import type { DestinationRule } from '../settings/destination-policies.ts';
import type { ExportBlock } from '../export/export-blocks.ts';
import type { OperatorAction } from '@lockstep/core';

/** The loss that an operator has seen in a preview (`QueueContents`), and has accepted. */
export interface ConfirmedLoss {
  /** Messages that have entered the queue after this position of the log are not part of it. */
  readonly through: number;
  readonly messages: number;
}

/** An operator's request that changes queues. Names are canonical: `/queue/NAME`. */
export type QueueAdminRequest =
  /** Drops all messages that no consumer holds, or only the `confirmed` ones. */
  | { readonly type: 'purge'; readonly queue: string; readonly confirmed?: ConfirmedLoss }
  /** Moves the first `count` messages (null: all) that match the selector and that no consumer holds. */
  | {
      readonly type: 'move';
      readonly queue: string;
      readonly to: string;
      readonly selector: string | null;
      readonly count: number | null;
      readonly ignoreLimits?: boolean;
    }
  /**
   * Returns dead letters to their original queues. With a `queue`, these are the dead letters that are in that queue or
   * came from it. With null, they are all dead letters of `host`, or of the default host if `host` is absent. With
   * `cameFrom`, they are only those that are in `queue` and came from that other queue.
   */
  | {
      readonly type: 'retry';
      readonly queue: string | null;
      readonly host?: string;
      readonly cameFrom?: string;
      readonly ignoreLimits?: boolean;
    }
  | (MessageRequest & { readonly type: 'retry-message' })
  | (MessageRequest & { readonly type: 'delete-message' })
  | { readonly type: 'pause' | 'resume'; readonly queue: string }
  /**
   * Deletes the queue with all its messages. `forced`: even if it has consumers. `ofRemovedHost`: refuse the deletion
   * if the queue's virtual host exists. `confirmed`: refuse it if the queue has other messages.
   */
  | {
      readonly type: 'delete';
      readonly queue: string;
      readonly forced: boolean;
      readonly ofRemovedHost?: boolean;
      readonly confirmed?: ConfirmedLoss;
    };

/** Returns one dead letter to its original queue, or deletes one message. */
export interface MessageRequest {
  readonly type: 'retry-message' | 'delete-message';
  readonly queue: string;
  readonly id: number;
  /** The message must be a dead letter from this queue. */
  readonly cameFrom?: string;
  readonly ignoreLimits?: boolean;
}

/** A request that moves messages. It leaves those for which their target has no room, unless it has `ignoreLimits`. */
export type MoveRequest = Extract<QueueAdminRequest, { readonly type: 'move' | 'retry' | 'retry-message' }>;

/** The messages of a `MoveRequest` that have not fitted into their targets so far: see `MoveTally`. */
export interface SavedTally {
  readonly messages: number;
  /** The first of those targets. */
  readonly queues: readonly MoveExcess[];
}

export interface QueueAdminRefusal {
  readonly done: false;
  /**
   * `outdated`: the request would destroy more than its `ConfirmedLoss`. `unknown`: the request may have been carried
   * out, not at all or in part.
   */
  readonly why: 'refused' | 'not-found' | 'busy' | 'outdated' | 'no-leader' | 'unknown';
  /** For operators. */
  readonly reason: string;
  /** With `busy`: the message does not fit into its queue. */
  readonly isFull?: true;
  /** Number of messages that were certainly processed before the request ended. */
  readonly messages: number;
}

export type QueueAdminResult = QueueAdminDone | QueueAdminRefusal;

/** A queue without its policy, which the admin server adds. */
export type QueueAdminView = Omit<QueueView, 'policy'>;

export interface ContentsQuery {
  readonly queue: string;
  /** Null: the present position of the log. */
  readonly through: number | null;
}

export interface PageQuery {
  readonly queue: string;
  /** The first message id; messages are listed in the order in which they were sent. */
  readonly from: number;
  /** For a stream: a time in seconds since the epoch. The page begins with the messages from about this time. */
  readonly since?: number | undefined;
  readonly limit: number;
  /** Bytes to return of each body. */
  readonly bodyBytes: number;
}

/** The position at which a step of a request ended. */
export interface QueueAdminCursor {
  readonly queue: string;
  readonly from: number;
  /** Messages after this position are not affected. */
  readonly through: number;
  /** Number of messages that may still be processed; null: any number. */
  readonly left: number | null;
  readonly tally?: SavedTally;
}

/** The result of one step on the master. `next` is null if the request is complete. */
export type QueueAdminStep = (
  | {
      readonly done: true;
      readonly messages: number;
      readonly next: QueueAdminCursor | null;
      /** Number of dead letters that a retry has left, because their origin is not at this broker. */
      readonly withoutOrigin?: number;
      /** In the last step: the tally of the whole request. */
      readonly tally?: SavedTally;
    }
  | QueueAdminRefusal
) & { readonly unknownQueue?: UnknownQueue };

/** A name that may be misspelt, and the most similar name of an existing queue. */
export interface UnknownQueue {
  readonly name: string;
  readonly nearest: string | null;
}

/** Closes a connection, if the node has it. */
export interface CloseRequest {
  /** Id of the session. */
  readonly close: string;
  /** Also drops the cached logins of this user, or with null of all users. */
  readonly forget?: string | null;
}

/** What a backup contains. By default, that is all messages. */
export interface BackupContent {
  /** Also the saved state. */
  readonly state?: boolean | undefined;
  /** Only the messages of this queue, and no saved state. */
  readonly queue?: string | undefined;
}

/** Asks the node that makes a backup for a page. The same page may be requested again. */
export interface BackupPageRequest extends BackupContent {
  readonly id: string;
  /** The backup begins when the node has applied the log up to this position. */
  readonly applied: number;
  readonly page: number;
}

export interface BackupPage {
  /** Null after the last page. */
  readonly block: ExportBlock | null;
  /** Why the copy can't continue. */
  readonly failed?: string;
}

export interface ClockRequest {
  /** Set the time even if messages expire because of it. */
  readonly force: boolean;
}

export type ClockOutcome =
  | ClockDone
  | { readonly done: false; readonly why: 'refused' | 'busy' | 'no-leader'; readonly reason: string };

/** Complete lines of an export. */
export interface ImportBlock {
  /** Id of the import, chosen by the client. */
  readonly id: string;
  /**
   * Blocks are numbered from 0. After a fail-over, a block can arrive a second time, at the new master. The first block
   * is never the last, because the new master would take it for a new import, and import its messages twice.
   */
  readonly number: number;
  readonly text: string;
  /** Whether this is the last block, which makes the messages visible. */
  readonly last: boolean;
  /** In the first block of a reconciliation: its `ReconciliationOrder` as JSON. */
  readonly reconciliation?: string | undefined;
}

export type ImportOutcome =
  /** `messages`: number of messages received so far. */
  | { readonly done: true; readonly messages: number; readonly limits?: readonly ImportExcess[] }
  /**
   * `unknown`: either all messages were imported or none. All other reasons: none. `interrupted`: the client can start
   * again.
   */
  | {
      readonly done: false;
      readonly why: 'refused' | 'busy' | 'interrupted' | 'no-leader' | 'unknown';
      readonly reason: string;
    };

export type ScheduleOutcome =
  | { readonly done: true }
  | { readonly done: false; readonly why: 'not-found' | 'busy' | 'no-leader'; readonly reason: string };

export interface BranchDecision {
  readonly id: string;
  readonly action: OperatorAction;
}

export type BranchOutcome = { readonly done: true } | Omit<QueueAdminRefusal, 'messages'>;

export interface QueueStepRequest {
  readonly order: QueueAdminRequest;
  /** Null for the first step. */
  readonly cursor: QueueAdminCursor | null;
}

/** The rules of the policies that are in force, and those that would replace them. */
export type RulesChange = readonly [before: readonly DestinationRule[], after: readonly DestinationRule[]];

/** A revision without its document. */
export type SettingsChange = Omit<SettingsRevision, 'document'>;

/** A revision with the virtual hosts that it adds and removes. */
export interface NewRevision extends SettingsRevision {
  readonly addedHosts?: readonly string[];
  readonly removedHosts?: readonly string[];
  /** The master refuses the revision if one of `removedHosts` has messages. */
  readonly keepsMessages?: boolean;
  /** The master refuses the revision if it would remove more messages. */
  readonly acceptedLoss?: SettingsLoss;
}
