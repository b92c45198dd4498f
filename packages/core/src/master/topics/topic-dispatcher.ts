import { matchesAdvisories } from '@lockstep/kernel';
import { DestinationIndex } from '../../model/destinations/destination-index.ts';
import type { Publication, PublishedMessage, TopicInterest } from '../../protocol/messages.ts';
import type { EdgeConnection } from '../nodes/edge-connection.ts';

/**
 * Knows which nodes have subscribers of which topics, and sends each topic message once to every attached node with
 * matching subscribers, however many patterns match. The nodes report their subscriptions to patterns of queues in the
 * same way, for the demand of links.
 *
 * Invariant: `#connections` lists a node under exactly the keys of its `EdgeConnection.topics`.
 */
export class TopicDispatcher {
  readonly #connections = new DestinationIndex<EdgeConnection>();
  /** Receives every message that is not stored, for other brokers. Null: there are no links. */
  outgoing: { sendPublished(message: PublishedMessage): { isComplete: boolean } | null } | null = null;
  /** Destinations whose subscriptions have changed; the reader clears the set. Null: not tracked. */
  changedDestinations: Set<string> | null = null;
  /** The number of subscriptions to advisories. */
  #advisorySubscriptions = 0;

  updateInterest(connection: EdgeConnection, { topic, consumers, selectors }: TopicInterest): void {
    const isKnown = connection.topics.has(topic);
    this.changedDestinations?.add(topic);
    if (consumers > 0) connection.topics.set(topic, consumers);
    else connection.topics.delete(topic);
    if (selectors === undefined) connection.patternSelectors.delete(topic);
    else connection.patternSelectors.set(topic, selectors);
    const isWanted = consumers > 0;
    if (isWanted === isKnown) return;
    if (consumers > 0) this.#connections.add(topic, connection);
    else this.#connections.delete(topic, connection);
    if (matchesAdvisories(topic)) this.#advisorySubscriptions += consumers > 0 ? 1 : -1;
  }

  /** Handles a node that is gone or attaches again. */
  removeNode(connection: EdgeConnection): void {
    for (const topic of [...connection.topics.keys()]) {
      connection.formerTopics.add(topic);
      this.updateInterest(connection, { topic, consumers: 0 });
    }
  }

  /** Handles a node that has reported its subscriptions, or whose lease has expired. */
  forgetFormerTopics({ formerTopics }: EdgeConnection): void {
    for (const topic of formerTopics) this.changedDestinations?.add(topic);
    formerTopics.clear();
  }

  /** Advisories have a subscriber. */
  get hasAdvisorySubscribers(): boolean {
    return this.#advisorySubscriptions > 0;
  }

  /** Returns the nodes with subscribers to that destination. */
  findConnections(destination: string): ReadonlySet<EdgeConnection> {
    return this.#connections.find(destination);
  }

  /** Sends the message to the nodes with subscribers. The caller must not change its bytes afterwards. */
  publish(publication: Publication): void {
    for (const connection of this.#connections.find(publication.destination)) connection.send(publication);
  }
}
