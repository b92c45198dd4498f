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
