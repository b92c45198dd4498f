/** The record of what clients have seen in a run, real or simulated. `verdict.ts` checks it against the rules. */
import type { QueueCounts } from '../harness/queue-counts.ts';

/**
 * The channel of a topic's messages, of which each subscription gets a copy. In the events of this channel, `consumer`
 * names the subscription.
 */
export const topicChannel = 'topic';
/** The channel of consumers that join at every broker after the end of a run, and take what has not arrived. */
export const sweepChannel = 'sweep';
/** The channel of consumers that search the dead letter queues after the end of a run. */
export const deadLetterChannel = 'dead letters';

/** What the clients of a run have seen, and what its faults have done. */
export type HistoryEvent = { readonly atMs: number } & (
  | ({ readonly type: 'sent' } & SentMessage)
  /** The receipt of a SEND outside a transaction. */
  | { readonly type: 'confirmed'; readonly id: string }
  | ({ readonly type: 'delivered' } & Delivery)
  /** An ACK was written. For a `Consumer` with `ack:auto`, the delivery is an ACK and its receipt. */
  | {
      readonly type: 'acknowledged';
      readonly id: string;
      readonly consumer: string;
      readonly transaction?: string;
    }
  /** The receipt of an ACK outside a transaction. */
  | { readonly type: 'settled'; readonly id: string; readonly consumer: string }
  | { readonly type: 'committing' | 'committed' | 'aborted'; readonly transaction: string }
  /**
   * A consumer has subscribed. On `topicChannel`, it must get all messages that are sent from now on, or with
   * `destinations` only those that are sent to these destinations.
   */
  | {
      readonly type: 'subscribed';
      readonly consumer: string;
      readonly channel: string;
      readonly destinations?: readonly string[];
    }
  /**
   * Brokers may have forgotten a subscription to a topic, until its next `subscribed` event. With `withMessages`, the
   * messages that waited for the subscription may be gone too.
   */
  | { readonly type: 'forgotten'; readonly consumer: string; readonly withMessages: boolean }
  | { readonly type: 'excused'; readonly id: string; readonly excuse: Excuse }
  | { readonly type: 'connected' | 'disconnected'; readonly consumer: string; readonly node: string }
  /** A client has lost a connection that had to stay open. */
  | { readonly type: 'cutOff'; readonly consumer: string; readonly reason: string }
  /** Messages that the broker still holds after the end of a run. */
  | { readonly type: 'leftOver'; readonly what: string }
  /** The connection of the channel's only consumer with `ack:auto` has ended. `what`: its transport and behaviour. */
  | {
      readonly type: 'autoEnded';
      readonly consumer: string;
      readonly channel: string;
      readonly what: string;
      /** The size of each message of the channel. */
      readonly bodyBytes: number;
      readonly end: AutoEnd;
    }
  /** A reader of a stream has not got every message once and in order. */
  | { readonly type: 'misread'; readonly line: string }
  /** No application of the run gives a message up, and the broker promises not to do so for another reason. */
  | { readonly type: 'noDeadLetters' }
  /** The counts of a queue on each node, after the last message. */
  | { readonly type: 'counted'; readonly role: QueueRole; readonly nodes: readonly QueueCounts[] }
  /** A node has logged the alarm that a queue's counts do not balance. */
  | { readonly type: 'imbalance'; readonly line: string }
  /** An ERROR that the client did not provoke. */
  | { readonly type: 'refused'; readonly consumer: string; readonly reason: string }
  /** A node has ended by itself, or the broker as a whole has not done within minutes what it must do. */
  | { readonly type: 'unavailable'; readonly reason: string }
  /** `kind`: the name of its nemesis. */
  | { readonly type: 'fault'; readonly kind: string; readonly what: string; readonly sinceMs: number }
  /**
   * The node is suspended until the next `silenceEnded`, and no other fault occurs meanwhile. Each node has a producer
   * and a worker of the channel, and each of these workers has already got a message. `producers`: the names of the
   * producers at the other nodes.
   */
  | {
      readonly type: 'silenceBegan';
      readonly node: string;
      readonly channel: string;
      readonly producers: readonly string[];
      readonly leaseMs: number;
    }
  | { readonly type: 'silenceEnded' }
  | { readonly type: 'master'; readonly node: string | null }
  /** The node's lease has expired, so the messages that its clients held go to other consumers. */
  | { readonly type: 'leaseExpired'; readonly node: string }
);

/** A queue, or the topic of a durable subscription, through which all messages of a channel pass. */
export interface QueueRole {
  readonly destination: string;
  readonly channel: string;
  /** The queue belongs to the broker behind the link. */
  readonly isBeyondLink?: boolean;
  /** The queue's messages leave it for this reason, and are consumed from another queue. */
  readonly passesOn?: 'forwarded' | 'deadLettered';
}

/** `in order`: the client has read to the end, and its node has kept running or has stopped cleanly. */
export type AutoEnd =
  | { readonly how: 'in order' }
  /** `acceptedBytesMax`: the bytes that the client has read, plus those that the socket's buffers can have held. */
  | { readonly how: 'died' | 'node crashed'; readonly acceptedBytesMax: number };

