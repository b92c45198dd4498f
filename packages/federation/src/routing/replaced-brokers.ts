import { compareStamps } from '@lockstep/core';
import type { Founding, MasterForwards, RemoteInterest, WaitingForward } from '@lockstep/core';
import {
  bareName,
  forwardQueueName,
  hostOf,
  inHost,
  isTemporary,
  plainName,
  temporaryDestinationDemand,
} from '@lockstep/kernel';

import { isPresence, presenceIn } from '../demand/demand-route.ts';
import type { DemandChange, NetworkDemand } from '../demand/network-demand.ts';
import type { InterestSynchronizer } from './interest-synchronizer.ts';

/**
 * The name of a broker's forward queue in a virtual host. `forwardQueueName` takes only the host from its destination,
 * so any destination in that host serves. `bareName` and `hostOf` return the broker and the host from the result.
 */
export function forwardQueueIn(host: string, broker: string): string {
  return forwardQueueName(inHost(host, temporaryDestinationDemand), broker);
}

/** Whether the interest is of a former cluster whose messages are kept. The present cluster cannot change or end it. */
export function isKeptInterest(
  { kept }: MasterForwards,
  { destination, broker, durable, since }: RemoteInterest,
): boolean {
  return kept.size > 0 && durable && since[0] < (kept.get(forwardQueueName(destination, broker))?.incarnation ?? 0);
}

/** `listEnded` reports a broker for this long. */
const reportedMs = 600_000;

/** A broker that has started without its data while nothing waited for it, so its durable subscriptions have ended. */
export interface EndedSubscriptions {
  readonly broker: string;
  /** The number of their topics and patterns. */
  readonly topics: number;
}

/**
 * Keeps the backlog of a broker in whose place an unrelated cluster has connected (ADR 0055). The backlog is its
 * *forward queue*, which collects the topics for which the log has an *interest* of that broker. A broker's
 * *incarnation* is a number that rises when it loses data, and it announces the first one of its present data. For
 * example:
 *
 * 1. Lyon has subscribed durably as incarnation 100, and goes down. 200 messages wait for it.
 * 2. Lyon starts without its volume, and announces that it was founded as incarnation 150. The new cluster cannot know
 *    the interest of incarnation 100, so not announcing it ends nothing. The 200 messages stay, and the new cluster
 *    gets only later messages that it wants.
 * 3. Lyon starts with its volume, and announces that it was founded as incarnation 100. It gets the 200 messages, and
 *    all others that still wait.
 *
 * A `Founding` in `forwards.kept` records step 2: `incarnation` is 150, and the messages up to the log position
 * `through` are kept. An interest's `since[0]` is the incarnation that has announced it. If the volume is lost for
 * good, an operator replaces step 3 by `handOver` or `discard`.
 *
 * Invariant: a message that has waited for the former cluster reaches a cluster that announces a later founding only
 * by an operator's command. A broker announces no founding if it continues other data after an import, a restore or a
 * repair, or does not know its founding. It has then not shown that it began empty, and counts as the former cluster.
 */
export class ReplacedBrokers {
  readonly #forwards: MasterForwards;
  readonly #demand: NetworkDemand;
  readonly #interests: InterestSynchronizer;
  /** The queues whose kept messages are being deleted. */
  readonly #discarded = new Set<string>();
  /** The topics and patterns whose kept messages an operator has handed over to the new cluster. */
  readonly #handedOver = new WeakMap<Founding, ReadonlySet<string>>();
  /**
   * By queue: the last new cluster of its broker, noticed at `atMs`. `founded` is its first incarnation. `ended` is
   * what has ended with it; null: the queue had messages, so nothing has ended.
   */
  readonly #newClusters = new Map<string, { founded: number; ended: EndedSubscriptions | null; atMs: number }>();

  constructor(forwards: MasterForwards, demand: NetworkDemand, interests: InterestSynchronizer) {
    this.#forwards = forwards;
    this.#demand = demand;
    this.#interests = interests;
  }

