import type { AckMode } from '@lockstep/core';

/** A message that the client has received and not settled. */
export interface UnacknowledgedMessage {
  readonly subscription: Subscription;
  readonly messageId: string;
  /** Unique within the subscription: the message id, with a suffix if the message has come from two destinations. */
  readonly key: string;
  /** Unique within the session: the `ack` header of the MESSAGE. */
  readonly ackId: string;
  readonly tag: number;
  /** Increases with each delivery of the session. Earlier deliveries are settled first. */
  readonly order: number;
  /**
   * Whether this is a redelivery of a message that the client had not settled yet. The client may acknowledge it twice,
   * with the same id.
   */
  readonly repeated: boolean;
  /** The id of the open transaction in which it was acknowledged, or null. */
  transaction: string | null;
}

/** The number of settled entries in `#deliveries` above which they are removed. */
const SETTLED_DELIVERIES_MAX = 1024;

/** One SUBSCRIBE with its unacknowledged messages. */
export class Subscription {
  /** The id in requests to the broker. */
  readonly number: number;
  /** The client's id. */
  readonly id: string;
  readonly destination: string;
  readonly mode: AckMode;
  readonly prefetchBytes: number;
  readonly isBrowser: boolean;
  /** For `ack:auto`: tags of messages that have been written and not settled. */
  writtenTags: number[] = [];
  /** Unacknowledged messages that belong to no transaction, by key. */
  readonly #unacknowledged = new Map<string, UnacknowledgedMessage>();
  /** Messages acknowledged in an open transaction, by key. */
  readonly #inTransaction = new Map<string, UnacknowledgedMessage>();
  /**
   * For `ack:client`: all unacknowledged deliveries in order, with some that have been settled. All before
   * `#deliveriesStart` are settled or in a transaction.
   */
  #deliveries: UnacknowledgedMessage[] = [];
  #deliveriesStart = 0;
  /** Whether a message has come from two destinations. */
  #hasDuplicateIds = false;

  constructor(
    number: number,
    id: string,
    destination: string,
    mode: AckMode,
    prefetchBytes: number,
    isBrowser: boolean = false,
  ) {
    this.number = number;
    this.id = id;
    this.destination = destination;
    this.mode = mode;
    this.prefetchBytes = prefetchBytes;
    this.isBrowser = isBrowser;
  }

  addUnacknowledged(held: UnacknowledgedMessage): void {
    this.#unacknowledged.set(held.key, held);
    if (held.key !== held.messageId) this.#hasDuplicateIds = true;
    if (this.mode !== 'client') return;
    this.#deliveries.push(held);
    if (this.#deliveries.length > 2 * (this.#unacknowledged.size + this.#inTransaction.size) + SETTLED_DELIVERIES_MAX)
      this.#removeSettled();
  }

  find(messageId: string): UnacknowledgedMessage | undefined {
    const held = this.#unacknowledged.get(messageId) ?? this.#inTransaction.get(messageId);
    if (held !== undefined || !this.#hasDuplicateIds) return held;
    for (const one of this.all()) if (one.messageId === messageId) return one;
    return undefined;
  }

  /** All unacknowledged messages, including those in transactions. */
  *all(): Iterable<UnacknowledgedMessage> {
    yield* this.#unacknowledged.values();
    yield* this.#inTransaction.values();
  }

  get hasUnacknowledged(): boolean {
    return this.#unacknowledged.size > 0 || this.#inTransaction.size > 0;
  }

  get hasUnacknowledgedInTransaction(): boolean {
    return this.#inTransaction.size > 0;
  }

  /**
   * Removes the messages that an ACK or NACK of `held` settles, and returns them, oldest first: with `ack:client` all
   * earlier ones outside transactions, too (STOMP 1.2, SUBSCRIBE ack Header). With a transaction they are kept, so that
   * they can be returned.
   */
  settleUpTo(held: UnacknowledgedMessage, transaction: string | null): UnacknowledgedMessage[] {
    const taken: UnacknowledgedMessage[] = [];
    if (this.mode === 'client') {
      for (; this.#deliveriesStart < this.#deliveries.length; this.#deliveriesStart++) {
        const older = this.#deliveries[this.#deliveriesStart]!;
        if (older.order > held.order) break;
        if (this.#unacknowledged.get(older.key) === older) taken.push(older);
      }
    } else taken.push(held);
    for (const one of taken) {
      this.#unacknowledged.delete(one.key);
      if (transaction === null) continue;
      one.transaction = transaction;
      this.#inTransaction.set(one.key, one);
    }
    return taken;
  }

  /** Removes a message after its transaction has been committed. */
  commitSettled(taken: UnacknowledgedMessage): void {
    this.#inTransaction.delete(taken.key);
  }

  /**
   * Restores messages, in their original order, after their transaction has been aborted. The cost depends only on
   * their number.
   */
  restoreAborted(taken: readonly UnacknowledgedMessage[]): void {
    let oldest = Infinity;
    for (const one of taken) {
      one.transaction = null;
      this.#inTransaction.delete(one.key);
      this.#unacknowledged.set(one.key, one);
      oldest = Math.min(oldest, one.order);
    }
    this.#deliveriesStart = Math.min(this.#deliveriesStart, this.#findDelivery(oldest));
  }

  /** The index of the first delivery with at least that order number. */
  #findDelivery(order: number): number {
    let low = 0;
    let high = this.#deliveries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#deliveries[middle]!.order < order) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Removes settled deliveries. */
  #removeSettled(): void {
    const from = this.#deliveries[this.#deliveriesStart]?.order ?? Infinity;
    this.#deliveries = this.#deliveries.filter((held) => this.find(held.key) === held);
    this.#deliveriesStart = this.#findDelivery(from);
  }
}
