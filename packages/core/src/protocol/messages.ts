import type { LogPosition } from '@lockstep/kernel';
import type { AdvisoryEvent } from '../model/advisories.ts';
import type { ConsumerAttributes } from '../model/consumer-attributes.ts';
import type { EmptyReason } from '../model/pulls.ts';
import type { NackAction, NewMessage, Refusal } from '../model/requests.ts';
import type { RequestedDeclaration } from '../model/declarations.ts';
import type { BranchOrder } from '../model/branches.ts';

/**
 * The messages between a master and the nodes that serve clients: plain data, in order in each direction. The receiver
 * may read a message's bytes only until the call that receives it returns.
 */

/** Identifies a consumer of a node. The node chooses the number and never reuses it while its process runs. */
export type ConsumerKey = number;

/** Identifies a session of a node. The node chooses the number and never reuses it while its process runs. */
export type SessionKey = number;

/**
 * One consumer's settlements with one outcome. `return`: the client is gone or has unsubscribed after the message was
 * written to it; the delivery is not counted.
 *
 * `lost`: like `requeue`, because the client's connection broke. `cancel`: the
 * messages were sent with a delay, are not due yet, and are removed; the group has no consumer.
 */
export interface SettlementGroup {
  readonly consumer: ConsumerKey;
  readonly destination: string;
  readonly outcome: 'ack' | 'auto-ack' | NackAction | 'return' | 'lost' | 'cancel';
  /** The delay in milliseconds; only for `delay`. */
  readonly delayMs?: number | undefined;
  /** See `Settlement.error`. */
  readonly error?: string | undefined;
  readonly positions: readonly number[];
}

/** A request to consume from a queue. */
export interface ConsumerRequest {
  readonly consumer: ConsumerKey;
  readonly destination: string;
  readonly prefetchMessages: number;
  readonly prefetchBytes: number;
  /** Consumers of a node with the same number share one prefetch window; 0: the consumer has its own. */
  readonly window: number;
  /** Null: the default attributes, which is the usual case. */
  readonly attributes: ConsumerAttributes | null;
  /**
   * What the log must hold before the consumer is served; null: nothing, which is the usual case. `destination` is its
   * `declarationKey`.
   */
  readonly declaration: RequestedDeclaration | null;
  /** Only for the claim of a client-id: the client's login, or null if it has not logged in. */
  readonly login?: string | null;
  /**
   * How the client works through its messages. A session key: it handles one message at a time, across all consumers of
   * that session. `worker`: it handles several at the same time (`lockstep-worker`). Absent: with `ack:auto`.
   */
  readonly client?: SessionKey | 'worker' | undefined;
  /**
   * The node's number of a pulling subscription. Its consumers get a message only for a `grant`, whatever their windows.
   */
  readonly pull?: number | undefined;
}

/**
 * A consumer with its unacknowledged messages. They include every message that was written to its client and is
 * unsettled in the node's applied state, also if a settlement is in flight. A consumer that only waits for its last
 * settlements has no `prefetchMessages`; its `unsubscribe`, `drain` or `drainWorker` follows.
 */
export interface AttachedConsumer extends ConsumerRequest {
  readonly held: readonly number[];
}

/** The number of a node's subscribers to a topic or to a pattern of queues. */
export interface TopicInterest {
  readonly topic: string;
  readonly consumers: number;
  /**
   * The selectors of a pattern's subscribers, if every subscriber has a selector.
   */
  readonly selectors?: readonly string[];
}

/** A message in its node's own series. Its id is `v<epoch>-<number>`, unless it is stored. */
export interface PublishedMessage {
  readonly number: number;
  /** Position of its record; 0: none is known. */
  readonly stored: number;
  readonly destination: string;
  /** Wall clock of the node that received it, milliseconds since the epoch. */
  readonly timestampMs: number;
  readonly message: NewMessage;
}

