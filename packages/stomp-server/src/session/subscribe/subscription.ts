import { crc32 } from 'node:zlib';
import { assert } from '@lockstep/kernel';
import type { TransitMap } from '@lockstep/kernel';
import type { AckMode, Plan } from '@lockstep/core';
import type { ExchangeDestination } from '../names/exchange-destinations.ts';

/** A message that the client has received and not settled. */
export interface UnacknowledgedMessage {
  readonly subscription: Subscription;
  readonly messageId: string;
  /** Unique within the session, and the same when the message is delivered again. */
  readonly ackId: string;
  /** The `ack` header of the MESSAGE: `ackId`, or with a `Subscription.stamp` a value for this delivery alone. */
  readonly ackValue: string;
  readonly tag: number;
  /** The canonical name of the queue in which an ACK frees `size` bytes; empty: there is none. */
  readonly queue: string;
  readonly size: number;
  /** Its header `reply-to`; null: it has none, or is in no queue. */
  replyTo: string | null;
  /** Increases with each delivery of the session. Earlier deliveries are settled first. */
  readonly order: number;
  /** The `order` of the message's first delivery. It equals `order` unless the message is `repeated`. */
  readonly firstOrder: number;
  /** Whether this is a redelivery of a message that the client had not settled yet. The client may acknowledge it twice. */
  readonly repeated: boolean;
  /** The id of the open transaction in which it was acknowledged, or null. */
  transaction: string | null;
  /** The broker has taken this delivery back, and has told the client. */
  isRevoked: boolean;
  /** It has been settled, or delivered again: no ACK finds it. */
  isRemoved: boolean;
  /** Its neighbours in the subscription's order of delivery. */
  previous: UnacknowledgedMessage | null;
  next: UnacknowledgedMessage | null;
}

/** Messages with `ack:auto` whose frames have been written, oldest first. */
export interface WrittenMessages {
  readonly subscription: Subscription;
  readonly tags: number[];
}

/**
 * Where the messages of a subscription come from. Those of `queues`, which include durable subscriptions, return unless
 * they are settled. `copies` are for this client alone: the messages of topics, and those that a browser sees.
 */
export type MessageSource = 'queues' | 'copies' | 'both';

/**
 * Returns a `Subscription.stamp`: a dot and nine digits. A client may reconnect to a node of an earlier version and
 * acknowledge there. Such a node ignores an ACK whose id ends in a dot and up to 16 digits, hence this form.
 */
export function stampOf(session: string, subscription: number): string {
  return `.${1e8 + (crc32(`${session} ${subscription}`) % 9e8)}`;
}

/** About the memory that an unacknowledged message takes without its body. */
const deliveryBytes = 256;

/** The unacknowledged messages that a client has pulled, or keeps outside its window. */
class KeptDeliveries extends Set<UnacknowledgedMessage> {
  bytes = 0;

  override add(held: UnacknowledgedMessage): this {
    this.bytes += deliveryBytes + held.size;
    return super.add(held);
  }

  override delete(held: UnacknowledgedMessage): boolean {
    if (this.has(held)) this.bytes -= deliveryBytes + held.size;
    return super.delete(held);
  }
}

/**
 * One SUBSCRIBE with its unacknowledged messages. It knows what is needed to check an ACK and to find its tags; the
 * ledger that decides a message's fate is in the broker.
 */
export class Subscription {
  /** The id in requests to the broker. */
  readonly number: number;
  /** The client's id. */
  readonly id: string;
  readonly destination: string;
  readonly mode: AckMode;
  readonly prefetchBytes: number;
  readonly isBrowser: boolean;
  readonly source: MessageSource;
  /**
   * Marks the `ack` values of a subscription that `isCumulative`, so that after a reconnect an ACK with a value from
   * the earlier connection settles nothing here. Empty: the subscription has no stamp.
   */
  stamp = '';
  /** The declared exchanges under whose names the client has subscribed, as they were then; null: none. */
  exchanges: readonly ExchangeDestination[] | null = null;
  /** With `ack:auto`: the tags of the messages in the writer; null: none. */
  unsubmittedTags: number[] | null = null;
  /** Messages with `ack:auto` that have been written, and may still be sent. */
  unsentMessages = 0;
  /** With `ack:auto`: the tags of the messages that were withdrawn from the output, until the broker is told. */
  withdrawnTags: number[] = [];
  /** The client leaves, and gets no more messages. */
  isDraining = false;
  /** The broker has been told of its end, and takes no more settlements. */
  hasEnded = false;
  /** The client has subscribed to topics and consumes the queue that collects them, so MESSAGE names the topic. */
  showsTopics = false;
  /** The client has asked for `lockstep-worker`. */
  isWorker = false;
  /** The token of its last pull, or 0 for that of the first SUBSCRIBE; null: the subscription does not pull. */
  lastPull: number | null = null;
  /** Null: there were none so far. */
  kept: KeptDeliveries | null = null;
  /** True if the subscription can get messages of topics that it does not name, as through a pattern. */
  hasUnnamedTopics = false;
  /**
   * A cached check: `areClosed` is true if the permissions of `generation` deny `readOwn` for this destination, so that
   * the topic of each message must be checked. Null: not checked yet.
   */
  ownTopics: { readonly generation: number; readonly areClosed: boolean } | null = null;
  /**
   * The broker has reported a gap with a message of a topic that is hidden from the client (`HiddenTopics`). The client
   * does not get that message, so the next message reports the gap.
   */
  owesGap = false;
  /** See `planLastingChecks`. */
  checks: Plan | undefined = undefined;
  /** The unacknowledged messages of the whole session. */
  readonly #byAckId: TransitMap<string, UnacknowledgedMessage>;
  /**
   * By message id: the subscription's messages whose `ackId` has a suffix. A message gets a suffix if the session
   * already holds one with the same id, as when two subscriptions get the same topic message.
   */
  readonly #copies = new Map<string, UnacknowledgedMessage[]>();
  #first: UnacknowledgedMessage | null = null;
  #last: UnacknowledgedMessage | null = null;
  /** All messages before this one are acknowledged in transactions. */
  #firstFree: UnacknowledgedMessage | null = null;
  #inTransaction = 0;
  /** The highest `order` that an ACK or NACK has named. */
  #settledOrder = 0;

