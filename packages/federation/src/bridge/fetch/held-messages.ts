import { assert, escapeControls } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/demand-route.ts';
import type { BridgedMessage, BridgeObstacle, LocalStore, RemoteDelivery } from '../bridge-types.ts';
import { messageSize } from '../message-size.ts';

/**
 * The limits for the interval between two checks whether a full queue has room again. The interval is a quarter of the
 * time since the queue last had room.
 */
const checkMs = { min: 10, max: 500 };
/** How long a missed topic message is reported. */
const missedMs = 60_000;
/** How much of a sender's text an obstacle shows. */
const shownLengthMax = 60;

interface FullDestination {
  readonly cause: string;
  /** Size of the first message that waits. */
  readonly bytes: number;
  /** When the destination entered `full`. It stays there while its messages wait, even if it has room at times. */
  readonly sinceMs: number;
  /** When the destination last had room. */
  readonly roomMs: number;
}

/** The messages of one destination that were too large for this broker. */
interface TooLarge {
  readonly cause: string;
  readonly count: number;
  readonly lastMs: number;
}

/**
 * The messages that one subscription has received and not acknowledged. Those that this broker can't store stay
 * unacknowledged, so the remote broker keeps them. They are never rejected, because the remote broker may then drop
 * them, at once or after some deliveries.
 *
 * For example, three messages arrive for a queue that has room for two. `add` puts them into `#waiting`. `transfer`
 * gives two to the link, where they are `inFlight` until `handleReply` lets the caller acknowledge them. The third
 * stays in `#waiting`. The next `transfer` finds the queue `full`, and `nextMs` says when to look again.
 *
 * The subscription is one by which a *bridge* fetches messages from another product. A *transfer* gives such a message
 * to the *link*, which stores it at this broker and replies. A subscription to a pattern has several destinations. Its
 * *prefetch* is the most unacknowledged messages that the remote broker sends. An *obstacle* tells operators why
 * messages stay there.
 *
 * Invariant: a held message is in `#waiting`, in `#refused` or counted in `inFlight`, and `bytes` counts all three. A
 * message that is too large is not held in memory, and only counted.
 */
export class HeldMessages<M extends BridgedMessage> {
  /**
   * This broker's limits. `countFree`: how many more messages a queue admits. `refusalOf`: why a message of some size
   * does not fit; null: it fits. The code `too-large` means that waiting does not help.
   */
  readonly #store: LocalStore;
  /** The messages that the link has not got yet, in the order of their arrival. */
  #waiting: RemoteDelivery<M>[] = [];
  /** Messages that the link has refused. They come before `#waiting`. */
  #refused: RemoteDelivery<M>[] = [];
  /** After a refusal by the link, nothing is transferred until then. */
  #notBeforeMs = 0;
  /** By destination. */
  readonly #tooLarge = new Map<string, TooLarge>();
  /** By queue: the number of messages that ActiveMQ cannot convert. */
  readonly #unconvertible = new Map<string, number>();
  /**
   * The obstacle for the last message whose destination is unknown, and until when it is reported. A queue keeps that
   * message, so its report lasts as long as the subscription.
   */
  #unknown: { readonly obstacle: BridgeObstacle; readonly untilMs: number } | null = null;
  /** Destinations without room for their waiting messages. Only `transfer` changes it. */
  readonly full: Map<string, FullDestination> = new Map();
  /** Transfers without a reply. */
  inFlight = 0;
  /** Memory of the waiting messages and the transfers. */
  bytes = 0;
  /** Queue messages that are too large or unconvertible. Each takes a place in the subscription's prefetch for good. */
  leftCount = 0;
  /**
   * Set when a message is too large and the remote broker counts its deliveries: the limit that it exceeds. Fetching
   * such a message again and again could make the remote broker drop it, so the bridge stops fetching the queue.
   */
  countedCause: string | null = null;
  /** The number of messages that were stored since a message last had to wait for room. */
  storedInRow = 0;

  constructor(store: LocalStore) {
    this.#store = store;
  }

  /** When `transfer` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    let delayMs = this.#refused.length > 0 ? checkMs.max : Infinity;
    for (const { roomMs } of this.full.values()) delayMs = Math.min(delayMs, (nowMs - roomMs) / 4, checkMs.max);
    return nowMs + Math.max(checkMs.min, delayMs);
  }

  obstacles(nowMs: number): readonly BridgeObstacle[] {
    const found: BridgeObstacle[] = [];
    for (const [destination, { cause }] of this.full) found.push({ destination, kind: 'full', cause });
    for (const [destination, { cause, count, lastMs }] of this.#tooLarge) {
      const all = count === 1 ? cause : `${cause}; ${count} messages are too large`;
      if (!isTopicDemand(destination)) found.push({ destination, kind: 'too-large', cause: all });
      else if (nowMs - lastMs < missedMs) found.push({ destination, kind: 'missed', cause: all });
    }
    for (const [destination, count] of this.#unconvertible)
      found.push({ destination, kind: 'unconvertible', cause: count === 1 ? '1 message' : `${count} messages` });
    if (this.#unknown !== null && nowMs < this.#unknown.untilMs) found.push(this.#unknown.obstacle);
    return found;
  }

  /** Counts a queue's message that stays unacknowledged, because ActiveMQ cannot convert it. */
  noteUnconvertible({ message: { destination } }: RemoteDelivery<M>): void {
    this.#unconvertible.set(destination, (this.#unconvertible.get(destination) ?? 0) + 1);
    this.leftCount++;
  }

