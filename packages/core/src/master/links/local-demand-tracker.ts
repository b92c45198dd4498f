import { isAdvisoryTopic, isNamedDestination, isNamedTopic } from '@lockstep/kernel';
import { isTopicSource } from '../../model/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { LocalCapacity, LocalDemand, LocalDemandPort } from '../../links/link-port.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { MasterContext } from '../master-context.ts';
import { PatternDemand } from './pattern-demand.ts';

/** Summarizes the demand of all clients of this broker, for linked brokers. */
export class LocalDemandTracker implements LocalDemandPort {
  readonly #context: MasterContext;
  readonly #incoming: IncomingLinkMessages;
  #changed = new Set<string>();
  /** See `BrokerOptions.retainedTopics`. */
  #retained: ReadonlySet<string> = new Set();
  /** The destinations whose demand may change when the last awaited node has attached, or its lease has expired. */
  readonly #provisional = new Set<string>();
  readonly patterns: PatternDemand;

  constructor(context: MasterContext) {
    const { state, dispatcher, connections } = context;
    this.#context = context;
    this.#incoming = new IncomingLinkMessages(state);
    this.patterns = new PatternDemand(context, (pattern) => this.#changed.add(pattern));
    for (const { topics, formerTopics } of connections.values())
      for (const topic of [...topics.keys(), ...formerTopics]) this.#changed.add(topic);
    for (const one of state.declarations.all())
      if (isTopicSource(one)) for (const topic of splitComposite(one.topic)) this.#changed.add(topic);
    for (const destination of dispatcher.consumedQueues()) this.#changed.add(destination);
    for (const registration of context.awaited.registrations()) this.#changed.add(registration);
    this.updateRetained();
    this.#noteChanges();
  }

  /** A topic whose policy retains messages has durable demand, as if it had a durable subscription. */
  updateRetained(): void {
    const retained = new Set(this.#context.options.retainedTopics());
    for (const topic of [...this.#retained, ...retained]) this.#changed.add(topic);
    this.#retained = retained;
  }

  close(): void {
    this.#context.dispatcher.changedCapacity = null;
    this.#context.dispatcher.changedDestinations = null;
    this.#context.topicDispatcher.changedDestinations = null;
  }

  get isComplete(): boolean {
    return this.#context.awaited.isEmpty;
  }

  get isUsable(): boolean {
    return this.isComplete || this.#context.awaited.areSilent;
  }

  takeChanged(): readonly string[] {
    if (this.#provisional.size > 0 && this.isComplete) {
      for (const destination of this.#provisional) this.#changed.add(destination);
      this.#provisional.clear();
    }
    const topics = this.#context.state.links.changes?.topics;
    for (const name of topics ?? []) this.patterns.noteQueueChange(name);
    this.patterns.advance();
    if (this.#changed.size === 0 && (topics === undefined || topics.size === 0)) return [];
    const changed = [...this.#changed, ...(topics ?? [])].filter(isShared);
    topics?.clear();
    this.#changed = new Set();
    this.#noteChanges();
    return changed;
  }

  takeChangedCapacity(): Iterable<string> {
    const { dispatcher } = this.#context;
    const changed = dispatcher.changedCapacity;
    if (changed?.size === 0) return [];
    // The dispatcher notes nothing until the first call gives it a set.
    dispatcher.changedCapacity = new Set();
    return changed ?? [];
  }

  demandFor(destination: string): LocalDemand | null {
    if (isNamedTopic(destination)) {
      const bound =
        this.#retained.has(destination) ||
        [...this.#context.state.declarations.matching(destination)].some(({ topic }) =>
          splitComposite(topic).includes(destination),
        );
      const isAwaited = [...this.#context.connections.values()].some(({ formerTopics }) =>
        formerTopics.has(destination),
      );
      if (!bound && !isAwaited && this.#countSubscribers(destination) === 0) {
        if (this.isComplete) return null;
        // The topic has no known subscriber, but after a fail-over a node that has yet to attach may have one. The
        // demand stays until that is known.
        this.#provisional.add(destination);
      }
      return { credit: null, durable: bound, selectors: null };
    }
    // A declared queue normally announces no demand. If the queue is bound to a topic, the topic's messages are on this
    // broker already. Any other declared queue belongs to this broker alone, and is deleted with its messages. The
    // exception is a queue that only collects topics. Its messages can go to workers at other brokers. If such a worker
    // disconnects, the messages that remain at its broker must be able to come back here, which needs demand.
    const collects = this.#context.state.declarations.onlyCollects(destination);
    if (this.isDeclared(destination) && !collects) return null;
    if (hasWildcard(destination)) return this.#demandForPattern(destination);
    const active = this.#consumersOf(destination);
    const consumers = [...active, ...[...this.#context.dispatcher.consumersOf(destination)].filter(isFinishingInOrder)];
    const isPaused = this.#context.state.queues.get(destination)?.paused === true;
    const credit = isPaused ? 0 : active.reduce((sum, { window }) => sum + window.messagesMax, 0);
    const selectors = new Set(consumers.map(({ attributes }) => attributes.selector));
    const waitsForNode = this.#waitsForNode(destination, !selectors.has(''));
    if (waitsForNode) this.#provisional.add(destination);
    else if (consumers.length === 0) return null;
    const demand: LocalDemand = waitsForNode
      ? { credit: 0, durable: false, selectors: null, waitsForNode }
      : { credit, durable: false, selectors: selectors.has('') ? null : [...selectors].toSorted() };
    // A collecting queue claims no exclusive consumer, because the claim would stop the workers at another broker that
    // collects its own copies.
    if (collects) return { ...demand, collects };
    const exclusive = consumers.filter(({ attributes }) => attributes.exclusive);
    if (exclusive.length === 0) return demand;
    const priority = exclusive.reduce((highest, { attributes }) => Math.max(highest, attributes.priority), -Infinity);
    return { ...demand, exclusive: { priority, holdsMessages: exclusive.some(({ window }) => window.messages > 0) } };
  }

  /**
   * Returns the demand for a pattern of queues. Demand with selectors is withheld until all awaited nodes have
   * reported, because it may lack the selectors of their subscribers. Another broker would conclude that nobody here
   * wants the messages of those subscribers, and would give their groups to other consumers.
   */
  #demandForPattern(pattern: string): LocalDemand | null {
    const demand = this.patterns.demandFor(pattern);
    if (this.isComplete || demand === null || demand.selectors === null) return demand;
    this.#provisional.add(pattern);
    return null;
  }

  /**
   * True if the queue's demand must stand in for the unknown consumers of an awaited node. Such demand selects all
   * messages, and has credit 0. Without it, other brokers would give the groups of that node's consumers to other
   * consumers. Such demand is not needed if the queue makes early deliveries to a known consumer that has no selector.
   */
  #waitsForNode(queue: string, hasOnlySelectors: boolean): boolean {
    const { dispatcher } = this.#context;
    return !dispatcher.canDispatch(queue) && (hasOnlySelectors || !dispatcher.deliversEarly(queue));
  }

  isDeclared(queue: string): boolean {
    return this.#context.state.declarations.keeps(queue);
  }

  /** A message from another broker has been proposed for the queue at that position. */
  noteArrival(queue: string, position: number): void {
    this.#incoming.add(queue, position);
    this.patterns.noteArrival(queue);
  }

  capacityFor(destination: string): LocalCapacity {
    const { limits, state } = this.#context;
    const queueSpace = hasWildcard(destination) ? Infinity : limits.queues.countFree(destination);
    const isPaused = state.queues.get(destination)?.paused === true;
    const transitSpace = hasWildcard(destination) ? Infinity : limits.forwards.countTransitSpace(destination);
    return { ...this.#capacityOfConsumers(destination), queueSpace: isPaused ? 0 : queueSpace, transitSpace };
  }

  #capacityOfConsumers(destination: string): Omit<LocalCapacity, 'queueSpace' | 'transitSpace'> {
    const arriving = this.#incoming.countFor(destination);
    if (!hasWildcard(destination)) {
      const found = this.#context.state.queues.get(destination);
      let [freeCapacity, totalCapacity, waiting] = [0, 0, found?.list.length ?? 0];
      for (const consumer of this.#consumersOf(destination)) {
        const { window, getsDeliveries, dispatch } = consumer;
        waiting -= window.messages;
        if (dispatch.exclusive.isStandby(consumer)) continue;
        totalCapacity += window.messagesMax;
        // Several queues can share a window. When a shared window gets room again, it wakes only the consumers that
        // have called `admits` while the window was full.
        const hasCapacity = window.hasCapacity || window.admits();
        if (getsDeliveries && hasCapacity) freeCapacity += window.messagesMax - window.messages;
      }
      return { arriving, freeCapacity, totalCapacity, waiting };
    }
    const freeCapacity = this.patterns.freeCapacityOf(destination, (queue) => this.#incoming.countFor(queue) > 0);
    return { arriving, freeCapacity, totalCapacity: this.patterns.totalCapacityOf(destination), waiting: 0 };
  }

  #noteChanges(): void {
    this.#context.dispatcher.changedDestinations = this.#changed;
    this.#context.topicDispatcher.changedDestinations = this.#changed;
  }

  #consumersOf(queue: string): readonly DispatchConsumer[] {
    return [...this.#context.dispatcher.consumersOf(queue)].filter(
      ({ isClosing, receiver }) => !isClosing && receiver.node !== '',
    );
  }

  #countSubscribers(topic: string): number {
    let count = 0;
    for (const connection of this.#context.connections.values()) count += connection.topics.get(topic) ?? 0;
    return count;
  }
}

/** Whether a leaving consumer holds a message that the rest of its group, or of its queue, must wait for. */
function isFinishingInOrder(consumer: DispatchConsumer): boolean {
  if (!consumer.isClosing || consumer.hasHandedOver) return false;
  const { list } = consumer.dispatch.queue;
  const isOrdered = (position: number): boolean =>
    consumer.attributes.exclusive || (list.find(position) && list.group !== 0);
  return consumer.unacknowledged(list).some(isOrdered);
}

/** Excludes advisories, which describe this broker alone, and queues that store messages for one subscriber. */
function isShared(destination: string): boolean {
  return isNamedDestination(destination) && !isAdvisoryTopic(destination);
}

/**
 * Queue messages from other brokers that are in flight in the log. They use capacity that the consumers still report as
 * free.
 */
class IncomingLinkMessages {
  readonly #state: ReplicatedState;
  readonly #counts = new Map<string, number>();
  /** In the order of their positions. */
  #messages: { readonly queue: string; readonly position: number }[] = [];
  #head = 0;

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** `position`: the log position for which the message was proposed. */
  add(queue: string, position: number): void {
    this.#messages.push({ queue, position });
    this.#counts.set(queue, (this.#counts.get(queue) ?? 0) + 1);
  }

  /** Counts the messages for a queue, or for all queues that match a pattern. */
  countFor(destination: string): number {
    this.#removeApplied();
    if (this.#counts.size === 0 || !hasWildcard(destination)) return this.#counts.get(destination) ?? 0;
    const pattern = DestinationPattern.parse(destination);
    let count = 0;
    for (const [queue, messages] of this.#counts) if (pattern?.covers(queue) === true) count += messages;
    return count;
  }

  #removeApplied(): void {
    const messages = this.#messages;
    for (; this.#head < messages.length && messages[this.#head]!.position <= this.#state.applied; this.#head++) {
      const { queue } = messages[this.#head]!;
      const left = this.#counts.get(queue)! - 1;
      if (left === 0) this.#counts.delete(queue);
      else this.#counts.set(queue, left);
    }
    if (this.#head < messages.length) return;
    this.#messages = [];
    this.#head = 0;
  }
}
