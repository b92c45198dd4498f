import { hostOf } from '@lockstep/kernel';

import type { ForwardWay } from '../../links/forwarded-message.ts';
import type { CostAccount } from '../limits/cost-account.ts';

interface SharedWay extends ForwardWay {
  /** The places in forward queues that refer to it. */
  references: number;
  /** Another way of the same topic. */
  next: SharedWay | null;
}

/** Keeps one object for each way, so that a waiting message needs none of its own. It follows from the state. */
export class ForwardWays {
  readonly #firstByTopic = new Map<string, SharedWay>();
  readonly #costs: CostAccount;
  /** The way that was created last. Those of other topics mostly have the same origin and path. */
  #latest: ForwardWay | null = null;

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  hasTopic(topic: string): boolean {
    return this.#firstByTopic.has(topic);
  }

  /** Returns the object for that way. A new one is kept only if a queue gets its message before the next call. */
  share(wanted: ForwardWay): ForwardWay {
    for (let way = this.#firstByTopic.get(wanted.topic) ?? null; way !== null; way = way.next)
      if (hasSameSource(way, wanted)) return way;
    const { origin, path } = this.#latest !== null && hasSameSource(this.#latest, wanted) ? this.#latest : wanted;
    const created: SharedWay = { topic: wanted.topic, origin, path, references: 0, next: null };
    this.#latest = created;
    return created;
  }

  /** Counts a message that enters (1) or leaves (-1) a forward queue. */
  count(shared: ForwardWay, sign: 1 | -1): void {
    const way = shared as SharedWay;
    way.references += sign;
    if (sign === 1 && way.references === 1) this.#add(way);
    else if (way.references === 0) this.#delete(way);
  }

  #add(way: SharedWay): void {
    way.next = this.#firstByTopic.get(way.topic) ?? null;
    this.#firstByTopic.set(way.topic, way);
    this.#costs.addForwardWays(hostOf(way.topic), 1);
  }

  #delete(way: SharedWay): void {
    let previous = this.#firstByTopic.get(way.topic)!;
    if (previous !== way) {
      while (previous.next !== way) previous = previous.next!;
      previous.next = way.next;
    } else if (way.next === null) this.#firstByTopic.delete(way.topic);
    else this.#firstByTopic.set(way.topic, way.next);
    this.#costs.addForwardWays(hostOf(way.topic), -1);
  }
}

function hasSameSource({ origin, path }: ForwardWay, other: ForwardWay): boolean {
  return origin === other.origin && path.length === other.path.length && path.every((one, i) => one === other.path[i]);
}
