import type { Clock, SessionId } from '@lockstep/kernel';

import type { SessionOutbox } from '../runner/session-outbox.ts';

export interface OutputPoolOptions {
  /** When the output of all sessions takes this much, the pool is empty, and only its reserve is left. */
  readonly bytesMax: number;
  /**
   * The part that any session may take. When this part is used up, a session gets messages only below its own share.
   */
  readonly sharedBytesMax: number;
  /**
   * The part of `sharedBytesMax` that may be read from the disk at the same time. These reads delay the log's own writes.
   */
  readonly askedBytesMax: number;
  /** The largest share of a session. */
  readonly sessionShareBytes: number;
}

/** Returns the division of a pool of that size. */
export function outputPoolOptions(bytesMax: number): OutputPoolOptions {
  const sharedBytesMax = Math.min(64 * 1024 * 1024, bytesMax / 4);
  return { bytesMax, sharedBytesMax, askedBytesMax: 8 * 1024 * 1024, sessionShareBytes: 256 * 1024 };
}

/** A client whose socket has accepted no output for this long does not read. */
const stallMs = 2000;
/**
 * How long the socket of a queue's consumer may accept no output before the consumer is closed. A worker may stop
 * reading while it runs a job.
 */
const workerStallMs = 30_000;
/** When the pool is empty, stalled clients are closed until only this share of the pool is in use. */
const relievedShare = 0.75;
/** The size of the reserve beyond an empty pool, from which clients that read get their messages. */
const reserveShare = 1 / 8;
/**
 * A client that has stalled is expected to stall again for this long. The time covers the longest job during which a
 * worker is not closed.
 */
const distrustMs = 2 * workerStallMs;

/**
 * Counts the memory for the output of all sessions: records that are being read, and frames that the operating system
 * has not accepted. Messages for which it has no room wait in their outboxes as references.
 *
 * Clients that do not read can empty the pool. The other clients then use a reserve. One message may take at most half
 * of what is left of the reserve. For example, the reserve has 8 MiB, and three new workers each take a job of 2 MiB
 * from it, and stall. The next such job waits, but a quick worker still gets jobs of up to 1 MiB. When the three have
 * read their jobs, they are known to stall, so the whole reserve stays free for quick workers.
 */
export class OutputPool {
  bytes = 0;
  /** While the node is short of memory, a session gets no more than its share. */
  isTight = false;
  /** How many connections were closed to make room. */
  closings = 0;
  readonly #options: OutputPoolOptions;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #outboxes: ReadonlyMap<SessionId, SessionOutbox>;
  /** Ended sessions whose connections still have output. */
  readonly #leaving = new Map<SessionId, SessionOutbox>();
  #requestedBytes = 0;
  /** The part of `bytes` that was added while the pool was empty. */
  #borrowedBytes = 0;

  constructor(
    options: OutputPoolOptions,
    clock: Pick<Clock, 'monotonicMs'>,
    outboxes: ReadonlyMap<SessionId, SessionOutbox>,
  ) {
    this.#options = options;
    this.#clock = clock;
    this.#outboxes = outboxes;
  }

  get isEmpty(): boolean {
    return this.bytes >= this.#options.bytesMax;
  }

  get hasSharedRoom(): boolean {
    const { sharedBytesMax, askedBytesMax } = this.#options;
    return this.bytes < sharedBytesMax && this.#requestedBytes < askedBytesMax && !this.isTight;
  }

