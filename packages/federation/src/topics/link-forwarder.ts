import type { ForwardedMessage, ForwardQueue, MasterForwards, TopicBinding, WaitingForward } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { LinkContext } from '../link-context.ts';
import type { Link } from '../protocol/link.ts';
import { anySize } from '../routing/message-router.ts';
import { ForwardCursor } from './forward-cursor.ts';
import type { OversizedForwards } from './oversized-forwards.ts';

/** Positions that one link examines in a *turn*, one pass of the master's event loop. */
const examinedPerTurnMax = 2500;
/** While a broker catches up with a backlog, one of this many steps is for the other brokers behind its link. */
const stepsPerCurrent = 4;

/** A queue that the link reads in this turn. */
interface Source {
  readonly queue: ForwardQueue;
  readonly cursor: ForwardCursor;
  /** The positions of the messages that filters stop on every way. They are dropped at the end of `forward`. */
  readonly excluded: number[];
}

/** A message, and the sources that share one copy of it. */
interface Copy {
  readonly message: WaitingForward;
  readonly sources: readonly Source[];
}

/**
 * What the link does with a message of a forward queue:
 *
 * - `send`: it binds the message.
 * - `skip`: the message takes another link, its lane is held, or it is kept back. An event tells the link when that
 *   ends (`reconsider`).
 * - `wait`: no link takes the message at present, and each turn asks again.
 * - `oversized`: only its size keeps the message from a link.
 * - `excluded`: filters stop the message on every way, so it is dropped.
 */
type Verdict = 'send' | 'skip' | 'wait' | 'oversized' | 'excluded';

/**
 * Chooses the stored topic messages that one link sends. They wait in *forward queues*, one for each broker that wants
 * them. The forwarder reads the queues of the brokers behind its link, each with a `ForwardCursor`, and *binds*
 * messages: it logs that they leave the queue for the link. It stops when the link's *window*, its limit on unconfirmed
 * messages, is full.
 *
 * For example, the link leads to Lyon and Nice, and these log positions wait:
 *
 *   /forward/lyon   10  12  14
 *   /forward/nice       12  14  15
 *
 * The link binds 10 for Lyon, one copy each of 12 and 14 for both, and 15 for Nice.
 *
 * A *lane* is the messages of one topic for one broker, and it is *held* for a while after the receiver has refused one
 * of them. If the lane of 12 for Nice were held, the link would bind 12 for Lyon alone, and Nice's cursor would skip
 * that topic until the hold ends. The topics that feed one full queue of the receiver are held together, as a *shared
 * lane*.
 *
 * Invariants:
 *
 * - The messages of one topic that have passed the same brokers leave a queue in order, apart from those that are too
 *   large.
 * - While the queues of clients wait for the link too, its window alternates between them and the forward queues.
 */
export class LinkForwarder {
  readonly #context: LinkContext;
  readonly #forwards: MasterForwards;
  readonly #link: Link<ForwardedMessage>;
  readonly #oversized: OversizedForwards;
  /** By the name of the queue. */
  readonly #cursors = new Map<string, ForwardCursor>();
  /** The link has come this far in the log. A queue whose next message is older has a backlog. */
  #reachedPosition = 0;
  /** The positions that the link has examined, for `stepsPerCurrent`. */
  #steps = 0;
  /** The link's window has last gone to forward queues, so the queues of clients come next. */
  #hasServedTopics = false;
  #nowMs = 0;
  #dueMs = Infinity;

  constructor(context: LinkContext, link: Link<ForwardedMessage>, oversized: OversizedForwards) {
    this.#context = context;
    this.#forwards = context.local.forwards;
    this.#link = link;
    this.#oversized = oversized;
  }

  /** When the last `forward` has to be repeated even if nothing happens; Infinity: never. */
  get dueMs(): number {
    return this.#dueMs;
  }

  /** The reason for skipping a topic or a shared lane of the queue may have ended; null: for all of them. */
  reconsider(queue: string, topicOrLane: string | null): void {
    this.#cursors.get(queue)?.noteChange(topicOrLane);
  }

  /** A message is back in its queue, or is due for another attempt. */
  returnTo(queue: ForwardQueue, message: WaitingForward): void {
    this.#cursors.get(queue.name)?.returnTo(message, this.#findHeldSharedLane(queue, message));
  }

  /** The next `forward` begins with the queue's first message. */
  dropCursor(queue: string): void {
    this.#cursors.delete(queue);
  }

