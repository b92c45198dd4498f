import { Fifo } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

/** Bytes that may always be in flight. A line of 200 kB/s needs a third of a second for them. */
const bytesMin = 64 * 1024;
/** How long a message may wait in the buffers of a slow line, where none of a higher priority can overtake it. */
const bufferedMs = 500;

/**
 * Limits the bytes of stored messages that a link has in flight, so that a backlog waits in its queue and not in the
 * line. The limit is what the remote broker has confirmed within one and a half round trips plus `bufferedMs`. It
 * therefore doubles with each round trip, until the line is the bottleneck.
 */
export class SendWindow {
  readonly #limitMin: number;
  #limit: number;
  /** Sizes of the messages that are being bound. */
  #reserved: number[] = [];
  #sent = new Fifo<{ readonly number: number; readonly bytes: number }>();
  /** Bytes of both. */
  #inFlight = 0;
  readonly #confirmed = new Fifo<{ readonly atMs: number; readonly bytes: number }>();
  #confirmedBytes = 0;
  #roundTripMs = 0;
  /** When a message entered the empty window. It waits behind no other, so it measures the round trip. */
  #probeMs: number | null = null;

  constructor(limitMin: number = bytesMin) {
    this.#limit = this.#limitMin = limitMin;
  }

  /** True if another message may follow, whatever its size. */
  get isOpen(): boolean {
    return this.#inFlight < this.#limit;
  }

  reserve(bytes: number, nowMs: number): void {
    if (this.#inFlight === 0) this.#probeMs = nowMs;
    this.#reserved.push(bytes);
    this.#inFlight += bytes;
  }

  cancelReservation(): void {
    this.#inFlight -= this.#reserved.pop() ?? 0;
  }

  noteSent(number: number, bytes: number): void {
    assert(number > (this.#sent.at(this.#sent.size - 1)?.number ?? -Infinity), 'numbers are sent in ascending order');
    this.cancelReservation();
    this.#sent.push({ number, bytes });
    this.#inFlight += bytes;
  }

  /** The remote broker has answered all numbers up to this one. */
  confirm(upTo: number, nowMs: number): void {
    const isLarge = (this.#sent.peek()?.bytes ?? 0) > bytesMin;
    let bytes = 0;
    while ((this.#sent.peek()?.number ?? Infinity) <= upTo) bytes += this.#sent.shift()!.bytes;
    if (bytes === 0) return;
    this.#inFlight -= bytes;
    assert(this.#inFlight >= 0, 'only bytes in flight are confirmed');
    // The time of a large message is mostly that of its bytes. One slow sample may be a pause of either broker, and a
    // line that it fills would not be measured again.
    const roundTripMsMax = Math.min(4 * this.#roundTripMs + 100, isLarge ? bufferedMs : Infinity);
    if (this.#probeMs !== null) this.#roundTripMs = Math.max(0, Math.min(nowMs - this.#probeMs, roundTripMsMax));
    this.#probeMs = null;
    this.#confirmed.push({ atMs: nowMs, bytes });
    this.#confirmedBytes += bytes;
    const fromMs = nowMs - 1.5 * this.#roundTripMs - bufferedMs;
    while (this.#confirmed.peek()!.atMs < fromMs) this.#confirmedBytes -= this.#confirmed.shift()!.bytes;
    this.#limit = Math.max(this.#limitMin, this.#confirmedBytes);
  }

  /** Nothing is in flight: the link sends all unconfirmed messages again. */
  clear(): void {
    this.#reserved = [];
    this.#sent = new Fifo();
    this.#inFlight = 0;
    this.#probeMs = null;
  }

  checkInvariants(): void {
    let bytes = this.#reserved.reduce((sum, reserved) => sum + reserved, 0);
    for (let i = 0; i < this.#sent.size; i++) bytes += this.#sent.at(i)!.bytes;
    assert(bytes === this.#inFlight, 'the bytes in flight are those of the reserved and the sent messages');
    assert(this.#limit >= this.#limitMin, 'an empty window is open');
  }
}

/**
 * Limits the bytes per second of a link, over any second or longer. A message is always sent whole, and the next one
 * waits until the rate has recovered.
 */
export class RateLimit {
  readonly #bytesPerSecond: number;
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
