import type { BridgeObstacle } from '../bridge-types.ts';

/** A destination's first pause. A single message's first pause is twice as long. Both double with each failure. */
const pauseMs = 1000;
const destinationPauseMsMax = 16_000;
const messagePauseMsMax = 60_000;
/**
 * If nothing has failed this long after the end of a pause, the bridge assumes that the refused messages are gone, and
 * stops reporting the obstacle.
 */
const staleMs = 5000;
/** After a failure, messages go one at a time for this long, so that the next failure duplicates none. */
const cautionMs = 60_000;
/**
 * A message must fail this often, over some seconds, before another one is tried in its place. A queue that is full but
 * has consumers accepts the message before that, and so keeps its order.
 */
const failuresBeforeProbe = 3;

/** `id` stays the same for each attempt to send the message. */
export interface FailedMessage {
  readonly id: string;
  readonly bytes: number;
}

/** What to do after a message has failed by itself. */
export type FailureResponse =
  /** All messages return to their queue, and the destination is tried again later. */
  | { readonly type: 'pause' }
  /** This message returns to its queue, and the others pass. */
  | { readonly type: 'withhold' }
  /** Sends the message at that index of the waiting ones first. The failed message has the index 0. */
  | { readonly type: 'probe'; readonly index: number };

/**
 * Finds out why the remote broker does not accept a message of one destination. The remote broker's errors do not show
 * the cause: RabbitMQ ends the connection without an ERROR, both for a full queue and for a frame that is too large.
 *
 * If the destination is at fault, all its messages must *pause*, and keep their order. If one message is at fault, it
 * is *withheld*, and the others pass. A *probe* tells the two cases apart. For example, A is small, and B waits behind
 * it:
 *
 *   sent   result     response
 *   A      fails      The destination pauses for 1 s.
 *   A      fails      It pauses for 2 s.
 *   A      fails      A becomes the *suspect*, and B goes first as a probe.
 *   B      accepted   The destination works. Had B failed too, the destination would have paused again.
 *   A      fails      A is a *culprit*, and is withheld.
 *
 * The *link* takes messages from their queues at this broker and hands them to the *bridge*, which sends them to the
 * remote broker. The bridge asks `refuses` and `goesAlone` before it sends, and `withholds` on behalf of the link.
 */
export class SendFailures {
  /**
   * How often the whole destination has paused since the last accepted message. While this is above 0, operators are
   * told that the remote broker refuses the destination.
   */
  #pausesInRow = 0;
  /** The reason for the last pause of the whole destination, and the end of that pause. */
  #reason = '';
  #pausedUntilMs = 0;
  /** Until then, messages go one at a time: see `cautionMs`. */
  #cautiousUntilMs = 0;
  /** The failing message in whose place another message is tried. `isProven`: that other message was accepted. */
  #suspect: { readonly id: string; isProven: boolean } | null = null;
  /** Sizes of the messages that fail while others pass, by id. */
  readonly #culprits = new Map<string, number>();
  /** Messages of this size or more are too large for the remote broker. */
  #tooLargeBytes = Infinity;
  /** The one pause that all withheld messages share: its end, its length (`ms`) and its cause. */
  #withheld = { untilMs: 0, ms: 0, cause: '' };

