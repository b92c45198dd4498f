import { allTopics, hostOf, inHost, isNamedTopic } from '@lockstep/kernel';

import { keyInHost } from '../../../links/hosted-ids.ts';
import { isOtherProduct } from '../../../links/series-id.ts';
import { gapBrokersMax } from '../../../state/links/replicated-link-state.ts';

export const gapTopicsMax = 100;

/** The messages that the subscribers at a broker may have missed. */
export interface Gap {
  /** The broker of the subscribers. */
  readonly broker: string;
  /** Names and patterns, at most `gapTopicsMax`. */
  readonly topics: Iterable<string>;
  /** The timestamps of the first and the last message that may be missing. */
  readonly firstMs: number;
  readonly lastMs: number;
  /** The number of links over which the report of this gap has come; 0: the messages were lost here. */
  readonly hops: number;
}

/** What one broker may have missed in one virtual host. It grows until it is reported. */
export interface BrokerGap extends Gap {
  /** `keyInHost` of the broker and the host. */
  readonly key: string;
  readonly host: string;
  readonly topics: Set<string>;
  firstMs: number;
  lastMs: number;
  hops: number;
}

/**
 * Remembers the topics of which other brokers may have missed messages, until those brokers can be told. It has one
 * record for each broker and virtual host. If a record would exceed `gapTopicsMax` topics, the pattern for all topics
 * replaces them. Temporary topics get no record, and neither do brokers of other products.
 */
export class MissedTopics {
  /** The records that have changed. A reader removes those that it has handled. */
  readonly changed: Set<BrokerGap> = new Set();
  readonly #byKey = new Map<string, BrokerGap>();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  get(broker: string, host: string): BrokerGap | undefined {
    return this.#byKey.get(keyInHost(broker, host));
  }

  /** Notes one message by its timestamp. */
  addMessage(broker: string, topic: string, timestampMs: number): void {
    this.#add(broker, topic, timestampMs, timestampMs, 0);
  }

  /** Notes a gap that another broker has reported, or that another `MissedTopics` has collected. */
  addNotice({ broker, topics, firstMs, lastMs, hops }: Gap): void {
    for (const topic of topics) this.#add(broker, topic, firstMs, lastMs, hops);
  }

  addAll(other: MissedTopics): void {
    for (const missed of other.#byKey.values()) this.addNotice(missed);
  }

  delete(missed: BrokerGap): void {
    this.#byKey.delete(missed.key);
    this.changed.delete(missed);
  }

  #add(broker: string, topic: string, firstMs: number, lastMs: number, hops: number): void {
    if (!isNamedTopic(topic) || isOtherProduct(broker)) return;
    const host = hostOf(topic);
    const key = keyInHost(broker, host);
    let missed = this.#byKey.get(key);
    if (missed === undefined) {
      // The oldest record makes room.
      if (this.#byKey.size === gapBrokersMax) this.delete(this.#byKey.values().next().value!);
      missed = { key, broker, host, topics: new Set(), firstMs, lastMs, hops };
      this.#byKey.set(key, missed);
    }
    missed.firstMs = Math.min(missed.firstMs, firstMs);
    missed.lastMs = Math.max(missed.lastMs, lastMs);
    missed.hops = Math.min(missed.hops, hops);
    this.changed.add(missed);

    const { topics } = missed;
    if (topics.has(topic)) return;
    const all = inHost(host, allTopics);
    if (topics.has(all)) return;
    const coversAll = topic === all || topics.size === gapTopicsMax;
    if (coversAll) topics.clear();
    topics.add(coversAll ? all : topic);
  }
}

/** After this time, a sent message has either arrived, or the connection has ended for lack of heartbeats. */
const inTransitMs = 30_000;

/** The topics that a connection has lately carried without a confirmation, and may therefore lose when it ends. */
export class CarriedTopics {
  /**
   * The previous and the current period. Each collects for `inTransitMs`, so together they have everything that may
   * still be in transit. `usedMs`: when something was last added.
   */
  #periods: { readonly topics: MissedTopics; readonly sinceMs: number; usedMs: number }[] = [];

  /** Returns the records to which the caller adds what the connection carries now. */
  at(nowMs: number): MissedTopics {
    let current = this.#periods.at(-1);
    if (current === undefined || nowMs >= current.sinceMs + inTransitMs) {
      current = { topics: new MissedTopics(), sinceMs: nowMs, usedMs: nowMs };
      this.#periods = [...this.#periods.slice(-1), current];
    }
    current.usedMs = nowMs;
    return current.topics;
  }

  /** The connection has ended. Adds what may have been in transit to `missed`. */
  end(nowMs: number, missed: MissedTopics): void {
    for (const { topics, usedMs } of this.#periods.splice(0)) if (nowMs < usedMs + inTransitMs) missed.addAll(topics);
  }
}
