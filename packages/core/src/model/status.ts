import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { DeadLetter } from './effects.ts';
import type { RecentFailures } from '../state/queues/delivery-failures.ts';
import type { TrafficRates } from '../state/queues/queue-traffic.ts';
import type { QueueAccount } from './queue-account.ts';

/** A delivery fails with a NACK that neither releases nor postpones it, with a timeout, or with a lost connection. */
export interface QueueFailures {
  /** The failures that this process has seen as the master. Absent: none. */
  readonly failedDeliveries?: number;
  /** Only the master knows them. Absent: there are none. */
  readonly recentFailures?: RecentFailures;
}

/** Summary of a queue. Only the master knows consumers and their messages; other nodes report 0. */
export interface QueueStatus extends TrafficRates, QueueFailures {
  readonly name: string;
  /** Live messages: waiting, or delivered and not acknowledged. */
  readonly depth: number;
  /** Size of their header blocks and bodies. */
  readonly bytes: number;
  readonly consumers: number;
  /** Delivered and not acknowledged. */
  readonly unsettled: number;
  /** Messages that are not due yet; every node knows them. Absent: there are none. */
  readonly delayed?: number;
  /** An operator has paused the delivery of its messages. */
  readonly paused: boolean;
  /** The topic name or pattern to which the queue is bound; null: none. */
  readonly topic: string | null;
  /** The user who owns the durable subscription. Absent: no user does. */
  readonly owner?: string;
  /** The messages that have entered and left it; null until the counting has begun. */
  readonly account?: QueueAccount | null;
  /** Present if the queue is a stream. */
  readonly stream?: StreamStatus;
  /** Approximate time since its oldest message was sent. Absent: it has none, or it is from below feature level 6. */
  readonly oldestAgeMs?: number;
}

export interface StreamStatus extends Partial<StreamReading> {
  /** The offsets of the oldest and the newest message; null: it has none. */
  readonly firstOffset: number | null;
  readonly lastOffset: number | null;
  /** The approximate time of the oldest message, milliseconds since the epoch; null: it has none. */
  readonly oldestMs: number | null;
  /** The limits in force: messages, milliseconds and bytes; 0: none. */
  readonly retain: number;
  readonly retainForMs: number;
  readonly retainBytes: number;
}

/** The readers of a stream. Each node knows only its own. */
export interface StreamReading {
  readonly readers: number;
  /** Messages of the stream that the slowest reader has not got. */
  readonly lag: number;
}

/** The oldest message of a queue. */
export interface OldestMessage {
  readonly position: number;
  /** See `QueueStatus.oldestAgeMs`; null: unknown. */
  readonly ageMs: number | null;
}

/** Number and total size of messages, in bytes. */
export interface MessageTotals {
  readonly messages: number;
  readonly bytes: number;
}

/** Limits of a destination for its senders. */
export interface DestinationSendStatus {
  /** True if a SEND has to wait for room. Otherwise producers are slowed down or informed that room is scarce. */
  readonly isFull: boolean;
  /** Text for people. */
  readonly reason: string;
}

/** Summary of a topic's subscriptions. */
export interface TopicStatus {
  readonly name: string;
  readonly consumers: number;
  /** Messages that wait because the subscriptions' windows are full. */
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  /**
   * Messages dropped because the backlog was too large (`DestinationPolicy.slowSubscriber`), during the current
   * subscriptions.
   */
  readonly droppedMessages: number;
}

/**
 * Messages of a queue in flight to another broker. No consumer receives them until that broker has stored or returned
 * them.
 */
export interface BoundMessageDetails {
  readonly link: string;
  /** The broker at the other end of the link. */
  readonly broker: string;
  readonly messages: number;
  readonly bytes: number;
}

/** A prepared branch, with the messages of one queue that it has acknowledged. */
export interface HoldingBranch {
  readonly id: number;
  readonly preparedMs: number;
  readonly positions: readonly number[];
}

