import { hasWildcard } from '@lockstep/core';
import type { ForwardedMessage, ForwardQueue, MasterForwards, TopicBinding, WaitingForward } from '@lockstep/core';
import { assert, bareName, hostOf, isNamedTopic } from '@lockstep/kernel';

import { isPresence } from '../demand/demand-route.ts';
import { isTopicDemand } from '../demand/network-demand.ts';
import type { DemandChange } from '../demand/network-demand.ts';
import type { LinkContext } from '../link-context.ts';
import type { Link } from '../protocol/link.ts';
import { forwardQueueIn } from '../routing/replaced-brokers.ts';
import { ForwardCursor } from './forward-cursor.ts';
import type { SkippedForward } from './forward-cursor.ts';
import { OriginTurns } from './origin-turns.ts';
import { OversizedForwards } from './oversized-forwards.ts';

/** Messages that one link examines in a *turn*, one pass of the master's event loop. */
const examinedPerTurnMax = 2500;
/** While a broker catches up with a backlog, one of this many steps is for the other brokers behind its link. */
const stepsPerCurrent = 4;
/**
 * A queue has a backlog when its link has not reached its end for this long. The link then serves the brokers at which
 * the messages were published, their *origins*, in *rotation* (`OriginTurns`).
 */
const backlogAfterMs = 1000;
/** Topics that `OriginTurns` may remember beyond twice the queue's messages. */
const staleTopicsMax = 1000;
/** Interval in milliseconds between attempts while the log accepts no proposals. */
export const retryMs = 100;

type AnyLink = Link<ForwardedMessage>;

/** How one link shares its window among the forward queues, and between them and the ordinary queues. */
interface Sharing {
  /** The link has come this far in the log. A queue whose next message is older has a backlog. */
  frontier: number;
  /** The positions that the link has examined, for `stepsPerCurrent`. */
  steps: number;
  /** The link's window has last gone to forward queues, so the *ordinary* queues, those of clients, come next. */
  hasServedTopics: boolean;
}

/** A queue that a link reads in this turn, and the message at its cursor; null: there is none. */
interface Source {
  readonly queue: ForwardQueue;
  readonly cursor: ForwardCursor;
  message: WaitingForward | null;
  /** The positions of the messages that filters stop on every way. They are dropped at the end of `read`. */
  readonly excluded: number[];
}

/** A message, and the sources that share one copy of it. */
interface Copy {
  readonly message: WaitingForward;
  readonly sources: readonly Source[];
}

/**
 * What a link does with a message of a forward queue:
 *
 * - `send`: it binds the message.
 * - `skip`: the message takes another link, its lane is held, or it is kept back. An event tells the link when that
 *   ends.
 * - `wait`: no link takes the message at present, and each turn asks again.
 * - `oversized`: only its size keeps the message from a link.
 * - `excluded`: filters stop the message on every way, so it is dropped.
 */
type Verdict = 'send' | 'skip' | 'wait' | 'oversized' | 'excluded';