/** A message for all subscribers of the receiving node. */
export interface Publication extends PublishedMessage {
  readonly type: 'publish';
  /** Identifies the sequence of the node that received the message. */
  readonly epoch: number;
}

/**
 * Messages from a node to the master. Numbers are those of the node's proposal sequence: one for each command, without
 * gaps. `lastCompleted`: the node knows the outcome of every command up to this number. If a command up to this number
 * was refused, the node sends no further messages of that command's session.
 */
export type NodeMessage =
  /** Requests a proposal sequence: the node has none, or the master has sent `stale`. */
  | { readonly type: 'open'; readonly run: string }
  /** `attachedAt`: the value of `applied` in the last `attached` that the node received; 0: none. */
  | {
      readonly type: 'attach';
      readonly epoch: number;
      readonly attachedAt: number;
      readonly consumers: readonly AttachedConsumer[];
      readonly topics: readonly TopicInterest[];
    }
  /** Complete `sequenced` commands with consecutive numbers from `number`. `sessions`: the session of each command. */
  | {
      readonly type: 'propose';
      readonly number: number;
      readonly lastCompleted: number;
      readonly commands: readonly Uint8Array[];
      readonly sessions: readonly SessionKey[];
    }
  /** Uses one number, whatever the result for each position. `canWait`: no client waits for the result. */
  | {
      readonly type: 'settle';
      readonly number: number;
      readonly groups: readonly SettlementGroup[];
      readonly canWait: boolean;
    }
  /** A transaction: its parts use the numbers from `number`, and its end uses the next one. */
  | {
      readonly type: 'commit';
      readonly number: number;
      readonly session: SessionKey;
      /** As in `publish`. */
      readonly sender: string;
      readonly lastCompleted: number;
      readonly commands: readonly Uint8Array[];
      readonly groups: readonly SettlementGroup[];
      /** See the request `commit`. With `handBack`, `groups` are those that the branch has prepared. */
      readonly branch?: BranchOrder;
    }
  | ({ readonly type: 'subscribe' } & ConsumerRequest)
  | { readonly type: 'unsubscribe'; readonly consumer: ConsumerKey }
  /**
   * The consumer has `ack:auto` and leaves. It receives nothing more, and keeps only `held` (as in `AttachedConsumer`)
   * until its `unsubscribe`. Its other messages have not left the node.
   */
  | { readonly type: 'drain'; readonly consumer: ConsumerKey; readonly held: readonly number[] }
  /** Like `drain`, for a consumer that acknowledges: it keeps its groups and its exclusive place. */
  | { readonly type: 'drainWorker'; readonly consumer: ConsumerKey; readonly held: readonly number[] }
  /** Like `drainWorker`. The other messages come again as `unseenDelivery`. */
  | { readonly type: 'drainUnseen'; readonly consumer: ConsumerKey; readonly held: readonly number[] }
  /** The messages leave the consumer's window, and stay with the consumer. A node repeats this after each `attach`. */
  | { readonly type: 'keep'; readonly consumer: ConsumerKey; readonly positions: readonly number[] }
  /**
   * The master may deliver one message to the consumers with this `ConsumerRequest.pull`. The grant lasts until that
   * delivery, until `grantEnded`, or until the node attaches again. A subscription has one grant at a time.
   */
  | { readonly type: 'grant'; readonly pull: number }
  /** The master must use the grant if it has a message, and otherwise answer `grantEnded`. Ignored if it has used it. */
  | { readonly type: 'endGrant'; readonly pull: number }
  /** The delivery for a grant has found no waiting pull. The message comes again as `unseenDelivery`. */
  | { readonly type: 'giveBack'; readonly consumer: ConsumerKey; readonly position: number }
  /**
   * A client has settled a delivery that it had already lost. It is also sent for a consumer without a timeout,
   * because another subscription of its connection may have one.
   */
  | { readonly type: 'settledLate'; readonly consumer: ConsumerKey }
  /**
   * Unbinds the queue from all topics and deletes its messages. `number`: the node's own number of this request, which
   * `unbound` repeats.
   */
  | { readonly type: 'unbind'; readonly number: number; readonly queue: string }
  /** Like `unbind`, for the declaration with the key `queue`, and only if it still has that log position. */
  | { readonly type: 'undeclare'; readonly number: number; readonly queue: string; readonly position: number }
  /** Holds until the next `pressure`, or until the node attaches again. */
  | ({ readonly type: 'pressure' } & NodePressure)
  /** The client that owns this client-id (see `ClientIds`) is connected. */
  | { readonly type: 'ownerConnected'; readonly consumer: ConsumerKey }
  /** `consumers` 0: the last subscriber is gone. */
  | ({ readonly type: 'interest' } & TopicInterest)
  /**
   * The consumer no longer holds these messages, although the last `attach` listed them: their settlement was not
   * applied on the node at that time, and the node does not repeat it, because its number is complete. The messages
   * that the consumer still holds from that attachment become ready again; no delivery is counted.
   */
  | { readonly type: 'withdraw'; readonly consumer: ConsumerKey; readonly positions: readonly number[] }
  /** Like `withdraw`, for messages that expired on their way to the client. */
  | { readonly type: 'release'; readonly consumer: ConsumerKey; readonly positions: readonly number[] }
  /**
   * A message for a topic's subscribers and the queues bound to the topic.
   * `from`: the session that sent it. `sender`: its client-id; empty: none.
   */
  | ({ readonly type: 'publish'; readonly from: SessionKey; readonly sender: string } & PublishedMessage)
  /**
   * Asks how far the log is applied. `synced` answers, and so does an `attached` that arrives earlier. A node's numbers
   * of this request increase.
   */
  | { readonly type: 'sync'; readonly number: number }
  /** A client waits until the node's topic messages are complete. */
  | { readonly type: 'expedite' }
  /** Clients wait until the master has accepted the node's commands so far. */
  | { readonly type: 'askAccepted' }
  /** Answers `confirm`. */
  | { readonly type: 'confirmed'; readonly number: number }
  /** Answers `confirmRefusals`. */
  | { readonly type: 'refusalsConfirmed'; readonly number: number }
  /** The session's requests in flight follow a topic message that was not published. */
  | { readonly type: 'refusedSession'; readonly session: SessionKey }
  /**
   * The session's commands in flight up to that number have their RECEIPT, because an earlier master has accepted them.
   * The present master must not refuse them for any limit.
   */
  | { readonly type: 'receipted'; readonly session: SessionKey; readonly number: number }
  /**
   * An event for subscribers to advisories. Sent once and only while the master asks for it (`advised`); lost if the
   * connection to the master breaks.
   */
  | { readonly type: 'advisoryEvent'; readonly event: AdvisoryEvent }
  /**
   * The message can't be delivered to the consumer: it was removed, or its record can't be read. The prefetch window
   * regains its capacity. `size`: no master reads it, but the frame has it.
   */
  | {
      readonly type: 'undeliverable';
      readonly consumer: ConsumerKey;
      readonly position: LogPosition;
      readonly size: number;
    };

