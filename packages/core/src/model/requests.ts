import type { DelaySelection } from './due-period.ts';
import type { SessionId } from '@lockstep/kernel';

import type { MessageAttributes } from './attributes.ts';
import type { PullWait } from './pulls.ts';
import type { ConsumerAttributes } from './consumer-attributes.ts';
import type { QueueDeclaration, StreamDeclaration } from './declarations.ts';
import type { BranchOrder } from './branches.ts';

/** How the messages of a subscription are settled. `auto`: the protocol side settles each message after writing it. */
export type AckMode = 'auto' | 'client' | 'client-individual';

/**
 * What happens to a rejected message. `requeue` returns it to its place and counts a delivery; `delay` also postpones
 * the next delivery. `dead-letter` moves it to the dead letters, `discard` drops it. `rollback` is like
 * `requeue` for a client with a redelivery policy of its own: the queue's limit and delay do not apply.
 */
export type NackAction = 'requeue' | 'delay' | 'dead-letter' | 'discard' | 'rollback';

/** A new message from a session. The broker copies what it keeps before `handle` returns, except a body with headroom. */
export interface NewMessage {
  /**
   * The protocol side's code for the encoding of `headerBlock` (0–255). Core stores and returns it, but does not read
   * it.
   */
  readonly envelope: number;
  /** The sender's header lines as received. Core does not read them. */
  readonly headerBlock: Uint8Array;
  readonly body: Uint8Array;
  /** The requests to the broker in those lines; usually null: there are none. */
  readonly attributes: MessageAttributes | null;
}

/** Where a reader of a stream begins. `timestamp`: seconds since the epoch. `origin`: see `StreamOffsets`. */
export type StreamStart =
  | 'next'
  | 'first'
  | 'last'
  | { readonly offset: number; readonly origin?: string }
  | { readonly timestamp: number };

/** Options of a subscription besides those of an ordinary consumer. */
export interface SubscriptionOptions {
  /** The subscription browses the queue and removes nothing. */
  readonly browser: boolean;
  /** Topics: exclude messages that the session itself sends. */
  readonly noLocal: boolean;
  /** Topics and streams: deliver the stored messages first. */
  readonly retroactive: boolean;
  /** Topics: name of the durable subscription, unique in the logical broker; null: the subscription is not durable. */
  readonly durableName: string | null;
  /** Topics: older messages are dropped if more than this number wait behind the window. Absent: no such limit. */
  readonly pendingMessagesMax?: number;
  /**
   * Declares the queue. For an exclusive queue, the session must have sent `registerOwner` before. Absent: the queue is not
   * declared.
   */
  readonly declares?: QueueDeclaration;
  /** Binds each queue of the subscription that has a `qualifiedTopicOf` to that topic. */
  readonly bindsQualified?: boolean;
  /**
   * The login that becomes the owner of the durable subscription if it has none; empty: clients without a login.
   * Absent: ownership is not checked.
   */
  readonly owner?: string;
  /** The groups of `owner`, which its claim stores. Absent: the subscription is shared, or the client has no login. */
  readonly ownerGroups?: readonly string[];
  /** `owner` adds a claim even if the subscription has one of another user. See the action `succeed`. */
  readonly isSuccessor?: boolean;
  /** The subscription reads a stream. Absent: if its queue is a stream, it reads from `next`, or with `retroactive` from `first`. */
  readonly start?: StreamStart;
}

/**
 * Returns the selector with which a subscriber of `Q` consumes a queue `A::Q`; null: it leaves that queue out.
 * `isCollector`: a policy fills the queue from topics. `selector`: the subscriber's own one.
 */
export type QualifiedSelector = (queue: string, isCollector: boolean, selector: string) => string | null;

