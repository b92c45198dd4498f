import { hostOf } from '@lockstep/kernel';

import type { ForwardWay } from '../../links/forwarded-message.ts';
import type { CostAccount } from '../limits/cost-account.ts';

interface SharedWay extends ForwardWay {
  /** The number of messages in forward queues that refer to this way. */
  references: number;
  /** Another way of the same topic. */
  next: SharedWay | null;
}

/**
 * Saves memory in the forward queues, where topic messages wait for other brokers. A `ForwardWay` is a message's topic,
 * the broker that has published it, and the brokers that it has passed. For example, a million messages of /topic/news
 * from Paris share one such object.
 *
 * Invariant: a way is in `#firstByTopic`, and counts in the broker's costs, exactly while a waiting message refers to
 * it.
 */
export class ForwardWays {
  /** The ways of each topic, as a linked list. Most topics have one. */
  readonly #firstByTopic = new Map<string, SharedWay>();
  readonly #costs: CostAccount;
  /**
   * The way that was created last. The next new way mostly has the same origin and path, and then reuses these two
   * values.
   */
  #latest: ForwardWay | null = null;

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  hasTopic(topic: string): boolean {
    return this.#firstByTopic.has(topic);
  }

  /**
   * Returns the shared object that equals `wanted`, or a new one. A new object is remembered only once `count` has
   * counted a message for it, which must happen before the next call.
   */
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
