import { Fifo } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

/** Bytes that may be in flight even after a pause. A line of 200 kB/s needs a third of a second for them. */
const bytesMin = 64 * 1024;
/** Bytes that a new connection begins with, about as many as TCP sends before its first acknowledgement. */
const firstBytes = 16 * 1024;
/** How long a message may wait in the buffers of a slow line, where none of a higher priority can overtake it. */
const bufferedMs = 500;

/** Returns the time for which the line may be given messages in advance. */
function spanOf(roundTripMs: number): number {
  return 1.5 * roundTripMs + bufferedMs;
}

/**
 * A link's *window* is the sender's own limit on the stored messages that the receiver has not confirmed, whatever
 * their destinations. It has two parts: a fixed number of messages (`LinkOptions.inFlightMax`), and this class.
 *
 * This class limits the bytes in flight, so that a backlog waits in its queue and not in the line. The limit is what
 * the remote broker has confirmed within one and a half round trips plus `bufferedMs`. It therefore doubles with each
 * round trip, until the line is the bottleneck.
 *
 * Once the connection has carried `bytesMin` in such a time, the limit stays at least that high, unless the line
 * becomes too slow. For example, a line of 6 kB/s needs 11 s for these bytes, and every request would wait that long:
 *
 * 1. Confirmations arrive, but messages are still in flight after twice the time that is meant for them.
 * 2. The window drains, so that the next message measures the round trip.
 * 3. If that takes 100 ms, the limit is now 4 kB. If it takes 11 s, the confirmations have waited behind the traffic in
 *    the other direction, and the limit stays.
 */
export class SendWindow {
  /** The floor of `#limit`. With `#adaptsMin`, it gives way on a line that is too slow for it. */
  readonly #limitMin: number;
  /** False: the caller has fixed `#limitMin`, so the window never drains and `#bytesPerMs` stays Infinity. */
  readonly #adaptsMin: boolean;
  /** The bytes that may be in flight. Invariant: an empty window is open, so one message of any size can always go. */
  #limit: number;
  /** Sizes of the messages that were chosen for this link, and have not been sent yet. */
  #reserved: number[] = [];
  /** The unconfirmed messages, in ascending order of their numbers on the link. */
  #sent = new Fifo<{ readonly number: number; readonly bytes: number }>();
  /** The bytes of `#reserved` and `#sent` together. */
  #inFlight = 0;
  /** The confirmations within the last `spanOf` the round trip, and the sum of their bytes. */
  readonly #confirmed = new Fifo<{ readonly atMs: number; readonly bytes: number }>();
  #confirmedBytes = 0;
  /** The round trip as last measured, within the limits that `confirm` sets. It decides the span of `#confirmed`. */
  #roundTripMs = 0;
  /**
   * The time at which a message entered the empty window. That message waits behind no other, so it measures the round
   * trip.
   */
  #probeMs: number | null = null;
  /**
   * The last measurement of the round trip, even if it is implausibly long. It decides whether the line is too slow for
   * `#limitMin`.
   */
  #lastProbeMs = 0;
  /**
   * The last message that was in flight at the confirmation at `sinceMs`; null: none was. The wait for it shows how
   * long the line needs for a whole window.
   */
  #awaited: { readonly number: number; readonly sinceMs: number } | null = null;
  /** Nothing more is sent until all that is in flight is confirmed. */
  #isDraining = false;
  /** The highest rate of confirmations since the connection began, or its line has last proved too slow. */
  #bytesPerMs = Infinity;

  /** `fixedMin`: bytes that may be in flight however slow the line is. */
  constructor(fixedMin?: number) {
    this.#limit = this.#limitMin = fixedMin ?? bytesMin;
    this.#adaptsMin = fixedMin === undefined;
    this.clear();
  }

  /** True if another message may follow, whatever its size. */
  get isOpen(): boolean {
    return this.#inFlight < this.#limit && !this.#isDraining;
  }

