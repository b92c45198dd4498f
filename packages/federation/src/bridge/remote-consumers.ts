import { isTopicDemand, parseSelector, Selector } from '@lockstep/core';
import { decodeText, fromActiveMqName, topicOfConsumerAdvisory } from '@lockstep/kernel';

import type { BrokerDemand } from '@lockstep/core';
import type { RecentIds, RemoteDurableSubscriptions } from './bridge-memory.ts';

interface RemoteConsumer {
  readonly destinations: readonly string[];
  readonly selector: string | null;
}

/** The fields read from ActiveMQ's advisories: JSON that XStream makes from ConsumerInfo and RemoveInfo. */
interface Advisory {
  readonly ConsumerInfo?: {
    readonly consumerId?: ConsumerId;
    readonly destination?: { readonly '@class'?: string; readonly string?: string };
    readonly selector?: string;
    /** Set for a durable subscription. */
    readonly subscriptionName?: string;
    readonly browser?: boolean;
  };
  readonly RemoveInfo?: { readonly objectId?: ConsumerId };
  /** A durable subscription was deleted. */
  readonly RemoveSubscriptionInfo?: { readonly subscriptionName?: string };
}

interface ConsumerId {
  readonly connectionId?: string;
  readonly sessionId?: number;
  readonly value?: number;
}

/** Further consumers are ignored, so that a remote broker can't exhaust this one's memory. */
const consumersMax = 100_000;

const kinds = new Map<string, 'queue' | 'topic'>([
  ['ActiveMQQueue', 'queue'],
  ['ActiveMQTopic', 'topic'],
]);

/**
 * The consumers at an ActiveMQ. It reports each one that comes or goes with a message on an *advisory* topic. A link
 * sends a destination's messages there only while `demandFor` finds a consumer or a durable subscription.
 */
export class RemoteConsumers {
  /** The connections of this link, whose own consumers do not count. */
  readonly #bridgeSessions: Pick<RecentIds, 'has'>;
  readonly #durables: RemoteDurableSubscriptions;
  readonly #consumers = new Map<string, RemoteConsumer>();
  readonly #byDestination = new Map<string, Set<RemoteConsumer>>();

  constructor(bridgeSessions: Pick<RecentIds, 'has'>, durables: RemoteDurableSubscriptions) {
    this.#bridgeSessions = bridgeSessions;
    this.#durables = durables;
  }

  /**
   * Returns the destinations whose demand may have changed. Ignores anything that is not a consumer advisory.
   * `advisory`: the topic that it arrived on.
   */
  handleAdvisory(advisory: string, body: Uint8Array): readonly string[] {
    const { ConsumerInfo: added, RemoveInfo: removed, RemoveSubscriptionInfo: deleted } = readAdvisory(body);
    const topic = topicOfConsumerAdvisory(advisory);
    if (typeof deleted?.subscriptionName === 'string' && topic !== null) {
      return this.#durables.delete(topic, deleted.subscriptionName) ? [topic] : [];
    }
    const id = consumerKey(added?.consumerId ?? removed?.objectId);
    if (id === null || this.#bridgeSessions.has(added?.consumerId?.connectionId ?? '')) return [];
    const before = this.#consumers.get(id);
    if (removed !== undefined) {
      if (before !== undefined) this.#remove(id, before);
      return before?.destinations ?? [];
    }
    const kind = kinds.get(added?.destination?.['@class'] ?? '');
    const name = added?.destination?.string;
    // A browser takes no messages.
    if (kind === undefined || typeof name !== 'string' || added?.browser === true) return [];
    if (before !== undefined || this.#consumers.size >= consumersMax) return [];
    // Each part of a composite destination may name its own kind.
    const destinations = name.split(',').map((part) => fromActiveMqName(part, kind));
    const selector = selectorOf(added?.selector);
    const consumer = { destinations, selector };
    const subscription = added?.subscriptionName;
    if (typeof subscription === 'string')
      for (const destination of destinations)
        if (isTopicDemand(destination)) this.#durables.add(destination, subscription, selector);
    this.#consumers.set(id, consumer);
    for (const destination of destinations) {
      const others = this.#byDestination.get(destination) ?? new Set();
      this.#byDestination.set(destination, others.add(consumer));
    }
    return destinations;
  }

  /** The combined demand of the consumers for the destination; null: none. */
  demandFor(destination: string): BrokerDemand | null {
    const consumers = [...(this.#byDestination.get(destination) ?? [])];
    const durables = this.#durables.selectors(destination);
    const selectors = new Set([...consumers.map(({ selector }) => selector), ...durables]);
    if (selectors.size === 0) return null;
    const all = [...selectors].filter((selector) => selector !== null).toSorted();
    return { credit: null, durable: durables.length > 0, selectors: selectors.has(null) ? null : all };
  }

  #remove(id: string, consumer: RemoteConsumer): void {
    this.#consumers.delete(id);
    for (const destination of consumer.destinations) {
      const others = this.#byDestination.get(destination);
      others?.delete(consumer);
      if (others?.size === 0) this.#byDestination.delete(destination);
    }
  }
}

function readAdvisory(body: Uint8Array): Advisory {
  try {
    const value: unknown = JSON.parse(decodeText(body));
    return typeof value === 'object' && value !== null ? value : {};
  } catch {
    return {};
  }
}

function consumerKey(id: ConsumerId | undefined): string | null {
  return id === undefined || id === null ? null : `${id.connectionId} ${id.sessionId} ${id.value}`;
}

/** A selector that this broker can't parse counts as none: this broker sends everything, and ActiveMQ filters. */
function selectorOf(text: unknown): string | null {
  if (typeof text !== 'string' || text.trim() === '') return null;
  return parseSelector(text) instanceof Selector ? text : null;
}
