import { isForwardQueue, isScheduleQueue, isTemporaryTopic, matchesAdvisories } from '@lockstep/kernel';
import { advisoryTopic } from '../../model/advisories.ts';
import type { AdvisoryEvent } from '../../model/advisories.ts';
import { isClientDestination } from '../../model/destinations/client-id.ts';
import { hasWildcard } from '../../model/destinations/destination-pattern.ts';
import { isAuxiliaryKey } from '../../model/declaration-encoding.ts';
import type { TopicInterest } from '../../protocol/messages.ts';
import type { EdgeConnection } from '../nodes/edge-connection.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';
import type { MastershipStarts } from '../mastership-starts.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * Publishes events as topic messages from the master, with numbers of their own (`nextId`). Nodes report events only
 * while advisories have a subscriber. Advisories are never stored: a client that is not connected misses them.
 */
export class Advisories {
  readonly #ports: MasterPorts;
  readonly #topics: TopicDispatcher;
  readonly #starts: MastershipStarts;
  /** Number of sending sessions by destination and node, counted only while advisories have a subscriber. */
  readonly #producers = new Map<string, Map<string, number>>();
  /** Nodes whose subscribers were told about this master. */
  readonly #informedNodes = new Set<string>();
  #number = 0;
  /** The last value of `advised` that was sent to the nodes. */
  #wasAdvised = false;

  constructor(ports: MasterPorts, topics: TopicDispatcher, starts: MastershipStarts) {
    this.#topics = topics;
    this.#starts = starts;
    this.#ports = ports;
  }

  /** Advisories have a subscriber. Otherwise `publishEvent` does nothing and need not be called. */
  get hasSubscribers(): boolean {
    return this.#topics.hasAdvisorySubscribers;
  }

  /** `only`: sends the advisory to the subscribers of that node alone. */
  publishEvent(advisoryEvent: AdvisoryEvent, only: EdgeConnection | null = null): void {
    const { now, options } = this.#ports;
    const topics = this.#topics;
    if (!topics.hasAdvisorySubscribers || (advisoryEvent.destination !== null && !isPublic(advisoryEvent.destination)))
      return;
    const destination = advisoryTopic(advisoryEvent);
    const timestampMs = now();
    const lines = topics.findConnections(destination);
    const receivers = only === null ? [...lines] : [only].filter((connection) => lines.has(connection));
    if (receivers.length === 0) return;
    const message = options.advisoryOf({ ...advisoryEvent, timestampMs, master: options.node });
    const published = { ...this.nextId(), stored: 0, destination, timestampMs, message };
    for (const connection of receivers) connection.send({ type: 'publish', ...published });
  }

  /**
   * Returns an id for a topic message that comes from no node: an advisory, or a non-stored message from a link. The
   * id's epoch is the start position of this mastership, which no proposal sequence has as its epoch.
   */
  nextId(): { readonly epoch: number; readonly number: number } {
    return { epoch: this.#starts.startPosition ?? 0, number: ++this.#number };
  }

  /** Handles an event that a node reports. */
  handleNodeEvent(node: string, advisoryEvent: AdvisoryEvent): void {
    const { destination, details } = advisoryEvent;
    // An alarm names its node, which may be a witness for which this node speaks.
    if (advisoryEvent.kind === 'Alarm')
      return this.publishEvent({ ...advisoryEvent, details: { ...details, node: details['node'] ?? node } });
    if (advisoryEvent.kind !== 'Producer' || destination === null)
      return this.publishEvent({ ...advisoryEvent, details: { ...details, node } });
    const byNode = this.#producers.get(destination) ?? new Map<string, number>();
    byNode.set(node, Number(details['producerCount']));
    let producerCount = 0;
    for (const count of byNode.values()) producerCount += count;
    if (producerCount > 0) this.#producers.set(destination, byNode);
    else this.#producers.delete(destination);
    this.publishEvent({ ...advisoryEvent, details: { ...details, producerCount, node } });
  }

  /** Publishes that the destination has gained or lost a consumer. `consumerCount`: the new number. */
  publishConsumerEvent(destination: string, event: 'started' | 'stopped', consumerCount: number, node: string): void {
    if (this.hasSubscribers)
      this.publishEvent({ kind: 'Consumer', destination, details: { event, consumerCount, node } });
  }

  /** Updates how many subscribers of the topic a node has. */
  updateInterest(connection: EdgeConnection, interest: TopicInterest): void {
    const topics = this.#topics;
    const { topic, consumers } = interest;
    const before = connection.topics.get(topic) ?? 0;
    topics.updateInterest(connection, interest);
    this.#announceDemand();
    if (!topics.hasAdvisorySubscribers || before === consumers || matchesAdvisories(topic)) return;
    let consumerCount = 0;
    for (const other of this.#ports.connections.values()) consumerCount += other.topics.get(topic) ?? 0;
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
    const { node } = this.#ports.options;
    this.publishEvent({ kind: 'MasterBroker', destination: null, details: { event: 'started', node } }, connection);
  }

  /** Handles a node that is gone or attaches again. */
  handleDetached(connection: EdgeConnection): void {
    this.#topics.removeNode(connection);
    for (const [destination, byNode] of this.#producers) {
      byNode.delete(connection.node);
      if (byNode.size === 0) this.#producers.delete(destination);
    }
    this.#announceDemand();
  }

  /**
   * Tells the nodes to begin or to stop reporting events, when advisories get their first subscriber or lose the last.
   */
  #announceDemand(): void {
    const on = this.hasSubscribers;
    if (on === this.#wasAdvised) return;
    this.#wasAdvised = on;
    if (!on) this.#producers.clear();
    this.#ports.connections.sendToAttached({ type: 'advised', on });
  }
}

/** Excludes advisories about advisories, which would never end, and destinations that clients do not know. */
function isPublic(destination: string): boolean {
  if (matchesAdvisories(destination) || isScheduleQueue(destination) || isForwardQueue(destination)) return false;
  return !isClientDestination(destination) && !isAuxiliaryKey(destination);
}
