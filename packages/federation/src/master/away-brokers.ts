import type { BacklogRemoval, ForwardedMessage, LinkPort, RemoteBacklog } from '@lockstep/core';

import type { NetworkDemand } from '../demand/network-demand.ts';
import type { Link } from '../link/link.ts';
import type { InterestSynchronizer } from '../routing/interest-synchronizer.ts';
import type { TopicForwards } from './topic-forwards.ts';

/** What other brokers miss while they can't be reached, or because it is too large to reach them. */
export class AwayBrokers {
  readonly #port: LinkPort;
  readonly #links: ReadonlyMap<string, Link<ForwardedMessage>>;
  readonly #demand: NetworkDemand;
  readonly #interests: InterestSynchronizer;
  readonly #forwards: TopicForwards<ForwardedMessage>;
  #removals: readonly BacklogRemoval[] = [];

  constructor(
    port: LinkPort,
    links: ReadonlyMap<string, Link<ForwardedMessage>>,
    demand: NetworkDemand,
    interests: InterestSynchronizer,
    forwards: TopicForwards<ForwardedMessage>,
  ) {
    this.#port = port;
    this.#links = links;
    this.#demand = demand;
    this.#interests = interests;
    this.#forwards = forwards;
  }

  /** What waits for brokers in the virtual hosts in which they can't be reached, directly or over other brokers. */
  get backlogs(): readonly RemoteBacklog[] {
    return this.#port.backlogs.list((broker, host) => !this.#demand.isReached(host, broker));
  }

  /**
   * Ends the interests and deletes the messages that `backlogs` counts for the broker. If it returns, its interests
   * begin anew. Returns false if the log accepts no proposals now.
   */
  discard(broker: string): boolean {
    const reached = this.#demand.reachedIn(broker);
    const hasHost = (host: string): boolean => !reached.has(host);
    if (!this.#interests.endAll(broker, (changes) => this.#port.propose({ type: 'interests', changes }), hasHost))
      return false;
    this.#unbind(broker);
    this.#forwards.remove(broker, hasHost);
    this.#removals = [...this.#removals, this.#port.backlogs.remove(broker, { hasHost })];
    this.advance();
    return true;
  }

  /** Like `discard`, for all brokers in a virtual host that has no links any more. Repeat it until nothing is left. */
  discardHost(host: string): void {
    // Two removals for one broker would end each other's series.
    if (this.#removals.length > 0) return;
    if (!this.#interests.endHost(host, (changes) => this.#port.propose({ type: 'interests', changes }))) return;
    this.#forwards.removeHost(host);
    const { backlogs } = this.#port;
    const hasHost = (one: string): boolean => one === host;
    this.#removals = backlogs
      .list((_, one) => hasHost(one))
      .flatMap(({ broker, messages }) => (messages > 0 ? [backlogs.remove(broker, { hasHost })] : []));
    this.advance();
  }

  /** Deletes the messages that are too large to reach the broker, and returns their number. Null: try again later. */
  discardOversized(broker: string): number | null {
    const { oversized } = this.#forwards;
    if (this.#removals.length > 0 || oversized.isTrying(broker)) return null;
    const positions = oversized.remove((one) => one === broker);
    if (positions.length > 0) this.#removals = [this.#port.backlogs.remove(broker, { positions })];
    this.advance();
    return positions.length;
  }

  /** Continues the deletion of messages. Call it once in each turn. */
  advance(): void {
    if (this.#removals.length > 0) this.#removals = this.#removals.filter((removal) => !removal.advance());
  }

  /**
   * Returns copies for the broker from links that are down. They stay bound, too, but `release` does not return them
   * again.
   */
  #unbind(broker: string): void {
    for (const name of this.#port.boundLinks()) {
      const series = this.#port.bound(name);
      if (series === null || this.#links.get(name)?.state === 'open') continue;
      for (const { forward } of series.items()) {
        if (forward?.to.some(([addressee]) => addressee === broker) !== true) continue;
        this.#port.propose({ type: 'reroute', series: series.id });
        break;
      }
    }
  }
}
