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

/** Whether the interest is of a former cluster whose messages are kept: see `ReplacedBrokers`. */
export function isKeptInterest(
  { kept }: MasterForwards,
  { destination, broker, durable, since }: RemoteInterest,
): boolean {
  if (kept.size === 0 || !durable) return false;
  const [announcingIncarnation] = since;
  const newCluster = kept.get(forwardQueueName(destination, broker));
  return newCluster !== undefined && announcingIncarnation < newCluster.incarnation;
}

/** Stands for the founding of a broker that announces none. No interest is older, so none is of a former cluster. */
const unknownFounding = 0;
/** As the incarnation for `MasterForwards.keep`, it ends the keeping. */
const keepsNothing = 0;

/** `listEnded` reports a broker for this long. */
const reportedMs = 600_000;

/** A broker that has started without its data while nothing waited for it, so its durable subscriptions have ended. */
export interface EndedSubscriptions {
  readonly broker: string;
  /** The number of their topics and patterns. */
  readonly topics: number;
}

/** A cluster that has connected under a known broker's id, without that broker's data. */
interface NewCluster {
  /** Its first incarnation. */
  readonly founded: number;
  readonly noticedAtMs: number;
  /** Null: messages were waiting, so the former cluster's subscriptions are kept. */
  readonly endedSubscriptions: EndedSubscriptions | null;
}

/**
 * Keeps the backlog of a broker in whose place an unrelated cluster has connected (ADR 0055). The backlog is in that
 * broker's *forward queue*. It has the messages of the topics that the broker wants according to the log (*interests*).
 *
 * A broker's *incarnation* is a number that rises when it loses data. Its *founding* is the incarnation with which it
 * began on empty data, and is part of its announcements. For example:
 *
 * 1. Lyon has subscribed durably as incarnation 100, and goes down. 200 messages wait for it.
 * 2. Lyon starts without its volume, and announces that it was founded as incarnation 150. The new cluster cannot know
 *    the interest of incarnation 100, so not announcing it ends nothing. The 200 messages stay, and the new cluster
 *    gets only later messages that it wants.
 * 3. Lyon starts with its volume, and announces that it was founded as incarnation 100. It gets the 200 messages, and
 *    all others that still wait.
 *
 * In step 2, `forwards.kept` gets a `Founding` for the queue. Its `incarnation` is 150, and the messages up to its log
 * position `through` are kept. If the volume is lost for good, an operator replaces step 3 by `handOver` or `discard`.
 *
 * Invariant: only an operator's command gives the former cluster's messages to a cluster with a later founding.
 *
 * A broker announces no founding after an import, a restore or a repair, or if it does not know its founding. Such a
 * broker has not shown that it began empty, so it counts as the former cluster.
 */