/**
 * What a fault or an operator may have done to one message. With each excuse, the message may lose its place in the
 * order.
 * - `overtaken`: the message only loses its place.
 * - `returned`: it comes once more, with `redelivered:true`.
 * - `copied`: it exists once more, and nothing marks the copy.
 * - `destroyed`: it is lost together with its `duplicate-id`, or it returns from the broker that has sent it.
 */
export type Excuse = 'overtaken' | 'returned' | 'copied' | 'destroyed';

/** What the rules may expect of a message. */
export interface MessageTraits {
  /** Where it is consumed: a queue, a durable subscription, or `topicChannel`. */
  readonly channel: string;
  readonly destination?: string;
  /** In a network, the broker to which it is sent. */
  readonly broker?: string;
  readonly transaction?: string;
  readonly group?: string;
  /** Its lifetime, which begins when the broker receives it. */
  readonly ttlMs?: number;
  /** It has a `duplicate-id`, so further SENDs of it make no further message. */
  readonly isUnique?: boolean;
  /** The message may be overtaken, because it becomes a dead letter or has several paths to its consumers. */
  readonly isUnordered?: boolean;
  /** The broker does not store it. Only the open subscriptions of `topicChannel` must get it. */
  readonly isTransient?: boolean;
  /** The message, or any of its copies, may be lost without breaking a rule. */
  readonly mayBeLost?: boolean;
}

export interface SentMessage extends MessageTraits {
  /** `PRODUCER-NUMBER`, with ascending numbers. */
  readonly id: string;
}

export interface Delivery {
  readonly id: string;
  readonly channel: string;
  /**
   * The consumer's name. The order of messages is checked for each name, so a consumer that shares its queue with
   * others needs a new name for each connection.
   */
  readonly consumer: string;
  /** It has `redelivered:true`. */
  readonly isMarked: boolean;
  /** The position of this copy in the broker's log, if its `message-id` tells it. */
  readonly position?: number;
  /** The message's header `destination`, and the destinations that the subscription covers. */
  readonly address?: { readonly destination: string; readonly wanted: readonly string[] };
  /**
   * The history does not show whether the consumer returns the message, so the message may come again as redelivered.
   */
  readonly mayReturn?: boolean;
  /** The producer's messages have several routes to this consumer. */
  readonly isUnordered?: boolean;
}

export type WithoutTime<T> = T extends unknown ? Omit<T, 'atMs'> : never;

/** Each subscriber gets a copy of a topic's message, which the history treats as a message of its own. */
export function idOfCopy(subscriber: string, id: string): string {
  return `${subscriber}/${id}`;
}

/**
 * The events of a run, to which `judge` applies the rules. Clients that record only their messages need `sent`,
 * `confirmed` and `delivered`; `add` takes any event.
 */
export class History {
  readonly events: HistoryEvent[] = [];
  readonly #traits: MessageTraits;
  readonly #now: () => number;
  readonly #confirmed = new Set<string>();
  readonly #delivered = new Set<string>();
  #awaited = 0;
  #deliveries = 0;

  /** `traits`: the defaults of `sent`. Without `now`, the time of an event is its index. */
  constructor(traits: Partial<MessageTraits> = {}, now: () => number = () => this.events.length) {
    this.#traits = { channel: 'queue', ...traits };
    this.#now = now;
  }

  /** Records a SEND. Call it for a repeated SEND too. */
  sent(id: string, traits?: Partial<MessageTraits>): void {
    this.add({ type: 'sent', id, ...this.#traits, ...traits });
  }

  confirmed(id: string): void {
    this.add({ type: 'confirmed', id });
  }

  /** For a consumer whose acknowledgements are not recorded. */
  delivered(delivery: Omit<Delivery, 'channel'> & Partial<Delivery>): void {
    this.add({ type: 'delivered', channel: this.#traits.channel, mayReturn: true, ...delivery });
  }

  /** `atMs`: the time of the event, if another process has seen it. Default: now. */
  add(event: WithoutTime<HistoryEvent>, atMs: number = this.#now()): void {
    this.events.push({ ...event, atMs });
    if (event.type === 'confirmed' && !this.#confirmed.has(event.id)) {
      this.#confirmed.add(event.id);
      if (!this.#delivered.has(event.id)) this.#awaited++;
    } else if (event.type === 'delivered') {
      this.#deliveries++;
      if (this.#confirmed.has(event.id) && !this.#delivered.has(event.id)) this.#awaited--;
      this.#delivered.add(event.id);
    }
  }

  /** The number of confirmed messages. */
  get receipts(): number {
    return this.#confirmed.size;
  }

  get deliveries(): number {
    return this.#deliveries;
  }

  /** Whether each confirmed message has been delivered at least once. This check is cheap enough for polling. */
  get isComplete(): boolean {
    return this.#awaited === 0;
  }
}
