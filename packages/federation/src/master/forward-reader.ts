import type { ForwardedMessage, ForwardPort, ForwardQueue, TopicBinding, WaitingForward } from '@lockstep/core';
import { isTemporary } from '@lockstep/kernel';

import type { NetworkDemand } from '../demand/network-demand.ts';
import type { Link } from '../link/link.ts';
import type { MessageRouter } from '../routing/message-router.ts';
import { OversizedForwards } from './oversized-forwards.ts';
import type { RemoteDemandPort } from './remote-demand-port.ts';

/** Messages that one link examines in a turn. */
const examinedPerTurnMax = 2500;
/** Interval in milliseconds between attempts while the log accepts no proposals. */
export const retryMs = 100;

/** A link's place in a forward queue. */
interface Cursor {
  /** The first position that it has not examined. */
  from: number;
  /** The messages up to this position are kept for a former cluster of the broker; 0: none are. */
  readonly keptThrough: number;
  /**
   * What it has passed over, by `laneOf`. The messages of a lane take the same route, so the first one decides for all,
   * and none overtakes another.
   */
  readonly skipped: Map<string, { first: WaitingForward; lastPosition: number }>;
}

/** A queue that a link reads in this turn, and the message at its cursor; null: there is none. */
interface Source {
  readonly queue: ForwardQueue;
  readonly cursor: Cursor;
  message: WaitingForward | null;
  readonly excluded: number[];
}

/** `skip`: the message takes another link, or none at present. `excluded`: no link's filter admits it. */
type Verdict = 'send' | 'skip' | 'oversized' | 'excluded';

type AnyLink = Link<ForwardedMessage>;

function laneOf({ destination, path }: WaitingForward): string {
  return `${destination} ${path.join()}`;
}

/** Lets each link read the forward queues of the brokers behind it, as far as its window has room. */
export class ForwardReader {
  readonly oversized: OversizedForwards;
  readonly #port: ForwardPort;
  readonly #demand: NetworkDemand;
  readonly #router: MessageRouter;
  readonly #credit: RemoteDemandPort;
  /** By queue, then link. */
  #cursors = new Map<string, WeakMap<AnyLink, Cursor>>();
  /** The links whose room has last gone to topics. The other queues come next. */
  readonly #served = new WeakSet<AnyLink>();
  #queues: readonly ForwardQueue[] = [];
  #nowMs = 0;
  #dueMs = Infinity;

  constructor(port: ForwardPort, demand: NetworkDemand, router: MessageRouter, credit: RemoteDemandPort) {
    this.#port = port;
    this.#demand = demand;
    this.#router = router;
    this.#credit = credit;
    this.oversized = new OversizedForwards(port);
  }