  /**
   * Binds messages of the queues to the link. Returns the log position of the first message that still waits, or
   * Infinity. Null: the log accepts nothing now. The cursors have then passed messages that are not bound, so the
   * caller must drop them.
   *
   * `keepsLogOrder`: no message may go before an older one. Otherwise a backlog may be overtaken by messages for other
   * brokers, or by messages that other brokers have published.
   */
  forward(queues: readonly ForwardQueue[], keepsLogOrder: boolean, nowMs: number): number | null {
    const link = this.#link.name;
    this.#nowMs = nowMs;
    this.#dueMs = Infinity;
    const sources = queues.map((queue) => this.#open(queue));
    const bindings = this.#choose(sources, keepsLogOrder);
    if (bindings.length > 0 && !this.#forwards.bind(link, bindings)) {
      for (let i = 0; i < bindings.length; i++) this.#context.remoteDemand.returnCredit({ link, creditKey: null });
      return null;
    }
    for (const { queue, excluded } of sources)
      if (excluded.length > 0 && !this.#forwards.drop(queue.name, excluded, 'dropped')) return null;
    for (const { queue, cursor } of sources) {
      const needsTurn = cursor.endTurn(queue.messages, nowMs);
      if (needsTurn) this.#dueMs = nowMs;
    }
    return firstPositionAfter(0, sources);
  }

  /** Prepares the cursor in the queue: moves it back to the skipped messages that may go now. */
  #open(queue: ForwardQueue): Source {
    const { local, demand } = this.#context;
    const cursor = this.#cursorIn(queue.name);
    cursor.beginTurn(queue.firstPosition, (message, sharedLane) => {
      if (sharedLane !== null) return this.#isHeld(queue, sharedLane);
      const verdict = this.#judge(queue, message);
      // If a shared lane holds the topic now, the cursor must return and skip it under the lane's name, because the end
      // of that hold names only the lane.
      if (verdict === 'skip') return this.#findHeldSharedLane(queue, message) === null;
      if (verdict === 'wait') cursor.noteChange(message.destination);
      return verdict === 'wait';
    });
    if (local.checksInvariants && !demand.hasMoreChanges)
      for (const { first, sharedLane } of cursor.listUnchanged(queue.firstPosition))
        assert(
          sharedLane === null ? this.#judge(queue, first) !== 'send' : this.#isHeld(queue, sharedLane),
          'an event tells a link to return to a skipped topic',
        );
    return { queue, cursor, excluded: [] };
  }

  /** Returns the queue's cursor. A new one begins if other messages are kept back than before. */
  #cursorIn(queue: string): ForwardCursor {
    const keptThrough = this.#forwards.kept.get(queue)?.through ?? 0;
    const known = this.#cursors.get(queue);
    if (known?.keptThrough === keptThrough) return known;
    const cursor = new ForwardCursor(keptThrough, {
      next: (from) => this.#forwards.next(queue, from),
      isOutOfOrder: (message) => message.isLeaving || this.#oversized.has(queue, message),
    });
    this.#cursors.set(queue, cursor);
    return cursor;
  }