/** Details of a queue that explain why its messages move or do not. */
export interface QueueDetails extends TrafficRates, QueueFailures {
  readonly name: string;
  readonly depth: number;
  /** See `QueueStatus.delayed`. */
  readonly delayed?: number;
  /** Those of its messages that are bound to links. */
  readonly bound: readonly BoundMessageDetails[];
  /** The prepared branches that have acknowledged some of its messages, oldest first; absent: none. */
  readonly branches?: readonly HoldingBranch[];
  /** The messages that prepared branches will add to it; absent: none. */
  readonly preparedSends?: number;
  readonly bytes: number;
  /** True if this replica knows the queue: it has messages, or has had some since the process began. */
  readonly known: boolean;
  /** An operator has paused the delivery of its messages. */
  readonly paused: boolean;
  /** The topic name or pattern to which the queue is bound; null: none. */
  readonly topic: string | null;
  /** The messages that have entered and left it; null until the counting has begun. */
  readonly account?: QueueAccount | null;
  /** Present if the queue is a stream. */
  readonly stream?: StreamStatus;
  /** Approximate time since its oldest message was sent. Absent: it has none, or it is from below feature level 6. */
  readonly oldestAgeMs?: number;
  /** Null on a replica that is not the master. */
  readonly dispatch: DispatchDetails | null;
}

export interface DescribedDeadLetter extends DeadLetter {
  /**
   * Why `retry` does not return it; absent: it does. `gone`: its queue has ended or is not bound here. `remote`: its
   * queue belongs to `broker`. `unknown`: it has come over a link that named only the topic of its subscription.
   */
  readonly obstacle?: 'gone' | 'remote' | 'unknown';
  readonly broker?: string;
}

/** The reasons why messages of a queue are dead letters, for those that were examined. */
export interface DeadLetterCounts {
  readonly looked: { readonly messages: number; readonly isAll: boolean };
  /** Most frequent reason first. */
  readonly counts: readonly (DescribedDeadLetter & {
    readonly messages: number;
    /** Those of them for which a lost connection has counted a delivery. */
    readonly afterLostConnections: number;
  })[];
}

/** A policy that allows no delivery at present. `forMs`: the rest of the period. */
export type ReachedDeliveryLimit =
  | { readonly policy: 'maxUnacknowledged'; readonly limit: number }
  | { readonly policy: 'rateLimit'; readonly limit: number; readonly periodMs: number; readonly forMs: number };

/** Details of a queue that only the master knows. Times are by its wall clock, in milliseconds since the epoch. */
export interface DispatchDetails {
  /** Start of the mastership. The master knows nothing from before. */
  readonly sinceMs: number;
  /** Expired messages that this node has removed from the queue. */
  readonly expired: number;
  /**
   * The queue's messages would move on to the subscriptions that have its name as `x-queue-name`, but the permissions
   * forbid that.
   */
  readonly isBarredFromNamed?: true;
  /** Messages that are not delivered. */
  readonly ready: number;
  /** The part of `ready` whose delivery time has not come, and when the first of these messages is due. */
  readonly delayed: number;
  readonly nextDueMs: number | null;
  /** With `strictGroupOrder`: the groups in which messages wait for an earlier one. Absent: there are none. */
  readonly blockedGroups?: number;
  readonly reachedLimit?: ReachedDeliveryLimit;
  /** Messages whose settlement is in flight through the log. */
  readonly settling: number;
  /** Messages that can't be read. They are tried again later. */
  readonly setAside: number;
  /** Nodes that may hold messages of the queue but have not attached. Until then the queue waits. */
  readonly awaited: readonly string[];
  /**
   * The queue holds back only the messages that the awaited nodes may hold, and messages with a group. It delivers the
   * others.
   */
  readonly deliversEarly?: true;
  readonly consumers: readonly ConsumerDetails[];
}

