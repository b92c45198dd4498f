import { compareStamps, RemoteInterests } from '@lockstep/core';
import type { InterestChange, RemoteInterest } from '@lockstep/core';
import { assert, hostOf, isNamedTopic } from '@lockstep/kernel';

import { interestBytesOf } from '../demand/demand-room.ts';
import type { DemandUsage } from '../demand/demand-room.ts';
import type { FoundRoute } from '../demand/best-routes.ts';
import { isPresence, toStoredRoute } from '../demand/demand-route.ts';
import type { DemandAnnouncement, DemandRoute } from '../demand/demand-route.ts';
import { isTopicDemand } from '../demand/network-demand.ts';
import type { NetworkDemand, DemandChange } from '../demand/network-demand.ts';

/** Interests that expire in one call, and thus in one entry of the log. */
const expiredPerCallMax = 1000;
/** How long an interest outlasts the filters that cut it off. Its topic may be moving to a link that connects later. */
const cutOffMs = 10_000;

/**
 * Keeps the replicated interests consistent with the demand that the master learns from other brokers. A route
 * disappears when its link goes down, but an interest stays until its broker withdraws it, so a subscriber behind a
 * broken link misses nothing. While it has no route, a durable interest is passed on to neighbours, and any other
 * interest ends after `holdMs`. A withdrawal cannot pass a filter, so an interest also ends when filters have cut it
 * off.
 */
export class InterestSynchronizer {
  readonly #demand: NetworkDemand;
  /** The interests as they will be once all returned changes are in the log. */
  readonly #interests = new RemoteInterests();
  readonly #bytesByBroker = new Map<string, number>();
  readonly #holdMs: number;
  /** Since when interests have had no route; by destination, then broker. */
  readonly #unreachableSince = new Map<string, Map<string, number>>();
  readonly #isCutOff: (interest: RemoteInterest) => boolean;
  readonly #isKept: (interest: RemoteInterest) => boolean;
  /** When the interests that are cut off end. */
  readonly #endsMs = new WeakMap<RemoteInterest, number>();
  #nextMs = Infinity;

  /**
   * `interests`: those in the replicated state when the mastership begins. They have no routes until links announce
   * demand. `isKept`: the interest is of a former cluster of its broker (`ReplacedBrokers`), so no announcement changes
   * or ends it.
   */
  constructor(
    demand: NetworkDemand,
    interests: Iterable<RemoteInterest>,
    holdMs: number,
    nowMs: number,
    isCutOff: (interest: RemoteInterest) => boolean,
    isKept: (interest: RemoteInterest) => boolean = () => false,
  ) {
    this.#isCutOff = isCutOff;
    this.#isKept = isKept;
    this.#demand = demand;
    this.#holdMs = holdMs;
    for (const interest of interests) {
      this.#interests.set(interest);
      this.#count(interest.destination, interest.broker, 1);
      this.#markUnreachable(interest.destination, interest.broker, nowMs);
    }
  }