  hasUnconvertible(queue: string): boolean {
    return this.#unconvertible.has(queue);
  }

  /** Notes that a message names a destination outside the subscription's pattern. The message itself is not kept. */
  noteUnknown(pattern: string, { message }: RemoteDelivery<M>, nowMs: number): void {
    const cause = `the last one names "${escapeControls(message.destination.slice(0, shownLengthMax))}"`;
    const untilMs = isTopicDemand(pattern) ? nowMs + missedMs : Infinity;
    this.#unknown = { obstacle: { destination: pattern, kind: 'unknown-destination', cause }, untilMs };
  }

  /**
   * Holds the message. Returns false for a topic's message that is too large: a topic would not keep it for later, so
   * the caller acknowledges it.
   */
  add(delivery: RemoteDelivery<M>, nowMs: number): boolean {
    const refusal = this.#store.refusalOf(delivery.message.destination, delivery.bytes);
    if (refusal?.code === 'too-large') return this.#keepTooLarge(delivery, refusal.message, nowMs);
    this.#waiting.push(delivery);
    this.bytes += messageSize(delivery);
    return true;
  }

  /**
   * Handles the link's reply to a transfer. `refusal` is `destination` for a lack of room, `message` for a message that
   * is too large, and null for a stored one. Returns whether to acknowledge the message.
   */
  handleReply(delivery: RemoteDelivery<M>, refusal: 'message' | 'destination' | null, nowMs: number): boolean {
    assert(this.inFlight > 0, 'each transfer has one reply');
    this.inFlight--;
    if (refusal === 'destination') {
      // The queue had room when the transfer began, but another message has taken that room since.
      this.#refused.push(delivery);
      this.#notBeforeMs = nowMs + checkMs.max;
      return false;
    }
    this.bytes -= messageSize(delivery);
    if (refusal === null) this.storedInRow++;
    // A message that is too large is acknowledged only if it is a topic's.
    return refusal === null || !this.#keepTooLarge(delivery, 'the message does not fit into the journal', nowMs);
  }

  /** Forgets the waiting messages for which `isUnwanted` holds, and returns them. */
  discard(isUnwanted: (delivery: RemoteDelivery<M>) => boolean): readonly RemoteDelivery<M>[] {
    const discarded: RemoteDelivery<M>[] = [];
    this.#waiting = this.#waiting.filter((delivery) => {
      if (!isUnwanted(delivery)) return true;
      this.bytes -= messageSize(delivery);
      discarded.push(delivery);
      return false;
    });
    return discarded;
  }

  /**
   * Offers `send` the messages that this broker has room for, in the order of each destination. `send` returns false if
   * the message must wait for another reason.
   */
  transfer(nowMs: number, send: (delivery: RemoteDelivery<M>) => boolean): void {
    if (nowMs < this.#notBeforeMs) return;
    const offered = [...this.#refused.splice(0), ...this.#waiting.splice(0)];
    /**
     * What this call has sent to each destination. The store's limits count these messages only at the end of the turn.
     * `free`: the room that is left, in messages. `isEnded`: one message must wait, so all later ones wait behind it.
     */
    const batches = new Map<string, { free: number; bytes: number; isEnded: boolean }>();
    for (const delivery of offered) {
      const { destination } = delivery.message;
      let batch = batches.get(destination);
      // Only a destination's first message can make it `full`. A later one that does not fit waits for the next call.
      if (batch === undefined) {
        batch = { free: this.#store.countFree(destination), bytes: 0, isEnded: !this.#hasRoom(delivery, nowMs) };
        batches.set(destination, batch);
      } else
        batch.isEnded ||= batch.free <= 0 || this.#store.refusalOf(destination, batch.bytes + delivery.bytes) !== null;
      batch.isEnded ||= !send(delivery);
      if (batch.isEnded) this.#waiting.push(delivery);
      else {
        batch.free--;
        batch.bytes += delivery.bytes;
        this.inFlight++;
      }
    }
    // A destination leaves `full` only when none of its messages waits any more.
    for (const destination of this.full.keys())
      if (batches.get(destination)?.isEnded !== true) this.full.delete(destination);
  }

  /** Asks the store whether the message fits, and notes the answer in `full`. */
  #hasRoom({ message: { destination }, bytes }: RemoteDelivery<M>, nowMs: number): boolean {
    const refusal = this.#store.refusalOf(destination, bytes);
    const before = this.full.get(destination);
    if (refusal === null) {
      if (before !== undefined) this.full.set(destination, { ...before, roomMs: nowMs });
      return true;
    }
    this.storedInRow = 0;
    // A destination that is already full keeps its two times.
    this.full.set(destination, { sinceMs: nowMs, roomMs: nowMs, ...before, cause: refusal.message, bytes });
    return false;
  }

  /**
   * Counts a message as too large, without keeping it in memory. Returns false for a topic's message. True: the message
   * must stay unacknowledged.
   */
  #keepTooLarge({ message: { destination }, isCounted }: RemoteDelivery<M>, cause: string, nowMs: number): boolean {
    const count = (this.#tooLarge.get(destination)?.count ?? 0) + 1;
    this.#tooLarge.set(destination, { cause, count, lastMs: nowMs });
    if (isTopicDemand(destination)) return false;
    this.leftCount++;
    if (isCounted) this.countedCause = cause;
    return true;
  }
}
