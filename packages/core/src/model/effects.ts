import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { MessageAttributes } from './attributes.ts';
import type { DestinationPolicy } from './destination-policy.ts';
import type { EmptyReason } from './pulls.ts';
import type { Refusal } from './requests.ts';
import type { KeyResult, StoredKey } from './message-key.ts';

/** The reason why a message is a dead letter, and the queue from which it came. */
export interface DeadLetter {
  /** It can end with the consumer's error: see `splitDeadLetterReason`. */
  readonly reason: string;
  readonly originalDestination: string;
  /** Only in a delivery: a consumer may have had the message since it became a dead letter. */
  readonly isRedelivered?: true;
}

/** A message on its way to a consumer. Receivers must not change its bytes. */
export interface Message {
  /** Its log position, which is also its id; 0 for a topic message that is not stored. */
  readonly position: LogPosition | 0;
  /** The id of a message without a log position, `v<epoch>-<number>`; else null. */
  readonly volatileId: string | null;
  /** The destination to which it was sent; for a dead letter the queue that contains it. */
  readonly destination: string;
  /** The queue that contains it; absent: it is not in the log, or goes to a topic's plain subscribers. */
  readonly queue?: string;
  /** When the master accepted the message, wall clock, milliseconds since the epoch. */
  readonly timestampMs: number;
  readonly envelope: number;
  readonly headerBlock: Uint8Array;
  readonly body: Uint8Array;
  /** The sender's requests, with an expiry time in place of `ttlMs`. */
  readonly attributes: MessageAttributes | null;
  /** Set for dead letters only. */
  readonly deadLetter: DeadLetter | null;
  /** The topic to which a message in a virtual topic's queue was sent; null or absent: it is `destination`. */
  readonly topic?: string | null;
  /** Position of the schedule that has sent the message; 0 or absent: a client has sent it. */
  readonly schedulePosition?: number;
  /**
   * True if another broker may have sent this topic message before, because a repair of that broker's log has lost the
   * message's number.
   */
  readonly isRepeated?: boolean;
}

/** A stored message as the state knows it. The rest is in the record at `position`. */
export interface MessageReference {
  readonly position: LogPosition;
  /** The queue that contains it. */
  readonly destination: string;
  readonly deadLetter: DeadLetter | null;
  /** Absent: the message has no key in this queue, whatever its record says. */
  readonly key?: StoredKey | undefined;
}

/**
 * Instructions from the broker to the protocol side, as plain data. The bytes of a delivered message stay valid as long
 * as they are referenced.
 */
export type Effect =
  | {
      readonly type: 'reply';
      readonly session: SessionId;
      readonly token: number;
      readonly refusal: Refusal | null;
      /** For a reader of a stream: its first offset, whether messages from there on were removed, and `StreamOffsets.origin`. */
      readonly start?: { readonly offset: number; readonly isGap: boolean; readonly origin: string };
      /** For a request with a key. */
      readonly key?: KeyResult;
    }
  | {
      readonly type: 'deliver';
      readonly session: SessionId;
      readonly subscription: number;
      /**
       * Identifies this delivery in settlements. Tags increase within a subscription, except for redelivered messages.
       * For queues the tag is the position.
       */
      readonly tag: number;
      readonly message: Message;
      /** True if the message may have been delivered before. */
      readonly redelivered: boolean;
      /** Number of this delivery: the counted deliveries before it plus one. */
      readonly deliveryCount: number;
      /** When the message expires in its queue; 0: never. Absent: its attributes tell. */
      readonly expiresAtMs?: number;
      /** True only for a worker: the message leaves its queue if this delivery fails. */
      readonly isLast?: boolean | undefined;
      /** Only for a worker: the acknowledgement timeout that applies to this delivery; 0: none. */
      readonly ackTimeoutMs?: number | undefined;
      /** True: the subscription may have missed messages before this one. Always present for a reader of a stream. */
      readonly isGap?: boolean;
      /** Present for a reader of a stream, which gets it as the message's id. */
      readonly offset?: number;
    }
  /** The subscription has browsed all messages that were present (`SubscriptionOptions.browser`). */
  | {
      readonly type: 'browsed';
      readonly session: SessionId;
      readonly subscription: number;
      readonly destination: string;
    }
  /** Answers a pull for which there is no message. `reason` null: none waits that the subscription could get. */
  | {
      readonly type: 'pulledNothing';
      readonly session: SessionId;
      readonly subscription: number;
      readonly reason: EmptyReason | null;
    }
  /** The subscription has lost these deliveries by its acknowledgement timeout, or with its node's lease. */
  | {
      readonly type: 'revoked';
      /** Absent: a timeout. */
      readonly cause?: 'lease';
      readonly session: SessionId;
      readonly subscription: number;
      readonly tags: readonly number[];
    }
  /**
   * Another session requests this one's client-id. If the client is still connected, the session replies with `confirmClient`.
   */
  | { readonly type: 'contested'; readonly session: SessionId }
  /** A named temporary destination, given by its chosen name without a host, was created or deleted. */
  | {
      readonly type: 'temporaryChanged';
      readonly session: SessionId;
      readonly chosen: string;
      readonly exists: boolean;
    }
  /**
   * This node has applied all declarations for which any client had a receipt at the session's `catchUp`, and those
   * that the session itself had requested by then.
   */
  | { readonly type: 'caughtUp'; readonly session: SessionId }
  /** The status or the parts of a branch in which the session has worked may have changed: see `BranchReader`. */
  | { readonly type: 'branchChanged'; readonly session: SessionId; readonly xid: string }
  /**
   * The broker has ended the session and forgotten it: report the reason to the client and close the connection.
   * Requests in flight are ignored, and `endSession` may be omitted.
   */
  | {
      readonly type: 'closeSession';
      readonly session: SessionId;
      readonly code: 'slow-consumer' | 'missed-messages' | 'lost-turn' | 'refused';
      readonly message: string;
    };