/** Messages from the master to a node that is attached or requests to be. */
export type MasterMessage =
  /**
   * The node handles it once it has applied the log up to `applied`, the master's applied position. `number`: the last
   * number of the node's sequence that was complete by then; the node sends the commands with higher numbers again.
   * `windowBytes`: as in `window`. `leaseExpired`: the lease had expired and the clients' messages were returned, so
   * that none of `held` was accepted. All consumers and topics of the `attach` are registered, without `subscribed` or
   * `interested` for each. `timeMs`: the logical broker's time.
   */
  | {
      readonly type: 'attached';
      readonly applied: number;
      readonly number: number;
      readonly windowBytes: number;
      readonly leaseExpired: boolean;
      readonly timeMs: number;
    }
  /** The logical broker's time, sent periodically. */
  | { readonly type: 'time'; readonly timeMs: number }
  /** That epoch is not open: all its sessions have ended. */
  | { readonly type: 'stale' }
  | { readonly type: 'subscribed'; readonly consumer: ConsumerKey; readonly refusal: Refusal | null }
  | { readonly type: 'unsubscribed'; readonly consumer: ConsumerKey }
  | { readonly type: 'unbound'; readonly number: number; readonly refusal: Refusal | null }
  /**
   * Another client requests the client-id that this consumer represents. The node answers `ownerConnected` if the owner is
   * connected.
   */
  | { readonly type: 'contested'; readonly consumer: ConsumerKey }
  /**
   * The consumer has stalled, and has lost all messages of earlier `deliver` messages. `applied`: the log entry that
   * returns the messages. Until that entry is committed, only the node knows that they were delivered.
   */
  | { readonly type: 'revoked'; readonly consumer: ConsumerKey; readonly applied: number }
  /** Like `revoked`, for a worker that keeps its other messages. */
  | {
      readonly type: 'revokedSome';
      readonly consumer: ConsumerKey;
      readonly applied: number;
      readonly positions: readonly number[];
    }
  /**
   * The grant has ended without a delivery. `isEmpty`: it answers `endGrant`, and there was no message for the
   * subscription when the log was applied up to `applied`. Otherwise the delivery was revoked before it was sent.
   */
  | {
      readonly type: 'grantEnded';
      readonly pull: number;
      readonly applied: number;
      readonly isEmpty: boolean;
      readonly reason: EmptyReason | null;
    }
  /** Answers each `interest`, also those with 0 consumers. */
  | { readonly type: 'interested'; readonly topic: string }
  /**
   * The node handles it once it has applied the log up to `applied`. It then knows everything that was acknowledged
   * before it asked.
   */
  | { readonly type: 'synced'; readonly number: number; readonly applied: number }
  /**
   * Deliveries as parallel columns. The node handles them once it has applied the log up to `applied`; later messages
   * wait behind them. `counts`: see `packDelivery`.
   */
  | {
      readonly type: 'deliver';
      readonly applied: number;
      readonly consumers: readonly ConsumerKey[];
      readonly positions: readonly number[];
      readonly sizes: readonly number[];
      readonly counts: readonly number[];
    }
  | Publication
  /**
   * Asks whether the node has the master's topic messages up to `number` (`TopicDistribution`). The node handles it, and
   * the messages that follow, once it has applied the log up to `applied`.
   */
  | { readonly type: 'confirm'; readonly number: number; readonly applied: number }
  /**
   * The node's topic messages up to that number are complete: every node has them, or gets them from the log.
   * `refusal`: of the last one.
   */
  | { readonly type: 'published'; readonly number: number; readonly refusal: Refusal | null }
  /**
   * Answers `askAccepted`, unless the node has yet to learn of a refusal: the commands up to that number are proposed, and
   * take effect if the master stays.
   */
  | { readonly type: 'accepted'; readonly number: number }
  /** Asks whether the node has handled the refusals in `published` up to that number. */
  | { readonly type: 'confirmRefusals'; readonly number: number }
  /**
   * The first subscriber to advisories has come, or the last one is gone. Until this message comes, a node that has
   * attached assumes that there are no subscribers.
   */
  | { readonly type: 'advised'; readonly on: boolean }
  /** The bytes that the node's unconfirmed SENDs may have at most; 0: none at present. `reason`: for people. */
  | { readonly type: 'window'; readonly bytes: number; readonly reason: string };

/** The messages that concern the sessions of the node. */
export type EdgeMessage = Exclude<MasterMessage, { type: 'time' }>;

/** What a node that is short of memory asks of the master for its consumers. */
export interface NodePressure {
  /** See `WindowFreeze`. */
  readonly freezesWindows: boolean;
  /** Only workers get new subscriptions at the node: see `memorySteps`. */
  readonly refusesConsumers: boolean;
}
