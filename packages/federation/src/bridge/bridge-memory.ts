import { DestinationPattern } from '@lockstep/core';
import { RecentMap } from '@lockstep/kernel';

/** How many ids a list of recent ones keeps: ten times the usual number of unconfirmed messages on a link. */
export const recentIdsMax = 10_000;

/**
 * What a link to another product remembers while it is down. Each time the link comes up, it gets a new `Bridge`, and
 * all its bridges share this object. It is only in the memory of the master's process.
 *
 * A `Bridge` acts as the remote end of the link. It sends the messages that the link *hands over* to it. It *fetches*
 * messages in the other direction, by subscribing at the remote broker.
 */
export class BridgeMemory {
  /**
   * The ids of the messages from an ActiveMQ's queues and durable subscriptions that this broker has stored. ActiveMQ
   * delivers a message again if its ACK was lost, and the bridge then only acknowledges it.
   */
  readonly stored: RecentMap<string> = new RecentMap(recentIdsMax);
  /**
   * Messages that the remote broker has confirmed without the link learning of it: the link went down first, or had
   * already taken the message back. When the link hands such a message over again, the bridge confirms it without
   * sending it.
   */
  readonly confirmed: RecentMap<string> = new RecentMap(recentIdsMax);
  /**
   * The session ids of the link's own connections. ActiveMQ reports their subscriptions like those of any client, and
   * the bridge must not count them as consumers there.
   */
  readonly sessions: RecentMap<string> = new RecentMap(recentIdsMax);
  /** The JMS object messages that an ActiveMQ has failed to convert to JSON. They are not tried again. */
  readonly unconvertible: RecentMap<string> = new RecentMap(recentIdsMax);
  readonly durables: RemoteDurableSubscriptions = new RemoteDurableSubscriptions();
  readonly drained: DrainProgress = new DrainProgress();
  /**
   * By queue: the size in bytes of a message for which this broker had no room. The queue is not fetched until such a
   * message fits.
   */
  readonly full: Map<string, number> = new Map();
  /**
   * By queue: a reduced *prefetch*, the limit of unacknowledged messages, for the next subscription. It is set when a
   * subscription ends with messages that this broker could not store, parse or hold in memory, so that the next one
   * fetches fewer messages in vain. The bridge raises it again when many messages in a row are stored.
   */
  readonly prefetch: Map<string, number> = new Map();
  /** Queues that are not fetched until an operator pauses or changes the link, each with the cause. */
  readonly stopped: Map<string, string> = new Map();
}

/**
 * Progress of a queue, or of all queues of a pattern, that a link *drains*: it fetches all their messages, with or
 * without consumers here.
 */
export interface DrainedQueue {
  /** The name or pattern in the configuration. */
  readonly queue: string;
  readonly messages: number;
  /** When the last message was stored here, by the caller's clock, in milliseconds; null: none was. */
  readonly lastMs: number | null;
}

/**
 * Counts the messages that a link has drained from the remote broker. The counts outlive connections, but another
 * master does not know them.
 */
class DrainProgress {
  /** By configured name or pattern. `lastMs` means nothing while `messages` is 0. */
  readonly #counts = new Map<string, { readonly pattern: DestinationPattern; messages: number; lastMs: number }>();

  /** Sets the drained queues. Names that stay keep their counts. A name that can't be parsed is left out. */
  setDrains(drains: readonly string[]): void {
    for (const name of this.#counts.keys()) if (!drains.includes(name)) this.#counts.delete(name);
    for (const name of drains) {
      const pattern = DestinationPattern.parse(name);
      if (pattern !== undefined && !this.#counts.has(name)) this.#counts.set(name, { pattern, messages: 0, lastMs: 0 });
    }
  }

  /** Counts a message that was stored here, for the first name or pattern that covers it. */
  countStored(destination: string, nowMs: number): void {
    for (const count of this.#counts.values()) {
      if (!count.pattern.covers(destination)) continue;
      count.messages++;
      count.lastMs = nowMs;
      return;
    }
  }

  get queues(): readonly DrainedQueue[] {
    return [...this.#counts].map(([queue, { messages, lastMs }]) => {
      return { queue, messages, lastMs: messages === 0 ? null : lastMs };
    });
  }
}

/**
 * The durable subscriptions of an ActiveMQ's own clients. ActiveMQ reports only subscribers that are connected, so the
 * link must remember the others. A new master lacks this list, but finds the wanted topics in the replicated state.
 */
export class RemoteDurableSubscriptions {
  /**
   * Selectors by topic and subscription name; null: the subscription has none. Each topic has at least one
   * subscription.
   */
  readonly #byTopic = new Map<string, Map<string, string | null>>();

  get topics(): readonly string[] {
    return [...this.#byTopic.keys()];
  }

  selectors(topic: string): readonly (string | null)[] {
    return [...(this.#byTopic.get(topic)?.values() ?? [])];
  }

  add(topic: string, name: string, selector: string | null): void {
    const names = this.#byTopic.get(topic) ?? new Map<string, string | null>();
    this.#byTopic.set(topic, names.set(name, selector));
  }

  /** Returns false if the subscription was unknown. */
  delete(topic: string, name: string): boolean {
    const names = this.#byTopic.get(topic);
    if (names?.delete(name) !== true) return false;
    if (names.size === 0) this.#byTopic.delete(topic);
    return true;
  }
}
