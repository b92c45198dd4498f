import {
  bareName,
  forwardQueueName,
  hostOf,
  inHost,
  isTemporary,
  plainName,
  temporaryDestinationDemand,
} from '@lockstep/kernel';

import type { Founding } from '../../../links/founding.ts';
import { compareStamps } from '../../../links/remote-interests.ts';
import type { RemoteInterest } from '../../../links/remote-interests.ts';
import { isPresence, presenceIn } from '../demand/demand-route.ts';
import type { DemandChange, NetworkDemand } from '../demand/network-demand.ts';
import type { MasterForwards, WaitingForward } from '../topics/master-forwards.ts';
import type { InterestSynchronizer } from './interest-synchronizer.ts';

/** The name of a broker's forward queue in a virtual host. */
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
 * If the volume is lost for good, an operator replaces step 3 by `handOver` or `discard`.
 *
 * Invariant: a message that has waited for the former cluster reaches the new one only by an operator's command.
 */
export class ReplacedBrokers {
  readonly #forwards: MasterForwards;
  readonly #demand: NetworkDemand;
  readonly #interests: InterestSynchronizer;
  /** The queues whose kept messages are being deleted. */
  readonly #discarded = new Set<string>();
  /** The topics and patterns whose kept messages an operator has handed over to the new cluster. */
  readonly #handedOver = new WeakMap<Founding, ReadonlySet<string>>();
  /** By queue: the last new cluster of its broker, and what has ended with it. */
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
      if (!isPresence(destination) && plainName(destination) !== temporaryDestinationDemand) continue;
      const queue = forwardQueueIn(hostOf(destination), broker);
      if (this.#examine(queue, nowMs) === 'returned') ended.add(queue);
    }
    for (const [queue, { through }] of this.#forwards.kept) if (this.#isGone(queue, through)) ended.add(queue);
    return [...ended].flatMap((queue) => {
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
    const routes = this.#demand.routesFor(destination).filter((found) => found.broker === broker);
    // A later message goes to the new cluster if that wants it. An older one needs a hand-over.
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

  /** Begins to keep the queue's messages if its broker has been replaced. `returned`: the former cluster is back. */
  #examine(queue: string, nowMs: number): 'returned' | null {
    const broker = bareName(queue);
    const host = hostOf(queue);
    const founded = this.#findFounding(broker, host);
    const kept = this.#forwards.kept.get(queue);
    if (founded === null || founded === kept?.incarnation || !this.#forwards.mayRemove) return null;
    // With nothing to keep, a new cluster is only reported, and only once. A broker with `founded` 0 is not new.
    const isKnown = this.#newClusters.get(queue)?.founded === founded;
    const holdsMessages = this.#forwards.holdsMessages(queue);
    if (!holdsMessages && (isKnown || founded === 0)) return null;
    // A durable interest from before the founding belongs to a former cluster. If there is none, the connected cluster
    // is the one for which the messages wait.
    const topics = this.#interests.durableOf(broker, host).filter(({ since }) => since[0] < founded).length;
    if (topics === 0) return kept === undefined ? null : 'returned';
    this.#newClusters.set(queue, { founded, ended: holdsMessages ? null : { broker, topics }, atMs: nowMs });
    if (!holdsMessages) return null;
    this.#forwards.keep(queue, founded);
    this.#discarded.delete(queue);
    return null;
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
