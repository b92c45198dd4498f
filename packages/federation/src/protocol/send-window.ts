import { Fifo } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

/** The usual floor of the limit. A line of 200 kB/s needs a third of a second for these bytes. */
const usualFloorBytes = 64 * 1024;
/** The time until a larger message is confirmed is mostly the time to send its bytes, and not the round trip. */
const smallMessageBytesMax = usualFloorBytes;
/** Bytes that a new connection begins with, about as many as TCP sends before its first acknowledgement. */
const firstBytes = 16 * 1024;
/** How long a message may wait in the buffers of a slow line, where no message of a higher priority can overtake it. */
const bufferedMs = 500;
/** The rate that is assumed for a new connection. */
const firstBytesPerMs = firstBytes / bufferedMs;

/**
 * One measurement raises the smoothed round trip at most to 4 times its value plus 100 ms. A single slow measurement
 * may come from a pause of either broker. A limit based on it would keep the line full, and only an empty line can be
 * measured again.
 */
const roundTripGrowthMax = 4;
const roundTripStepMs = 100;

/**
 * Returns the *span*: the time for which the line may be given bytes in advance. A round trip of 100 ms gives 650 ms.
 */
function spanOf(roundTripMs: number): number {
  return 1.5 * roundTripMs + bufferedMs;
}

/**
 * Limits the bytes that a link has *in flight*: sent, or about to be sent, and not confirmed by the receiver. A backlog
 * then waits in its queue, where urgent messages can overtake it, and not in the network line.
 *
 * The limit is the bytes that were confirmed within the last span (`spanOf`). A span is longer than a round trip, so
 * the limit grows with each round trip until the line is the bottleneck.
 *
 * An idle link gets no confirmations, so the limit has a *floor*. The floor is 64 KiB, or what the line can carry in a
 * span if that is less. For example, a fast line slows down to 6 kB/s, and so needs 11 s for 64 KiB:
 *
 * 1. Confirmations arrive, but some messages are still in flight after two spans.
 * 2. The window *drains*: it admits nothing until it is empty. The next message then measures the round trip.
 * 3. If the round trip is 100 ms, the span is 650 ms, and the floor falls to 6 kB/s * 0.65 s, about 4 kB.
 * 4. If the round trip is 11 s, confirmations wait behind traffic in the other direction. The span is then 17 s, in
 *    which the line carries 100 kB, so the floor stays at 64 KiB.
 */
export class SendWindow {
  /** The floor on a line that is fast enough. */
  readonly #fullFloor: number;
  /** Whether a slow line lowers the floor. If not, the window never drains. */
  readonly #adaptsFloor: boolean;
  /** The bytes that may be in flight. Invariant: an empty window is open, so one message of any size can always go. */
  #limit: number;
  /** Sizes of the messages that were chosen for this link, and have not been sent yet. */
  #reserved: number[] = [];
  /** The unconfirmed messages, in ascending order of their numbers on the link. */
  #sent = new Fifo<{ readonly number: number; readonly bytes: number }>();
  /** The bytes of `#reserved` and `#sent` together. */
  #inFlightBytes = 0;
  /** The confirmations within the last span, and the sum of their bytes. */
  readonly #confirmed = new Fifo<{ readonly atMs: number; readonly bytes: number }>();
  #confirmedBytes = 0;
  /**
   * When the present *probe* began; null: none is in flight. A probe is a message that has entered the empty window. It
   * waits behind no other, so it measures the round trip.
   */
  #probeSinceMs: number | null = null;
  /** How long the last probe took, even if that is implausible. The floor is based on this time. */
  #measuredRoundTripMs = 0;
  /** Follows `#measuredRoundTripMs`, but rises only gradually. The span of `#confirmed` is based on this time. */
  #smoothedRoundTripMs = 0;
  /**
   * Times how long the line needs for a whole window: `number` was the newest message in flight at `sinceMs`. When that
   * message is confirmed, the marker moves to the newest one again. Null: no window is being timed.
   */
  #marker: { readonly number: number; readonly sinceMs: number } | null = null;
  /** Nothing more is sent until all messages in flight are confirmed. */
  #isDraining = false;
  /** An estimate of the line's speed: the highest rate of confirmations seen. A drain starts the estimate anew. */
  #lineBytesPerMs = firstBytesPerMs;

  /** `fixedFloor`: bytes that may be in flight however slow the line is. */
  constructor(fixedFloor?: number) {
    this.#limit = this.#fullFloor = fixedFloor ?? usualFloorBytes;
    this.#adaptsFloor = fixedFloor === undefined;
    this.clear();
  }

  /** True if another message may follow, whatever its size. */
  get isOpen(): boolean {
    return this.#inFlightBytes < this.#limit && !this.#isDraining;
  }