export interface Settlement {
  /** The session's number of the subscription. */
  readonly subscription: number;
  /**
   * `ack`; `auto-ack` for a subscription with `ack:auto`; or the action requested by NACK. `return`: like `requeue`,
   * but the delivery is not counted, and only `delayMs` delays it.
   */
  readonly outcome: 'ack' | 'auto-ack' | 'return' | NackAction;
  /** Delay in milliseconds, for `delay` and for `return`. */
  readonly delayMs?: number;
  /** Why the consumer has failed, for messages that become dead letters. */
  readonly error?: string;
  /**
   * With `return`, outside of transactions: the client drops deliveries that a `revoked` effect has named. Their
   * messages have returned already, so later deliveries of them stay open.
   */
  readonly isRevoked?: true;
  /**
   * Tags of the `deliver` effects. An `ack` without tags tells the master that the client is not stalled, but still
   * works through deliveries that the broker has taken back.
   */
  readonly tags: readonly number[];
}

/**
 * Passes the refusal of a transaction's declarations on to its `commit`, which a session with independent requests may
 * have submitted before any reply.
 */
export interface DeclarationsOutcome {
  refusal: Refusal | null;
}

/**
 * A session's request to the broker. Every request with a `token`
 * is answered by exactly one `reply` effect with that token, unless the session is closed first. Requests of one
 * session take effect in order. After a refused `send` or `commit`, all later ones of the session are refused, even
 * those in flight: so they can't overtake messages that the client sends again in another session. A session that
 * begins with `beginIndependent` is exempt.
 */
