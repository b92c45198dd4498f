import type { WaitingForward } from '@lockstep/core';

import { OriginRotation } from './origin-rotation.ts';
import type { QueueReading } from './origin-rotation.ts';

/** A queue has a backlog when its cursor has not reached the end for this long. */
const backlogAfterMs = 1000;
/** Topics that the rotation may remember beyond twice the queue's messages. */
const staleTopicsMax = 1000;
/** From this many skipped topics on, the cursor searches for those whose messages are gone, and forgets them. */
const prunedFrom = 64;

/**
 * The skipped messages of one topic that have passed the same brokers. They all take the same route, so the first one
 * decides for all.
 */
interface Skipped {
  first: WaitingForward;
  /**
   * The topics that feed one full queue of the receiver wait together, as a *shared lane*. This is the name of the lane
   * for which these messages wait, and which the cursor treats as one topic. Null: their topic waits alone.
   */
  sharedLane: string | null;
  /** None of these messages lies beyond it. Once the queue begins later, all of them are gone. */
  lastPosition: number;
}

/**
 * A link's place in a *forward queue*, where the messages of all topics wait for one other broker. The link skips a
 * topic whose messages take another link, or are *held* because the receiver has refused one. The cursor returns to
 * them only when `noteChange` reports that the topic may be able to go, so skipped topics cost a turn nothing.
 *
 * For example, a queue has the messages 1 to 9, of which 2, 3 and 7 are of a held topic. The cursor is at 10. When the
 * topic may send one message again, the cursor moves back to 2. The topic is held again at 3, so the cursor jumps to
 * 10.
 *
 * In each *turn* of the event loop, the link calls `beginTurn`. It then sends or `skip`s the `message`, and calls
 * `advance`, as often as it can. It ends with `endTurn`.
 *
 * Invariant: each message before `#from` that still waits for this link belongs to an entry of `#skipped`, unless it is
 * too large. So no message overtakes an earlier one of its topic that has passed the same brokers.
 */
export class ForwardCursor {
  /**
   * The broker has returned without its data, and the messages up to this log position are kept in case that data comes
   * back (`ReplacedBrokers`); 0: none are.
   */
  readonly keptThrough: number;
  readonly #queue: QueueReading;
  /** The first position that the link has not examined. */
  #from = 0;
  #message: WaitingForward | null = null;

  /** By the topic or the shared lane, then by `#routeKeyOf`. No inner map is empty. */
  readonly #skipped = new Map<string, Map<string, Skipped>>();
  /** The keys of `#skipped` that the next `beginTurn` examines again. */
  #changed = new Set<string>();
  #isAllChanged = false;
  /** The number of skipped topics at which `#prune` runs next. */
  #pruneAt = prunedFrom;
  /**
   * The former entries of `#skipped` for which the cursor has moved back, by both of their keys. `#frontier` is where
   * it stood before. Up to `#frontier`, only their messages remain to be examined.
   */
  readonly #reopened = new Set<string>();
  #frontier = 0;

  /** Since when messages have waited at the cursor without a break; null: none do. */
  #behindSinceMs: number | null = null;
  #rotation: OriginRotation | null = null;

  constructor(keptThrough: number, queue: QueueReading) {
    this.keptThrough = keptThrough;
    this.#queue = queue;
  }

  /** The next message to examine, as of the last `beginTurn` or `advance`; null: there is none. */
  get message(): WaitingForward | null {
    return this.#message;
  }

  /**
   * Lets the brokers that have published a backlog take turns. Null: the link keeps up with the queue, so no message
   * overtakes the one at the cursor.
   */
  get rotation(): OriginRotation | null {
    return this.#rotation;
  }

