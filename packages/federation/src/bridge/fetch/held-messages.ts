import { assert, escapeControls } from '@lockstep/kernel';

import { isTopicDemand } from '../../demand/demand-route.ts';
import type { BridgedMessage, BridgeObstacle, LocalStore, RemoteDelivery } from '../bridge-types.ts';
import { messageSize } from '../message-size.ts';

/** The shortest and the longest interval between two checks whether a full destination has room again. */
const checkMs = { min: 10, max: 500 };
/** How long operators are told of a topic's message that could not be delivered here. */
const missedReportMs = 60_000;
/** The most characters of a sender's `destination` header that operators are shown. */
const shownLengthMax = 60;

/** What has become of a message that was given to this broker to store. */
export type StoreResult = 'stored' | 'no-room' | 'too-large';

/** What the caller does with a message at the remote broker. */
type AckDecision = 'acknowledge' | 'leave-unacknowledged';

interface FullDestination {
  readonly cause: string;
  /** Headers and body of the first message that waits. */
  readonly firstMessageBytes: number;
  /** When the destination entered `full`. It stays there while its messages wait, even if it has room at times. */
  readonly sinceMs: number;
  /** When the destination last had room. */
  readonly lastRoomMs: number;
}

/** The messages of one destination that were too large for this broker. */
interface TooLarge {
  readonly cause: string;
  readonly count: number;
  readonly lastMs: number;
}

/**
 * The messages that one subscription at a remote broker has received and not acknowledged. A subscription to a pattern
 * gets messages of several destinations. To *transfer* a message is to give it to the *link*, the part of this broker
 * that stores it and then replies.
 *
 * A message that this broker can't store stays unacknowledged, so the remote broker keeps it. It never gets a NACK,
 * because the remote broker might then drop it.
 *
 * For example, three messages arrive for a queue that has room for two. `add` puts them into `#waiting`. `transfer`
 * gives two to the link, where they are `inFlight` until `handleReply` lets the caller acknowledge them. The third
 * stays in `#waiting`. The next `transfer` finds the queue `full`, and `nextMs` says when to look again.
 *
 * Invariant: a held message is in `#waiting`, in `#refused` or counted in `inFlight`. A message that is too large is
 * not held, but only counted.
 */
export class HeldMessages<M extends BridgedMessage> {
  /**
   * This broker's limits. `countFree`: how many more messages a queue admits. `refusalOf`: why a message of some size
   * does not fit; null: it fits. The code `too-large` means that waiting does not help.
   */
  readonly #store: LocalStore;
  /** The messages that the link has not got yet, in the order of their arrival. */
  #waiting: RemoteDelivery<M>[] = [];
  /** Messages that the link has refused for lack of room. They are transferred again before `#waiting`. */
  #refused: RemoteDelivery<M>[] = [];
  /** After a refusal by the link, nothing is transferred until then. */
  #notBeforeMs = 0;
  /** By destination. */
  readonly #tooLarge = new Map<string, TooLarge>();
  /** By queue: the number of messages that ActiveMQ cannot convert. */
  readonly #unconvertible = new Map<string, number>();
  /**
   * The report to operators about the last message whose destination is unknown, and when the report ends. For a queue
   * it never ends (Infinity), because the message stays at the remote broker.
   */
  #unknown: { readonly obstacle: BridgeObstacle; readonly untilMs: number } | null = null;
  /** Destinations without room for their waiting messages. Only `transfer` changes it. */
  readonly full: Map<string, FullDestination> = new Map();
  /** Transfers without a reply. */
  inFlight = 0;
  /** The memory of all held messages. `messageSize` adds an overhead to the `bytes` of a message's headers and body. */
  memoryBytes = 0;
  /**
   * The number of queue messages that this subscription will never acknowledge, because they are too large or ActiveMQ
   * cannot convert them. They still count against the remote broker's limit of unacknowledged messages.
   */
  skippedCount = 0;
  /**
   * Why the queue must not be subscribed to again; null: it may be. It is set when a message is too large and the
   * remote broker counts its deliveries. Each new subscription would add a delivery, until the message is dropped.
   */
  stopReason: string | null = null;
  /** The number of messages that were stored since a message last had to wait for room. */
  storedInRow = 0;

  constructor(store: LocalStore) {
    this.#store = store;
  }

  /** When `transfer` is due even if nothing happens; Infinity: never. */
  nextMs(nowMs: number): number {
    let delayMs = this.#refused.length > 0 ? checkMs.max : Infinity;
    // The longer a destination is full, the less often it is checked: after 400 ms without room, the delay is 100 ms.
    for (const { lastRoomMs } of this.full.values()) delayMs = Math.min(delayMs, (nowMs - lastRoomMs) / 4, checkMs.max);
    return nowMs + Math.max(checkMs.min, delayMs);
  }

