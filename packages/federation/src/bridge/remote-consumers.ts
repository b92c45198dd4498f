import { parseSelector, Selector } from '@lockstep/core';
import { decodeText, fromActiveMqName, topicOfConsumerAdvisory } from '@lockstep/kernel';

import { isTopicDemand } from '../demand/demand-route.ts';
import type { BrokerDemand } from '../demand/demand-route.ts';
import type { RemoteDurableSubscriptions } from './bridge-memory.ts';

/** `destinations`: names or patterns, as this broker writes them. `selector` null: it takes all messages. */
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
  /** The ids of this link's own connections. Their consumers fetch messages for this broker, and do not count. */
  readonly #bridgeSessions: Pick<ReadonlySet<string>, 'has'>;
  /** Begins the names of the link's own durable subscriptions. The ids of their connections are not known. */
  readonly #ownPrefix: string;
  /**
   * The selectors of the durable subscriptions, by topic and name. A subscription stays there when its consumer leaves,
   * until ActiveMQ reports that it was deleted. The list outlives this object.
   */
  readonly #durables: RemoteDurableSubscriptions;
  /** By `consumerKey`. `#byDestination` has the same consumers, and no empty set. */
  readonly #consumers = new Map<string, RemoteConsumer>();
  readonly #byDestination = new Map<string, Set<RemoteConsumer>>();

  constructor(
    bridgeSessions: Pick<ReadonlySet<string>, 'has'>,
    durables: RemoteDurableSubscriptions,
    ownPrefix: string,
  ) {
    this.#ownPrefix = ownPrefix;
    this.#bridgeSessions = bridgeSessions;
    this.#durables = durables;
  }

  /**
   * Returns the destinations whose demand may have changed. Ignores anything that is not a consumer advisory.
   * `advisoryTopic`: the topic that it arrived on.
   *
   * An advisory reports one of three things, which are checked in this order:
   *
   * 1. A durable subscription was deleted. The body does not name its topic, but `advisoryTopic` does.
   * 2. A consumer has gone.
   * 3. A consumer has come. It is ignored if it is the bridge's own, only browses, is already known, exceeds
   *    `consumersMax`, or reads something other than a named queue or topic.
   */
  handleAdvisory(advisoryTopic: string, body: Uint8Array): readonly string[] {
    const { ConsumerInfo: added, RemoveInfo: removed, RemoveSubscriptionInfo: deleted } = readAdvisory(body);
    const topic = topicOfConsumerAdvisory(advisoryTopic);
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
    // A composite destination is a list with commas. Each part may name its own kind, as in `topic://a`, and becomes a
    // name of this broker, such as /topic/a.
    const destinations = name.split(',').map((part) => fromActiveMqName(part, kind));
    const selector = selectorOf(added?.selector);
    const consumer = { destinations, selector };
    const subscription = added?.subscriptionName;
    if (typeof subscription === 'string' && subscription.startsWith(this.#ownPrefix)) return [];
    if (typeof subscription === 'string')
      for (const destination of destinations)
        if (isTopicDemand(destination)) this.#durables.add(destination, subscription, selector);
    this.#consumers.set(id, consumer);
    for (const destination of destinations)
      this.#byDestination.getOrInsertComputed(destination, () => new Set()).add(consumer);
    return destinations;
  }

  /**
   * The combined demand of the consumers for the destination; null: none. `credit` null means any number of messages,
   * and `selectors` null that some consumer wants all of them.
   */
  demandFor(destination: string): BrokerDemand | null {
    const consumers = [...(this.#byDestination.get(destination) ?? [])];
    const durables = this.#durables.selectors(destination);
    const selectors = new Set([...consumers.map(({ selector }) => selector), ...durables]);
    if (selectors.size === 0) return null;
    // Sorted, so that the same selectors always give the same demand.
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

/** Returns an empty advisory for invalid JSON. The fields are not checked, so they may have any type. */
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
