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

/** The most interests that one call of `applyChanges` lets expire. Its changes become one entry of the log. */
const expiredPerCallMax = 1000;
/** Once a call has copied or examined this many interests, it leaves the remaining brokers to the next call. */
const visitedPerCallMax = 5000;
/** How long an interest stays after filters have cut it off. Its topic may be moving to a link that connects later. */
const cutOffMs = 10_000;
/** A time that has always passed. */
const atOnceMs = 0;
const neverMs = Infinity;

/** What the synchronizer asks about the network before it ends an interest. */
export interface InterestRules {
  /** Whether any link in that virtual host has a filter, which limits the topics that may use the link. */
  hasFilters(host: string): boolean;
  /** The interest's broker can be reached, but filters stop the topic on every chain of links to that broker. */
  isCutOff(interest: RemoteInterest): boolean;
  /**
   * The interest's broker has since returned without its data, and messages are kept for its former cluster
   * (`ReplacedBrokers`). The new cluster does not know the interest, so its announcements must not change or end it.
   */
  isOfFormerCluster(interest: RemoteInterest): boolean;
  /** A link to the broker is up, but has not brought all of that broker's demand in the virtual host yet. */
  isAnnouncing(broker: string, host: string): boolean;
}

/**
 * Writes the other brokers' demand for topics to the log, and decides when that demand ends. Demand has two forms:
 *
 * - A *route* is demand as a link has announced it. It disappears when the link goes down.
 * - An *interest* is demand in the log. It outlasts its route, so a subscriber behind a broken link misses nothing.
 *
 * A broker announces its *general route* after all its other routes. That route means "I can be reached, and that was
 * all I want". For example, Lyon has a plain subscriber of /topic/a, and a durable subscriber of /topic/b:
 *
 *   event                                     result
 *   Lyon announces both topics.               Two interests begin.
 *   The link breaks.                          Both interests stay, without routes.
 *   `holdMs` passes.                          The interest in /topic/a expires. A durable interest never expires.
 *   Lyon returns, and announces no topic.     Lyon's general route ends the interest in /topic/b.
 *
 * While Lyon is away, this broker announces the durable interest to its other neighbours (`#demand.stored`), so that
 * they keep their messages for Lyon too.
 *
 * Invariants:
 *
 * - `#brokers` and `#uncopied` together are the log's interests, with all changes that this class has returned.
 * - Each broker's `unreachableSince` lists its interests without a route. `applyChanges` examines that list at the
 *   broker's `dueMs`, at or before the first expiry.
 * - The work for one broker does not depend on the interests of the others (ADR 0063).
 */
export class InterestSynchronizer {
  readonly #demand: NetworkDemand;
  /** How long an interest that is not durable outlasts its route. */
  readonly #holdMs: number;
  readonly #startedMs: number;
  readonly #rules: InterestRules;
  /** The interests of each broker and virtual host, by `keyInHost`. */
  readonly #brokers = new Map<string, BrokerInterests>();
  /** The logged interests that are not in `#brokers` yet, by `keyInHost`. There can be too many to copy at once. */
  readonly #uncopied = new Map<string, InterestGroup>();
  /** For each interest that filters have cut off, the time at which it ends. */
  readonly #cutOffEndsMs = new WeakMap<RemoteInterest, number>();
  /** No broker's `dueMs` is earlier than this time. */
  #nextMs = neverMs;

  /**
   * `logged`: the interests in the replicated state when the mastership begins. They have no routes until links
   * announce demand.
   */
  constructor(
    demand: NetworkDemand,
    logged: Iterable<InterestGroup>,
    holdMs: number,
    nowMs: number,
    rules: InterestRules,
  ) {
    this.#demand = demand;
    this.#holdMs = holdMs;
    this.#startedMs = nowMs;
    this.#rules = rules;
    for (const group of logged) this.#uncopied.set(keyInHost(group.broker, group.host), group);
    this.copySome();
  }

  /** False: `copySome` has work, and some durable interests are not announced to the neighbours yet. */
  get hasCopiedAll(): boolean {
    return this.#uncopied.size === 0;
  }