  constructor(
    byAckId: TransitMap<string, UnacknowledgedMessage>,
    number: number,
    id: string,
    destination: string,
    mode: AckMode,
    prefetchBytes: number,
    isBrowser: boolean = false,
    source: MessageSource = 'queues',
  ) {
    this.#byAckId = byAckId;
    this.number = number;
    this.id = id;
    this.destination = destination;
    this.mode = mode;
    this.prefetchBytes = prefetchBytes;
    this.isBrowser = isBrowser;
    this.source = source;
  }

  /** Whether its end would return messages to their queues that the client is about to get. */
  get awaitsOutput(): boolean {
    return this.unsentMessages > 0 && this.source !== 'copies';
  }

  /** Whether an ACK also removes its earlier messages from their queues. */
  get isCumulative(): boolean {
    return this.mode === 'client' && this.source !== 'copies';
  }

  /** Records a delivery. A redelivery has the same tag; the same message from another destination has a different one. */
  hold(messageId: string, tag: number, order: number, queue: string = '', size: number = 0): UnacknowledgedMessage {
    const other = this.#byAckId.get(messageId);
    const isSame = other?.subscription === this && other.tag === tag;
    const before = isSame ? other : this.#copiesOf(messageId)?.find((copy) => copy.tag === tag);
    if (before !== undefined) {
      this.#removeId(before);
      if (before.transaction === null) this.#unlink(before);
    }
    // Message ids contain no dot, so the suffix makes the ack id unique.
    const ackId = before?.ackId ?? (other === undefined ? messageId : `${messageId}.${order}`);
    const held: UnacknowledgedMessage = {
      subscription: this,
      messageId,
      ackId,
      ackValue: this.stamp === '' ? ackId : `${messageId}${this.stamp}${order}`,
      tag,
      queue,
      size,
      replyTo: null,
      order,
      firstOrder: before?.firstOrder ?? order,
      repeated: before !== undefined,
      transaction: null,
      isRevoked: false,
      isRemoved: false,
      previous: this.#last,
      next: null,
    };
    if (this.#last === null) this.#first = held;
    else this.#last.next = held;
    this.#last = held;
    this.#firstFree ??= held;
    this.#byAckId.set(ackId, held);
    if (ackId !== messageId && this.#copies.get(messageId)?.push(held) === undefined)
      this.#copies.set(messageId, [held]);
    return held;
  }

  /**
   * Finds a delivery by its `ackId`, or by a `messageId` that several deliveries can share. Among those, it prefers one
   * that no transaction has settled, so that each of a transaction's ACKs takes another.
   */
  find(id: string): UnacknowledgedMessage | undefined {
    const named = this.#byAckId.get(id);
    const held = named?.subscription === this ? named : undefined;
    if (held?.transaction === null) return held;
    const copies = this.#copiesOf(id);
    return copies?.find(({ transaction }) => transaction === null) ?? held ?? copies?.[0];
  }

  /** Finds the message's delivery with this `order`, or a later delivery that has replaced it. */
  findDelivery(messageId: string, order: number): UnacknowledgedMessage | undefined {
    const candidates = [this.#byAckId.get(messageId), ...(this.#copiesOf(messageId) ?? [])];
    return candidates.find((held) => held?.subscription === this && held.firstOrder <= order && order <= held.order);
  }

  /** Finds the last message up to that `order` that is open outside of transactions. */
  findLastFreeUpTo(order: number): UnacknowledgedMessage | undefined {
    let last: UnacknowledgedMessage | undefined;
    for (let held = this.#firstFree; held !== null && held.order <= order; held = held.next)
      if (held.transaction === null) last = held;
    return last;
  }

  /** Whether a message that the client got before this one is open outside of transactions. */
  hasOpenBefore({ firstOrder }: UnacknowledgedMessage): boolean {
    for (const held of this.all()) if (held.transaction === null && held.firstOrder < firstOrder) return true;
    return false;
  }

  /** All unacknowledged messages, including those in transactions. */
  *all(): Iterable<UnacknowledgedMessage> {
    for (let held = this.#first; held !== null; held = held.next) yield held;
  }

  get oldest(): UnacknowledgedMessage | null {
    return this.#first;
  }

  get hasUnacknowledgedInTransaction(): boolean {
    return this.#inTransaction > 0;
  }

  /**
   * Removes the messages that an ACK or NACK of `held` settles, and returns them, oldest first: with `ack:client` all
   * earlier ones outside transactions, too (STOMP 1.2, SUBSCRIBE ack Header). With a transaction they are kept until
   * `endTransaction`. `isAlone`: the frame names an earlier delivery of the message, and covers no other.
   */
  settleUpTo(held: UnacknowledgedMessage, transaction: string | null, isAlone = false): UnacknowledgedMessage[] {
    assert(held.subscription === this && held.transaction === null, 'a message is settled once, by its subscription');
    const taken = this.mode === 'client' && !isAlone ? this.#takeFreeUpTo(held) : [held];
    if (transaction !== null) this.#inTransaction += taken.length;
    if (held.order > this.#settledOrder) this.#settledOrder = held.order;
    for (const one of taken) {
      one.transaction = transaction;
      if (transaction !== null) continue;
      this.#removeId(one);
      this.#unlink(one);
    }
    return taken;
  }

  /**
   * Notes that the client keeps the message, and with `ack:client` all earlier ones. Returns the tags of those that it
   * has not kept before.
   */
  keepUpTo(held: UnacknowledgedMessage): number[] {
    const kept = (this.kept ??= new KeptDeliveries());
    const tags: number[] = [];
    for (let one: UnacknowledgedMessage | null = held; one !== null && !kept.has(one); one = one.previous) {
      kept.add(one);
      tags.push(one.tag);
      if (this.mode !== 'client') break;
    }
    return tags;
  }

  /**
   * Removes and returns the messages that came after the one with the id `lastSeen`; null: all. If that message is no
   * longer open, it was the last one that the client has settled. Messages in a transaction count as seen.
   */
  takeUnseen(lastSeen: string | null): UnacknowledgedMessage[] {
    const all = [...this.all()];
    const seenOrder =
      lastSeen === null ? 0 : (all.findLast((one) => one.messageId === lastSeen)?.order ?? this.#settledOrder);
    const unseen = all.filter(({ order, transaction }) => order > seenOrder && transaction === null);
    for (const held of unseen) {
      this.#removeId(held);
      this.#unlink(held);
    }
    return unseen;
  }

  /** Removes the message if its transaction was committed. Otherwise it is unacknowledged again, in its old place. */
  endTransaction(held: UnacknowledgedMessage, isCommitted: boolean): void {
    assert(held.transaction !== null && this.#inTransaction > 0, 'a transaction ends once for each of its messages');
    this.#inTransaction--;
    held.transaction = null;
    if (isCommitted) this.#removeId(held);
    if (held.isRemoved) this.#unlink(held);
    else if (held.order < (this.#firstFree?.order ?? Infinity)) this.#firstFree = held;
  }

  /** The subscription has ended: later ACKs of its messages have no effect. */
  close(): void {
    for (const held of this.all()) this.#removeId(held);
  }

  #takeFreeUpTo(held: UnacknowledgedMessage): UnacknowledgedMessage[] {
    const taken: UnacknowledgedMessage[] = [];
    for (let older = this.#firstFree; older !== null && older.order <= held.order; older = older.next)
      if (older.transaction === null) taken.push(older);
    this.#firstFree = held.next;
    return taken;
  }

  #copiesOf(messageId: string): UnacknowledgedMessage[] | undefined {
    return this.#copies.size === 0 ? undefined : this.#copies.get(messageId);
  }

  #removeId(held: UnacknowledgedMessage): void {
    if (held.isRemoved) return;
    held.isRemoved = true;
    this.#byAckId.delete(held.ackId);
    if (held.ackId === held.messageId) return;
    const copies = this.#copies.get(held.messageId);
    assert(copies !== undefined, 'a message whose ack id has a suffix is among the copies');
    if (copies.length === 1) this.#copies.delete(held.messageId);
    else copies.splice(copies.indexOf(held), 1);
  }

  #unlink(held: UnacknowledgedMessage): void {
    const { previous, next } = held;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    if (this.#firstFree === held) this.#firstFree = next;
    held.previous = held.next = null;
    this.kept?.delete(held);
  }
}