  /**
   * Call it before `InterestSynchronizer` gets these changes. Returns the interests of former clusters that have
   * stopped being kept, which the synchronizer must examine again.
   */
  update(changes: readonly DemandChange[], nowMs: number): readonly DemandChange[] {
    const ended = new Set<string>();
    for (const { destination, broker } of changes) {
      // Only two announced routes name a broker's first incarnation: that to the broker itself (its *presence*), and
      // that for its temporary destinations.
      if (!isPresence(destination) && plainName(destination) !== temporaryDestinationDemand) continue;
      const queue = forwardQueueIn(hostOf(destination), broker);
      const isFormerClusterBack = this.#examine(queue, nowMs);
      if (isFormerClusterBack) ended.add(queue);
    }
    for (const [queue, { through }] of this.#forwards.kept) if (this.#isGone(queue, through)) ended.add(queue);
    return [...ended].flatMap((queue) => {
      // The incarnation 0 deletes the `Founding`.
      this.#forwards.keep(queue, 0);
      this.#discarded.delete(queue);
      this.#interests.recheck();
      return this.#interests.durableOf(bareName(queue), hostOf(queue));
    });
  }

  /** Whether the message stays in its queue, because the cluster that is connected as its broker must not get it. */
  keepsBack({ name, broker }: { name: string; broker: string }, { destination, position }: WaitingForward): boolean {
    const kept = this.#forwards.kept.get(name);
    if (kept === undefined) return false;
    // A *route* is demand that the connected cluster announces now, and `want` describes its subscribers.
    const routes = this.#demand.routesFor(destination).filter((found) => found.broker === broker);
    // A later message goes to the new cluster if that wants it, or if it is a reply to a temporary destination. An
    // older one needs a hand-over.
    if (position > kept.through) return routes.length === 0 && !isTemporary(destination);
    const handedOver = this.#handedOver.get(kept);
    return !routes.some(({ route }) => route.want?.durable === true && handedOver?.has(route.destination) === true);
  }

  /**
   * Lets the new cluster have the kept messages that it durably wants now. Returns the number of its topics and
   * patterns. Only this master remembers the hand-over: after a fail-over, the messages that have not left yet are kept
   * back again.
   */
  handOver(queue: string): number {
    const kept = this.#forwards.kept.get(queue);
    if (kept === undefined) return 0;
    const broker = bareName(queue);
    const wanted = this.#interests
      .durableOf(broker, hostOf(queue))
      .map(({ destination }) => destination)
      .filter((destination) => this.#demand.findRoute(destination, broker)?.route.want?.durable === true);
    this.#handedOver.set(kept, new Set(wanted));
    return wanted.length;
  }

  /**
   * Lists the brokers that have started without their data within the last ten minutes, while nothing waited for them.
   */
  listEnded(nowMs: number): readonly EndedSubscriptions[] {
    return [...this.#newClusters.values()].flatMap(({ ended, atMs }) =>
      ended !== null && nowMs - atMs < reportedMs ? [ended] : [],
    );
  }

  /** Deletes the messages that the queue keeps for a former cluster. */
  discard(queue: string): void {
    const kept = this.#forwards.kept.get(queue);
    if (kept === undefined) return;
    this.#forwards.purge(queue, kept.through);
    this.#discarded.add(queue);
  }

  /**
   * Compares the founding that the queue's broker announces with its durable interests. True: the former cluster is
   * back, so the caller must stop keeping the messages. The first case that fits applies:
   *
   * 1. The broker is unreachable, its founding is recorded already, or `mayRemove` is false: nothing happens.
   * 2. The queue is empty, and the cluster is known already or names no founding: nothing happens.
   * 3. No durable interest is older than the founding, as always with `founded` 0. The connected cluster is then the
   *    one for which the messages wait, and the result is true if they were kept.
   * 4. The cluster is new, and the queue is empty: `listEnded` reports it.
   * 5. The cluster is new, and messages wait: they are kept from now on.
   *
   * Nothing repeats a call that has ended in case 1. The queue is examined again only when one of the two routes that
   * name the founding changes.
   */
  #examine(queue: string, nowMs: number): boolean {
    const broker = bareName(queue);
    const host = hostOf(queue);
    const founded = this.#findFounding(broker, host);
    const kept = this.#forwards.kept.get(queue);
    // `mayRemove` permits deleting messages from forward queues, which `discard` needs in order to end the keeping. It
    // is false only until the log has the entry `beginForwardQueues`, which the broker's first link causes.
    if (founded === null || founded === kept?.incarnation || !this.#forwards.mayRemove) return false;
    const isKnown = this.#newClusters.get(queue)?.founded === founded;
    const holdsMessages = this.#forwards.holdsMessages(queue);
    if (!holdsMessages && (isKnown || founded === 0)) return false;
    // A durable interest from before the founding belongs to a former cluster.
    const topics = this.#interests.durableOf(broker, host).filter(({ since }) => since[0] < founded).length;
    if (topics === 0) return kept !== undefined;
    this.#newClusters.set(queue, { founded, ended: holdsMessages ? null : { broker, topics }, atMs: nowMs });
    if (!holdsMessages) return false;
    this.#forwards.keep(queue, founded);
    this.#discarded.delete(queue);
    return false;
  }

  /** Returns the first incarnation that the broker has last announced; 0: it names none; null: it can't be reached. */
  #findFounding(broker: string, host: string): number | null {
    const destinations = [presenceIn(host), inHost(host, temporaryDestinationDemand)];
    const [latest] = destinations
      .flatMap((destination) => this.#demand.findRoute(destination, broker)?.route ?? [])
      .sort((one, other) => compareStamps(other.since, one.since));
    return latest === undefined ? null : (latest.want?.founded ?? 0);
  }

  /** Whether nothing is left to keep: the queue is empty, or `discard` has deleted its messages up to `through`. */
  #isGone(queue: string, through: number): boolean {
    if (!this.#forwards.holdsMessages(queue)) return true;
    return this.#discarded.has(queue) && (this.#forwards.next(queue, 0)?.position ?? Infinity) > through;
  }
}
