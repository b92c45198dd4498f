import type { ClientProtocol, DeadLetter, HolderDetails, QueueStatus, SettingsRevision } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';
import type { MapMessageEntry } from '@lockstep/openwire-server';

import type { DestinationRule } from '../settings/destination-policies.ts';
import type { SettingsLoss } from './settings-loss.ts';
import type { ExportBlock } from '../export/export-blocks.ts';
import type { ConnectionRates } from '../watch/session-traffic.ts';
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
    }
  /**
   * Returns dead letters to their original queues. With a `queue`, these are the dead letters that are in that queue or
   * came from it. With null, they are all dead letters of `host`, or of the default host if `host` is absent.
   */
  | { readonly type: 'retry'; readonly queue: string | null; readonly host?: string }
  | MessageRequest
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

/** Returns one dead letter to its original queue, or deletes one message. Earlier versions decline these types. */
export interface MessageRequest {
  readonly type: 'retry-message' | 'delete-message';
  readonly queue: string;
  readonly id: number;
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
  /** Number of messages that were certainly processed before the request ended. */
  readonly messages: number;
}

export type QueueAdminResult =
  /** `warning`: the request names a queue that the master did not know, it has left messages, or the count may be too low. */
  | {
      readonly done: true;
      readonly messages: number;
      readonly warning?: string;
      /** After a deletion: the queue still exists, and goes on collecting the messages of its topics. */
      readonly remains?: true;
    }
  | QueueAdminRefusal;

export interface ContentsQuery {
  readonly queue: string;
  /** Null: the present position of the log. */
  readonly through: number | null;
}

/** The response to `GET /api/v1/queues/{name}`. */
export interface QueueAdminView extends QueueStatus {
  /** Messages that no consumer holds. */
  readonly ready: number;
  /** The node that reports this view. */
  readonly by: NodeId;
  /** Whether the view comes from the master, which has confirmed that it still leads. Other nodes know no consumers. */
  readonly confirmed: boolean;
}

/** A message in its queue, as in `GET /api/v1/queues/{name}/messages`. */
export interface MessageView {
  readonly id: string;
  /**
   * `ready`: no consumer holds it. `held`: a consumer holds it. `settling`: its settlement is being committed.
   * `set-aside`: its record could not be read.
   */
  readonly state: HolderDetails['state'];
  /** When a delayed message is due. Absent: it is due. */
  readonly dueMs?: number;
  /** The headers with which it would be delivered. Of repeated headers only the first one counts. */
  readonly headers: Readonly<Record<string, string>>;
  readonly deadLetter: (DeadLetter & { readonly error?: string | undefined }) | null;
  readonly bodyBytes: number;
  /** The requested part of the body: text if it is UTF-8, otherwise base64. */
  readonly body?: string;
  readonly bodyBase64?: string;
  /** For a JMS map message whose whole content fits into the requested bytes. */
  readonly mapEntries?: readonly MapMessageEntry[];
  readonly truncated: boolean;
}

export interface MessagesPage {
  readonly queue: string;
  readonly messages: readonly MessageView[];
  /** `from` of the next page; null if there is none now. */
  readonly next: number | null;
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
}

/** The result of one step on the master. `next` is null if the request is complete. */
export type QueueAdminStep = (
  | {
      readonly done: true;
      readonly messages: number;
      readonly next: QueueAdminCursor | null;
      /** Number of dead letters that a retry has left, because their origin is not at this broker. */
      readonly withoutOrigin?: number;
    }
  | QueueAdminRefusal
) & { readonly unknownQueue?: UnknownQueue };

/** A name that may be misspelt, and the most similar name of an existing queue. */
export interface UnknownQueue {
  readonly name: string;
  readonly nearest: string | null;
}

/** What a connection does. A node of an earlier version reports none of this. */
export interface ConnectionActivity extends Partial<ClientProtocol>, Partial<ConnectionRates> {
  /** The `client-id` of its CONNECT; absent: none. */
  readonly clientId?: string;
  /** Time since the client connected. */
  readonly ageMs?: number;
}