  /**
   * Moves the cursors on, and reserves the link's window for the copies that it returns. Each step examines one
   * position. It binds the message there, binds a message that overtakes it, or passes over it. The loop ends in one of
   * three ways:
   *
   * - No source has a further message.
   * - A message could go, but the window is full or belongs to the queues of clients. The cursors stay at that message.
   * - `examinedPerTurnMax` steps are done, and another turn is due at once.
   */
  #choose(sources: readonly Source[], keepsLogOrder: boolean): readonly TopicBinding[] {
    const hasFreeWindow = this.#hasFreeWindow;
    const yieldsToQueues =
      hasFreeWindow && this.#hasServedTopics && this.#context.remoteDemand.isAwaited(this.#link.name);
    // A free window has been offered to the queues of clients, so topics may have the next one.
    if (hasFreeWindow) this.#hasServedTopics = false;
    const bindings: TopicBinding[] = [];
    for (let left = examinedPerTurnMax; left > 0; left--) {
      const position = this.#nextPosition(sources, keepsLogOrder);
      if (position === Infinity) {
        this.#reachedPosition = this.#forwards.applied;
        return bindings;
      }
      const examined = this.#sourcesOfCopy(sources, position);
      const sending = examined.filter((source) => this.#examine(source));
      if (sending.length > 0 && (yieldsToQueues || !this.#hasFreeWindow)) return bindings;
      this.#steps++;
      if (sending.length > 0) {
        const overtaking = keepsLogOrder ? null : this.#findOvertaking(sending, sources);
        bindings.push(this.#reserve(overtaking ?? { message: sending[0]!.cursor.message!, sources: sending }));
        this.#hasServedTopics = true;
        // The message at the cursors has not gone yet, so they stay. They reach the overtaking one later, and
        // `#examine` then passes over it.
        if (overtaking !== null) continue;
      }
      // The position itself is not reached yet, because after a retry other sources may still be at this message.
      this.#reachedPosition = Math.max(this.#reachedPosition, position - 1);
      for (const { cursor } of examined) cursor.advance();
    }
    this.#dueMs = this.#nowMs;
    return bindings;
  }

  get #hasFreeWindow(): boolean {
    return this.#link.window.isOpen && this.#link.freeWindow(this.#nowMs) > 0;
  }

  /**
   * Returns the position of the next message to examine. Usually that is the oldest message, so that a broker with a
   * backlog catches up, and then shares copies again. One step in `stepsPerCurrent` is for the brokers without a
   * backlog.
   */
  #nextPosition(sources: readonly Source[], keepsLogOrder: boolean): number {
    const isForCurrent = !keepsLogOrder && this.#steps % stepsPerCurrent === 0;
    const current = isForCurrent ? firstPositionAfter(this.#reachedPosition, sources) : Infinity;
    return current === Infinity ? firstPositionAfter(0, sources) : current;
  }

  /**
   * Returns the sources that share the next copy of that message. The *retry*, the first message of a lane after its
   * hold, is for one broker alone.
   */
  #sourcesOfCopy(sources: readonly Source[], position: number): readonly Source[] {
    const { lanes } = this.#link;
    const at = sources.filter(({ cursor }) => cursor.message?.position === position);
    if (lanes.isEmpty) return at;
    const retrying = at.find(({ queue, cursor }) => lanes.isRetrying(cursor.message!.destination, queue.broker));
    return retrying === undefined ? at : [retrying];
  }

  /** Returns whether the link sends the message at the cursor. If not, it notes the message where it must. */
  #examine({ queue, cursor, excluded }: Source): boolean {
    const message = cursor.message!;
    // A message that has overtaken others in this turn `isChosen`. From the next turn on, it `isLeaving`.
    if (message.isLeaving || cursor.rotation?.isChosen(message) === true) return false;
    if (this.#oversized.has(queue.name, message)) return false;
    // The message must not overtake skipped ones of its topic, whatever its own verdict is.
    if (cursor.joinSkipped(message, null)) return false;
    const verdict = this.#judge(queue, message);
    switch (verdict) {
      case 'send':
        return true;
      case 'skip':
        cursor.skip(message, this.#findHeldSharedLane(queue, message));
        return false;
      case 'wait':
        cursor.skip(message, null);
        cursor.noteChange(message.destination);
        return false;
      case 'oversized':
        this.#oversized.add(queue, message, this.#nowMs);
        return false;
      case 'excluded':
        excluded.push(message.position);
        return false;
    }
  }

  #judge(queue: ForwardQueue, message: WaitingForward): Verdict {
    const { router, replaced } = this.#context;
    const { broker } = queue;
    const link = this.#link;
    // The broker has started without its data. The messages for its old subscriptions stay, in case the data returns.
    if (replaced.keepsBack(queue, message)) return 'skip';
    const chosen = router.linkTo(message, broker);
    if (chosen === undefined) {
      const isOnlyTooLarge = router.linkTo({ ...message, bytes: anySize }, broker) !== undefined;
      if (isOnlyTooLarge) return 'oversized';
      return this.#forwards.isExcluded(message, broker) ? 'excluded' : 'wait';
    }
    if (chosen !== link || link.lanes.isHeld(message.destination, broker)) return 'skip';
    // A message waits for a while before it returns to a broker that it has passed.
    const allowedMs = router.earliestReturnMs(message, link.peer, this.#nowMs);
    if (allowedMs <= this.#nowMs) return 'send';
    this.#dueMs = Math.min(this.#dueMs, allowedMs);
    return 'wait';
  }

  /**
   * In a backlog, the brokers that have published the messages take turns (`ForwardCursor.rotation`). Returns the copy
   * that therefore goes before the message at the cursors of `due`; null: none.
   */
  #findOvertaking(due: readonly Source[], all: readonly Source[]): Copy | null {
    // After a refusal, a lane must begin again with its oldest message, so its messages never overtake.
    const maySend = ({ queue }: Source, message: WaitingForward): boolean =>
      !this.#link.lanes.hasRefusedLately(message.destination, queue.broker) && this.#judge(queue, message) === 'send';
    for (const source of due) {
      const { cursor } = source;
      const message = cursor.rotation?.findOvertaking(cursor.message!, (one) => maySend(source, one)) ?? null;
      if (message === null) continue;
      const shares = (other: Source): boolean =>
        other === source || (other.cursor.rotation?.hasAsOldest(message) === true && maySend(other, message));
      return { message, sources: all.filter(shares) };
    }
    return null;
  }

  #reserve({ message, sources }: Copy): TopicBinding {
    const { destination, bytes, position } = message;
    this.#context.remoteDemand.reserve({ link: this.#link.name, creditKey: null }, destination, bytes);
    for (const { queue, cursor } of sources) {
      this.#link.lanes.spend(destination, queue.broker);
      cursor.rotation?.noteChosen(message);
    }
    return { position, to: sources.map(({ queue }) => queue.broker) };
  }

  /** Returns the name of a shared lane that holds the message; null: there is none. */
  #findHeldSharedLane({ broker }: ForwardQueue, { destination }: WaitingForward): string | null {
    return this.#link.lanes.findHeldShared(destination, broker)?.destination ?? null;
  }

  #isHeld({ broker }: ForwardQueue, sharedLane: string): boolean {
    return this.#link.lanes.isLaneHeld({ destination: sharedLane, addressee: broker });
  }
}

/** Returns the lowest position above `position` among the sources' next messages; Infinity: there is none. */
function firstPositionAfter(position: number, sources: readonly Source[]): number {
  let first = Infinity;
  for (const { cursor } of sources) {
    const { message } = cursor;
    if (message !== null && message.position > position) first = Math.min(first, message.position);
  }
  return first;
}