export class ReplacedBrokers {
  readonly #forwards: MasterForwards;
  readonly #demand: NetworkDemand;
  readonly #interests: InterestSynchronizer;
  /** The queues whose kept messages are being deleted. */
  readonly #discarded = new Set<string>();
  /** The topics and patterns whose kept messages an operator has handed over to the new cluster. */
  readonly #handedOver = new WeakMap<Founding, ReadonlySet<string>>();
  /** By queue: the last new cluster of its broker. */
  readonly #newClusters = new Map<string, NewCluster>();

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
    const toRelease = new Set<string>();
    for (const { destination, broker } of changes) {
      // Only two routes carry a broker's founding: the route to the broker itself (`isPresence`), and the route for its
      // temporary destinations.
      if (!isPresence(destination) && plainName(destination) !== temporaryDestinationDemand) continue;
      const host = hostOf(destination);
      const queue = forwardQueueIn(host, broker);
      const founded = this.#findFounding(broker, host);
      if (founded === null || !this.#needsDecision(queue, founded)) continue;
      // `since[0]` is the incarnation that has announced the interest. If that is before the founding, the interest
      // belongs to a former cluster. Without such an interest, the messages wait for the connected cluster itself.
      const formerTopics = this.#interests.durableOf(broker, host).filter(({ since }) => since[0] < founded).length;
      if (formerTopics > 0) this.#handleNewCluster(queue, founded, formerTopics, nowMs);
      else if (this.#forwards.kept.has(queue)) toRelease.add(queue);
    }
    for (const [queue, { through }] of this.#forwards.kept)
      if (this.#hasNothingToKeep(queue, through)) toRelease.add(queue);
    return [...toRelease].flatMap((queue) => this.#stopKeeping(queue));
  }

  /** Whether the message stays in its queue, because the cluster that is connected as its broker must not get it. */
  keepsBack({ name, broker }: { name: string; broker: string }, { destination, position }: WaitingForward): boolean {
    const kept = this.#forwards.kept.get(name);
    if (kept === undefined) return false;
    // A *route* is demand that the connected cluster announces now, and `want` describes its subscribers.
    const routes = this.#demand.routesFor(destination).filter((found) => found.broker === broker);
    // A message from after the new cluster's arrival goes there if that cluster wants its topic, or if it is a reply to
    // a temporary destination. An older message needs a hand-over.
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
    return [...this.#newClusters.values()].flatMap(({ endedSubscriptions, noticedAtMs }) =>
      endedSubscriptions !== null && nowMs - noticedAtMs < reportedMs ? [endedSubscriptions] : [],
    );
  }

  /** Deletes the messages that the queue keeps for a former cluster. */
  discard(queue: string): void {
    const kept = this.#forwards.kept.get(queue);
    if (kept === undefined) return;
    this.#forwards.purge(queue, kept.through);
    this.#discarded.add(queue);
  }

  /** Whether `update` must look at the announced founding, because it may be news. */
  #needsDecision(queue: string, founded: number): boolean {
    // Keeping must not begin while `discard` could not delete messages. That is so only until the log has the entry
    // `beginForwardQueues`, which the broker's first link causes.
    if (!this.#forwards.mayRemove) return false;
    const isRecorded = founded === this.#forwards.kept.get(queue)?.incarnation;
    if (isRecorded) return false;
    if (this.#forwards.holdsMessages(queue)) return true;
    // With an empty queue, the founding matters only to `listEnded`, which notes each new cluster once.
    return founded !== unknownFounding && founded !== this.#newClusters.get(queue)?.founded;
  }

  /** Keeps the queue's messages for the former cluster. If there are none, that cluster's subscriptions end. */
  #handleNewCluster(queue: string, founded: number, formerTopics: number, nowMs: number): void {
    const holdsMessages = this.#forwards.holdsMessages(queue);
    const endedSubscriptions = holdsMessages ? null : { broker: bareName(queue), topics: formerTopics };
    this.#newClusters.set(queue, { founded, noticedAtMs: nowMs, endedSubscriptions });
    if (!holdsMessages) return;
    this.#forwards.keep(queue, founded);
    this.#discarded.delete(queue);
  }

  /** Returns the broker's durable interests, which the synchronizer must examine again. */
  #stopKeeping(queue: string): readonly RemoteInterest[] {
    this.#forwards.keep(queue, keepsNothing);
    this.#discarded.delete(queue);
    this.#interests.recheck();
    return this.#interests.durableOf(bareName(queue), hostOf(queue));
  }

  /** Returns the founding that the broker has last announced; null: the broker can't be reached. */
  #findFounding(broker: string, host: string): number | null {
    const destinations = [presenceIn(host), inHost(host, temporaryDestinationDemand)];
    const [latest] = destinations
      .flatMap((destination) => this.#demand.findRoute(destination, broker)?.route ?? [])
      .sort((one, other) => compareStamps(other.since, one.since));
    return latest === undefined ? null : (latest.want?.founded ?? unknownFounding);
  }

  /** Whether nothing is left to keep: the queue is empty, or `discard` has deleted its messages up to `through`. */
  #hasNothingToKeep(queue: string, through: number): boolean {
    if (!this.#forwards.holdsMessages(queue)) return true;
    if (!this.#discarded.has(queue)) return false;
    const firstPosition = this.#forwards.next(queue, 0)?.position ?? Infinity;
    return firstPosition > through;
  }
}
