import { advisoryPrefix } from '../model/advisories/fact.ts';
import { DestinationPattern, hasWildcard } from '../model/destinations/destination-pattern.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { DispatchConsumer } from './dispatch/dispatch-consumer.ts';
import type { LocalDemand, LocalCapacity } from '../links/link-port.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { TopicDispatcher } from './topic-dispatcher.ts';

/** Capacity that a subscriber of a queue pattern announces for queues without local messages. */
const patternCredit = 100;

/** Summarizes the demand of all clients of this broker, for linked brokers. */
export class LocalDemandTracker {
  readonly #state: ReplicatedState;
  readonly #dispatcher: Dispatcher;
  readonly #topicDispatcher: TopicDispatcher;
  readonly #connections: () => Iterable<EdgeConnection>;
  #changed = new Set<string>();

  constructor(
    state: ReplicatedState,
    dispatcher: Dispatcher,
    topicDispatcher: TopicDispatcher,
    connections: () => Iterable<EdgeConnection>,
  ) {
    this.#state = state;
    this.#dispatcher = dispatcher;
    this.#topicDispatcher = topicDispatcher;
    this.#connections = connections;
    for (const { topics, formerTopics } of connections())
      for (const topic of [...topics.keys(), ...formerTopics]) this.#changed.add(topic);
    for (const { topic } of state.bindings.all()) this.#changed.add(topic);
    for (const destination of dispatcher.consumedQueues()) this.#changed.add(destination);
    this.#recordChanges();
  }

  close(): void {
    this.#dispatcher.changedDestinations = null;
    this.#topicDispatcher.changedDestinations = null;
  }

  /** Returns the destinations whose demand may have changed since the last call. */
  takeChanged(): readonly string[] {
    const topics = this.#state.links.changes?.topics;
    if (this.#changed.size === 0 && (topics === undefined || topics.size === 0)) return [];
    const changed = [...this.#changed, ...(topics ?? [])].filter(isShared);
    topics?.clear();
    this.#changed = new Set();
    this.#recordChanges();
    return changed;
  }

  /** Null: no client of this broker wants the destination. */
  demandFor(destination: string): LocalDemand | null {
    if (destination.startsWith('/topic/')) {
      const bound = [...this.#state.bindings.of(destination)].some(({ topic }) => topic === destination);
      const isAwaited = [...this.#connections()].some(({ formerTopics }) => formerTopics.has(destination));
      if (!bound && !isAwaited && this.#countSubscribers(destination) === 0) return null;
      return { credit: null, durable: bound, selectors: null };
    }
    // The messages that a topic puts into a bound queue are on this broker already, and likewise on brokers where
    // others consume it. A declared queue belongs to this broker alone, and is deleted with its messages.
    if (this.#state.bindings.get(destination) !== undefined) return null;
    if (hasWildcard(destination)) {
      const count = this.#countSubscribers(destination);
      return count === 0 ? null : { credit: count * patternCredit, durable: false, selectors: null };
    }
    const consumers = this.#consumersOf(destination);
    if (consumers.length === 0) return null;
    const credit = consumers.reduce((sum, { window }) => sum + window.messagesMax, 0);
    const selectors = new Set(consumers.map(({ attributes }) => attributes.selector));
    return { credit, durable: false, selectors: selectors.has('') ? null : [...selectors].toSorted() };
  }

  /** See `LocalCapacity`. */
  capacityFor(destination: string): Pick<LocalCapacity, 'freeCapacity' | 'totalCapacity'> {
    if (!hasWildcard(destination)) {
      let [freeCapacity, totalCapacity] = [0, 0];
      const isPaused = this.#state.queues.get(destination)?.paused === true;
      for (const { window, isServed } of this.#consumersOf(destination)) {
        totalCapacity += window.messagesMax;
        if (isServed && !isPaused && window.hasCapacity) freeCapacity += window.messagesMax - window.messages;
      }
      return { freeCapacity, totalCapacity };
    }
    const totalCapacity = this.#countSubscribers(destination) * patternCredit;
    const pattern = DestinationPattern.parse(destination);
    let freeCapacity = totalCapacity;
    for (const { name, list } of this.#state.queues.values())
      if (list.total > 0 && pattern?.covers(name) === true) freeCapacity -= list.total;
    return { freeCapacity: Math.max(0, freeCapacity), totalCapacity };
  }

  #recordChanges(): void {
    this.#dispatcher.changedDestinations = this.#changed;
    this.#topicDispatcher.changedDestinations = this.#changed;
  }

  #consumersOf(queue: string): readonly DispatchConsumer[] {
    return [...this.#dispatcher.consumersOf(queue)].filter(
      ({ isClosing, receiver }) => !isClosing && receiver.node !== '',
    );
  }

  #countSubscribers(topic: string): number {
    let count = 0;
    for (const connection of this.#connections()) count += connection.topics.get(topic) ?? 0;
    return count;
  }
}

/** Excludes advisories, which describe this broker alone, and queues that store messages for one subscriber. */
function isShared(destination: string): boolean {
  if (destination.startsWith(advisoryPrefix)) return false;
  return destination.startsWith('/queue/') || destination.startsWith('/topic/');
}
