import { compareStamps, keyInHost } from '@lockstep/core';
import type { InterestChange, InterestGroup, RemoteInterest } from '@lockstep/core';
import { assert, hostOf, isNamedTopic } from '@lockstep/kernel';

import type { FoundRoute } from '../demand/best-routes.ts';
import { interestBytesOf } from '../demand/demand-memory.ts';
import type { DemandUsage } from '../demand/demand-memory.ts';
import { isPresence, isTopicDemand, presenceIn } from '../demand/demand-route.ts';
import type { DemandAnnouncement, DemandRoute } from '../demand/demand-route.ts';
import type { DemandChange, NetworkDemand } from '../demand/network-demand.ts';
import { BrokerInterests } from './broker-interests.ts';

/** Interests that expire in one call, and thus in one entry of the log. */
const expiredPerCallMax = 1000;
/** Once a call has copied or examined this many interests, it leaves those of further brokers to the next call. */
const visitedPerCallMax = 5000;
/** How long an interest outlasts the filters that cut it off. Its topic may be moving to a link that connects later. */
const cutOffMs = 10_000;

/** What the network's links, their filters, and the former clusters of a broker mean for its interests. */
export interface InterestRules {
  /** False: no interest of that virtual host is cut off. */
  hasFilters(host: string): boolean;
  /** The broker is reached, but filters stop the topic on every chain of links to it. */
  isCutOff(interest: RemoteInterest): boolean;
  /**
   * The interest is of a *former cluster*: its broker has since returned without its data (`ReplacedBrokers`). No
   * announcement changes or ends such an interest.
   */
  isKept(interest: RemoteInterest): boolean;
  /** A link to the broker is up, but has not brought all of that broker's demand in the virtual host yet. */
  isAnnouncing(broker: string, host: string): boolean;
}

/**
 * Turns the other brokers' demand for topics into entries of the log. Announced demand is a *route*, and disappears
 * when its link goes down. Logged demand is an *interest*, and stays, so a subscriber behind a broken link misses
 * nothing. Both have a *stamp*, `since`, which orders the changes of a broker's demand. A route whose `want` is null is
 * a *withdrawal*: it says that the demand has ended.
 *
 * For example, Lyon has a plain subscriber of /topic/a, and a durable one of /topic/b:
 *
 *   event                                          result
 *   Lyon announces both.                           Two interests begin.
 *   The link breaks.                               Both stay. That in b is passed on to the other neighbours.
 *   `holdMs` passes.                               The interest in a ends.
 *   Lyon returns, and announces nothing about b.   Its *general route*, the last part of its announcement, ends b.
 *
 * If a broker is still announcing when `holdMs` has passed, the route may yet come, so that time begins anew. A
 * withdrawal cannot pass a link's *filter* that stops its topic, so an interest also ends when filters have *cut it
 * off* from its broker.
 *
 * Invariants:
 *
 * - `#brokers` and `#uncopied` together are the log's interests, with all changes that this class has returned.
 * - An interest without a route is in `unreachableSince`. Unless it is durable, its broker is due when it expires.
 * - The work for one broker does not depend on the interests of the others (ADR 0063).
 *
 * A broker is *due* at its `dueMs`, when `applyChanges` examines its interests without a route; 0 means at once. An
 * interest that is *passed on* is announced to the neighbours as a *stored route*, so that they keep their messages for
 * the absent broker too. `StoredRoutes` has these routes, and those that the neighbours pass on.
 */
export class InterestSynchronizer {
  readonly #demand: NetworkDemand;
  /** How long an interest that is not durable outlasts its route. */
  readonly #holdMs: number;
  readonly #startedMs: number;
  readonly #rules: InterestRules;
  /** The interests of each broker and virtual host, by `keyInHost`. */
  readonly #brokers = new Map<string, BrokerInterests>();
  /** The interests of the replicated state that are not in `#brokers` yet, by `keyInHost`. */
  readonly #uncopied = new Map<string, InterestGroup>();
  /** When the interests that are cut off end. */
  readonly #endsMs = new WeakMap<RemoteInterest, number>();
  /** No broker is due before this time. */
  #nextMs = Infinity;

  /**
   * `stored`: the interests in the replicated state when the mastership begins. They have no routes until links
   * announce demand.
   */
  constructor(
    demand: NetworkDemand,
    stored: Iterable<InterestGroup>,
    holdMs: number,
    nowMs: number,
    rules: InterestRules,
  ) {
    this.#demand = demand;
    this.#holdMs = holdMs;
    this.#startedMs = nowMs;
    this.#rules = rules;
    for (const group of stored) this.#uncopied.set(keyInHost(group.broker, group.host), group);
    this.copySome();
  }

