import { Fifo } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

/** Bytes that may be in flight even after a pause. A line of 200 kB/s needs a third of a second for them. */
const bytesMin = 64 * 1024;
/** The time until a larger message is confirmed is mostly that of sending its bytes, and not the round trip. */
const smallMessageBytesMax = bytesMin;
/** Bytes that a new connection begins with, about as many as TCP sends before its first acknowledgement. */
const firstBytes = 16 * 1024;
/** How long a message may wait in the buffers of a slow line, where none of a higher priority can overtake it. */
const bufferedMs = 500;

/**
 * One probe raises the round trip to at most this multiple, plus this time. A single slow probe may come from a pause
 * of either broker. A window sized by it would keep the line full, so no message would find it empty and probe again.
 */
const roundTripGrowthMax = 4;
const roundTripStepMs = 100;

/** Returns the *span*: the time for which the line may be given messages in advance. */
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
  /** False: the caller has fixed `#limitMin`, so the window never drains and `#peakBytesPerMs` stays Infinity. */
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
  /**
   * When the present *probe* began; null: none is in flight. A probe is a message that has entered the empty window. It
   * waits behind no other, so it measures the round trip.
   */
  #probeSinceMs: number | null = null;
  /**
   * How long the last probe took, even if that is implausible. It decides whether the line is too slow for `#limitMin`.
   */
  #measuredRoundTripMs = 0;
  /** Like `#measuredRoundTripMs`, but it rises only gradually. It decides the span of `#confirmed`. */
  #roundTripMs = 0;
  /**
   * The last message that was in flight at the confirmation at `sinceMs`; null: none was. The wait for it shows how
   * long the line needs for a whole window.
   */
  #awaited: { readonly number: number; readonly sinceMs: number } | null = null;
  /** Nothing more is sent until all that is in flight is confirmed. */
  #isDraining = false;
  /** The highest rate of confirmations since the connection began, or its line has last proved too slow. */
  #peakBytesPerMs = Infinity;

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
    if (this.#inFlight === 0) this.#probeSinceMs = nowMs;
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

  /** The remote broker has answered all numbers up to this one. That frees their bytes, and adapts the limit. */
  confirm(upTo: number, nowMs: number): void {
    const oldestBytes = this.#sent.peek()?.bytes ?? 0;
    let bytes = 0;
    while ((this.#sent.peek()?.number ?? Infinity) <= upTo) bytes += this.#sent.shift()!.bytes;
    if (bytes === 0) return;
    this.#inFlight -= bytes;
    assert(this.#inFlight >= 0, 'only bytes in flight are confirmed');
    if (this.#probeSinceMs !== null) this.#endProbe(nowMs - this.#probeSinceMs, oldestBytes);
    this.#countConfirmed(bytes, nowMs);
    if (this.#adaptsMin) this.#drainIfTooSlow(upTo, nowMs);
    this.#adaptLimit(bytes);
  }

  #endProbe(elapsedMs: number, probeBytes: number): void {
    this.#probeSinceMs = null;
    this.#measuredRoundTripMs = Math.max(0, elapsedMs);
    const plausibleMs = Math.min(this.#measuredRoundTripMs, roundTripGrowthMax * this.#roundTripMs + roundTripStepMs);
    this.#roundTripMs = probeBytes > smallMessageBytesMax ? Math.min(plausibleMs, bufferedMs) : plausibleMs;
  }

  /** Adds a confirmation to `#confirmed`, and removes those that are older than a span. */
  #countConfirmed(bytes: number, nowMs: number): void {
    this.#confirmed.push({ atMs: nowMs, bytes });
    this.#confirmedBytes += bytes;
    const spanStartMs = nowMs - spanOf(this.#roundTripMs);
    while (this.#confirmed.peek()!.atMs < spanStartMs) this.#confirmedBytes -= this.#confirmed.shift()!.bytes;
  }

  /**
   * The limit is the bytes that were confirmed within the last span, but at least the floor that the line can carry.
   */
  #adaptLimit(justConfirmedBytes: number): void {
    this.#peakBytesPerMs = Math.max(this.#peakBytesPerMs, this.#confirmedBytes / spanOf(this.#roundTripMs));
    // On a slow line, one message can take longer than the span. Adding the bytes just confirmed lets the next message
    // follow without a gap.
    const bytesPerSpan = this.#peakBytesPerMs * spanOf(this.#measuredRoundTripMs) + justConfirmedBytes;
    const floor = Math.min(this.#limitMin, bytesPerSpan);
    this.#limit = Math.max(floor, this.#confirmedBytes);
  }

  /**
   * Notices when the line is too slow even for `bytesMin`, and then lets the window drain: steps 1 and 2 of the
   * example.
   */
  #drainIfTooSlow(upTo: number, nowMs: number): void {
    const last = this.#sent.at(this.#sent.size - 1);
    if (last === undefined) {
      this.#awaited = null;
      this.#isDraining = false;
    } else if (this.#awaited === null || upTo >= this.#awaited.number) {
      this.#awaited = { number: last.number, sinceMs: nowMs };
    } else if (!this.#isDraining && this.#limit <= this.#limitMin) {
      const isLate = nowMs - this.#awaited.sinceMs > 2 * spanOf(this.#measuredRoundTripMs);
      // One or two large messages are late too, but no smaller window would keep the line busy.
      const exceedsTwoSpans = this.#inFlight > 2 * this.#confirmedBytes;
      this.#isDraining = isLate && exceedsTwoSpans;
      if (this.#isDraining) this.#peakBytesPerMs = 0;
    }
  }

  /** Nothing is in flight: the link sends all unconfirmed messages again, perhaps over a slower line. */
  clear(): void {
    this.#reserved = [];
    this.#sent = new Fifo();
    this.#inFlight = 0;
    this.#probeSinceMs = null;
    this.#awaited = null;
    this.#isDraining = false;
    if (!this.#adaptsMin) return;
    this.#limit = Math.min(this.#limit, firstBytes);
    this.#peakBytesPerMs = Math.min(this.#peakBytesPerMs, firstBytes / bufferedMs);
  }

  checkInvariants(): void {
    let bytes = this.#reserved.reduce((sum, reserved) => sum + reserved, 0);
    for (let i = 0; i < this.#sent.size; i++) bytes += this.#sent.at(i)!.bytes;
    assert(bytes === this.#inFlight, 'the bytes in flight are those of the reserved and the sent messages');
    assert(this.#inFlight > 0 || this.isOpen, 'an empty window is open');
  }
}
