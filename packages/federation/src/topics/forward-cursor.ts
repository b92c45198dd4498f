import type { WaitingForward } from '@lockstep/core';

import { OriginRotation } from './origin-rotation.ts';
import type { QueueReading } from './origin-rotation.ts';

/** A queue has a backlog when its cursor has not reached the end for this long. */
const backlogAfterMs = 1000;
/** An `OriginRotation` is replaced when it remembers this many topics more than twice the queue's messages. */
const staleTopicsMax = 1000;
/** From this many skipped lanes on, the cursor searches for those whose messages are gone, and forgets them. */
const prunedFrom = 64;

/**
 * Skipped messages that wait together and take the same route, so that the first one decides for all. They wait in a
 * *lane*. A lane is one topic, or it is a *shared lane*: all topics that feed one full queue of the receiver.
 */
interface Skipped {
  first: WaitingForward;
  /** The name of the shared lane; null: the lane is the topic of `first`, and has the topic's name. */
  sharedLane: string | null;
  /** No message of this entry has a higher position. Once the queue begins after it, all of them are gone. */
  lastPosition: number;
}

/**
 * A link's place in a *forward queue*, where the messages of all topics wait for one other broker. The link skips a
 * lane whose messages take another link, or are *held* because the receiver has refused one. The cursor returns to a
 * skipped lane only after `noteChange` has named it, so skipped messages are not examined over and over.
 *
 * In each *turn* of the event loop, the link calls `beginTurn`. It then sends or `skip`s the `message`, and calls
 * `advance`, as often as it can. It ends with `endTurn`.
 *
 * For example, a queue has the positions 1 to 9, of which 2, 3 and 7 are of a held topic:
 *
 * 1. The link sends all other messages, and `#from` reaches 10.
 * 2. The hold ends. `beginTurn` *reopens* the lane: it saves the 10 in `#frontier`, and moves `#from` back to 2.
 * 3. The link sends 2, and the topic is held again at 3. No other lane is reopened, so `skip` jumps to `#frontier`.
 *
 * Invariant: each message before `#from` that still waits for this link belongs to an entry of `#skipped`, unless it is
 * too large for the link. So no message overtakes an earlier one of its topic that has passed the same brokers.
 */
export class ForwardCursor {
  /**
   * The messages up to this log position are *kept*: the queue's broker has lost its data, and they wait in case that
   * data is restored (`ReplacedBrokers`). 0: no message is kept.
   */
  readonly keptThrough: number;
  readonly #queue: QueueReading;
  /** The first position that the link has not examined. */
  #from = 0;
  #message: WaitingForward | null = null;

  /** By the lane's name, then by `#routeKeyOf`. No inner map is empty. */
  readonly #skipped = new Map<string, Map<string, Skipped>>();
  /** The skipped lanes that the next `beginTurn` examines again. */
  #changed = new Set<string>();
  #isAllChanged = false;
  /** The number of skipped lanes at which `#prune` runs next. */
  #pruneAt = prunedFrom;
  /** The entries that were taken out of `#skipped` to be examined again, each as "ROUTE_KEY LANE". */
  readonly #reopened = new Set<string>();
  /** Where `#from` stood before it moved back. Before this position, only reopened messages remain to be examined. */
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
   * While the queue has a backlog, the *rotation* shares the link fairly among the brokers that have published its
   * messages. It may choose a later message than the one at the cursor. Null: the queue has no backlog.
   */
  get rotation(): OriginRotation | null {
    return this.#rotation;
  }

