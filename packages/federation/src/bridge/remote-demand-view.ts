import { isNamedQueue } from '@lockstep/kernel';

import { isSameDemand, isTopicDemand, presenceDestination } from '../demand/demand-route.ts';
import type { BrokerDemand, DemandRoute } from '../demand/demand-route.ts';
import type { BridgeAction } from './bridge-types.ts';

/**
 * A Lockstep broker's *incarnation* rises when it loses data, which makes links start their numbers again. Another
 * product has none, so the bridge always reports this one.
 */
export const bridgeIncarnation = 1;

/**
 * Tells the link which destinations another product wants, as a Lockstep broker would announce its *demand*. The bridge
 * sets the demand, and `flush` sends the changes.
 *
 * For example, a consumer of /queue/jobs appears there. `flush` grants unlimited *credit* for that queue, which allows
 * the link to send any number of its messages. It also announces a *route*: the demand, with the remote broker as its
 * path. When the consumer leaves, the route is `unset`.
 *
 * A topic's route is not `unset`, but set with `want` null. The link takes a route that disappears for a subscriber
 * that is out of reach, and keeps a topic's demand in that case.
 */
export class RemoteDemandView<M> {
  /** The remote broker's id. */
  readonly #peer: string;
  readonly #openedMs: number;
  readonly #path: readonly string[];
  /** The routes with demand that the link has been told, by destination. */
  readonly #announced = new Map<string, DemandRoute>();
  /** The differences from `#announced` that the next `flush` sends; null: the demand has ended. */
  readonly #changes = new Map<string, BrokerDemand | null>();
  /** The number of calls of `#nextStamp` so far. */
  #stampCount = 0;
  /** Nothing has been announced yet. */
  #isFirst = true;

  /** `openedMs`: greater than for every earlier connection. */
  constructor(peer: string, openedMs: number) {
    this.#peer = peer;
    this.#openedMs = openedMs;
    this.#path = [peer];
    // The *general route* says that the remote broker can be reached. It has a special name in place of a destination.
    this.#changes.set(presenceDestination, { credit: null, durable: true, selectors: null });
  }

  /**
   * Sets the demand for a destination; null: there is none. A change back to the announced demand cancels the pending
   * one. In `want`, `credit` null means any number of messages, `selectors` null all messages, and `durable` that the
   * demand continues while no client is connected.
   */
  setDemand(destination: string, want: BrokerDemand | null): void {
    const known = this.#announced.get(destination)?.want ?? null;
    const isSame = want === null ? known === null : known !== null && isSameDemand(want, known);
    if (isSame) this.#changes.delete(destination);
    else this.#changes.set(destination, want);
  }

  /**
   * Announces the changes since the last call. The first announcement is *complete*: it replaces all earlier routes.
   */
  flush(out: BridgeAction<M>[]): void {
    if (this.#changes.size === 0) return;
    const set: DemandRoute[] = [];
    const unset: string[] = [];
    const limits: [string, number][] = [];
    for (const [destination, want] of this.#changes) {
      const route = { destination, want, since: this.#nextStamp(), path: this.#path };
      if (want === null) this.#announced.delete(destination);
      else this.#announced.set(destination, route);
      if (want === null && !isTopicDemand(destination)) unset.push(destination);
      else set.push(route);
      // The remote broker grants no credit, so a queue gets an unlimited one. Topics need none.
      if (want !== null && isNamedQueue(destination)) limits.push([destination, Infinity]);
    }
    this.#changes.clear();
    const announcement = { isComplete: this.#isFirst, brokers: [{ broker: this.#peer, set, unset }] };
    this.#isFirst = false;
    if (limits.length > 0) out.push({ type: 'toLink', message: { type: 'grant', limits } });
    out.push({ type: 'toLink', message: { type: 'demand', announcement } });
  }

  /**
   * Returns a *stamp* above all earlier ones. Of two announcements, the link believes the one with the higher stamp.
   * Stamps are compared by their parts, from left to right.
   */
  #nextStamp(): DemandRoute['since'] {
    return [bridgeIncarnation, this.#openedMs, ++this.#stampCount];
  }
}
