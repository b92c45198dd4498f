import { compareStamps } from '@lockstep/core';
import type { DemandStamp, LinkExit } from '@lockstep/core';
import { inHost, temporaryDestinationDemand } from '@lockstep/kernel';

import { isPresence, isSameDemand, isTopicDemand, presenceDestination, presenceIn } from './demand-route.ts';
import type { BrokerDemand, DemandRoute } from './demand-route.ts';
import type { Neighbours } from './neighbours.ts';

export interface OwnRoutesOptions {
  /** This broker's id. */
  readonly broker: string;
  /** Rises whenever this broker loses data. */
  readonly incarnation: number;
  /** Greater than in every earlier mastership of this incarnation: the position of the log entry that began it. */
  readonly mastership: number;
  /** The incarnation with which this broker began on empty data; 0 or absent: it is unknown. */
  readonly founded?: number;
}

/** The most withdrawals that are remembered and announced: see the example at `OwnRoutes`. */
const withdrawalsMax = 1000;

/** The demand in a general route. `credit` null means no limit, and `selectors` null all messages. */
const presence: BrokerDemand = { credit: null, durable: true, selectors: null, filters: [] };

const replies: BrokerDemand = { credit: null, durable: false, selectors: null };

/**
 * What this broker announces about itself: a *route* for each destination that its clients want, and in each virtual
 * host a *general route*, or *presence*, which means "I am reachable, and my list of routes is complete". Each route
 * has a *stamp*, which rises when its demand begins or ends, so that other brokers can tell which of two routes is
 * newer.
 *
 * Other brokers keep durable demand for a topic even while they have no route for it. They end it when they get a
 * *withdrawal*, a route whose `want` is null. They also end it when they get a general route that is newer than the
 * demand. For example, the last durable subscription to /topic/a is deleted:
 *
 * 1. Its route becomes a withdrawal with a new stamp. A broker that is away gets it when it returns.
 * 2. After `withdrawalsMax` further withdrawals, this one is forgotten. The general routes then get a new stamp, and
 *    all remaining durable demand gets even newer stamps.
 * 3. A broker that returns now still has the demand for /topic/a. That is older than the general route, and so ends.
 *
 * Invariant: no durable demand is older than the general routes.
 */
export class OwnRoutes {
  readonly #options: OwnRoutesOptions;
  readonly #neighbours: Neighbours;
  /** By destination. */
  readonly #routes = new Map<string, DemandRoute>();
  /** All routes share this path, which has only this broker. */
  readonly #path: readonly string[];
  /** The topics whose routes are withdrawals, the earliest first. */
  readonly #withdrawals = new Map<string, { readonly wasDurable: boolean }>();
  /** Added to the demand for replies and to the general routes. It is empty if `options.founded` is unknown. */
  readonly #founded: Pick<BrokerDemand, 'founded'>;
  /** The last part of the latest stamp. */
  #changeCount = 0;
  /** The stamp of the general routes. */
  #presenceSince: DemandStamp;
  #isComplete = true;

  /** `neighbours` is told of each change. */
  constructor(options: OwnRoutesOptions, neighbours: Neighbours) {
    this.#options = options;
    this.#neighbours = neighbours;
    this.#path = [options.broker];
    this.#founded = options.founded ? { founded: options.founded } : {};
    this.#presenceSince = this.#nextStamp();
    this.#setPresence(presenceDestination, { ...presence, ...this.#founded });
  }

  /** Whether this broker knows all of its own demand. False between `beginIncomplete` and `complete`. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /**
   * After a change of master, a node that has not attached yet may have consumers that are unknown here (ADR 0058).
   * Until `complete`, announcements lack their last part and the general route, so other brokers do not conclude that
   * missing demand has ended.
   */
  beginIncomplete(): void {
    this.#isComplete = false;
  }