/**
 * Chooses the stored topic messages that each link sends. They wait in *forward queues*, one for each broker that wants
 * them. A link reads the queues of the brokers behind it, each with its own `ForwardCursor`, and *binds* messages: it
 * logs that they leave the queue for the link. It stops when its *window*, the limit on unconfirmed messages, is full.
 * A *route* says that a broker wants a topic, and how it can be reached. A message's *path* is the brokers that it has
 * passed.
 *
 * In each turn, the caller calls `beginTurn`, and then `read` for each link. For example, one link leads to Lyon and
 * Nice, and these log positions wait:
 *
 *   /forward/lyon   10  12  14
 *   /forward/nice       12  14  15
 *
 * The link binds 10 for Lyon, one copy each of 12 and 14 for both, and 15 for Nice. If the receiver had refused the
 * topic of 12 for Nice, that *lane* would be held. The link would bind 12 for Lyon alone, and Nice's cursor would skip
 * that topic until the hold ends.
 *
 * A broker may start without its data, for example because its volume is missing. The messages that have waited for its
 * old subscriptions are then *kept back* (`replaced.keepsBack`), as are later ones that it does not want now. They stay
 * in the queue in case the broker returns with its old data.
 *
 * Invariants:
 *
 * - The messages of one topic and path leave a queue in order, apart from those that are too large.
 * - A cursor that has skipped a topic hears of every event that could let the topic go (`noteChange`).
 * - While ordinary queues wait for the link too, its window alternates between them and the forward queues.
 *
 * A cursor's `from` is the first position that its link has not examined. The cursor also records what the link skips:
 *
 * - `skip` begins a record for the message's `destination` and path. `joinsSkipped` adds a message to such a record,
 *   and is false if there is none.
 * - `noteChange` marks the records of a destination, and the next `review` asks about the first message of each.
 * - A record is normally that of a topic. But the topics that feed one full queue of the receiver are held together, as
 *   a *shared lane*, and the end of that hold names only the lane. Their record (`isOfSharedLane`) therefore has the
 *   lane's name as its `destination`, and must not go to `#judge`.
 */
export class ForwardReader {
  readonly oversized: OversizedForwards;
  readonly #context: LinkContext;
  readonly #forwards: MasterForwards;
  /** By the name of a queue with messages, then by link. */
  #cursors = new Map<string, Map<AnyLink, ForwardCursor>>();
  readonly #sharing = new WeakMap<AnyLink, Sharing>();
  /**
   * The sending links and the version of `NetworkLinks`, as of the last turn in which a queue had messages. If either
   * changes, every topic may take another route.
   */
  #network = { sending: [] as readonly AnyLink[], networkLinksVersion: 0 };
  /** The forward queues that have messages in this turn. */
  #queues: readonly ForwardQueue[] = [];
  /** The queues that each link may read in this turn, by the link's name. */
  readonly #queuesByLink = new Map<string, ForwardQueue[]>();
  #nowMs = 0;
  #dueMs = Infinity;