  /** The size of the largest message that the reserve has room for. */
  get loanBytesMax(): number {
    return (reserveShare * this.#options.bytesMax - this.#borrowedBytes) / 2;
  }

  /**
   * Whether the session holds less than its own share. The shares of all sessions add up to only half of the pool's
   * unshared part, because each session can exceed its share by one message.
   */
  isBelowShare({ heldBytes }: SessionOutbox): boolean {
    const { bytesMax, sharedBytesMax, sessionShareBytes } = this.#options;
    return heldBytes < sessionShareBytes && 2 * heldBytes * this.#outboxes.size < bytesMax - sharedBytesMax;
  }

  /** `bytes`: the size of the session's next message. */
  hasRoomFor(outbox: SessionOutbox, bytes: number): boolean {
    if (!this.isEmpty) return this.hasSharedRoom || this.isBelowShare(outbox);
    // Small messages always pass, whatever other sessions have borrowed. The limit is such that the small messages of
    // all sessions together are no larger than the reserve.
    if ((outbox.heldBytes + bytes) * this.#outboxes.size <= reserveShare * this.#options.bytesMax) return true;
    return bytes <= this.loanBytesMax && this.mayBorrow(outbox);
  }

  /** Whether the session's client is likely to read a message from the reserve at once. */
  mayBorrow(outbox: SessionOutbox): boolean {
    return this.isBelowShare(outbox) && this.#clock.monotonicMs() - outbox.stalledAtMs >= distrustMs;
  }

  /** Also finds an ended session that has output. */
  find(session: SessionId): SessionOutbox | undefined {
    return this.#outboxes.get(session) ?? this.#leaving.get(session);
  }

  /** Counts a message as the session's output, until the next `update` counts the message's frame instead. */
  add(outbox: SessionOutbox, bytes: number): void {
    outbox.heldBytes += bytes;
    const loanBytes = bytes > 0 && this.isEmpty ? bytes : 0;
    const borrowedBytes = Math.min(outbox.heldBytes, outbox.borrowedBytes + loanBytes);
    this.#borrowedBytes += borrowedBytes - outbox.borrowedBytes;
    outbox.borrowedBytes = borrowedBytes;
    this.bytes += bytes;
  }

  /** Counts bytes of records that are requested and not delivered yet. A negative number ends that count. */
  addRequested(outbox: SessionOutbox, bytes: number): void {
    outbox.requestedBytes += bytes;
    this.#requestedBytes += bytes;
  }

  /** Counts the session's output anew. `hasRead`: its socket has accepted some output. */
  update(outbox: SessionOutbox, hasRead: boolean): void {
    const { session, endpoint } = outbox;
    const bytes = endpoint.outputBytes;
    this.add(outbox, outbox.requestedBytes + bytes - outbox.heldBytes);
    if (bytes === 0) outbox.unreadSinceMs = Infinity;
    else if (hasRead || outbox.unreadSinceMs === Infinity) outbox.unreadSinceMs = this.#clock.monotonicMs();
    if (!outbox.hasEnded) return;
    if (bytes === 0) this.#leaving.delete(session);
    else this.#leaving.set(session, outbox);
  }

  /** Notes the clients that do not read. Closes them, the longest stalled first, until the other clients have room. */
  closeStalled(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const outbox of this.#outboxes.values()) this.#noteSettlements(outbox);
    const isStalled = ({ unreadSinceMs }: SessionOutbox): boolean => nowMs - unreadSinceMs >= stallMs;
    const suspects = [...this.#outboxes.values(), ...this.#leaving.values()].filter(isStalled);
    // A socket does not report a write that it has accepted at once, so the output of each suspect is counted anew.
    for (const outbox of suspects) this.update(outbox, false);
    const stalled = suspects.filter(isStalled);
    for (const outbox of stalled) outbox.stalledAtMs = nowMs;
    const closable = stalled.filter(
      ({ unreadSinceMs, endpoint }) => !endpoint.hasConsumedQueue || nowMs - unreadSinceMs >= workerStallMs,
    );
    let excess = this.bytes - relievedShare * this.#options.bytesMax;
    for (const outbox of closable.sort((one, other) => one.unreadSinceMs - other.unreadSinceMs)) {
      if (excess <= 0) return;
      excess -= outbox.heldBytes;
      this.closings++;
      outbox.endpoint.dropUnread();
      this.update(outbox, false);
    }
  }

  /**
   * A worker can be busy for long with messages that it has read before. So a settlement shows, like reading, that the
   * worker has not stalled.
   */
  #noteSettlements(outbox: SessionOutbox): void {
    const { hasConsumedQueue, settlementCount } = outbox.endpoint;
    if (!hasConsumedQueue || settlementCount === outbox.seenSettlements) return;
    outbox.seenSettlements = settlementCount;
    this.update(outbox, true);
  }
}