  /** When a turn is due even if nothing happens; Infinity: never. */
  get nextMs(): number {
    return Math.min(this.#dueMs, this.oversized.dueMs);
  }

  /** Call it before the links `read`. */
  beginTurn(links: ReadonlyMap<string, AnyLink>, nowMs: number): void {
    [this.#queues, this.#nowMs, this.#dueMs] = [this.#port.queues(), nowMs, Infinity];
    if (this.#queues.length > 0 || this.#cursors.size > 0)
      this.#cursors = new Map(this.#queues.map(({ name }) => [name, this.#cursors.get(name) ?? new WeakMap()]));
    const firsts = new Map<string, number>();
    const note = (queue: string, position: number): unknown =>
      firsts.set(queue, Math.min(position, firsts.get(queue) ?? Infinity));
    for (const { queue, position } of this.oversized.takeDue(nowMs)) note(queue, position);
    for (const { queue, position, isOversized } of this.#port.takeLate()) {
      const message = isOversized ? this.#port.next(queue, position) : null;
      if (message?.position !== position) note(queue, position);
      else
        this.oversized.add(
          this.#queues.find(({ name }) => name === queue)!,
          message,
          nowMs,
        );
    }
    for (const [queue, position] of firsts)
      for (const link of links.values()) {
        const cursor = this.#cursors.get(queue)?.get(link);
        if (cursor !== undefined) cursor.from = Math.min(cursor.from, position);
      }
  }

  /**
   * Binds messages to the link, in the order of the log, with one copy for all its brokers. Returns the position before
   * which none waits for the link any more.
   */
  read(link: AnyLink): number {
    if (this.#queues.length === 0 || !link.isSending) return Infinity;
    const sources = this.#queues
      .filter((queue) => !queue.isPaused && queue.host === link.filter.host && this.#leadsTo(link.name, queue))
      .map((queue) => this.#open(queue, link));
    const hasRoom = (): boolean => !link.isTakingBack && link.window.isOpen && link.windowAvailable(this.#nowMs) > 0;
    const yields = hasRoom() && this.#served.delete(link) && this.#credit.isAwaited(link.name);
    const taken = { link: link.name, creditKey: null };
    const bindings: TopicBinding[] = [];
    let position = firstPositionOf(sources);
    for (let left = examinedPerTurnMax; position !== Infinity; position = firstPositionOf(sources)) {
      if (left-- === 0) {
        this.#dueMs = this.#nowMs;
        break;
      }
      const at = sources.filter(({ message }) => message?.position === position);
      const to = at.filter((source) => this.#takes(link, source)).map(({ queue }) => queue.broker);
      if (to.length > 0) {
        if (yields || !hasRoom()) break;
        this.#credit.reserve(taken, at[0]!.message!.bytes);
        bindings.push({ position, to });
      }
      for (const source of at) source.message = this.#port.next(source.queue.name, (source.cursor.from = position + 1));
    }
    if (bindings.length > 0) this.#served.add(link);
    if (bindings.length > 0 && !this.#port.bind(link.name, bindings)) {
      for (let i = 0; i < bindings.length; i++) this.#credit.returnCredit(taken);
      return this.#retry();
    }
    const isDropped = ({ queue, excluded }: Source): boolean =>
      excluded.length === 0 || this.#port.drop(queue.name, excluded, 'dropped');
    return sources.every(isDropped) ? position : this.#retry();
  }

  /** A neighbour announces no route that leads back here, although it may have a way around a filter. */
  #leadsTo(link: string, { broker, host }: ForwardQueue): boolean {
    if (this.#demand.leadsTo(link, broker)) return true;
    const { routes } = this.#port;
    return (
      routes.hasFilters(host) && this.#demand.isReached(host, broker) && routes.allLinksTo(broker, host).includes(link)
    );
  }

  /** Moves the cursor back to the first lane that the link no longer has to pass over. */
  #open(queue: ForwardQueue, link: AnyLink): Source {
    const ofQueue = this.#cursors.get(queue.name);
    const keptThrough = this.#port.kept.get(queue.name)?.through ?? 0;
    const known = ofQueue?.get(link);
    const cursor: Cursor = known?.keptThrough === keptThrough ? known : { from: 0, keptThrough, skipped: new Map() };
    cursor.from = Math.max(cursor.from, keptThrough + 1);
    ofQueue?.set(link, cursor);
    for (const [lane, { first, lastPosition }] of cursor.skipped) {
      const isGone = lastPosition < queue.firstPosition;
      if (!isGone && this.#judge(link, queue, first) === 'skip') continue;
      cursor.skipped.delete(lane);
      if (!isGone) cursor.from = Math.min(cursor.from, first.position);
    }
    return { queue, cursor, message: this.#port.next(queue.name, cursor.from), excluded: [] };
  }

  /** Whether the link sends the source's message. Otherwise it notes why. */
  #takes(link: AnyLink, { queue, cursor: { skipped }, message: found, excluded }: Source): boolean {
    const message = found!;
    if (message.isLeaving || this.oversized.has(queue.name, message)) return false;
    const lane = skipped.size === 0 ? undefined : skipped.get(laneOf(message));
    if (lane !== undefined) {
      if (message.position < lane.first.position) lane.first = message;
      lane.lastPosition = Math.max(lane.lastPosition, message.position);
      return false;
    }
    const verdict = this.#judge(link, queue, message);
    if (verdict === 'skip') skipped.set(laneOf(message), { first: message, lastPosition: message.position });
    else if (verdict === 'oversized') this.oversized.add(queue, message, this.#nowMs);
    else if (verdict === 'excluded') excluded.push(message.position);
    return verdict === 'send';
  }

  /** Whether the cluster that is connected as that broker has asked for the message. */
  #isWanted({ destination }: WaitingForward, broker: string): boolean {
    return isTemporary(destination) || this.#demand.routesFor(destination).some((found) => found.broker === broker);
  }

  #judge(link: AnyLink, { name, broker }: ForwardQueue, message: WaitingForward): Verdict {
    if (this.#port.kept.has(name) && !this.#isWanted(message, broker)) return 'skip';
    const chosen = this.#router.linkTo(message, broker, this.#nowMs);
    if (chosen === undefined) {
      if (this.#router.linkTo({ ...message, bytes: 0 }, broker, this.#nowMs) !== undefined) return 'oversized';
      return this.#port.isExcluded(message, broker) ? 'excluded' : 'skip';
    }
    if (chosen !== link) return 'skip';
    const allowedMs = this.#router.earliestReturnMs(message, link.peer);
    if (allowedMs <= this.#nowMs) return 'send';
    this.#dueMs = Math.min(this.#dueMs, allowedMs);
    return 'skip';
  }

  /** The log accepts nothing now. All links begin again with the first messages. */
  #retry(): number {
    this.#cursors.clear();
    this.#dueMs = Math.min(this.#dueMs, this.#nowMs + retryMs);
    return 0;
  }
}

function firstPositionOf(sources: readonly Source[]): number {
  return sources.reduce((first, { message }) => Math.min(first, message?.position ?? Infinity), Infinity);
}