  /** Call it when all own demand is set, and `StoredRoutes` has the durable demand of all absent brokers. */
  complete(): void {
    this.#isComplete = true;
    for (const destination of this.#routes.keys()) if (isPresence(destination)) this.#markChanged(destination);
    // A neighbour ends the demand of absent brokers that this broker has not passed on before its own general route.
    this.#neighbours.announceOwnRoutesLast();
  }

  /** The demand of this broker's consumers for exactly that name; null: there is none. */
  demandFor(destination: string): BrokerDemand | null {
    return this.#routes.get(destination)?.want ?? null;
  }

  /** The route that neighbours may learn now. */
  findAnnounced(destination: string): DemandRoute | undefined {
    return !this.#isComplete && isPresence(destination) ? undefined : this.#routes.get(destination);
  }

  /** The destinations of all routes. */
  destinations(): Iterable<string> {
    return this.#routes.keys();
  }

  /** Sets the demand of this broker's consumers for the destination; null: there is none. */
  setDemand(destination: string, want: BrokerDemand | null): void {
    const before = this.demandFor(destination);
    if (want === null) {
      if (before !== null) this.endDemand(destination);
      return;
    }
    if (before !== null && isSameDemand(want, before)) return;
    // Demand that becomes durable needs a new stamp, because it must not be older than the general routes.
    const needsNewStamp = before === null || (want.durable && !before.durable);
    const since = needsNewStamp ? this.#nextStamp() : this.#routes.get(destination)!.since;
    this.#withdrawals.delete(destination);
    this.#set({ destination, want, since, path: this.#path });
  }

  /**
   * Ends the demand even if none is known here, as for a durable subscription that was deleted under an earlier master.
   * A queue's route is removed, and a topic's becomes a withdrawal.
   */
  endDemand(destination: string): void {
    if (!isTopicDemand(destination)) return this.#delete(destination);
    this.#withdrawals.set(destination, { wasDurable: this.demandFor(destination)?.durable === true });
    this.#set({ destination, want: null, since: this.#nextStamp(), path: this.#path });
    if (this.#withdrawals.size > withdrawalsMax) this.#forgetEarliestWithdrawal();
  }

  /** Each broker always wants the replies to its temporary destinations. */
  wantReplies(host: string): void {
    this.setDemand(inHost(host, temporaryDestinationDemand), { ...replies, ...this.#founded });
  }

  /** Adds the general route of a virtual host, unless it exists. */
  addHost(host: string): void {
    if (!this.#routes.has(presenceIn(host))) this.setLinks(host, null);
  }

  /** Sets the links that the general route in the virtual host names; null: they are unknown. */
  setLinks(host: string, links: readonly LinkExit[] | null): void {
    const want = { ...presence, ...this.#founded, ...(links !== null && { links }) };
    const isChanged = JSON.stringify(want) !== JSON.stringify(this.demandFor(presenceIn(host)));
    if (isChanged) this.#setPresence(presenceIn(host), want);
  }

  #forgetEarliestWithdrawal(): void {
    const [topic, { wasDurable }] = this.#withdrawals.entries().next().value!;
    const { since } = this.#routes.get(topic)!;
    this.#withdrawals.delete(topic);
    this.#delete(topic);
    // A general route that is newer than the withdrawal already ends the demand at other brokers.
    const isNewerThanGeneralRoutes = compareStamps(since, this.#presenceSince) > 0;
    if (wasDurable && isNewerThanGeneralRoutes) this.#renewStamps();
  }

  /** Gives the general routes a new stamp, and all durable demand newer ones. */
  #renewStamps(): void {
    this.#presenceSince = this.#nextStamp();
    for (const route of this.#routes.values()) {
      if (isPresence(route.destination)) this.#setPresence(route.destination, route.want!);
      else if (route.want?.durable === true) this.#set({ ...route, since: this.#nextStamp() });
    }
  }

  #nextStamp(): DemandStamp {
    return [this.#options.incarnation, this.#options.mastership, ++this.#changeCount];
  }

  #setPresence(destination: string, want: BrokerDemand): void {
    this.#set({ destination, want, since: this.#presenceSince, path: this.#path });
  }

  #set(route: DemandRoute): void {
    this.#routes.set(route.destination, route);
    this.#markChanged(route.destination, route);
  }

  #delete(destination: string): void {
    this.#routes.delete(destination);
    this.#markChanged(destination);
  }

  #markChanged(destination: string, route?: DemandRoute): void {
    this.#neighbours.markChanged(this.#options.broker, destination, route);
  }
}
