import type { LocalDemand } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';

import type { FoundRoute } from './best-routes.ts';
import type { BrokerDemand, DemandRoute, ExclusiveClaim, FormerClaims } from './demand-route.ts';
import type { OwnRoutes } from './own-routes.ts';

/** As the time of a claim, it ranks before all later claims of the same priority. */
const earliestMs = 0;

/** The part of `NetworkDemand` that holds the claims. */
interface ClaimedDemand {
  readonly options: { readonly broker: string };
  readonly own: OwnRoutes;
  routesFor(destination: string): readonly FoundRoute[];
  routesTo(broker: string): readonly DemandRoute[];
}

/**
 * Decides which broker has the exclusive consumer of a queue. A broker with such a consumer adds a *claim* to its
 * *demand*, the announcement that it wants the queue's messages. The highest priority wins, then the earliest claim,
 * then the lowest broker id. A *route* is the demand of another broker, with the path to it.
 *
 * For example, Lyon has claimed /queue/jobs at the time 500. A consumer of the same priority subscribes here, where the
 * clock says 400. Its claim gets the time 501, so all brokers go on sending to Lyon.
 *
 * Invariant: brokers that know the same claims choose the same winner, and a claim keeps its time while its priority
 * stays.
 */
export class ExclusiveClaims {
  readonly #demand: ClaimedDemand;
  /**
   * After a change of master: the queues whose consumers may be at a node that has not reported to this master yet. The
   * value is this broker's claim under the previous master; null: no neighbour has reported such a claim.
   */
  readonly #awaitingNode = new Map<string, ExclusiveClaim | null>();

  constructor(demand: ClaimedDemand) {
    this.#demand = demand;
  }

  /**
   * Turns the demand of local clients into the demand that is announced, with a claim if they include an exclusive
   * consumer. Null: there is no demand.
   */
  withClaim(local: LocalDemand | null, queue: string, nowMs: number): BrokerDemand | null {
    const former = this.#awaitingNode.get(queue) ?? null;
    this.#awaitingNode.delete(queue);
    if (local === null) return null;
    const { exclusive, waitsForNode = false, ...want } = local;
    if (waitsForNode) this.#awaitingNode.set(queue, former);
    // The node that has not reported yet may have the exclusive consumer, so the former claim stands.
    if (waitsForNode && former !== null) return { ...want, exclusive: former };
    if (exclusive === undefined) return want;
    const before = this.#demand.own.demandFor(queue)?.exclusive;
    if (before?.priority === exclusive.priority) return { ...want, exclusive: before };
    // A new claim is later than all known claims, whatever the clocks say. The exception is a consumer that already
    // holds messages: it was exclusive under the previous master, and must stay so.
    const afterKnownMs = this.#demand.routesFor(queue).map(({ route }) => (route.want?.exclusive?.sinceMs ?? 0) + 1);
    const sinceMs = exclusive.holdsMessages ? earliestMs : Math.max(Math.floor(nowMs), ...afterKnownMs);
    return { ...want, exclusive: { priority: exclusive.priority, sinceMs } };
  }

  /** The route to the queue's exclusive consumer; undefined: there is none, or it is a client of this broker. */
  findExclusive(queue: string): FoundRoute | undefined {
    let winner: FoundRoute | undefined;
    let best = this.#demand.own.demandFor(queue)?.exclusive;
    for (const found of this.#demand.routesFor(queue)) {
      const claim = found.route.want?.exclusive;
      if (claim === undefined) continue;
      const order = best === undefined ? -1 : compareClaims(claim, best);
      const bestBroker = winner?.broker ?? this.#demand.options.broker;
      const isBetter = order < 0 || (order === 0 && found.broker < bestBroker);
      if (isBetter) [winner, best] = [found, claim];
    }
    return winner;
  }

  /** The claims of another broker to queues of that virtual host; null: it has none. */
  claimsOf(broker: string, host: string): FormerClaims | null {
    const queues: [string, ExclusiveClaim][] = [];
    for (const { destination, want } of this.#demand.routesTo(broker))
      if (want?.exclusive !== undefined && hostOf(destination) === host) queues.push([destination, want.exclusive]);
    return queues.length === 0 ? null : { broker, queues };
  }

  /**
   * Gives this broker's exclusive consumers the rank that they had under its previous master. A neighbour remembers
   * their claims (`claimsOf`), and reports them when its link connects again.
   */
  restoreClaims({ broker, queues }: FormerClaims): void {
    if (broker !== this.#demand.options.broker) return;
    for (const [queue, exclusive] of queues) {
      const want = this.#demand.own.demandFor(queue);
      if (want === null) continue;
      // The consumer may be at a node that has not reported yet.
      const isAwaited = this.#awaitingNode.has(queue);
      if (isAwaited) this.#awaitingNode.set(queue, exclusive);
      const present = want.exclusive;
      const hadEarlierRank = present?.priority === exclusive.priority && exclusive.sinceMs < present.sinceMs;
      if (isAwaited || hadEarlierRank) this.#demand.own.setDemand(queue, { ...want, exclusive });
    }
  }
}

/** Negative: `left` wins, by a higher priority or else by an earlier time. */
function compareClaims(left: ExclusiveClaim, right: ExclusiveClaim): number {
  return right.priority - left.priority || left.sinceMs - right.sinceMs;
}