/** A client's connection to a node. */
export interface ConnectionView extends ConnectionActivity {
  /** The session id from CONNECTED. */
  readonly id: string;
  readonly node: NodeId;
  /** Address of the client, `host:port`. */
  readonly client: string;
  readonly user: string | null;
  /** Its virtual host; absent: the default one. */
  readonly host?: string;
  /** The first `groupsMax` groups of the user. A node of an earlier version reports none. */
  readonly groups?: readonly string[];
  /** Number of further groups; absent: none. */
  readonly moreGroups?: number;
  readonly subscriptions: number;
  /** Messages delivered to the client and not settled. */
  readonly unsettled: number;
  /** Bytes written for the client and not received by it. */
  readonly unsentBytes: number;
}

/** A subscription of a client. */
export interface SubscriptionView {
  readonly destination: string;
  /** Id of the session. */
  readonly connection: string;
  /** The session's number of the subscription. */
  readonly subscription: number;
  readonly node: NodeId;
  readonly client: string;
  readonly unsettled: number;
  /** For the reader of a stream: where it continues. `waitingMessages` is its lag. */
  readonly offset?: number;
  /** Only for topics: messages beyond the prefetch limit, and messages dropped because too many waited. */
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly droppedMessages: number;
}

export interface TopicView {
  /** Messages per second from and to clients, over the last five seconds. Absent in the lists of single nodes. */
  readonly inPerSecond?: number;
  readonly outPerSecond?: number;
  readonly name: string;
  readonly consumers: number;
  /** The queues and durable subscriptions that collect its messages; absent: none. */
  readonly queues?: number;
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  readonly droppedMessages: number;
}

/** Closes a connection, if the node has it. */
export interface CloseRequest {
  /** Id of the session. */
  readonly close: string;
  /** Also drops the cached logins of this user, or with null of all users. Earlier versions ignore it. */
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

/** An item of `GET /api/v1/clocks`. */
export interface ClockView {
  readonly node: NodeId;
  /** Whether the node is the master, whose time is the broker's. The other nodes follow it. */
  readonly isMaster: boolean;
  /**
   * The wall clock of the node's machine and the broker's time as the node knows it, in milliseconds since the epoch.
   */
  readonly clockMs: number;
  readonly brokerMs: number;
  /** The version of the time zone data of the node's Node.js, such as `2025c`. Absent in the answers of older nodes. */
  readonly timeZoneData?: string;
}

export interface ClockRequest {
  /** Set the time even if messages expire because of it. */
  readonly force: boolean;
}

export type ClockOutcome =
  /** Milliseconds by which the broker's time has moved forwards; negative: backwards. */
  | { readonly done: true; readonly byMs: number }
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
  | { readonly done: true; readonly messages: number }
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

/** An unfinished XA branch, as an item of `GET /api/v1/xa`. */
export interface XaBranchView {
  readonly id: string;
  readonly xid: string;
  readonly user: string | null;
  readonly clientId: string | null;
  /** The last two: an operator has decided it, and its manager has not learnt that yet. */
  readonly state: 'prepared' | 'revived' | 'committed' | 'rolled-back';
  readonly preparedMs: number;
  readonly received: readonly { readonly destination: string; readonly messages: number }[];
  readonly sent: XaBranchView['received'];
}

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

/** A revision with the virtual hosts that it adds and removes. Removed hosts need the feature `removingHosts`. */
export interface NewRevision extends SettingsRevision {
  readonly addedHosts?: readonly string[];
  readonly removedHosts?: readonly string[];
  /** The master refuses the revision if one of `removedHosts` has messages. */
  readonly keepsMessages?: boolean;
  /** The master refuses the revision if it would remove more messages. Versions before 0.11 ignore this field. */
  readonly acceptedLoss?: SettingsLoss;
}