  /** Copies the logged interests of the next brokers. `#find` copies a broker earlier if its interests are needed. */
  copySome(): void {
    let left = visitedPerCallMax;
    for (const { broker, host } of this.#uncopied.values()) {
      left -= this.#findOrAdd(broker, host).size;
      if (left <= 0) return;
    }
  }

  /** When `applyChanges` must be called even if no demand has changed; Infinity: never. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** Lets the next calls of `applyChanges` examine all interests that have no route. */
  recheck(): void {
    for (const interests of this.#brokers.values()) this.#examineAt(interests, atOnceMs);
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
      const isGeneralRoute = isPresence(destination);
      if (isGeneralRoute) this.#handleGeneralRoute(broker, hostOf(destination));
      if (!isTopicDemand(destination)) continue;
      const change = this.#updateInterest(this.#findOrAdd(broker, hostOf(destination)), destination, nowMs);
      if (change !== null) changes.push(change);
    }
    for (const passedOn of this.#demand.stored.takeReceived()) this.#adoptPassedOn(passedOn, nowMs, changes);
    if (nowMs >= this.#nextMs) this.#examineDue(nowMs, changes);
    return changes;
  }

  /** The durable interests of a broker in a virtual host. */
  durableOf(broker: string, host: string): readonly RemoteInterest[] {
    return this.#findOrAdd(broker, host)
      .all()
      .filter(({ durable }) => durable);
  }

  /**
   * Estimates the memory for interests, before an announcement from that link is applied. The result has the bytes of:
   *
   * - `all`: the present interests of all brokers.
   * - `own`: the present interests of the brokers that the announcement names, in the link's virtual host.
   * - `added`: the interests that the announcement would begin.
   */
  measure(link: string, host: string, { brokers }: DemandAnnouncement): DemandUsage {
    let own = 0;
    let added = 0;
    for (const { broker, set: announcedRoutes } of brokers) {
      const interests = this.#find(broker, host);
      own += interests?.bytes ?? 0;
      for (const route of announcedRoutes) {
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

  /** Ends the interests of all brokers in a virtual host, even those with a route. `propose`: see `endAll`. */
  endHost(host: string, propose: (changes: readonly InterestChange[]) => boolean): boolean {
    const brokers = [...this.#brokers.values(), ...this.#uncopied.values()].filter((one) => one.host === host);
    const ending = brokers.flatMap(({ broker }) => this.#findOrAdd(broker, host).all());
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
  #findOrAdd(broker: string, host: string): BrokerInterests {
    return this.#find(broker, host) ?? this.#add(broker, host);
  }

  /** Returns the broker's interests, which it first copies from the replicated state if that has not happened yet. */
  #find(broker: string, host: string): BrokerInterests | undefined {
    const key = keyInHost(broker, host);
    const logged = this.#uncopied.get(key);
    if (logged === undefined) return this.#brokers.get(key);
    this.#uncopied.delete(key);
    const interests = this.#add(broker, host);
    for (const interest of logged.byDestination.values()) {
      interests.set(interest);
      this.#markUnreachable(interests, interest.destination, this.#startedMs);
    }
    // `#handleGeneralRoute` looks only at `#brokers`, so these interests have missed the general routes of all other
    // brokers so far.
    if (this.#mayEndThroughOtherBroker(interests)) this.#examineAt(interests, atOnceMs);
    return interests;
  }

  #add(broker: string, host: string): BrokerInterests {
    const interests = new BrokerInterests(broker, host);
    this.#brokers.set(keyInHost(broker, host), interests);
    return interests;
  }

  #endIfProposed(ending: readonly RemoteInterest[], propose: (changes: readonly InterestChange[]) => boolean): boolean {
    if (!propose(ending.map(({ destination, broker }) => ({ destination, broker, interest: null })))) return false;
    for (const { destination, broker } of ending) this.#end(this.#findOrAdd(broker, hostOf(destination)), destination);
    return true;
  }

  /** Schedules an examination of the interests that may end because the broker's general route has changed. */
  #handleGeneralRoute(broker: string, host: string): void {
    const ofThatBroker = this.#findOrAdd(broker, host);
    for (const interests of this.#brokers.values()) {
      if (interests === ofThatBroker || this.#mayEndThroughOtherBroker(interests)) this.#examineAt(interests, atOnceMs);
    }
  }

  /** Whether some of these interests, say Lyon's, can end when another broker, say Nice, sends its general route. */
  #mayEndThroughOtherBroker({ broker, host, hasIndirect }: BrokerInterests): boolean {
    // A durable interest of Lyon may have come through Nice. It can end if Nice has stopped announcing it.
    if (hasIndirect) return true;
    // Nice's general route also lists Nice's links with their filters, which may cut Lyon off from a topic. That needs
    // a filter somewhere, and only a broker that can be reached counts as cut off.
    const isReachable = this.#demand.findRoute(presenceIn(host), broker) !== undefined;
    return isReachable && this.#rules.hasFilters(host);
  }

  /** Lets `applyChanges` examine the broker's interests without a route, at `dueMs` at the latest. */
  #examineAt(interests: BrokerInterests, dueMs: number): void {
    interests.dueMs = Math.min(interests.dueMs, dueMs);
    this.#nextMs = Math.min(this.#nextMs, dueMs);
  }

  /** Examines the brokers whose `dueMs` has come, within the limits of one call. The rest wait for the next call. */
  #examineDue(nowMs: number, changes: InterestChange[]): void {
    const countMax = changes.length + expiredPerCallMax;
    let left = visitedPerCallMax;
    this.#nextMs = neverMs;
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
    interests.dueMs = neverMs;
    for (const [destination, lostMs] of unreachableSince) {
      if (changes.length >= countMax) return this.#examineAt(interests, dueMs);
      const interest = interests.get(destination)!;
      // The route may yet come while the broker is announcing, so an expired interest gets another `holdMs`.
      const getsMoreTime = isAnnouncing && this.#hasExpired(interest, nowMs - lostMs);
      const sinceMs = getsMoreTime ? nowMs : lostMs;
      unreachableSince.set(destination, sinceMs);
      const ending = this.#endIfDue(interests, interest, nowMs - sinceMs, nowMs);
      if (ending !== null) changes.push(ending);
      else if (!interest.durable) this.#examineAt(interests, sinceMs + this.#holdMs);
    }
  }

  #hasExpired({ durable }: RemoteInterest, unreachableMs: number): boolean {
    return !durable && unreachableMs >= this.#holdMs;
  }

  /** Ends an interest without a route if there is a reason. Returns the change for the log; null: it stays. */
  #endIfDue(
    interests: BrokerInterests,
    interest: RemoteInterest,
    unreachableMs: number,
    nowMs: number,
  ): InterestChange | null {
    const { destination, durable } = interest;
    if (this.#rules.isOfFormerCluster(interest)) return null;
    if (this.#hasExpired(interest, unreachableMs)) return this.#end(interests, destination);
    // `isWithdrawn`: a general route has completed an announcement that did not name the interest.
    if (durable && this.#demand.stored.isWithdrawn(interest)) return this.#end(interests, destination);

    // A filter that stops a topic also stops the news that its demand has ended. An interest that is cut off would
    // never hear of its end, so it ends after `cutOffMs`.
    if (!this.#rules.isCutOff(interest)) {
      this.#cutOffEndsMs.delete(interest);
      return null;
    }
    // The first examination sets the end. `Math.min` keeps later examinations from postponing it.
    const endMs = Math.min(this.#cutOffEndsMs.get(interest) ?? neverMs, nowMs + cutOffMs);
    if (endMs <= nowMs) return this.#end(interests, destination);
    this.#cutOffEndsMs.set(interest, endMs);
    this.#examineAt(interests, endMs);
    return null;
  }

  /**
   * A neighbour has announced the durable interest of an absent broker. Begins that interest here too, unless this
   * broker has a route or newer knowledge for it. `since` orders the changes of a broker's demand.
   */
  #adoptPassedOn({ broker, route }: FoundRoute, nowMs: number, changes: InterestChange[]): void {
    const { destination } = route;
    if (!isNamedTopic(destination) || this.#demand.findRoute(destination, broker) !== undefined) return;
    const interests = this.#findOrAdd(broker, hostOf(destination));
    const known = interests.get(destination);
    if (known?.durable === true) {
      const isUpToDate = compareStamps(known.since, route.since) >= 0;
      if (isUpToDate || this.#rules.isOfFormerCluster(known)) return;
    }
    const interest = interestOf(broker, route);
    if (this.#demand.stored.isWithdrawn(interest)) return;
    changes.push(this.#set(interests, interest));
    this.#markUnreachable(interests, destination, nowMs);
  }

  /** Updates the interest after a change of its route. Returns the change for the log; null: there is none. */
  #updateInterest(interests: BrokerInterests, destination: string, nowMs: number): InterestChange | null {
    const known = interests.get(destination);
    const route = this.#demand.findRoute(destination, interests.broker)?.route;
    if (route === undefined) return known === undefined ? null : this.#handleLostRoute(interests, known, nowMs);
    const { since, want } = route;
    // A withdrawal is a route which says that the demand has ended.
    const isWithdrawal = want === null;
    // The demand has a route again, even if `since` makes that route look outdated. A bridge to another product takes
    // `since` from a clock, which may have been set back.
    if (!isWithdrawal) this.#clearUnreachable(interests, destination);
    if (known === undefined) return isWithdrawal ? null : this.#set(interests, interestOf(interests.broker, route));

    if (this.#rules.isOfFormerCluster(known)) {
      if (isWithdrawal) this.#markUnreachable(interests, destination, nowMs);
      return null;
    }
    const order = compareStamps(since, known.since);
    // An outdated announcement that took a longer path.
    if (order < 0) return null;
    if (isWithdrawal) return this.#end(interests, destination);
    const isRepetition = order === 0 && known.durable === want.durable;
    return isRepetition ? null : this.#set(interests, interestOf(interests.broker, route));
  }

  #handleLostRoute(interests: BrokerInterests, interest: RemoteInterest, nowMs: number): InterestChange | null {
    const unreachableMs = 0;
    const ending = this.#endIfDue(interests, interest, unreachableMs, nowMs);
    if (ending === null) this.#markUnreachable(interests, interest.destination, nowMs);
    return ending;
  }

  #set(interests: BrokerInterests, interest: RemoteInterest): InterestChange {
    const { destination, broker } = interest;
    interests.set(interest);
    return { destination, broker, interest };
  }

  #end(interests: BrokerInterests, destination: string): InterestChange {
    this.#clearUnreachable(interests, destination);
    interests.delete(destination);
    return { destination, broker: interests.broker, interest: null };
  }

  /** Undoes `#markUnreachable` and cancels the wait of `cutOffMs`, because the interest has a route again or ends. */
  #clearUnreachable(interests: BrokerInterests, destination: string): void {
    this.#demand.stored.delete(interests.broker, destination);
    const interest = interests.get(destination);
    if (interest !== undefined) this.#cutOffEndsMs.delete(interest);
    interests.unreachableSince.delete(destination);
  }

  /** The interest has no route. A durable one is announced to the neighbours, and any other will expire. */
  #markUnreachable(interests: BrokerInterests, destination: string, nowMs: number): void {
    const interest = interests.get(destination)!;
    const { unreachableSince } = interests;
    if (interest.durable) this.#demand.stored.add(interest);
    else this.#examineAt(interests, nowMs + this.#holdMs);
    if (!unreachableSince.has(destination)) unreachableSince.set(destination, nowMs);
  }
}

/** The route's `want` must not be null. `via` lists the brokers between this one and `broker`, which ends the path. */
function interestOf(broker: string, { destination, since, want, path }: DemandRoute): RemoteInterest {
  const { durable } = want!;
  return { destination, broker, since, durable, ...(durable && path.length > 1 && { via: path.slice(0, -1) }) };
}