/** A consumer of a queue, as known to the master. */
export interface ConsumerDetails {
  readonly node: string;
  /** The node's number of the consumer. */
  readonly consumer: number;
  /**
   * `joining`: the log does not yet contain what it needs, such as its binding. `leaving`: it receives nothing and
   * waits for its last settlements. `standby`: another consumer is exclusive. `away`: its node is not attached.
   */
  readonly state: 'served' | 'standby' | 'joining' | 'leaving' | 'away';
  /** True if it is the exclusive consumer. */
  readonly exclusive: boolean;
  /** Its unacknowledged messages, except those with settlements in flight. */
  readonly messages: number;
  readonly bytes: number;
  /** Its prefetch limits. At least one message is always delivered. */
  readonly messagesMax: number;
  readonly bytesMax: number;
  readonly isFull: boolean;
  /** It gets a message only when it pulls one. `isFull` then means that no pull waits. */
  readonly pulls?: boolean;
  /** The position of a job that is suspected of crashing its worker. The subscription gets no further job meanwhile. */
  readonly runsAlone?: number;
  /**
   * Approximate delivery time of the message that it has held longest, not before the mastership began. Null: it holds
   * none.
   */
  readonly longestSinceMs: number | null;
  /** The number of that delivery in this mastership; 0: it holds none. */
  readonly oldestDelivery?: number;
  /** The time of its last settlement; absent: there was none in this mastership. */
  readonly settledAtMs?: number;
  /** Empty: it has none. */
  readonly selector: string;
  /** True if it has examined all messages that are due, and its selector matches none. */
  readonly selectsNone: boolean;
  /** Undelivered messages that wait for this consumer alone, because it has their groups. */
  readonly reserved: number;
}

/** The holder of a message. */
export interface HolderDetails {
  readonly state: 'ready' | 'held' | 'settling' | 'set-aside' | 'bound';
  /**
   * The consumer that holds or settles the message, if known. For a ready message: the consumer that has its group;
   * null: any consumer can receive it.
   */
  readonly consumer: ConsumerDetails | null;
  /** With `strictGroupOrder`: the position of the message of its group that must leave the queue first. */
  readonly waitsFor?: number;
  /** Last delivery time, as approximate as `longestSinceMs`; null: this master has not delivered it. */
  readonly sinceMs: number | null;
}

/** Details of a live message that explain why it does not move. */
export interface MessageDetails {
  readonly position: LogPosition;
  readonly destination: string;
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** Number of counted deliveries. */
  readonly count: number;
  /** How many of them have ended with a lost connection. */
  readonly lostConnections: number;
  readonly deadLetter: DescribedDeadLetter | null;
  /** The prepared branch that has acknowledged it; absent: none. */
  readonly branch?: HoldingBranch;
  /** The message must not be delivered before this time; 0: no restriction. */
  readonly notBeforeMs: number;
  /** Its group (`MessageAttributes.group`), if its record is in memory; null: none or unknown. */
  readonly group: string | null;
  /** Null on a replica that is not the master. */
  readonly holder: HolderDetails | null;
  /** The link on which the message is in flight to another broker; null: none. */
  readonly bound: Pick<BoundMessageDetails, 'link' | 'broker'> | null;
}

/** A subscription of one of this node's sessions. */
export interface SubscriptionDetails {
  readonly session: SessionId;
  /** The subscribed name or pattern. */
  readonly destination: string;
  /** The session's number of the subscription. */
  readonly subscription: number;
  /** Queues: the node's number of the consumer. Topics: null. */
  readonly consumer: number | null;
  /** Delivered to the client and not settled. */
  readonly unsettled: number;
  /** Readers of streams: the offset from which they continue. */
  readonly offset?: number;
  /** Topics: messages that wait because the window is full. Readers of streams: stored messages that they have not got. */
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  /**
   * Topics: messages dropped because the backlog was too large (`DestinationPolicy.slowSubscriber`), since the
   * subscription began.
   */
  readonly droppedMessages: number;
}

/** A subscriber of topics or a reader of streams. */
export interface SubscriberDetails extends SubscriptionDetails {
  /** Rises with each message that it gets. */
  readonly progress: number;
}

/** A queue with the numbers of messages that this process has added to it and removed from it. */
export interface QueueCounters extends Pick<QueueStatus, 'depth' | 'delayed' | 'consumers'> {
  readonly isStream: boolean;
  readonly isPaused?: true;
  readonly added: number;
  readonly removed: number;
  /** The parts of `removed` that went to another queue, and that were destroyed. */
  readonly moved: number;
  readonly destroyed: number;
}

/** The queues for one periodic task of the master. Those that do not change cost it no time. */
export interface QueueFeed {
  /** False: the mastership has ended, and the feed with it. */
  isOpen(): boolean;
  /**
   * Yields all queues the first time, also empty ones, and then those that have changed since the last call. Undefined: the
   * queue is gone. A long queue with delayed messages counts as changed, because they become due without an event. The
   * caller can pause between the queues.
   */
  read(): Iterable<readonly [name: string, counters: QueueCounters | undefined]>;
}