  constructor(context: LinkContext) {
    this.#context = context;
    this.#forwards = context.local.forwards;
    this.oversized = new OversizedForwards(this.#forwards);
  }

  /** When a turn is due even if nothing happens; Infinity: never. */
  get nextMs(): number {
    return Math.min(this.#dueMs, this.oversized.dueMs);
  }

  /** Routes have changed, so topic messages that a link has passed over may take that link now. */
  handleDemandChanges(changes: readonly DemandChange[]): void {
    if (this.#cursors.size === 0) return;
    for (const { broker, destination } of changes) {
      if (!isTopicDemand(destination) && !isPresence(destination)) continue;
      // A pattern, the route for replies or a broker's general route (`isPresence`) can affect any topic.
      const topic = isNamedTopic(destination) && !hasWildcard(destination) ? destination : null;
      this.reconsider(forwardQueueIn(hostOf(destination), broker), topic);
    }
  }

  /** Makes the links return to the messages of that topic that they have passed over; null: of all topics. */
  reconsider(queue: string, topic: string | null): void {
    for (const cursor of this.#cursors.get(queue)?.values() ?? []) cursor.noteChange(topic);
  }

  /** Call it before the links `read`. */
  beginTurn(): void {
    const { local, links } = this.#context;
    this.#queues = this.#forwards.queues();
    this.#nowMs = local.now();
    this.#dueMs = Infinity;
    if (this.#queues.length > 0 || this.#cursors.size > 0) {
      this.#updateCursors();
      this.#assignQueues();
    }
    // `takeReleased` returns the lanes whose hold has ended. A lane's `addressee` is the broker that its messages are
    // for.
    for (const link of links.values())
      for (const { destination, addressee } of link.takeReleased())
        this.#cursors.get(forwardQueueIn(link.filter.host, addressee))?.get(link)?.noteChange(destination);
    for (const { queue, position } of this.oversized.takeDue(this.#nowMs)) this.#handleReturn(queue, position, false);
    for (const { queue, position, isOversized } of this.#forwards.takeLate())
      this.#handleReturn(queue, position, isOversized);
  }

  /**
   * Binds messages to the link, with one copy for all brokers that are at the same message. Each queue is read in the
   * order of the log, except for the rotation of origins. Returns the log position before which no message waits for
   * the link any more.
   *
   * `keepsLogOrder`: no message may go before an older one of another broker or origin. It must be true while
   * non-stored messages wait for the link. Each of them has one place in the log's order for all brokers, and goes when
   * the result has passed that place.
   *
   * The result is Infinity if nothing waits or the link does not send, and 0 if the log has accepted nothing.
   */
  read(link: AnyLink, keepsLogOrder: boolean): number {
    if (this.#queues.length === 0 || !link.isSending) return Infinity;
    const { remoteDemand } = this.#context;
    const queues = this.#queuesByLink.get(link.name) ?? [];
    const sources = queues.filter(({ host }) => host === link.filter.host).map((queue) => this.#open(queue, link));
    const bindings = this.#choose(link, sources, keepsLogOrder);
    if (bindings.length > 0 && !this.#forwards.bind(link.name, bindings)) {
      for (let i = 0; i < bindings.length; i++) remoteDemand.returnCredit({ link: link.name, creditKey: null });
      return this.#retry();
    }
    const isDropped = ({ queue, excluded }: Source): boolean =>
      excluded.length === 0 || this.#forwards.drop(queue.name, excluded, 'dropped');
    if (!sources.every(isDropped)) return this.#retry();
    for (const source of sources) this.#watchBacklog(source);
    return firstPositionAfter(0, sources);
  }

  /** Keeps a rotation of origins (`cursor.origins`) for as long as the queue has a backlog. */
  #watchBacklog({ queue, cursor, message }: Source): void {
    cursor.behindSinceMs = message === null ? null : (cursor.behindSinceMs ?? this.#nowMs);
    if (cursor.behindSinceMs === null || this.#nowMs < cursor.behindSinceMs + backlogAfterMs) {
      cursor.origins = null;
      return;
    }
    // `OriginTurns` never forgets a topic, so it is replaced when most of its topics have no messages left.
    if (cursor.origins === null || cursor.origins.topicCount > 2 * queue.messages + staleTopicsMax) {
      cursor.origins = new OriginTurns({
        next: (from) => this.#forwards.next(queue.name, from),
        isOutOfOrder: (one) => one.isLeaving || this.oversized.has(queue.name, one),
      });
    }
    // False: it has not read the whole queue yet, and needs another turn.
    if (!cursor.origins.endTurn()) this.#dueMs = this.#nowMs;
  }

  /**
   * Moves the cursors on, and reserves the link's window for the copies that it returns. Each step examines one
   * position. It binds the message there, binds a message that overtakes it, or passes over it. The loop ends in one of
   * three ways:
   *
   * - No source has a further message.
   * - A message could go, but the window is full or belongs to the ordinary queues. The cursors stay at that message.
   * - `examinedPerTurnMax` steps are done, and another turn is due at once.
   */
  #choose(link: AnyLink, sources: readonly Source[], keepsLogOrder: boolean): readonly TopicBinding[] {
    const { remoteDemand } = this.#context;
    const sharing = this.#sharingOf(link);
    const hasFreeWindow = (): boolean => link.window.isOpen && link.freeWindow(this.#nowMs) > 0;
    // True if the ordinary queues get the free window this time.
    const yields = sharing.hasServedTopics && hasFreeWindow() && remoteDemand.isAwaited(link.name);
    if (hasFreeWindow()) sharing.hasServedTopics = false;
    const bindings: TopicBinding[] = [];
    for (let left = examinedPerTurnMax; left > 0; left--) {
      const position = nextPositionOf(sources, sharing, keepsLogOrder);
      if (position === Infinity) {
        sharing.frontier = this.#forwards.applied;
        return bindings;
      }
      const at = sourcesOfCopy(link, sources, position);
      const taking = at.filter((source) => this.#takes(link, source));
      if (taking.length > 0 && (yields || !hasFreeWindow())) return bindings;
      sharing.steps++;
      if (taking.length > 0) {
        const overtaking = keepsLogOrder ? null : this.#findOvertaking(link, taking, sources);
        bindings.push(this.#reserve(link, overtaking ?? { message: taking[0]!.message!, sources: taking }));
        sharing.hasServedTopics = true;
        // The message at the cursors has not gone yet, so they stay. They reach the overtaking one later, and `#takes`
        // then passes over it.
        if (overtaking !== null) continue;
      }
      // The frontier stays before the position, because after a retry other sources may still be at this message.
      sharing.frontier = Math.max(sharing.frontier, position - 1);
      for (const source of at) {
        const { queue, cursor } = source;
        cursor.from = Math.max(cursor.from, position + 1);
        source.message = this.#forwards.next(queue.name, cursor.from);
      }
    }
    this.#dueMs = this.#nowMs;
    return bindings;
  }

  /**
   * Returns the copy that goes before the message at the cursors of `due`, because the rotation prefers its origin;
   * null: none.
   */
  #findOvertaking(link: AnyLink, due: readonly Source[], all: readonly Source[]): Copy | null {
    // A refused lane first sends its oldest message alone, as the *retry*, and then goes on in small *rounds*. These
    // are sent only from the cursor, so a message of such a lane never overtakes.
    const maySend = ({ queue }: Source, message: WaitingForward): boolean =>
      !link.lanes.hasRefusedLately(message.destination, queue.broker) && this.#judge(link, queue, message) === 'send';
    for (const source of due) {
      const message = source.cursor.origins?.findOvertaking(source.message!, (one) => maySend(source, one)) ?? null;
      if (message === null) continue;
      const shares = (other: Source): boolean =>
        other === source || (other.cursor.origins?.hasAsOldest(message) === true && maySend(other, message));
      return { message, sources: all.filter(shares) };
    }
    return null;
  }

  #reserve(link: AnyLink, { message, sources }: Copy): TopicBinding {
    const { destination, bytes, position } = message;
    this.#context.remoteDemand.reserve({ link: link.name, creditKey: null }, destination, bytes);
    for (const { queue, cursor } of sources) {
      link.lanes.spend(destination, queue.broker);
      cursor.origins?.noteChosen(message);
    }
    return { position, to: sources.map(({ queue }) => queue.broker) };
  }

  #sharingOf(link: AnyLink): Sharing {
    if (!this.#sharing.has(link)) this.#sharing.set(link, { frontier: 0, steps: 0, hasServedTopics: false });
    return this.#sharing.get(link)!;
  }

  /**
   * Drops the cursors of empty queues and removed links, and tells the remaining cursors if the network has changed.
   */
  #updateCursors(): void {
    const { links } = this.#context;
    this.#cursors = new Map(this.#queues.map(({ name }) => [name, this.#cursors.get(name) ?? new Map()]));

    const before = this.#network;
    const sending = [...links.values()].filter((link) => link.isSending);
    const networkLinksVersion = this.#forwards.networkLinks.version;
    const hasSameLinks = sending.length === before.sending.length && sending.every((l, i) => l === before.sending[i]);
    if (hasSameLinks && networkLinksVersion === before.networkLinksVersion) return;
    this.#network = { sending, networkLinksVersion };
    for (const byLink of this.#cursors.values())
      for (const [link, cursor] of byLink) {
        if (links.get(link.name) === link) cursor.noteChange(null);
        else byLink.delete(link);
      }
  }

  /**
   * A message is back in its queue, or is due for another attempt. If the queue still has it, that queue is in
   * `#queues` and `#cursors`, which `beginTurn` has just updated.
   */
  #handleReturn(queue: string, position: number, isOversized: boolean): void {
    const message = this.#forwards.next(queue, position);
    if (message?.position !== position) return;
    if (isOversized) {
      const found = this.#queues.find(({ name }) => name === queue)!;
      return this.oversized.add(found, message, this.#nowMs);
    }
    for (const [link, cursor] of this.#cursors.get(queue)!)
      cursor.returnTo(message, inHeldSharedLane(link, bareName(queue), message));
  }

  #assignQueues(): void {
    this.#queuesByLink.clear();
    for (const queue of this.#queues.filter(({ isPaused }) => !isPaused))
      for (const link of this.#linksTo(queue)) {
        if (!this.#queuesByLink.has(link)) this.#queuesByLink.set(link, []);
        this.#queuesByLink.get(link)!.push(queue);
      }
  }

  /**
   * The links that can carry messages to the queue's broker. A missing route does not rule a link out: a neighbour
   * whose best route leads back through this broker announces none, although it may have a way around a filter.
   */
  #linksTo({ broker, host }: ForwardQueue): Iterable<string> {
    const { demand } = this.#context;
    const { networkLinks } = this.#forwards;
    if (!networkLinks.hasFilters(host) || !demand.isReached(host, broker)) return demand.linksTo(broker);
    return new Set([...demand.linksTo(broker), ...networkLinks.allLinksTo(broker, host)]);
  }

  /** Prepares the link's cursor in the queue: moves it back to the skipped topics that may go now. */
  #open(queue: ForwardQueue, link: AnyLink): Source {
    const { local, demand } = this.#context;
    const byLink = this.#cursors.get(queue.name)!;
    const known = byLink.get(link);
    const keptThrough = this.#forwards.kept.get(queue.name)?.through ?? 0;
    // The messages up to `keptThrough` have waited for the broker's old data. If that changes, the link reads anew.
    const cursor = known?.keptThrough === keptThrough ? known : new ForwardCursor(keptThrough);
    byLink.set(link, cursor);
    const isLaneHeld = ({ destination }: SkippedForward): boolean =>
      link.lanes.isLaneHeld({ destination, addressee: queue.broker });
    // True keeps the record. False deletes it and moves the cursor back to its first message. That sends nothing yet:
    // `#takes` judges the messages again, and may record them anew.
    cursor.review(queue.firstPosition, (message) => {
      if (message.isOfSharedLane) return isLaneHeld(message);
      const verdict = this.#judge(link, queue, message);
      // A shared lane holds this topic now, so the topic's record must give way to one under the lane's name.
      if (verdict === 'skip' && inHeldSharedLane(link, queue.broker, message) !== null) return false;
      if (verdict === 'wait') cursor.noteChange(message.destination);
      return verdict === 'skip' || verdict === 'wait';
    });
    if (local.checksInvariants && !demand.hasMoreChanges)
      for (const message of cursor.unchanged(queue.firstPosition))
        assert(
          message.isOfSharedLane ? isLaneHeld(message) : this.#judge(link, queue, message) !== 'send',
          'an event tells a link to return to a skipped topic',
        );
    return { queue, cursor, message: this.#forwards.next(queue.name, cursor.from), excluded: [] };
  }

  /**
   * Whether the link sends the source's message. It does not in these cases, of which the first that fits applies:
   *
   * 1. The message is leaving, chosen, or known to be too large. The cursor needs no record.
   * 2. Its topic and path have a record. It joins that, so that it overtakes none of those messages.
   * 3. The verdict is `skip`, and a shared lane holds it. It is recorded under the lane's name.
   * 4. The verdict is not `send`. The cursor records `skip` and `wait` under the topic, and marks `wait` for the next
   *    `review`. The other verdicts go to `oversized` and `excluded`.
   */
  #takes(link: AnyLink, { queue, cursor, message: found, excluded }: Source): boolean {
    const message = found!;
    // `isLeaving`: it has expired, or is being bound or deleted. `isChosen` prevents a second send of a message that
    // has overtaken, from `#reserve` until the end of this `read`. By then its binding is proposed, so it `isLeaving`.
    if (message.isLeaving || cursor.origins?.isChosen(message) === true) return false;
    if (this.oversized.has(queue.name, message) || cursor.joinsSkipped(message)) return false;
    const verdict = this.#judge(link, queue, message);
    const inLane = verdict === 'skip' ? inHeldSharedLane(link, queue.broker, message) : null;
    if (inLane !== null) {
      if (!cursor.joinsSkipped(inLane)) cursor.skip(inLane);
      return false;
    }
    if (verdict === 'skip' || verdict === 'wait') cursor.skip(message);
    if (verdict === 'wait') cursor.noteChange(message.destination);
    else if (verdict === 'oversized') this.oversized.add(queue, message, this.#nowMs);
    else if (verdict === 'excluded') excluded.push(message.position);
    return verdict === 'send';
  }

  /**
   * Decides in this order: whether the message is kept back, whether any link takes it, whether that is this link and
   * its lane is free, and whether it may go now. If a link would take it with the size 0, only its size stops it.
   */
  #judge(link: AnyLink, queue: ForwardQueue, message: WaitingForward): Verdict {
    const { router, replaced } = this.#context;
    const { broker } = queue;
    if (replaced.keepsBack(queue, message)) return 'skip';
    const chosen = router.linkTo(message, broker);
    if (chosen === undefined) {
      if (router.linkTo({ ...message, bytes: 0 }, broker) !== undefined) return 'oversized';
      return this.#forwards.isExcluded(message, broker) ? 'excluded' : 'wait';
    }
    if (chosen !== link || link.lanes.isHeld(message.destination, broker)) return 'skip';
    // A message waits for a while before it returns to a broker that it has passed.
    const allowedMs = router.earliestReturnMs(message, link.peer, this.#nowMs);
    if (allowedMs <= this.#nowMs) return 'send';
    this.#dueMs = Math.min(this.#dueMs, allowedMs);
    return 'wait';
  }

  /** The log accepts nothing now. All links begin again with the first messages. */
  #retry(): number {
    for (const byLink of this.#cursors.values()) byLink.clear();
    this.#dueMs = Math.min(this.#dueMs, this.#nowMs + retryMs);
    return 0;
  }
}

/** Returns the message under the name of the shared lane that holds it; null: no such lane holds it. */
function inHeldSharedLane({ lanes }: AnyLink, broker: string, message: WaitingForward): SkippedForward | null {
  const lane = lanes.findHeldShared(message.destination, broker);
  return lane === undefined ? null : { ...message, destination: lane.destination, isOfSharedLane: true };
}

/** Returns the lowest position above `position` among the sources' next messages; Infinity: there is none. */
function firstPositionAfter(position: number, sources: readonly Source[]): number {
  let first = Infinity;
  for (const { message } of sources)
    if (message !== null && message.position > position) first = Math.min(first, message.position);
  return first;
}

/**
 * Returns the position of the next message to examine. Usually that is the oldest message, so that a broker with a
 * backlog catches up, and then shares copies again. One step in `stepsPerCurrent` is for the brokers without a backlog.
 */
function nextPositionOf(sources: readonly Source[], { steps, frontier }: Sharing, keepsLogOrder: boolean): number {
  const isForCurrent = !keepsLogOrder && steps % stepsPerCurrent === 0;
  const current = isForCurrent ? firstPositionAfter(frontier, sources) : Infinity;
  return current === Infinity ? firstPositionAfter(0, sources) : current;
}

/** Returns the sources that share the next copy of that message. A retry is for one broker alone. */
function sourcesOfCopy({ lanes }: AnyLink, sources: readonly Source[], position: number): readonly Source[] {
  const at = sources.filter(({ message }) => message?.position === position);
  const retrying = lanes.isEmpty
    ? undefined
    : at.find(({ queue, message }) => lanes.isRetrying(message!.destination, queue.broker));
  return retrying === undefined ? at : [retrying];
}