export type Request =
  | {
      readonly type: 'send';
      readonly session: SessionId;
      readonly token: number;
      /** A canonical destination name: `/queue/N`, `/topic/N`, or a temporary one. */
      readonly destination: string;
      readonly message: NewMessage;
      /** The client has not asked for a receipt. */
      readonly canWait?: boolean;
      /** Declares the named queues of the destination as streams first. */
      readonly stream?: StreamDeclaration;
    }
  | {
      readonly type: 'subscribe';
      readonly session: SessionId;
      readonly token: number;
      /** Chosen by the session, which never reuses it. */
      readonly subscription: number;
      readonly destination: string;
      /** Maximum number and size of unsettled messages. At least one message is always delivered. */
      readonly prefetchMessages: number;
      readonly prefetchBytes: number;
      /** Usually null: the defaults apply. */
      readonly attributes: ConsumerAttributes | null;
      /** Usually null: there are none. */
      readonly options: SubscriptionOptions | null;
      /** The client settles its messages itself, so `ackTimeoutMs` of a policy applies. Absent: `ack:auto`. */
      readonly acknowledges?: boolean;
      /** Its ACKs only control the flow, so that policy does not apply after all. */
      readonly isAckAutomatic?: boolean;
      /** The client has asked for `lockstep-worker`: see `ConsumerRequest.client`. */
      readonly isWorker?: boolean;
      /** The user is restricted, so no topic messages wait for it in the spool. */
      readonly isRestricted?: boolean;
      /**
       * The subscription gets a message only for a `pull`, and has no prefetch window. This is its first pull. Not for
       * browsers, readers and retroactive subscribers.
       */
      readonly firstPull?: PullWait;
      /** If present, a subscription to the one queue `Q` also consumes `/queue/Q::Q`. */
      readonly qualifiedSelector?: QualifiedSelector;
      /** The client has named that queue without a prefix, and so consumes each `/queue/A::Q`. */
      readonly isBare?: boolean;
      /** Called when this node has caught up with the master. Returns the reason to refuse the request, or null. */
      readonly recheck?: () => string | null;
      /** Declares the queue, or that of the durable subscription, as a stream first. */
      readonly stream?: StreamDeclaration;
      /**
       * Why the request is refused if its queue is a stream when its turn comes. The session cannot decide this itself,
       * because one of its earlier requests may still declare the stream. Absent: the subscription then reads the
       * stream.
       */
      readonly refusalAsReader?: string;
    }
  /** Declares the named queues of the destination as streams, for a SEND in a transaction. */
  | {
      readonly type: 'declareStream';
      readonly session: SessionId;
      readonly token: number;
      readonly destination: string;
      readonly stream: StreamDeclaration;
      /** If present, it gets the refusal in place of the reply. */
      readonly transaction?: DeclarationsOutcome;
    }
  /**
   * Registers the owner of the session's temporary queues, whose names contain `owner` (`temporaryName`). They accept
   * messages until the session ends, and are then deleted with their messages. Sent once, before the queues are used.
   * `owner` must never be reused by another session.
   */
  | {
      readonly type: 'registerOwner';
      readonly session: SessionId;
      readonly token: number;
      readonly owner: string;
      readonly host?: string;
    }
  /**
   * Makes the session the holder of a named temporary destination, and closes a session that still holds it.
   * `destination`: a new full name. If the login has a destination of that chosen name, it keeps its present full name.
   * The session must have sent `registerOwner`.
   */
  | {
      readonly type: 'claimTemporary';
      readonly session: SessionId;
      readonly token: number;
      readonly destination: string;
      readonly login: string;
    }
  /** Deletes a named temporary destination, given its chosen name. It has no effect unless the session holds it. */
  | {
      readonly type: 'deleteTemporary';
      readonly session: SessionId;
      readonly token: number;
      readonly destination: string;
      readonly login: string;
    }
  /**
   * Asks for `temporaryChanged` effects about the login's named temporary destinations: for the present ones before the
   * reply, and then for each change. `login` null: ends them.
   */
  | {
      readonly type: 'listTemporaries';
      readonly session: SessionId;
      readonly token: number;
      readonly login: string | null;
      readonly host?: string;
    }
  /** Asks for the effect `caughtUp`. */
  | { readonly type: 'catchUp'; readonly session: SessionId }
  /** Returns the subscription's unacknowledged messages to their old places at once. No delivery is counted. */
  | { readonly type: 'unsubscribe'; readonly session: SessionId; readonly token: number; readonly subscription: number }
  /**
   * The client of a subscription leaves, and gets no more messages. It keeps those that it has or that are in transit until
   * it settles them, or until `unsubscribe` or `endSession`.
   * `withdrawn`: the tags of messages that it will never see, which return without being marked as redelivered.
   * It overtakes the session's waiting requests.
   */
  | {
      readonly type: 'drain';
      readonly session: SessionId;
      readonly subscription: number;
      readonly withdrawn: readonly number[];
      /**
       * The withdrawn messages, and those in transit, stay unmarked even if their next consumer has got later messages
       * before.
       */
      readonly isUnseen?: true;
    }
  /**
   * Asks for the next message of a subscription with `firstPull`, in place of a pull that still waits. The answer is one
   * delivery or `pulledNothing`, and follows the reply. `again`: the client has not got the last delivery, so its pull
   * waits again.
   */
  | {
      readonly type: 'pull';
      readonly session: SessionId;
      readonly token: number;
      readonly subscription: number;
      readonly wait: PullWait | 'again';
    }
  /**
   * The client has taken these messages and will settle them later, so they leave the subscription's window. It
   * overtakes the session's waiting requests.
   */
  | {
      readonly type: 'keep';
      readonly session: SessionId;
      readonly subscription: number;
      readonly tags: readonly number[];
    }
  /** Deletes the durable subscription with its messages. Succeeds if it does not exist. */
  | {
      readonly type: 'endDurable';
      readonly session: SessionId;
      readonly token: number;
      readonly durableName: string;
      readonly host?: string;
      /** As in `subscribe`. */
      readonly recheck?: () => string | null;
    }
  /**
   * Messages that the subscription no longer holds (already settled, or delivered to another consumer) are ignored.
   * A settlement without such messages still shows that the client makes progress.
   * `canWait`: the client has not asked for a receipt.
   */
  | {
      readonly type: 'settle';
      readonly session: SessionId;
      readonly token: number;
      readonly settlement: Settlement;
      readonly canWait?: boolean;
    }
  /**
   * The queue is deleted once it has had no consumer for that time, and its messages expire. `onlyIfNew`: a queue that
   * exists stays as it is. Otherwise the request belongs to the `subscribe` before it, and is void if that is refused.
   */
  | {
      readonly type: 'expireQueue';
      readonly session: SessionId;
      readonly queue: string;
      readonly unusedMs: number;
      readonly onlyIfNew: boolean;
      /** Its SEND is part of a transaction, so no `send` follows that could get its refusal. */
      readonly isInTransaction?: boolean;
      /** Gets a reply once the master has the earlier requests, so that a session can limit those in flight. */
      readonly pacingToken?: number;
    }
  /**
   * Removes the messages that were sent with a delay and are not due yet from the queues that `mayWrite` accepts. It is
   * answered after the session's earlier requests, and does not concern messages that the session sends later.
   */
  | {
      readonly type: 'cancelDelayed';
      readonly session: SessionId;
      readonly token: number;
      readonly mayWrite: (queue: string) => boolean;
      /** Absent: all of them. */
      readonly only?: DelaySelection;
    }
  /** Asks whether a queue has the key. The reply reflects every request for which any client has had a receipt. */
  | {
      readonly type: 'askKey';
      readonly session: SessionId;
      readonly token: number;
      readonly destination: string;
      readonly key: string;
    }
  /** The client now waits for the results of the session's earlier requests, also of those with `canWait`. */
  | { readonly type: 'expedite'; readonly session: SessionId }
  /** A transaction: takes effect in one step or is refused completely. Its sends keep their order. */
  | {
      readonly type: 'commit';
      readonly session: SessionId;
      readonly token: number;
      readonly sends: readonly { readonly destination: string; readonly message: NewMessage }[];
      readonly settlements: readonly Settlement[];
      /** The outcome of the transaction's `declareStream` requests. If one of them was refused, so is the commit. */
      readonly declarations?: DeclarationsOutcome;
      /**
       * The transaction is only prepared, or has neither sends nor settlements and stands for another action. After the
       * reply, `BranchReader.statusOf` has the result.
       */
      readonly branch?: BranchOrder;
    }
  /**
   * Requests exclusive use of a client-id in the whole logical broker. Sent once, before the session's other requests.
   * `noLocal` of durable subscriptions compares this id. Refused with `client-id-in-use` if another session holds it
   * and its client is still connected, or has another login; the reply waits until that is known. `login`: absent if
   * the client has not logged in. `isGuest`: the client has not logged in although others must; see
   * `clientDestination`.
   */
  | {
      readonly type: 'claim';
      readonly session: SessionId;
      readonly token: number;
      readonly clientId: string;
      readonly login?: string;
      readonly isGuest?: boolean;
      /** The virtual host, here and in `endDurable`; absent: the default one. */
      readonly host?: string;
    }
  /**
   * As the first request of a session: a refusal has no effect on its later requests. The messages that a refused
   * `commit` would have settled stay unacknowledged.
   */
  | { readonly type: 'beginIndependent'; readonly session: SessionId }
  /** Confirms that the session's client is still connected, in reply to `contested`. */
  | { readonly type: 'confirmClient'; readonly session: SessionId }
  /**
   * The last request of a session. `lost`: the connection broke, for example because the client crashed, so the message
   * that each subscription has held longest counts a delivery. `clean`: no delivery counts after a DISCONNECT, an ERROR
   * frame of the broker, or a close by the broker.
   */
  | { readonly type: 'endSession'; readonly session: SessionId; readonly how: 'clean' | 'lost' };

/** The reason why a request was refused. It has had no effect. */
export interface Refusal {
  /** A stable code for programs. */
  readonly code:
    | 'store-full'
    | 'queue-full'
    | 'host-full'
    | 'client-id-in-use'
    | 'overloaded'
    | 'no-such-message'
    | 'too-large'
    | 'bad-destination'
    | 'behind-refused'
    | 'forbidden'
    | 'in-use'
    | 'not-found'
    | 'unsupported';
  /** Text for people: the event, the place and the remedy. At most 150 bytes. */
  readonly message: string;
}