  /** When a pause ends; Infinity: none is in force. */
  nextMs(nowMs: number): number {
    return Math.min(...[this.#pausedUntilMs, this.#withheld.untilMs].filter((ms) => ms > nowMs));
  }

  /**
   * Whether all pauses and precautions have ended, so that this object can be forgotten. `#cautiousUntilMs` is never
   * before `#pausedUntilMs`, because `pause` sets both.
   */
  isOver(nowMs: number): boolean {
    return nowMs >= Math.max(this.#cautiousUntilMs, this.#withheld.untilMs + staleMs);
  }

  /** Whether the message must be the only one without a receipt. */
  goesAlone({ id }: FailedMessage, nowMs: number): boolean {
    return nowMs < this.#cautiousUntilMs || this.#culprits.has(id);
  }

  /** Whether the whole destination pauses. */
  isPaused(nowMs: number): boolean {
    return nowMs < this.#pausedUntilMs;
  }

  /** Whether a pause keeps the bridge from sending a message of that size now. */
  refuses(bytes: number, nowMs: number): boolean {
    return nowMs < this.#pausedUntilMs || (nowMs < this.#withheld.untilMs && bytes >= this.#tooLargeBytes);
  }

  /**
   * Whether the link should leave messages of that size in their queue. The link asks only by size, so messages of the
   * same size as one of `#culprits` wait, too, and pass when the culprit is tried again.
   */
  withholds(bytes: number, nowMs: number): boolean {
    if (this.refuses(bytes, nowMs)) return true;
    return nowMs < this.#withheld.untilMs && [...this.#culprits.values()].includes(bytes);
  }

  /** What operators are told. A failure of the whole destination hides those of single messages. */
  obstacles(destination: string, nowMs: number): readonly BridgeObstacle[] {
    if (this.#pausesInRow > 0 && nowMs < this.#pausedUntilMs + staleMs)
      return [{ destination, kind: 'refused', cause: this.#reason }];
    const { untilMs, cause } = this.#withheld;
    const isAnyWithheld = this.#culprits.size > 0 || this.#tooLargeBytes < Infinity;
    return isAnyWithheld && nowMs < untilMs + staleMs ? [{ destination, kind: 'message-refused', cause }] : [];
  }

  /**
   * The remote broker has confirmed the message. If it was the suspect, it is cleared. If it was another message, the
   * suspect is proven, because the destination works. A running pause does not end early.
   */
  handleAccepted({ id, bytes }: FailedMessage): void {
    this.#pausesInRow = 0;
    this.#culprits.delete(id);
    if (bytes >= this.#tooLargeBytes) this.#tooLargeBytes = Infinity;
    if (this.#suspect?.id === id) this.#suspect = null;
    else if (this.#suspect !== null) this.#suspect.isProven = true;
  }

  /** Makes messages go one at a time for `cautionMs`. Call it if one of several messages has ended the connection. */
  beCautious(nowMs: number): void {
    this.#cautiousUntilMs = nowMs + cautionMs;
  }

  /** The destination has failed, whatever the message. */
  pause(reason: string, nowMs: number): FailureResponse {
    this.#suspect = null;
    this.#reason = reason;
    this.#pausedUntilMs = nowMs + Math.min(pauseMs * 2 ** this.#pausesInRow++, destinationPauseMsMax);
    // An earlier failure that was blamed on a message's size may have been a failure of the whole destination too. So
    // the size limit is forgotten. Otherwise smaller messages would overtake that message without reason.
    this.#tooLargeBytes = Infinity;
    this.beCautious(nowMs);
    return { type: 'pause' };
  }

  /**
   * The connection has ended while only this message had no receipt. `isLarge`: its size is the likely cause. `others`:
   * the number of messages that wait behind it.
   *
   * The first case that applies decides:
   *
   * 1. The message is large: it is withheld, and so are all messages of at least its size.
   * 2. It is a culprit, or the suspect whose probe was accepted: it is withheld as a culprit.
   * 3. No probe is running, the destination has failed often enough, and others wait: the message becomes the suspect.
   * 4. Otherwise the destination pauses. That includes the failure of a probe.
   */
  handleFailed(
    { id, bytes }: FailedMessage,
    isLarge: boolean,
    others: number,
    reason: string,
    nowMs: number,
  ): FailureResponse {
    const suspect = this.#suspect;
    // The failures that have caused a pause, and this one. A probe begins without a pause, and adds none.
    const failures = this.#pausesInRow + 1;
    if (isLarge) this.#tooLargeBytes = Math.min(this.#tooLargeBytes, bytes);
    else if (this.#culprits.has(id) || (suspect?.id === id && suspect.isProven)) this.#culprits.set(id, bytes);
    else if (suspect === null && others > 0 && failures >= failuresBeforeProbe) {
      this.#suspect = { id, isProven: false };
      // Each probe tries a different message, because the next one in line may fail for the same reason as the suspect.
      return { type: 'probe', index: 1 + ((failures - failuresBeforeProbe) % others) };
    } else return this.pause(reason, nowMs);
    // The message itself is at fault. Its pause doubles, unless it fails within a pause that is still running.
    this.#suspect = null;
    const before = this.#withheld;
    const ms = nowMs < before.untilMs ? before.ms : Math.min(Math.max(pauseMs, before.ms) * 2, messagePauseMsMax);
    this.#withheld = { untilMs: nowMs + ms, ms, cause: `a message of ${bytes} bytes: ${reason}` };
    return { type: 'withhold' };
  }
}