  /** The reason for skipping that lane may have ended. Null stands for all lanes. */
  noteChange(lane: string | null): void {
    if (lane === null) this.#isAllChanged = true;
    else if (this.#skipped.has(lane)) this.#changed.add(lane);
  }

  /**
   * Moves back to the first skipped message that may go now. `firstPosition`: where the queue begins. `staysSkipped` is
   * called with the first message of each entry of a changed lane. If it calls `noteChange`, that counts for the next
   * turn.
   */
  beginTurn(
    firstPosition: number,
    staysSkipped: (message: WaitingForward, sharedLane: string | null) => boolean,
  ): void {
    if (this.#skipped.size >= this.#pruneAt) this.#prune(firstPosition);
    if (this.#from >= this.#frontier) this.#reopened.clear();
    for (const lane of this.#takeChanged())
      for (const skipped of this.#skipped.get(lane)?.values() ?? []) {
        const isGone = skipped.lastPosition < firstPosition;
        if (!isGone && staysSkipped(skipped.first, skipped.sharedLane)) continue;
        this.#forget(lane, skipped);
        if (!isGone) this.#reopen(lane, skipped);
      }
    this.#message = this.#queue.next(this.#from);
  }

  /** Moves on from `message`, which the link has dealt with. */
  advance(): void {
    this.#from = Math.max(this.#from, this.#message!.position + 1);
    this.#message = this.#queue.next(this.#from);
  }

  /** Adds the message to the entry for its lane and route. Returns false if `#skipped` has no such entry. */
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

  /** Skips the message, and all later ones of its lane that take the same route. */
  skip(message: WaitingForward, sharedLane: string | null): void {
    if (this.joinSkipped(message, sharedLane)) return;
    const lane = sharedLane ?? message.destination;
    const routeKey = this.#routeKeyOf(message);
    const wasReopened = this.#reopened.delete(`${routeKey} ${lane}`);
    // A reopened lane may have further messages anywhere up to `#frontier`, so the new entry must cover that range.
    const lastPosition = wasReopened ? Math.max(message.position, this.#frontier) : message.position;
    const byRoute = this.#skipped.getOrInsertComputed(lane, () => new Map());
    byRoute.set(routeKey, { first: message, sharedLane, lastPosition });
    // Once no lane is reopened any more, nothing before `#frontier` is left to examine.
    if (wasReopened && this.#reopened.size === 0) this.#from = Math.max(this.#from, this.#frontier);
  }

  /**
   * Starts, keeps or ends the `rotation`. Returns true if the rotation has not read the whole queue yet, and therefore
   * needs another turn at once.
   */
  endTurn(queueLength: number, nowMs: number): boolean {
    this.#behindSinceMs = this.#message === null ? null : (this.#behindSinceMs ?? nowMs);
    const hasBacklog = this.#behindSinceMs !== null && nowMs >= this.#behindSinceMs + backlogAfterMs;
    if (!hasBacklog) {
      this.#rotation = null;
      return false;
    }
    // A rotation never forgets a topic, so it is replaced when most of its topics have no messages left.
    if (this.#rotation === null || this.#rotation.topicCount > 2 * queueLength + staleTopicsMax)
      this.#rotation = new OriginRotation(this.#queue);
    const needsAnotherTurn = this.#rotation.endTurn();
    return needsAnotherTurn;
  }

  /**
   * A message has returned to the queue, or may be tried again. Unless its lane is skipped, the cursor moves back to
   * the message. `#frontier` moves back too, so that `skip` cannot jump over the message.
   */
  returnTo(message: WaitingForward, sharedLane: string | null): void {
    this.#rotation?.noteReturn(message);
    if (this.joinSkipped(message, sharedLane)) return;
    this.#from = Math.min(this.#from, message.position);
    this.#frontier = Math.min(this.#frontier, message.position);
  }

  /** For invariant checks: the entries that may still have messages, and whose lane `noteChange` has not named. */
  *listUnchanged(firstPosition: number): Iterable<Readonly<Skipped>> {
    for (const [lane, byRoute] of this.#skipped)
      for (const skipped of byRoute.values())
        if (skipped.lastPosition >= firstPosition && !this.#changed.has(lane)) yield skipped;
  }

  /**
   * Two messages of a lane take the same route if they have the same key: they have passed the same brokers, and either
   * both or neither are kept (`keptThrough`).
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

  #reopen(lane: string, { first }: Skipped): void {
    this.#frontier = Math.max(this.#frontier, this.#from);
    this.#reopened.add(`${this.#routeKeyOf(first)} ${lane}`);
    this.#from = Math.min(this.#from, first.position);
  }

  #prune(firstPosition: number): void {
    for (const [lane, byRoute] of this.#skipped)
      for (const skipped of byRoute.values()) if (skipped.lastPosition < firstPosition) this.#forget(lane, skipped);
    this.#pruneAt = Math.max(prunedFrom, 2 * this.#skipped.size);
  }

  #forget(lane: string, { first }: Skipped): void {
    const byRoute = this.#skipped.get(lane)!;
    byRoute.delete(this.#routeKeyOf(first));
    if (byRoute.size === 0) this.#skipped.delete(lane);
  }
}