  /**
   * A message was chosen for the link. It counts from now on, although it is sent only when the log has numbered it.
   */
  reserve(bytes: number, nowMs: number): void {
    if (this.#inFlightBytes === 0) this.#probeSinceMs = nowMs;
    this.#reserved.push(bytes);
    this.#inFlightBytes += bytes;
  }

  /**
   * Removes the latest reservation, which need not be that of the same message. The sum is right again once all
   * reserved messages are sent or cancelled.
   */
  cancelReservation(): void {
    this.#inFlightBytes -= this.#reserved.pop() ?? 0;
  }

  /** Replaces a reservation by the sent message. A message that is sent again after `clear` has no reservation. */
  noteSent(number: number, bytes: number): void {
    assert(number > (this.#sent.at(this.#sent.size - 1)?.number ?? -Infinity), 'numbers are sent in ascending order');
    this.cancelReservation();
    this.#sent.push({ number, bytes });
    this.#inFlightBytes += bytes;
  }

  /** The remote broker has answered all numbers up to this one. That frees their bytes, and adapts the limit. */
  confirm(upTo: number, nowMs: number): void {
    const oldestBytes = this.#sent.peek()?.bytes ?? 0;
    let bytes = 0;
    while ((this.#sent.peek()?.number ?? Infinity) <= upTo) bytes += this.#sent.shift()!.bytes;
    if (bytes === 0) return;
    this.#inFlightBytes -= bytes;
    assert(this.#inFlightBytes >= 0, 'only bytes in flight are confirmed');
    if (this.#probeSinceMs !== null) this.#endProbe(nowMs - this.#probeSinceMs, oldestBytes);
    this.#countConfirmed(bytes, nowMs);
    if (this.#adaptsFloor) this.#drainIfTooSlow(upTo, nowMs);
    this.#adaptLimit(bytes);
  }

  #endProbe(elapsedMs: number, probeBytes: number): void {
    this.#probeSinceMs = null;
    this.#measuredRoundTripMs = Math.max(0, elapsedMs);
    const plausibleMsMax = roundTripGrowthMax * this.#smoothedRoundTripMs + roundTripStepMs;
    const plausibleMs = Math.min(this.#measuredRoundTripMs, plausibleMsMax);
    // A large probe has mostly measured its own transmission. The cap keeps that time from inflating the span.
    const isLargeProbe = probeBytes > smallMessageBytesMax;
    this.#smoothedRoundTripMs = isLargeProbe ? Math.min(plausibleMs, bufferedMs) : plausibleMs;
  }

  /** Adds a confirmation to `#confirmed`, and removes those that are older than a span. */
  #countConfirmed(bytes: number, nowMs: number): void {
    this.#confirmed.push({ atMs: nowMs, bytes });
    this.#confirmedBytes += bytes;
    const spanStartMs = nowMs - spanOf(this.#smoothedRoundTripMs);
    while (this.#confirmed.peek()!.atMs < spanStartMs) this.#confirmedBytes -= this.#confirmed.shift()!.bytes;
  }

  /** Sets the limit to the bytes that were confirmed within the last span, but at least to the floor. */
  #adaptLimit(justConfirmedBytes: number): void {
    const recentBytesPerMs = this.#confirmedBytes / spanOf(this.#smoothedRoundTripMs);
    this.#lineBytesPerMs = Math.max(this.#lineBytesPerMs, recentBytesPerMs);
    // The measured round trip applies here, so that delayed confirmations keep the floor up (step 4 of the example).
    const bytesPerSpan = this.#lineBytesPerMs * spanOf(this.#measuredRoundTripMs);
    // On a slow line, one message can take longer than a span. Adding the bytes just confirmed lets the next message
    // follow without a gap.
    const floor = this.#adaptsFloor ? Math.min(this.#fullFloor, bytesPerSpan + justConfirmedBytes) : this.#fullFloor;
    this.#limit = Math.max(floor, this.#confirmedBytes);
  }

  /** Lets the window drain if the line is too slow for the floor: steps 1 and 2 of the example. */
  #drainIfTooSlow(upTo: number, nowMs: number): void {
    const newest = this.#sent.at(this.#sent.size - 1);
    if (newest === undefined) {
      this.#marker = null;
      this.#isDraining = false;
      return;
    }
    if (this.#marker === null || upTo >= this.#marker.number) {
      this.#marker = { number: newest.number, sinceMs: nowMs };
      return;
    }
    // A limit above `#fullFloor` needs no drain, because it falls by itself when fewer bytes are confirmed.
    if (this.#isDraining || this.#limit > this.#fullFloor) return;
    const isMarkerLate = nowMs - this.#marker.sinceMs > 2 * spanOf(this.#measuredRoundTripMs);
    // One or two large messages make the marker late too, but a smaller window would leave the line idle.
    const hasExcessBytes = this.#inFlightBytes > 2 * this.#confirmedBytes;
    this.#isDraining = isMarkerLate && hasExcessBytes;
    if (this.#isDraining) this.#lineBytesPerMs = 0;
  }

  /** Empties the window, because the link will send all unconfirmed messages again, perhaps over a slower line. */
  clear(): void {
    this.#reserved = [];
    this.#sent = new Fifo();
    this.#inFlightBytes = 0;
    this.#probeSinceMs = null;
    this.#marker = null;
    this.#isDraining = false;
    if (!this.#adaptsFloor) return;
    this.#limit = Math.min(this.#limit, firstBytes);
    this.#lineBytesPerMs = Math.min(this.#lineBytesPerMs, firstBytesPerMs);
  }

  checkInvariants(): void {
    let bytes = this.#reserved.reduce((sum, reserved) => sum + reserved, 0);
    for (let i = 0; i < this.#sent.size; i++) bytes += this.#sent.at(i)!.bytes;
    assert(bytes === this.#inFlightBytes, 'the bytes in flight are those of the reserved and the sent messages');
    assert(this.#inFlightBytes > 0 || this.isOpen, 'an empty window is open');
  }
}
