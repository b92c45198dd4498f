/** Larger writes run on a worker thread, so that the event loop can process other messages in the meantime. */
const shortBytesMax = 16 * 1024;
/** A longer sync of so few bytes is a disk hiccup, which should not block the event loop. */
const shortMsMax = 4;
/**
 * Number of small syncs that run on a worker thread for each millisecond of a hiccup. This limits the loss through
 * hiccups to a tenth of the gain, on any disk.
 */
const asyncSyncsPerMs = 25;
/** Number of small syncs that run on a worker thread after a hint. */
const hintedSyncs = 3;

/**
 * Decides whether the event loop performs a write or sync itself. For a short one, handing it to a worker thread costs
 * more CPU than the work, and takes twice as long (ADR 0019).
 */
export class InlineIoPolicy {
  #remainingAsync = 0;

  /** `bytes` are those of the write, or those written since the last sync. */
  isShort(bytes: number): boolean {
    return bytes <= shortBytesMax && this.#remainingAsync === 0;
  }

  /** See `Disk.avoidBlocking`. */
  avoidBlocking(): void {
    this.#remainingAsync = Math.max(this.#remainingAsync, hintedSyncs);
  }

  /** Records the duration of a sync. */
  recordSync(bytes: number, tookMs: number): void {
    if (bytes > shortBytesMax) return;
    if (tookMs > shortMsMax) this.#remainingAsync = Math.max(this.#remainingAsync, Math.ceil(tookMs * asyncSyncsPerMs));
    else if (this.#remainingAsync > 0) this.#remainingAsync--;
  }
}
