import type { SessionKey } from '../../protocol/messages.ts';

/** How long a proposal of a fast producer waits for the next one. */
const fastProducerWaitMs = 2;
/**
 * On a fast disk, the master syncs on its event loop, so a producer's next message is usually read only after the
 * commit, however fast the producer is. Each time that the master has given this many early receipts, it therefore holds
 * one proposal back, to see whether the producer's next message arrives meanwhile.
 */
const receiptsPerProbe = 256;

/**
 * A non-persistent queue message gets an *early receipt*: its RECEIPT is sent before the commit. This class detects a
 * producer that therefore sends faster than the log commits. Each proposal of such a producer waits briefly for the
 * next, so that both share a commit (ADR 0026).
 *
 * For example, a session gets an early receipt for its message at position 40. Its next message arrives while the log
 * has applied only 39, so that proposal and the next two wait. Had 40 been applied by then, none would wait.
 */
export class FastProducer {
  /** The session of the last proposed message. `waitMsOf` sets it, and `noteReceipt` follows for the same proposal. */
  #lastSession: SessionKey = 0;
  /** The session and the log position of the last message with an early receipt. */
  #session: SessionKey = 0;
  #position = 0;
  #receipts = 0;
  /** How many more proposals are held back even if the producer's previous message is committed by then. */
  #waitsLeft = 0;

  /** The node may send the receipts of the messages that are proposed, up to this position. */
  noteReceipt(position: number): void {
    this.#session = this.#lastSession;
    this.#position = position;
    if (++this.#receipts % receiptsPerProbe === 0) this.#waitsLeft ||= 1;
  }

  /** Returns how long a proposal with messages of these sessions may wait for the next one. */
  waitMsOf(sessions: readonly SessionKey[], applied: number): number {
    this.#lastSession = sessions.at(-1)!;
    // Only a proposal that consists of the messages of the session with the last early receipt is held back.
    if (this.#lastSession !== this.#session || sessions.some((session) => session !== this.#session)) return 0;
    // The producer's previous message is not applied yet, so it is fast. This proposal waits, and so do the next two.
    if (this.#position > applied) this.#waitsLeft = 2;
    else if (this.#waitsLeft === 0) return 0;
    else this.#waitsLeft--;
    return fastProducerWaitMs;
  }
}
