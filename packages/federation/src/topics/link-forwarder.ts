import type { ForwardedMessage, ForwardQueue, MasterForwards, TopicBinding, WaitingForward } from '@lockstep/core';
import { assert } from '@lockstep/kernel';

import type { LinkContext } from '../link-context.ts';
import type { Link } from '../protocol/link.ts';
import { anySize } from '../routing/message-router.ts';
import { ForwardCursor } from './forward-cursor.ts';
import type { OversizedForwards } from './oversized-forwards.ts';

/** Positions that one link examines in a *turn*, one pass of the master's event loop. */
const examinedPerTurnMax = 2500;
/** While one broker behind a link has a backlog, every fourth step serves the brokers that are up to date. */
const upToDateStepEvery = 4;
/** A position before every entry of the log. */
const beforeAll = 0;

/** A queue that the link reads in this turn. */
interface Source {
  readonly queue: ForwardQueue;
  readonly cursor: ForwardCursor;
  /** The positions of the messages that filters stop on every route. `forward` drops them at its end. */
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
 * - `send`: the link takes the message now.
 * - `skip`: the message takes another link, or must wait. The link examines it again only after `reconsider`.
 * - `wait`: no link takes the message at present, and each turn asks again.
 * - `oversized`: only its size keeps the message from a link.
 * - `excluded`: filters stop the message on every route, so it is dropped.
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
 * - Ordinary queues use the same window. While they wait for the link too, they and the forward queues get it
 *   alternately.
 */
export class LinkForwarder {
  readonly #context: LinkContext;
  readonly #forwards: MasterForwards;
  readonly #link: Link<ForwardedMessage>;
  readonly #oversized: OversizedForwards;
  /** By the name of the queue. */
  readonly #cursors = new Map<string, ForwardCursor>();
  /** The highest log position that the link has passed. A queue whose next message is not beyond it has a backlog. */
  #reachedPosition = 0;
  /** Counts the steps of `#choose`, for `upToDateStepEvery`. */
  #steps = 0;
  /** The link's window has last gone to forward queues, so ordinary queues come next. */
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
   * Infinity if none waits. Returns null if the log accepts no entry now. The cursors have then passed messages that
   * are not bound, so the caller must drop the cursors.
   *
   * `keepsLogOrder`: no message may go before an older one. If false, the link is shared fairly during a backlog, among
   * the receiving brokers (`#nextPosition`) and among the publishing brokers (`#findOvertaking`).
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
    return firstPositionAfter(beforeAll, sources);
  }

  /** Prepares the cursor in the queue: moves it back to the skipped messages that may go now. */
  #open(queue: ForwardQueue): Source {
    const { local, demand } = this.#context;
    const cursor = this.#cursorIn(queue.name);
    const staysSkipped = (message: WaitingForward, sharedLane: string | null): boolean => {
      if (sharedLane !== null) return this.#isHeld(queue, sharedLane);
      const verdict = this.#judge(queue, message);
      // This message was skipped under its topic's name. If a shared lane holds it now, the cursor must return and skip
      // it under the lane's name, because `reconsider` will get that name when the hold ends.
      if (verdict === 'skip') return this.#findHeldSharedLane(queue, message) === null;
      // No event ends a `wait`, so the next turn must ask again.
      if (verdict === 'wait') cursor.noteChange(message.destination);
      return verdict === 'wait';
    };
    cursor.beginTurn(queue.firstPosition, staysSkipped);
    if (local.checksInvariants && !demand.hasMoreChanges)
      for (const { first, sharedLane } of cursor.listUnchanged(queue.firstPosition))
        assert(
          sharedLane === null ? this.#judge(queue, first) !== 'send' : this.#isHeld(queue, sharedLane),
          'an event tells a link to return to a skipped topic',
        );
    return { queue, cursor, excluded: [] };
  }

  /**
   * Returns the queue's cursor. If the queue's broker has lost its data, the messages up to `keptThrough` are kept back
   * for a restore. A cursor is valid for only one such position.
   */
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
   * - A message could go, but the window is full or belongs to ordinary queues. The cursors stay at that message.
   * - `examinedPerTurnMax` steps are done, and another turn is due at once.
   */
  #choose(sources: readonly Source[], keepsLogOrder: boolean): readonly TopicBinding[] {
    const hasFreeWindow = this.#hasFreeWindow;
    const yieldsToQueues =
      hasFreeWindow && this.#hasServedTopics && this.#context.remoteDemand.isAwaited(this.#link.name);
    // Topics yield only once. If they do so now, the next free window is theirs.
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
        // The cursors stay, because their message has not gone yet. When they reach the overtaking message later,
        // `#examine` passes over it.
        if (overtaking !== null) continue;
      }
      // Minus one, because `#sourcesOfCopy` may have left other sources at this message, and they have no backlog.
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
   * Returns the position of the next message to examine; Infinity: there is none. Usually that is the oldest message,
   * so that a broker with a backlog catches up, and then shares copies again. `upToDateStepEvery` is the exception.
   */
  #nextPosition(sources: readonly Source[], keepsLogOrder: boolean): number {
    const servesUpToDate = !keepsLogOrder && this.#steps % upToDateStepEvery === 0;
    const upToDate = servesUpToDate ? firstPositionAfter(this.#reachedPosition, sources) : Infinity;
    return upToDate === Infinity ? firstPositionAfter(beforeAll, sources) : upToDate;
  }

  /**
   * Returns the sources that share the next copy of that message. The *retry*, the first message of a lane after its
   * hold, is for one broker alone, so that a further refusal shows which broker lacks room.
   */
  #sourcesOfCopy(sources: readonly Source[], position: number): readonly Source[] {
    const { lanes } = this.#link;
    const at = sources.filter(({ cursor }) => cursor.message?.position === position);
    if (lanes.isEmpty) return at;
    const retrying = at.find(({ queue, cursor }) => lanes.isRetrying(cursor.message!.destination, queue.broker));
    return retrying === undefined ? at : [retrying];
  }

  /** Returns whether the link may send the message at the cursor. Carries out any other `Verdict`. */
  #examine({ queue, cursor, excluded }: Source): boolean {
    const message = cursor.message!;
    // Passes over a message that is on its way out of the queue, or has already overtaken others in this turn.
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
    // A message that has already passed the remote broker goes back there only after a delay.
    const allowedMs = router.earliestReturnMs(message, link.peer, this.#nowMs);
    if (allowedMs <= this.#nowMs) return 'send';
    this.#dueMs = Math.min(this.#dueMs, allowedMs);
    return 'wait';
  }

  /**
   * In a backlog, `ForwardCursor.rotation` shares the link among the brokers that have published the messages. Returns
   * the copy that it sends before the message at the cursors of `due`; null: none.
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