  /**
   * A message was chosen for the link. It counts from now on, although it is sent only when the log has numbered it.
   */
  reserve(bytes: number, nowMs: number): void {
    if (this.#inFlight === 0) this.#probeMs = nowMs;
    this.#reserved.push(bytes);
    this.#inFlight += bytes;
  }

  /**
   * Removes the latest reservation, which need not be that of the same message. The sum is right again once all
   * reserved messages are sent or cancelled.
   */
  cancelReservation(): void {
    this.#inFlight -= this.#reserved.pop() ?? 0;
  }

  /** Replaces a reservation by the sent message. A message that is sent again after `clear` has no reservation. */
  noteSent(number: number, bytes: number): void {
    assert(number > (this.#sent.at(this.#sent.size - 1)?.number ?? -Infinity), 'numbers are sent in ascending order');
    this.cancelReservation();
    this.#sent.push({ number, bytes });
    this.#inFlight += bytes;
  }

  /**
   * The remote broker has answered all numbers up to this one. The method frees their bytes, measures the round trip,
   * and sets `#limit` to the larger of two amounts:
   *
   * - The bytes that were confirmed within the last span.
   * - `#limitMin`, or `carriedBytes` if that is less: what the line carries in a span at its highest rate.
   */
  confirm(upTo: number, nowMs: number): void {
    const isLarge = (this.#sent.peek()?.bytes ?? 0) > bytesMin;
    let bytes = 0;
    while ((this.#sent.peek()?.number ?? Infinity) <= upTo) bytes += this.#sent.shift()!.bytes;
    if (bytes === 0) return;
    this.#inFlight -= bytes;
    assert(this.#inFlight >= 0, 'only bytes in flight are confirmed');
    // Limits how far one sample can raise the round trip. The time of a large message is mostly that of sending its
    // bytes. And a single slow sample may come from a pause of either broker: a window sized by it would keep the line
    // full, so no message would find the window empty and measure again.
    const roundTripMsMax = Math.min(4 * this.#roundTripMs + 100, isLarge ? bufferedMs : Infinity);
    if (this.#probeMs !== null) {
      this.#lastProbeMs = Math.max(0, nowMs - this.#probeMs);
      this.#roundTripMs = Math.min(this.#lastProbeMs, roundTripMsMax);
    }
    this.#probeMs = null;
    this.#confirmed.push({ atMs: nowMs, bytes });
    this.#confirmedBytes += bytes;
    const spanMs = spanOf(this.#roundTripMs);
    while (this.#confirmed.peek()!.atMs < nowMs - spanMs) this.#confirmedBytes -= this.#confirmed.shift()!.bytes;
    if (this.#adaptsMin) this.#watchDelay(upTo, nowMs);
    this.#bytesPerMs = Math.max(this.#bytesPerMs, this.#confirmedBytes / spanMs);
    // On a slow line, one message can take longer than the span. Adding the bytes just confirmed lets the next message
    // follow without a gap.
    const carriedBytes = this.#bytesPerMs * spanOf(this.#lastProbeMs) + bytes;
    this.#limit = Math.max(Math.min(this.#limitMin, carriedBytes), this.#confirmedBytes);
  }

  /** Notices when the line is too slow even for `bytesMin`, and then lets the window drain: steps 1 and 2 above. */
  #watchDelay(upTo: number, nowMs: number): void {
    const last = this.#sent.at(this.#sent.size - 1);
    if (last === undefined) {
      this.#awaited = null;
      this.#isDraining = false;
    } else if (this.#awaited === null || upTo >= this.#awaited.number) {
      this.#awaited = { number: last.number, sinceMs: nowMs };
    } else if (!this.#isDraining && this.#limit <= this.#limitMin) {
      const isLate = nowMs - this.#awaited.sinceMs > 2 * spanOf(this.#lastProbeMs);
      // One or two large messages are late too, but no smaller window would keep the line busy.
      this.#isDraining = isLate && this.#inFlight > 2 * this.#confirmedBytes;
      if (this.#isDraining) this.#bytesPerMs = 0;
    }
  }

  /** Nothing is in flight: the link sends all unconfirmed messages again, perhaps over a slower line. */
  clear(): void {
    this.#reserved = [];
    this.#sent = new Fifo();
    this.#inFlight = 0;
    this.#probeMs = null;
    this.#awaited = null;
    this.#isDraining = false;
    if (!this.#adaptsMin) return;
    this.#limit = Math.min(this.#limit, firstBytes);
    this.#bytesPerMs = Math.min(this.#bytesPerMs, firstBytes / bufferedMs);
  }

  checkInvariants(): void {
    let bytes = this.#reserved.reduce((sum, reserved) => sum + reserved, 0);
    for (let i = 0; i < this.#sent.size; i++) bytes += this.#sent.at(i)!.bytes;
    assert(bytes === this.#inFlight, 'the bytes in flight are those of the reserved and the sent messages');
    assert(this.#inFlight > 0 || this.isOpen, 'an empty window is open');
  }
}

/**
 * Limits the bytes per second of a link, over any second or longer. A message is always sent whole, and the next one
 * waits until the rate has recovered.
 */
export class RateLimit {
  readonly #bytesPerSecond: number;
  /** The bytes that may be sent at the time `#atMs`, at most those of one second. Negative after a larger message. */
  #availableBytes: number;
  #atMs = 0;

  /** Infinity: no limit. */
  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#availableBytes = bytesPerSecond;
  }

  /** When the next message may be sent; a time up to `nowMs` means now. */
  nextMs(nowMs: number): number {
    this.#refill(nowMs);
    return this.#availableBytes > 0 ? nowMs : nowMs + ((1 - this.#availableBytes) / this.#bytesPerSecond) * 1000;
  }

  spend(bytes: number, nowMs: number): void {
    this.#refill(nowMs);
    this.#availableBytes -= bytes;
  }

  #refill(nowMs: number): void {
    if (this.#bytesPerSecond === Infinity) return;
    const gained = (Math.max(0, nowMs - this.#atMs) * this.#bytesPerSecond) / 1000;
    this.#availableBytes = Math.min(this.#bytesPerSecond, this.#availableBytes + gained);
    this.#atMs = nowMs;
  }
}