  /** The reason for skipping that topic or shared lane may have ended; null: for all of them. */
  noteChange(topicOrLane: string | null): void {
    if (topicOrLane === null) this.#isAllChanged = true;
    else if (this.#skipped.has(topicOrLane)) this.#changed.add(topicOrLane);
  }

  /**
   * Moves back to the first skipped message that may go now. `firstPosition`: that of the queue's first message.
   * `staysSkipped` is asked for the first message of each changed entry. It may call `noteChange`, which then counts
   * for the next turn.
   */
  beginTurn(
    firstPosition: number,
    staysSkipped: (message: WaitingForward, sharedLane: string | null) => boolean,
  ): void {
    if (this.#skipped.size >= this.#pruneAt) this.#prune(firstPosition);
    if (this.#from >= this.#frontier) this.#reopened.clear();
    for (const topicOrLane of this.#takeChanged())
      for (const skipped of this.#skipped.get(topicOrLane)?.values() ?? []) {
        const isGone = skipped.lastPosition < firstPosition;
        if (!isGone && staysSkipped(skipped.first, skipped.sharedLane)) continue;
        this.#forget(topicOrLane, skipped);
        if (!isGone) this.#reopen(topicOrLane, skipped);
      }
    this.#message = this.#queue.next(this.#from);
  }

  /** Moves on from `message`, which the link has dealt with. */
  advance(): void {
    this.#from = Math.max(this.#from, this.#message!.position + 1);
    this.#message = this.#queue.next(this.#from);
  }

  /** Skips the message if others of its topic or lane are skipped that take the same route. Returns whether it has. */
  joinSkipped(message: WaitingForward, sharedLane: string | null): boolean {
    if (this.#skipped.size === 0) return false;
    const skipped = this.#skipped.get(sharedLane ?? message.destination)?.get(this.#routeKeyOf(message));
    if (skipped === undefined) return false;
    if (message.position < skipped.first.position) {
      skipped.first = message;
      skipped.sharedLane = sharedLane;
    }
    skipped.lastPosition = Math.max(skipped.lastPosition, message.position);
    return true;
  }

  /** Skips the message, and all later ones of its topic or lane that take the same route. */
  skip(message: WaitingForward, sharedLane: string | null): void {
    if (this.joinSkipped(message, sharedLane)) return;
    const topicOrLane = sharedLane ?? message.destination;
    const routeKey = this.#routeKeyOf(message);
    // If the cursor has moved back for this topic, more of its messages may lie before `#frontier`. When no other
    // reopened topic is left, the cursor jumps forward to there.
    const wasReopened = this.#reopened.delete(`${routeKey} ${topicOrLane}`);
    const lastPosition = wasReopened ? Math.max(message.position, this.#frontier) : message.position;
    const byRoute = this.#skipped.getOrInsertComputed(topicOrLane, () => new Map());
    byRoute.set(routeKey, { first: message, sharedLane, lastPosition });
    if (wasReopened && this.#reopened.size === 0) this.#from = Math.max(this.#from, this.#frontier);
  }

  /**
   * Keeps a `rotation` for as long as the queue, which has so many messages, has a backlog. Returns true if the
   * rotation needs another turn to read the whole queue.
   */
  endTurn(messages: number, nowMs: number): boolean {
    this.#behindSinceMs = this.#message === null ? null : (this.#behindSinceMs ?? nowMs);
    if (this.#behindSinceMs === null || nowMs < this.#behindSinceMs + backlogAfterMs) {
      this.#rotation = null;
      return false;
    }
    // A rotation never forgets a topic, so it is replaced when most of its topics have no messages left.
    if (this.#rotation === null || this.#rotation.topicCount > 2 * messages + staleTopicsMax)
      this.#rotation = new OriginRotation(this.#queue);
    return !this.#rotation.endTurn();
  }

  /**
   * A message has returned to the queue, or may be tried again. Unless its topic or the shared lane that holds it is
   * skipped, the cursor moves back to it. `#frontier` moves back too, so that `skip` cannot jump over it.
   */
  returnTo(message: WaitingForward, sharedLane: string | null): void {
    this.#rotation?.noteReturn(message);
    if (this.joinSkipped(message, sharedLane)) return;
    this.#from = Math.min(this.#from, message.position);
    this.#frontier = Math.min(this.#frontier, message.position);
  }

  /** For checks: the skipped messages that are still in the queue, and about which `beginTurn` will not ask. */
  *listUnchanged(firstPosition: number): Iterable<Readonly<Skipped>> {
    for (const [topicOrLane, byRoute] of this.#skipped)
      for (const skipped of byRoute.values())
        if (skipped.lastPosition >= firstPosition && !this.#changed.has(topicOrLane)) yield skipped;
  }

  /**
   * Tells the messages of a topic apart that may take different routes: by the brokers that they have passed, and by
   * whether they are kept (`keptThrough`).
   */
  #routeKeyOf({ path, position }: WaitingForward): string {
    return position > this.keptThrough ? path.join() : `kept ${path.join()}`;
  }

  #takeChanged(): Iterable<string> {
    if (!this.#isAllChanged && this.#changed.size === 0) return [];
    const changed = this.#isAllChanged ? this.#skipped.keys() : this.#changed;
    this.#changed = new Set();
    this.#isAllChanged = false;
    return changed;
  }

  #reopen(topicOrLane: string, { first }: Skipped): void {
    this.#frontier = Math.max(this.#frontier, this.#from);
    this.#reopened.add(`${this.#routeKeyOf(first)} ${topicOrLane}`);
    this.#from = Math.min(this.#from, first.position);
  }

  #prune(firstPosition: number): void {
    for (const [topicOrLane, byRoute] of this.#skipped)
      for (const skipped of byRoute.values())
        if (skipped.lastPosition < firstPosition) this.#forget(topicOrLane, skipped);
    this.#pruneAt = Math.max(prunedFrom, 2 * this.#skipped.size);
  }

  #forget(topicOrLane: string, { first }: Skipped): void {
    const byRoute = this.#skipped.get(topicOrLane)!;
    byRoute.delete(this.#routeKeyOf(first));
    if (byRoute.size === 0) this.#skipped.delete(topicOrLane);
  }
}
