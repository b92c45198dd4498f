import type { WaitingForward } from '@lockstep/core';

import type { OriginTurns } from './origin-turns.ts';

/**
 * A message as the cursor records it. The topics that feed one full queue of the receiver are held together, as a
 * *shared lane*. `destination` then names that lane, which the cursor treats as one topic, however many it has.
 */
export interface SkippedForward extends WaitingForward {
  readonly isOfSharedLane?: true;
}

/**
 * The skipped messages of one topic and one *path*, the brokers that they have passed. They all take the same route, so
 * the first one decides for all.
 */
interface Skipped {
  first: SkippedForward;
  /** No skipped message of this topic and path lies beyond it. Once the queue begins later, all of them are gone. */
  lastPosition: number;
}

/** From this many skipped topics on, the cursor searches for those whose messages are gone, and forgets them. */
const prunedFrom = 64;

/**
 * A link's place in a *forward queue*, where the messages of all topics wait for one other broker. The link skips a
 * topic whose messages take another link, or are *held* because the receiver has refused one. The cursor returns to
 * them only when `noteChange` reports that the topic may be able to go, so skipped topics cost a turn nothing.
 *
 * For example, a queue has the messages 1 to 9, of which 2, 3 and 7 are of a held topic. The cursor is at 10. When the
 * topic may send one message again, the cursor moves back to 2. The topic is held again at 3, so the cursor jumps to
 * 10.
 *
 * Invariant: each message before `from` that still waits for this link belongs to an entry of `#skipped`, unless it is
 * too large. So no message overtakes an earlier one of its topic and path.
 */
export class ForwardCursor {
  /** The first position that the link has not examined. */
  from = 0;
  /**
   * The broker has returned without its data, and the messages up to this log position are kept in case that data comes
   * back (`ReplacedBrokers`); 0: none are.
   */
  readonly keptThrough: number;
  /** Since when messages have waited at the cursor without a break; null: none do. */
  behindSinceMs: number | null = null;
  /**
   * Lets the brokers that have published a backlog take turns. Null: the link keeps up with the queue, so no message
   * overtakes the one at the cursor.
   */
  origins: OriginTurns | null = null;
  /** By topic, then `#groupOf`. No inner map is empty. */
  readonly #skipped = new Map<string, Map<string, Skipped>>();
  /** The skipped topics that the next `review` examines again. */
  #changed = new Set<string>();
  #isAllChanged = false;
  /** The number of skipped topics at which `#prune` runs next. */
  #pruneAt = prunedFrom;
  /**
   * The topics and paths for which the cursor has moved back. `#frontier` is where it stood before. Up to `#frontier`,
   * only the messages of these topics and paths remain to be examined.
   */
  readonly #reopened = new Set<string>();
  #frontier = 0;

  constructor(keptThrough: number) {
    this.keptThrough = keptThrough;
  }

  /** The reason for skipping that topic may have ended; null: for all topics. */
  noteChange(topic: string | null): void {
    if (topic === null) this.#isAllChanged = true;
    else if (this.#skipped.has(topic)) this.#changed.add(topic);
  }

  /**
   * Moves back to the first message that the link no longer has to pass over. `firstPosition`: that of the queue's
   * first message. `isSkipped` is asked for the first message of each changed topic and path. It may call `noteChange`,
   * which then counts for the next review.
   */
  review(firstPosition: number, isSkipped: (message: SkippedForward) => boolean): void {
    if (this.#skipped.size >= this.#pruneAt) this.#prune(firstPosition);
    if (this.from >= this.#frontier) this.#reopened.clear();
    if (!this.#isAllChanged && this.#changed.size === 0) return;
    const topics = this.#isAllChanged ? this.#skipped.keys() : this.#changed;
    this.#changed = new Set();
    this.#isAllChanged = false;
    for (const topic of topics)
      for (const { first, lastPosition } of this.#skipped.get(topic)?.values() ?? []) {
        const isGone = lastPosition < firstPosition;
        if (!isGone && isSkipped(first)) continue;
        this.#forget(first);
        if (!isGone) this.#reopen(first);
      }
  }

  /**
   * A message has returned to the queue, or may be tried again. `inLane`: its record if a shared lane holds it. Unless
   * its topic is skipped, the cursor moves back to it. `#frontier` moves back too, so that `skip` cannot jump over it.
   */
  returnTo(message: WaitingForward, inLane: SkippedForward | null): void {
    this.origins?.noteReturn(message);
    if (this.joinsSkipped(inLane ?? message)) return;
    this.from = Math.min(this.from, message.position);
    this.#frontier = Math.min(this.#frontier, message.position);
  }

  /** Passes over the message if the link passes over others of its topic and path, so that none overtakes another. */
  joinsSkipped(message: SkippedForward): boolean {
    if (this.#skipped.size === 0) return false;
    const skipped = this.#skipped.get(message.destination)?.get(this.#groupOf(message));
    if (skipped === undefined) return false;
    if (message.position < skipped.first.position) skipped.first = message;
    skipped.lastPosition = Math.max(skipped.lastPosition, message.position);
    return true;
  }

  /** Passes over the message, and all later ones of its topic and path. */
  skip(message: SkippedForward): void {
    const { destination, position } = message;
    const group = this.#groupOf(message);
    // If the cursor has moved back for this topic, more of its messages may lie before `#frontier`. When no other
    // reopened topic is left, the cursor jumps forward to there.
    const wasReopened = this.#reopened.delete(`${group} ${destination}`);
    const skipped = { first: message, lastPosition: wasReopened ? Math.max(position, this.#frontier) : position };
    this.#skipped.set(destination, (this.#skipped.get(destination) ?? new Map<string, Skipped>()).set(group, skipped));
    if (wasReopened && this.#reopened.size === 0) this.from = Math.max(this.from, this.#frontier);
  }

  /**
   * For tests: the first message of each topic and path that the link passes over, and that `review` will not ask for.
   */
  *unchanged(firstPosition: number): Iterable<SkippedForward> {
    for (const [topic, groups] of this.#skipped)
      for (const { first, lastPosition } of groups.values())
        if (lastPosition >= firstPosition && !this.#changed.has(topic)) yield first;
  }

  /**
   * Tells the messages of a topic apart that may take different routes: by their path, and by whether they are kept
   * (`keptThrough`).
   */
  #groupOf({ path, position }: WaitingForward): string {
    return position > this.keptThrough ? path.join() : `kept ${path.join()}`;
  }

  #reopen(first: WaitingForward): void {
    this.#frontier = Math.max(this.#frontier, this.from);
    this.#reopened.add(`${this.#groupOf(first)} ${first.destination}`);
    this.from = Math.min(this.from, first.position);
  }

  #prune(firstPosition: number): void {
    for (const groups of this.#skipped.values())
      for (const { first, lastPosition } of groups.values()) if (lastPosition < firstPosition) this.#forget(first);
    this.#pruneAt = Math.max(prunedFrom, 2 * this.#skipped.size);
  }

  #forget(first: WaitingForward): void {
    const groups = this.#skipped.get(first.destination)!;
    groups.delete(this.#groupOf(first));
    if (groups.size === 0) this.#skipped.delete(first.destination);
  }
}