/**
 * Delivers a stored message. The receiver reads the record and calls `Edge.confirmDelivery`. If that returns true, it
 * replaces this effect with a `deliver` (`toDelivery`) at the same place among the session's effects. If the record
 * can't be read, it calls `Edge.handleUndeliverable` instead.
 */
export interface StoredDelivery extends MessageReference {
  readonly type: 'deliverStored';
  readonly session: SessionId;
  readonly subscription: number;
  /** Tag of the resulting `deliver`. */
  readonly tag: number;
  /**
   * Number of the consumer on this node, and of the attachment that brought the delivery. `Edge.confirmDelivery` checks
   * both.
   */
  readonly consumer: number;
  readonly attachment: number;
  /** See `QueueSubscription.revocations`. Absent: it is a local copy. */
  readonly revocations?: number;
  /** The message belongs to a message group. Absent: it is a local copy. */
  readonly hasGroup?: boolean;
  /** Header block and body together, in bytes. */
  readonly size: number;
  /** The queue orders its messages by priority. */
  readonly priority: number;
  /** The message must not be delivered after this time; 0: it never expires. */
  readonly expiresAtMs: number;
  readonly redelivered: boolean;
  readonly deliveryCount: number;
  /** See `deliver`. Absent: it is a local copy. */
  readonly isLast?: boolean;
  readonly ackTimeoutMs?: number;
  /** See `deliver`. `Edge.confirmDelivery` sets both. */
  isGap?: boolean | undefined;
  offset?: number | undefined;
}

/**
 * The outcome of the session's requests is unknown. Close its connection without an ERROR frame. As with
 * `closeSession`, the broker has forgotten the session.
 */
export interface AbandonSession {
  readonly type: 'abandonSession';
  readonly session: SessionId;
  /** For the node's log. */
  readonly reason: string;
}

/**
 * For the caller: the backlog of a topic subscriber is too large. Either its session is closed (`closeSession` follows)
 * or messages are dropped. Drops are reported the first time and at each doubling of their number.
 */
export interface SlowSubscriber {
  readonly type: 'slowSubscriber';
  readonly session: SessionId;
  readonly subscription: number;
  /** The destination to which it has subscribed. */
  readonly destination: string;
  readonly whenSlow: DestinationPolicy['slowSubscriber'];
  /** Size of the backlog before any message was dropped. */
  readonly waitingBytes: number;
  /** Number of messages dropped since the subscription began. */
  readonly droppedMessages: number;
}

/** Everything that `Broker` returns; sessions receive the `Effect`s. */
export type BrokerEffect = Effect | StoredDelivery | AbandonSession | SlowSubscriber;
