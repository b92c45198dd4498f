import { advisoryTopic, matchesAdvisories } from '../model/advisories/fact.ts';
import type { AdvisoryEvent } from '../model/advisories/fact.ts';
import { isClientDestination } from '../model/destinations/client-id.ts';
import { hasWildcard } from '../model/destinations/destination-pattern.ts';
import { isRecord } from '../model/destinations/records.ts';
import { isTemporaryTopic } from '../model/destinations/temporary.ts';
import type { BrokerOptions } from '../model/options.ts';
import { jobQueue } from '../schedule/job.ts';
import type { TopicInterest } from '../stream/messages.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';

export interface AdvisoriesPorts extends Pick<BrokerOptions, 'node' | 'advisoryOf'> {
  readonly topics: TopicDispatcher;
  readonly now: () => number;
  /** The connections of all nodes that have sent a message. */
  readonly connections: () => Iterable<EdgeConnection>;
  /** Identifies the mastership: no proposal stream has the same epoch. */
  readonly epoch: () => number;
}

/**
 * Publishes events as topic messages from the master, in a series of their own. Nodes report events only while
 * advisories have a subscriber. Advisories are never stored: a client that is not connected misses them.
 */
export class Advisories {
  readonly #ports: AdvisoriesPorts;
  /** Number of sending sessions by destination and node, counted since advisories have had a subscriber. */
  readonly #producers = new Map<string, Map<string, number>>();
  /** Nodes whose subscribers were told about this master. */
  readonly #informedNodes = new Set<string>();
  #number = 0;
  /** The last value of `advised` that was sent to the nodes. */
  #wasAdvised = false;

  constructor(ports: AdvisoriesPorts) {
    this.#ports = ports;
  }

  /** Advisories have a subscriber. Otherwise `publishEvent` does nothing and need not be called. */
  get hasSubscribers(): boolean {
    return this.#ports.topics.hasAdvisorySubscribers;
  }

  /** `only`: sends the advisory to the subscribers of that node alone. */
  publishEvent(fact: AdvisoryEvent, only: EdgeConnection | null = null): void {
    const { topics, now, node, advisoryOf, epoch } = this.#ports;
    if (!topics.hasAdvisorySubscribers || (fact.destination !== null && !isPublic(fact.destination))) return;
    const destination = advisoryTopic(fact);
    const timestampMs = now();
    const lines = topics.findConnections(destination);
    const receivers = only === null ? [...lines] : [only].filter((connection) => lines.has(connection));
    if (receivers.length === 0) return;
    const message = advisoryOf({ ...fact, timestampMs, master: node });
    const published = { epoch: epoch(), number: ++this.#number, stored: 0, destination, timestampMs, message };
    for (const connection of receivers) connection.send({ type: 'publish', ...published });
  }

  /** Returns the id of a message that only this master has. */
  nextId(): { readonly epoch: number; readonly number: number } {
    return { epoch: this.#ports.epoch(), number: ++this.#number };
  }

  /** Handles an event that a node reports. */
  handleNodeEvent(node: string, fact: AdvisoryEvent): void {
    const { destination, details } = fact;
    if (fact.kind !== 'Producer' || destination === null)
      return this.publishEvent({ ...fact, details: { ...details, node } });
    const byNode = this.#producers.get(destination) ?? new Map<string, number>();
    byNode.set(node, Number(details['producerCount']));
    let producerCount = 0;
    for (const count of byNode.values()) producerCount += count;
    if (producerCount > 0) this.#producers.set(destination, byNode);
    else this.#producers.delete(destination);
    this.publishEvent({ ...fact, details: { ...details, producerCount, node } });
  }

  /** Publishes that the destination has gained or lost a consumer. `consumerCount`: the new number. */
  publishConsumerEvent(destination: string, event: 'started' | 'stopped', consumerCount: number, node: string): void {
    if (this.hasSubscribers)
      this.publishEvent({ kind: 'Consumer', destination, details: { event, consumerCount, node } });
  }

  /** Updates how many subscribers of the topic a node has. */
  updateInterest(connection: EdgeConnection, interest: TopicInterest): void {
    const { topics } = this.#ports;
    const { topic, consumers } = interest;
    const before = connection.topics.get(topic) ?? 0;
    topics.updateInterest(connection, interest);
    this.#announceDemand();
    if (!topics.hasAdvisorySubscribers || before === consumers || matchesAdvisories(topic)) return;
    let consumerCount = 0;
    for (const other of this.#ports.connections()) consumerCount += other.topics.get(topic) ?? 0;
    const [event, change] =
      consumers > before ? (['started', 'created'] as const) : (['stopped', 'destroyed'] as const);
    const isFirstOrLast = consumerCount === (event === 'started' ? consumers - before : 0);
    if (isFirstOrLast && !hasWildcard(topic)) {
      const kind = isTemporaryTopic(topic) ? 'TempTopic' : 'Topic';
      this.publishEvent({ kind, destination: topic, details: { event: change } });
    }
    this.publishConsumerEvent(topic, event, consumerCount, connection.node);
  }

  /**
   * Handles a node that has attached and reported its subscriptions. Its subscribers are told which node is the master.
   */
  handleAttached(connection: EdgeConnection): void {
    this.#announceDemand();
    if (this.hasSubscribers) connection.send({ type: 'advised', on: true });
    if (this.#informedNodes.has(connection.node)) return;
    this.#informedNodes.add(connection.node);
    const { node } = this.#ports;
    this.publishEvent({ kind: 'MasterBroker', destination: null, details: { event: 'started', node } }, connection);
  }

  /** Handles a node that is gone or attaches again. */
  handleDetached(connection: EdgeConnection): void {
    this.#ports.topics.removeNode(connection);
    for (const [destination, byNode] of this.#producers) {
      byNode.delete(connection.node);
      if (byNode.size === 0) this.#producers.delete(destination);
    }
    this.#announceDemand();
  }

  #announceDemand(): void {
    const on = this.hasSubscribers;
    if (on === this.#wasAdvised) return;
    this.#wasAdvised = on;
    if (!on) this.#producers.clear();
    for (const connection of this.#ports.connections())
      if (connection.attachedNode !== null) connection.send({ type: 'advised', on });
  }
}

/** Excludes advisories about advisories, which would never end, and destinations that clients do not know. */
function isPublic(destination: string): boolean {
  if (matchesAdvisories(destination) || destination === jobQueue) return false;
  return !isClientDestination(destination) && !isRecord(destination);
}