  /** Tells operators why messages have not come here. */
  obstacles(nowMs: number): readonly BridgeObstacle[] {
    const found: BridgeObstacle[] = [];
    for (const [destination, { cause }] of this.full) found.push({ destination, kind: 'full', cause });
    for (const [destination, { cause, count, lastMs }] of this.#tooLarge) {
      const all = count === 1 ? cause : `${cause}; ${count} messages are too large`;
      if (!isTopicDemand(destination)) found.push({ destination, kind: 'too-large', cause: all });
      else if (nowMs - lastMs < missedReportMs) found.push({ destination, kind: 'missed', cause: all });
    }
    for (const [destination, count] of this.#unconvertible)
      found.push({ destination, kind: 'unconvertible', cause: count === 1 ? '1 message' : `${count} messages` });
    if (this.#unknown !== null && nowMs < this.#unknown.untilMs) found.push(this.#unknown.obstacle);
    return found;
  }

  /** Counts a queue's message that stays unacknowledged, because ActiveMQ cannot convert it. */
  noteUnconvertible({ message: { destination } }: RemoteDelivery<M>): void {
    this.#unconvertible.set(destination, (this.#unconvertible.get(destination) ?? 0) + 1);
    this.skippedCount++;
  }

  hasUnconvertible(queue: string): boolean {
    return this.#unconvertible.has(queue);
  }

  /** Notes that a message names a destination outside the subscription's pattern. The message itself is not kept. */
  noteUnknown(pattern: string, { message }: RemoteDelivery<M>, nowMs: number): void {
    const cause = `the last one names "${escapeControls(message.destination.slice(0, shownLengthMax))}"`;
    const untilMs = isTopicDemand(pattern) ? nowMs + missedReportMs : Infinity;
    this.#unknown = { obstacle: { destination: pattern, kind: 'unknown-destination', cause }, untilMs };
  }

  /** Holds the message for `transfer`, unless it is too large for this broker. */
  add(delivery: RemoteDelivery<M>, nowMs: number): AckDecision {
    const refusal = this.#store.refusalOf(delivery.message.destination, delivery.bytes);
    if (refusal?.code === 'too-large') return this.#noteTooLarge(delivery, refusal.message, nowMs);
    this.#waiting.push(delivery);
    this.memoryBytes += messageSize(delivery);
    return 'leave-unacknowledged';
  }

  /** Handles the link's reply to a transfer. */
  handleReply(delivery: RemoteDelivery<M>, result: StoreResult, nowMs: number): AckDecision {
    assert(this.inFlight > 0, 'each transfer has one reply');
    this.inFlight--;
    if (result === 'no-room') {
      // The queue had room when the transfer began, but another message has taken that room since.
      this.#refused.push(delivery);
      this.#notBeforeMs = nowMs + checkMs.max;
      return 'leave-unacknowledged';
    }
    this.memoryBytes -= messageSize(delivery);
    if (result === 'too-large') return this.#noteTooLarge(delivery, 'the message does not fit into the journal', nowMs);
    this.storedInRow++;
    return 'acknowledge';
  }

  /** Forgets the waiting messages for which `isUnwanted` holds, and returns them. */
  discard(isUnwanted: (delivery: RemoteDelivery<M>) => boolean): readonly RemoteDelivery<M>[] {
    const discarded: RemoteDelivery<M>[] = [];
    this.#waiting = this.#waiting.filter((delivery) => {
      if (!isUnwanted(delivery)) return true;
      this.memoryBytes -= messageSize(delivery);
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
     * What this call has sent to each destination. The store counts these messages only at the end of the event loop's
     * turn, so they are counted here. `free`: how many more messages fit. `bytes`: the sent headers and bodies.
     * `isBlocked`: one message must wait, so all later ones wait behind it.
     */
    const batches = new Map<string, { free: number; bytes: number; isBlocked: boolean }>();
    for (const delivery of offered) {
      const { destination } = delivery.message;
      let batch = batches.get(destination);
      // Only a destination's first message can make it `full`. A later one that does not fit waits for the next call.
      if (batch === undefined) {
        batch = { free: this.#store.countFree(destination), bytes: 0, isBlocked: !this.#hasRoom(delivery, nowMs) };
        batches.set(destination, batch);
      } else
        batch.isBlocked ||=
          batch.free <= 0 || this.#store.refusalOf(destination, batch.bytes + delivery.bytes) !== null;
      batch.isBlocked ||= !send(delivery);
      if (batch.isBlocked) this.#waiting.push(delivery);
      else {
        batch.free--;
        batch.bytes += delivery.bytes;
        this.inFlight++;
      }
    }
    // A destination leaves `full` only when none of its messages waits any more.
    for (const destination of this.full.keys())
      if (batches.get(destination)?.isBlocked !== true) this.full.delete(destination);
  }

  /** Asks the store whether the message fits, and notes the answer in `full`. */
  #hasRoom({ message: { destination }, bytes }: RemoteDelivery<M>, nowMs: number): boolean {
    const refusal = this.#store.refusalOf(destination, bytes);
    const before = this.full.get(destination);
    if (refusal === null) {
      if (before !== undefined) this.full.set(destination, { ...before, lastRoomMs: nowMs });
      return true;
    }
    this.storedInRow = 0;
    // A destination that is already full keeps its `sinceMs` and `lastRoomMs`.
    const cause = refusal.message;
    this.full.set(destination, { sinceMs: nowMs, lastRoomMs: nowMs, ...before, cause, firstMessageBytes: bytes });
    return false;
  }

  /**
   * Counts a message that is too large. A queue keeps it at the remote broker. A topic would not, so it is given up.
   */
  #noteTooLarge(delivery: RemoteDelivery<M>, cause: string, nowMs: number): AckDecision {
    const { destination } = delivery.message;
    const count = (this.#tooLarge.get(destination)?.count ?? 0) + 1;
    this.#tooLarge.set(destination, { cause, count, lastMs: nowMs });
    if (isTopicDemand(destination)) return 'acknowledge';
    this.skippedCount++;
    // The remote broker counts this message's deliveries.
    if (delivery.isCounted) this.stopReason = cause;
    return 'leave-unacknowledged';
  }
}
