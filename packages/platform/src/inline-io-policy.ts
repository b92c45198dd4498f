/** Larger writes run on a worker thread, so that the event loop can process other messages in the meantime. */
const shortBytesMax = 16 * 1024;
/** If a small sync takes longer than this, the excess is a hiccup of the disk, and is deducted from the credit. */
const shortMsMax = 4;
/** The credit that each sync without a hiccup earns. It is less than the time that a worker thread would add. */
const earnedUs = 100;
/**
 * The maximum credit. Before a worker thread takes over, hiccups can block the event loop for this long in total, plus
 * the duration of the sync that uses up the credit.
 */
const creditUsMax = 50_000;
/** Number of small syncs that run on a worker thread after a call of `avoidBlocking`. */
const hintedSyncs = 3;

/**
 * Decides whether the event loop performs a write or sync itself. For a short one, handing it to a worker thread costs
 * more CPU than the work, and takes twice as long (ADR 0019).
 *
 * A slow disk would block the event loop, so the policy keeps a *credit* of time. Slow syncs use it up, and fast ones
 * earn it back. While the credit is negative, all work goes to a worker thread. For example, with the full credit of 50
 * ms, a sync of 64 ms leaves -10 ms, and 100 fast syncs make up for that.
 */
export class InlineIoPolicy {
  #creditUs = creditUsMax;
  #hinted = 0;

  /** `bytes` are those of the write, or those written since the last sync. */
  isShort(bytes: number): boolean {
    return bytes <= shortBytesMax && this.#creditUs >= 0 && this.#hinted === 0;
  }

  /** See `Disk.avoidBlocking`. */
  avoidBlocking(): void {
    this.#hinted = hintedSyncs;
  }

  /** Records the duration of a sync. */
  recordSync(bytes: number, tookMs: number): void {
    if (bytes > shortBytesMax) return;
    if (this.#hinted > 0) this.#hinted--;
    const hiccupUs = (tookMs - shortMsMax) * 1000;
    if (hiccupUs <= 0) this.#creditUs = Math.min(creditUsMax, this.#creditUs + earnedUs);
    else if (this.#creditUs >= 0) this.#creditUs -= hiccupUs;
    // Hiccups on a worker thread do not add up, or a disk that was slow for an hour would never get credit again.
    else this.#creditUs = Math.min(this.#creditUs, -hiccupUs);
  }
}