  /** False: `copySome` has work, and some durable interests are not passed on to the neighbours yet. */
  get hasCopiedAll(): boolean {
    return this.#uncopied.size === 0;
  }

  /** Copies the stored interests of the next brokers. A broker whose interests are needed earlier is copied then. */
  copySome(): void {
    let left = visitedPerCallMax;
    for (const { broker, host } of this.#uncopied.values()) {
      left -= this.#of(broker, host).size;
      if (left <= 0) return;
    }
  }

  /** When `applyChanges` is due although no demand has changed; Infinity: never. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** Lets the next calls of `applyChanges` examine all interests that have no route. */
  recheck(): void {
    for (const interests of this.#brokers.values()) this.#examineAt(interests, 0);
  }

  /**
   * `demanded`: the demand that has changed since the last call. Returns the changes for the log. Each is returned
   * once, and must be committed unless the mastership ends.
   */
  applyChanges(
    nowMs: number,
    demanded: readonly DemandChange[] = this.#demand.takeChanges(),
  ): readonly InterestChange[] {
    const changes: InterestChange[] = [];
    for (const { destination, broker } of demanded) {
      // `isPresence`: the route is a general route. `isTopicDemand` covers topics and the replies to temporary
      // destinations.
      if (isPresence(destination)) this.#handleGeneralRoute(broker, hostOf(destination));
      if (!isTopicDemand(destination)) continue;
      const change = this.#updateInterest(this.#of(broker, hostOf(destination)), destination, nowMs);
      if (change !== null) changes.push(change);
    }
    for (const stored of this.#demand.stored.takeReceived()) this.#adopt(stored, nowMs, changes);
    if (nowMs >= this.#nextMs) this.#examineDue(nowMs, changes);
    return changes;
  }

  /** The durable interests of a broker in a virtual host. */
  durableOf(broker: string, host: string): readonly RemoteInterest[] {
    return this.#of(broker, host)
      .all()
      .filter(({ durable }) => durable);
  }

  /**
   * Returns the bytes of memory that `all` interests use, and what the announcement would add. Those of the brokers
   * that it names count as `own`. `host`: the link's virtual host. `set` has a broker's announced routes, and `mayUse`
   * is false for those that this broker would ignore.
   */
  measure(link: string, host: string, { brokers }: DemandAnnouncement): DemandUsage {
    let own = 0;
    let added = 0;
    for (const { broker, set } of brokers) {
      const interests = this.#find(broker, host);
      own += interests?.bytes ?? 0;
      for (const route of set) {
        const { destination, want } = route;
        const isNew = want !== null && interests?.get(destination) === undefined;
        if (isNew && isTopicDemand(destination) && this.#demand.mayUse(link, route))
          added += interestBytesOf(destination, want.durable);
      }
    }
    let all = 0;
    for (const { bytes } of this.#brokers.values()) all += bytes;
    return { all, own, added };
  }

  /**
   * Ends the interests of a broker that will never return, in one virtual host. If `propose` does not accept the
   * changes, nothing happens and the result is false. Interests that have a route stay: the broker is in the middle of
   * announcing its demand, and will not repeat them.
   */
  endAll(broker: string, host: string, propose: (changes: readonly InterestChange[]) => boolean): boolean {
    const interests = this.#find(broker, host)?.all() ?? [];
    const ending = interests.filter(({ destination }) => this.#demand.findRoute(destination, broker) === undefined);
    return this.#endIfProposed(ending, propose);
  }

  /** Like `endAll`, for the interests of all brokers in a virtual host. */
  endHost(host: string, propose: (changes: readonly InterestChange[]) => boolean): boolean {
    const brokers = [...this.#brokers.values(), ...this.#uncopied.values()].filter((one) => one.host === host);
    const ending = brokers.flatMap(({ broker }) => this.#of(broker, host).all());
    return this.#endIfProposed(ending, propose);
  }

  checkInvariants(): void {
    for (const interests of this.#brokers.values()) {
      assert(this.#nextMs <= interests.dueMs, 'a broker is examined when it is due');
      for (const [destination, sinceMs] of interests.unreachableSince) {
        const interest = interests.get(destination);
        assert(interest !== undefined, 'only an interest that exists is unreachable');
        const expiresInTime = interest.durable || interests.dueMs <= sinceMs + this.#holdMs;
        assert(expiresInTime, 'an unreachable interest expires in time');
      }
    }
  }

  /** Like `#find`, but adds the broker if it is unknown. */
  #of(broker: string, host: string): BrokerInterests {
    return this.#find(broker, host) ?? this.#add(broker, host);
  }

  /** Returns the broker's interests, which it first copies from the replicated state if that has not happened yet. */
  #find(broker: string, host: string): BrokerInterests | undefined {
    const key = keyInHost(broker, host);
    const stored = this.#uncopied.get(key);
    if (stored === undefined) return this.#brokers.get(key);
    this.#uncopied.delete(key);
    const interests = this.#add(broker, host);
    for (const interest of stored.byDestination.values()) {
      interests.set(interest);
      this.#markUnreachable(interests, interest.destination, this.#startedMs);
    }
    // A general route that has arrived meanwhile may end some of them.
    if (this.#dependsOnOthers(interests)) this.#examineAt(interests, 0);
    return interests;
  }

  #add(broker: string, host: string): BrokerInterests {
    const interests = new BrokerInterests(broker, host);
    this.#brokers.set(keyInHost(broker, host), interests);
    return interests;
  }

  #endIfProposed(ending: readonly RemoteInterest[], propose: (changes: readonly InterestChange[]) => boolean): boolean {
    if (!propose(ending.map(({ destination, broker }) => ({ destination, broker, interest: null })))) return false;
    for (const { destination, broker } of ending) this.#end(this.#of(broker, hostOf(destination)), destination);
    return true;
  }

  /** A general route is the last part of an announcement, which may have withdrawn interests by not naming them. */
  #handleGeneralRoute(broker: string, host: string): void {
    const own = this.#of(broker, host);
    for (const interests of this.#brokers.values()) {
      if (interests === own || this.#dependsOnOthers(interests)) this.#examineAt(interests, 0);
    }
  }

  /**
   * Whether the general route of another broker can end some of these interests. That broker may have passed them on,
   * or the links that it names may cut them off.
   */
  #dependsOnOthers({ broker, host, hasIndirect }: BrokerInterests): boolean {
    // `hasIndirect`: a durable interest has come through other brokers.
    if (hasIndirect) return true;
    return this.#demand.findRoute(presenceIn(host), broker) !== undefined && this.#rules.hasFilters(host);
  }

  #examineAt(interests: BrokerInterests, dueMs: number): void {
    interests.dueMs = Math.min(interests.dueMs, dueMs);
    this.#nextMs = Math.min(this.#nextMs, dueMs);
  }

  /** Examines the brokers that are due, within the limits of one call. The others stay due for the next call. */
  #examineDue(nowMs: number, changes: InterestChange[]): void {
    const countMax = changes.length + expiredPerCallMax;
    let left = visitedPerCallMax;
    this.#nextMs = Infinity;
    for (const [key, interests] of this.#brokers) {
      if (interests.dueMs <= nowMs && left > 0 && changes.length < countMax) {
        left -= interests.unreachableSince.size;
        this.#examine(interests, nowMs, changes, countMax);
      }
      if (interests.size === 0) this.#brokers.delete(key);
      else this.#nextMs = Math.min(this.#nextMs, interests.dueMs);
    }
  }

  /** Ends the interests without a route whose time is up, until `changes` has `countMax` entries. */
  #examine(interests: BrokerInterests, nowMs: number, changes: InterestChange[], countMax: number): void {
    const { broker, host, dueMs, unreachableSince } = interests;
    const isAnnouncing = unreachableSince.size > 0 && this.#rules.isAnnouncing(broker, host);
    interests.dueMs = Infinity;
    for (const [destination, lostMs] of unreachableSince) {
      if (changes.length >= countMax) return this.#examineAt(interests, dueMs);
      const interest = interests.get(destination)!;
      const sinceMs = isAnnouncing && this.#hasExpired(interest, nowMs - lostMs) ? nowMs : lostMs;
      unreachableSince.set(destination, sinceMs);
      if (this.#hasEnded(interests, interest, sinceMs, nowMs)) changes.push(this.#end(interests, destination));
      else if (!interest.durable) this.#examineAt(interests, sinceMs + this.#holdMs);
    }
  }

  #hasExpired({ durable }: RemoteInterest, unreachableMs: number): boolean {
    return !durable && unreachableMs >= this.#holdMs;
  }

  /**
   * Whether an interest that has had no route since `sinceMs` ends now. The first case that fits applies:
   *
   * 1. It is of a former cluster: it stays.
   * 2. It has expired, or it is durable and an announcement has come to its general route without naming it
   *    (`isWithdrawn`): it ends.
   * 3. It is not cut off: it stays.
   * 4. It is cut off: this call starts or continues its wait of `cutOffMs`, after which it ends.
   */
  #hasEnded(interests: BrokerInterests, interest: RemoteInterest, sinceMs: number, nowMs: number): boolean {
    if (this.#rules.isKept(interest)) return false;
    if (this.#hasExpired(interest, nowMs - sinceMs) || (interest.durable && this.#demand.stored.isWithdrawn(interest)))
      return true;
    if (!this.#rules.isCutOff(interest)) {
      this.#endsMs.delete(interest);
      return false;
    }
    const endMs = Math.min(this.#endsMs.get(interest) ?? Infinity, nowMs + cutOffMs);
    this.#endsMs.set(interest, endMs);
    if (endMs > nowMs) this.#examineAt(interests, endMs);
    return endMs <= nowMs;
  }

  /** Stores an interest that a neighbour has passed on, unless this broker has a route or newer knowledge for it. */
  #adopt({ broker, route }: FoundRoute, nowMs: number, changes: InterestChange[]): void {
    const { destination } = route;
    if (!isNamedTopic(destination) || this.#demand.findRoute(destination, broker) !== undefined) return;
    const interests = this.#of(broker, hostOf(destination));
    const known = interests.get(destination);
    if (known?.durable === true && (compareStamps(known.since, route.since) >= 0 || this.#rules.isKept(known))) return;
    const interest = interestOf(broker, route);
    if (this.#demand.stored.isWithdrawn(interest)) return;
    changes.push(this.#set(interests, interest));
    this.#markUnreachable(interests, destination, nowMs);
  }

  /**
   * Updates the interest after a change of its route. Returns the change for the log; null: there is none. The first
   * case that fits applies:
   *
   * 1. There is no route: the interest ends (`#hasEnded`), or becomes unreachable.
   * 2. The interest is of a former cluster: only its reachability changes.
   * 3. The route is older than the interest: the interest stays.
   * 4. The route is a withdrawal: the interest ends.
   * 5. The route begins or replaces the interest, unless both have the same stamp and durability.
   */
  #updateInterest(interests: BrokerInterests, destination: string, nowMs: number): InterestChange | null {
    const { broker } = interests;
    const known = interests.get(destination);
    const route = this.#demand.findRoute(destination, broker)?.route;
    if (route === undefined) {
      if (known === undefined) return null;
      if (this.#hasEnded(interests, known, nowMs, nowMs)) return this.#end(interests, destination);
      this.#markUnreachable(interests, destination, nowMs);
      return null;
    }
    const { since, want } = route;
    if (known !== undefined && this.#rules.isKept(known)) {
      if (want === null) this.#markUnreachable(interests, destination, nowMs);
      else this.#markReachable(interests, destination);
      return null;
    }
    // Positive: the route is newer than the interest, or there is no interest. So 0 implies that `known` exists.
    const order = known === undefined ? 1 : compareStamps(since, known.since);
    // Even an outdated announcement shows that the broker is reachable. A bridge stamps its announcements with a clock,
    // which may have been set back.
    if (want !== null) this.#markReachable(interests, destination);
    // An outdated announcement that took a longer path.
    if (order < 0) return null;
    if (want === null) return known === undefined ? null : this.#end(interests, destination);
    if (order === 0 && known!.durable === want.durable) return null;
    return this.#set(interests, interestOf(broker, route));
  }

  #set(interests: BrokerInterests, interest: RemoteInterest): InterestChange {
    const { destination, broker } = interest;
    interests.set(interest);
    return { destination, broker, interest };
  }

  #end(interests: BrokerInterests, destination: string): InterestChange {
    this.#markReachable(interests, destination);
    interests.delete(destination);
    return { destination, broker: interests.broker, interest: null };
  }

  #markReachable(interests: BrokerInterests, destination: string): void {
    this.#demand.stored.delete(interests.broker, destination);
    const interest = interests.get(destination);
    if (interest !== undefined) this.#endsMs.delete(interest);
    interests.unreachableSince.delete(destination);
  }

  /** The interest has no route. A durable one is passed on to the neighbours, and any other will expire. */
  #markUnreachable(interests: BrokerInterests, destination: string, nowMs: number): void {
    const interest = interests.get(destination)!;
    const { unreachableSince } = interests;
    if (interest.durable) this.#demand.stored.add(interest);
    else this.#examineAt(interests, nowMs + this.#holdMs);
    if (!unreachableSince.has(destination)) unreachableSince.set(destination, nowMs);
  }
}

/** The route must not be a withdrawal. `via` lists the brokers between this one and `broker`, which ends the path. */
function interestOf(broker: string, { destination, since, want, path }: DemandRoute): RemoteInterest {
  const { durable } = want!;
  return { destination, broker, since, durable, ...(durable && path.length > 1 && { via: path.slice(0, -1) }) };
}