  /** When `applyChanges` is due although no demand has changed; Infinity: never. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** Lets the next `applyChanges` examine all interests that have no route. */
  recheck(): void {
    this.#nextMs = 0;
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
      // A general route is the last part of an announcement, which may have withdrawn interests by not naming them.
      if (isPresence(destination)) this.recheck();
      if (!isTopicDemand(destination)) continue;
      const change = this.#updateInterest(destination, broker, nowMs);
      if (change !== null) changes.push(change);
    }
    for (const stored of this.#demand.takeStored()) this.#adopt(stored, nowMs, changes);
    if (nowMs >= this.#nextMs) this.#endExpired(nowMs, changes);
    return changes;
  }

  /** The durable interests of a broker in a virtual host. */
  durableOf(broker: string, host: string): readonly RemoteInterest[] {
    return [...this.#interests.all()].filter(
      (one) => one.durable && one.broker === broker && hostOf(one.destination) === host,
    );
  }

  /**
   * Like `NetworkDemand.measure`, for the interests. The interests of the brokers that the announcement names count as
   * `own`.
   */
  measure(link: string, { brokers }: DemandAnnouncement): DemandUsage {
    let [all, own, added] = [0, 0, 0];
    for (const bytes of this.#bytesByBroker.values()) all += bytes;
    for (const { broker, set } of brokers) {
      own += this.#bytesByBroker.get(broker) ?? 0;
      for (const route of set) {
        const { destination, want } = route;
        const isNew = want !== null && this.#interests.get(destination, broker) === undefined;
        if (isNew && isTopicDemand(destination) && this.#demand.mayUse(link, route))
          added += interestBytesOf(destination);
      }
    }
    return { all, own, added };
  }

  /**
   * Ends the interests of a broker that will never return, in the virtual hosts for which `hasHost` is true. If
   * `propose` does not accept the changes, nothing happens and the result is false. Interests that have a route stay:
   * the broker is in the middle of announcing its demand, and will not repeat them.
   */
  endAll(
    broker: string,
    propose: (changes: readonly InterestChange[]) => boolean,
    hasHost: (host: string) => boolean,
  ): boolean {
    const ends = ({ broker: owner, destination }: RemoteInterest): boolean =>
      owner === broker && hasHost(hostOf(destination)) && this.#demand.findRoute(destination, broker) === undefined;
    return this.#endWhere(ends, propose);
  }

  /** Like `endAll`, for the interests of all brokers in a virtual host. */
  endHost(host: string, propose: (changes: readonly InterestChange[]) => boolean): boolean {
    return this.#endWhere(({ destination }) => hostOf(destination) === host, propose);
  }

  #endWhere(
    ends: (interest: RemoteInterest) => boolean,
    propose: (changes: readonly InterestChange[]) => boolean,
  ): boolean {
    const ending = [...this.#interests.all()].filter(ends);
    if (!propose(ending.map(({ destination, broker }) => ({ destination, broker, interest: null })))) return false;
    for (const { destination, broker } of ending) this.#end(destination, broker);
    return true;
  }

  checkInvariants(): void {
    for (const [destination, brokers] of this.#unreachableSince)
      for (const [broker, sinceMs] of brokers) {
        const interest = this.#interests.get(destination, broker);
        assert(interest !== undefined, 'only an interest that exists is unreachable');
        assert(interest.durable || this.#nextMs <= sinceMs + this.#holdMs, 'an unreachable interest expires in time');
      }
  }

  #endExpired(nowMs: number, changes: InterestChange[]): void {
    const [dueMs, countMax] = [this.#nextMs, changes.length + expiredPerCallMax];
    this.#nextMs = Infinity;
    for (const [destination, brokers] of this.#unreachableSince) {
      if (changes.length >= countMax) {
        this.#nextMs = dueMs;
        return;
      }
      for (const [broker, sinceMs] of brokers) {
        const interest = this.#interests.get(destination, broker)!;
        if (this.#hasEnded(interest, sinceMs, nowMs)) changes.push(this.#end(destination, broker));
        else if (!interest.durable) this.#nextMs = Math.min(this.#nextMs, sinceMs + this.#holdMs);
      }
    }
  }

  /** Whether an interest ends after its broker has been unreachable for this long. */
  hasExpired({ durable }: RemoteInterest, unreachableMs: number): boolean {
    return !durable && unreachableMs >= this.#holdMs;
  }

  #hasEnded(interest: RemoteInterest, sinceMs: number, nowMs: number): boolean {
    if (this.#isKept(interest)) return false;
    if (this.hasExpired(interest, nowMs - sinceMs) || (interest.durable && this.#demand.isWithdrawn(interest)))
      return true;
    const endMs = this.#isCutOff(interest)
      ? Math.min(this.#endsMs.get(interest) ?? Infinity, nowMs + cutOffMs)
      : Infinity;
    this.#endsMs.set(interest, endMs);
    if (endMs > nowMs) this.#nextMs = Math.min(this.#nextMs, endMs);
    return endMs <= nowMs;
  }

  /** Stores an interest that a neighbour has passed on, unless this broker has a route or newer knowledge for it. */
  #adopt({ broker, route }: FoundRoute, nowMs: number, changes: InterestChange[]): void {
    const { destination } = route;
    if (!isNamedTopic(destination) || this.#demand.findRoute(destination, broker) !== undefined) return;
    const known = this.#interests.get(destination, broker);
    if (known?.durable === true && (compareStamps(known.since, route.since) >= 0 || this.#isKept(known))) return;
    const interest = interestOf(broker, route);
    if (this.#demand.isWithdrawn(interest)) return;
    changes.push(this.#set(interest));
    this.#markUnreachable(destination, broker, nowMs);
  }

  /** Updates the interest after a change of its route. */
  #updateInterest(destination: string, broker: string, nowMs: number): InterestChange | null {
    const known = this.#interests.get(destination, broker);
    const route = this.#demand.findRoute(destination, broker)?.route;
    if (route === undefined) {
      if (known === undefined) return null;
      if (this.#hasEnded(known, nowMs, nowMs)) return this.#end(destination, broker);
      this.#markUnreachable(destination, broker, nowMs);
      return null;
    }
    const { since, want } = route;
    if (known !== undefined && this.#isKept(known)) {
      if (want === null) this.#markUnreachable(destination, broker, nowMs);
      else this.#markReachable(destination, broker);
      return null;
    }
    const order = known === undefined ? 1 : compareStamps(since, known.since);
    // Even an outdated announcement shows that the broker is reachable. A bridge stamps its announcements with a clock,
    // which may have been set back.
    if (want !== null) this.#markReachable(destination, broker);
    // An outdated announcement that took a longer path.
    if (order < 0) return null;
    if (want === null) return known === undefined ? null : this.#end(destination, broker);
    if (order === 0 && known!.durable === want.durable) return null;
    return this.#set(interestOf(broker, route));
  }

  #set(interest: RemoteInterest): InterestChange {
    const { destination, broker } = interest;
    if (this.#interests.get(destination, broker) === undefined) this.#count(destination, broker, 1);
    this.#interests.set(interest);
    return { destination, broker, interest };
  }

  #end(destination: string, broker: string): InterestChange {
    this.#markReachable(destination, broker);
    this.#count(destination, broker, -1);
    this.#interests.delete(destination, broker);
    return { destination, broker, interest: null };
  }

  #count(destination: string, broker: string, sign: 1 | -1): void {
    const bytes = (this.#bytesByBroker.get(broker) ?? 0) + sign * interestBytesOf(destination);
    if (bytes === 0) this.#bytesByBroker.delete(broker);
    else this.#bytesByBroker.set(broker, bytes);
  }

  #markReachable(destination: string, broker: string): void {
    this.#demand.setStored(broker, destination, undefined);
    const interest = this.#interests.get(destination, broker);
    if (interest !== undefined) this.#endsMs.delete(interest);
    const brokers = this.#unreachableSince.get(destination);
    if (brokers?.delete(broker) === true && brokers.size === 0) this.#unreachableSince.delete(destination);
  }

  #markUnreachable(destination: string, broker: string, nowMs: number): void {
    const interest = this.#interests.get(destination, broker)!;
    if (interest.durable) this.#demand.setStored(broker, destination, toStoredRoute(interest));
    else this.#nextMs = Math.min(this.#nextMs, nowMs + this.#holdMs);
    const brokers = this.#unreachableSince.get(destination);
    if (brokers === undefined) this.#unreachableSince.set(destination, new Map([[broker, nowMs]]));
    else if (!brokers.has(broker)) brokers.set(broker, nowMs);
  }
}

function interestOf(broker: string, { destination, since, want, path }: DemandRoute): RemoteInterest {
  const { durable } = want!;
  return { destination, broker, since, durable, ...(durable && path.length > 1 && { via: path.slice(0, -1) }) };
}
