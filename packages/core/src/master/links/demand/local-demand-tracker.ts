import { isAdvisoryTopic, isNamedDestination, isNamedTopic } from '@lockstep/kernel';

import { isTopicSource } from '../../../model/declarations.ts';
import { splitComposite } from '../../../model/destinations/composite.ts';
import { hasWildcard } from '../../../model/destinations/destination-pattern.ts';
import type { DispatchConsumer } from '../../dispatch/queue-dispatch.ts';
import type { MasterContext } from '../../master-context.ts';
import type { LocalDemand } from './local-demand.ts';
import { PatternDemand } from './pattern-demand.ts';

/** Topic messages need no credit. */
const unlimitedCredit = null;
/** The selector of a consumer that takes all messages. */
const selectsAll = '';

/**
 * Tells the links this broker's *demand*: the destinations that its clients want. The links ask `takeChanged` in each
 * turn, and then `demandFor` each of the changed destinations. `LocalCapacityTracker` answers how many messages the
 * clients can take.
 *
 * A new master knows the clients of a node only when that node has *attached* to it. Until then, or until its lease
 * expires, the node is *awaited*.
 *
 * Invariant: the demand for a topic or queue does not end only because the master has changed. For example, a topic's
 * only subscriber is at a node that has yet to attach. The demand stays, as *provisional*, and is looked at again when
 * no node is awaited.
 */
export class LocalDemandTracker {
  readonly #context: MasterContext;
  /** The destinations whose demand may have changed. The dispatchers of queues and topics add to this very set. */
  #changed = new Set<string>();
  /** The topics and patterns whose policies retain messages. */
  #retained: ReadonlySet<string> = new Set();
  /** The destinations whose demand may change when the last awaited node has attached, or its lease has expired. */
  readonly #provisional = new Set<string>();
  readonly patterns: PatternDemand;

  constructor(context: MasterContext) {
    const { state, dispatcher, connections } = context;
    this.#context = context;
    this.patterns = new PatternDemand(context, (pattern) => this.#changed.add(pattern));
    // The first `takeChanged` must return everything that may have demand. `formerTopics` are the topics that a node's
    // clients had when the node detached. `registrations` names the queues whose messages an awaited node may hold.
    for (const { topics, formerTopics } of connections.values())
      for (const topic of [...topics.keys(), ...formerTopics]) this.#changed.add(topic);
    for (const one of state.declarations.all())
      if (isTopicSource(one)) for (const topic of splitComposite(one.topic)) this.#changed.add(topic);
    for (const destination of dispatcher.consumedQueues()) this.#changed.add(destination);
    for (const registration of context.awaited.registrations()) this.#changed.add(registration);
    this.updateRetained();
    this.#shareChangedSet();
  }

  /**
   * A topic's *policy*, its configured rules, can *retain* its messages for later subscribers. Such a topic has
   * *durable* demand, which continues while no client is connected. Call it when the policies have changed.
   */
  updateRetained(): void {
    const retained = new Set(this.#context.options.retainedTopics());
    for (const topic of [...this.#retained, ...retained]) this.#changed.add(topic);
    this.#retained = retained;
  }

  close(): void {
    this.#context.dispatcher.changedDestinations = null;
    this.#context.topicDispatcher.changedDestinations = null;
  }

  /** True if no node is awaited, so that the master knows the consumers of all nodes. */
  get isComplete(): boolean {
    return this.#context.awaited.isEmpty;
  }

  /** True if the links may announce the demand. They need not wait for awaited nodes that have fallen silent. */
  get isUsable(): boolean {
    return this.isComplete || this.#context.awaited.areSilent;
  }

  /** Returns the destinations whose demand may have changed since the last call, some of them more than once. */
  takeChanged(): readonly string[] {
    if (this.#provisional.size > 0 && this.isComplete) {
      for (const destination of this.#provisional) this.#changed.add(destination);
      this.#provisional.clear();
    }
    // The state lists the topics and the queues whose declarations have changed, and the queues that were paused or
    // resumed. A pattern's demand leaves out declared and paused queues, so the patterns must look at these names too.
    const changedByLog = this.#context.state.links.changes?.changedDemand;
    for (const name of changedByLog ?? []) this.patterns.noteQueueChange(name);
    this.patterns.advance();
    if (this.#changed.size === 0 && (changedByLog === undefined || changedByLog.size === 0)) return [];
    const changed = [...this.#changed, ...(changedByLog ?? [])].filter(isShared);
    changedByLog?.clear();
    this.#changed = new Set();
    this.#shareChangedSet();
    return changed;
  }

  /** Null: no client of this broker wants the destination. */
  demandFor(destination: string): LocalDemand | null {
    return isNamedTopic(destination) ? this.#demandForTopic(destination) : this.#demandForQueue(destination);
  }

  /**
   * A topic or a pattern of topics has durable demand if it is retained, or if a declaration binds a queue to exactly
   * that name. One declaration can list several names (`splitComposite`). Otherwise it has demand while it has a
   * subscriber, while a detached node had one, or while any node is awaited.
   */
  #demandForTopic(topic: string): LocalDemand | null {
    const { state, connections } = this.#context;
    const durable =
      this.#retained.has(topic) ||
      [...state.declarations.matching(topic)].some((source) => splitComposite(source.topic).includes(topic));
    const isWantedByDetachedNode = [...connections.values()].some(({ formerTopics }) => formerTopics.has(topic));
    if (!durable && !isWantedByDetachedNode && this.#countSubscribers(topic) === 0) {
      if (this.isComplete) return null;
      // The topic has no known subscriber, but after a fail-over a node that has yet to attach may have one. The
      // demand stays until that is known.
      this.#provisional.add(topic);
    }
    return { credit: unlimitedCredit, durable, selectors: null };
  }

  /**
   * Returns the demand for a queue or a pattern of queues. Its `credit` is the sum of the clients' prefetch windows.
   * Demand with the credit 0 makes other brokers send nothing, but the consumers here keep their message groups and
   * their place as the exclusive consumer. `selectors` null: all messages are wanted.
   */
  #demandForQueue(destination: string): LocalDemand | null {
    // A declared queue (`isDeclared`) normally announces no demand. If it belongs to a subscription, the topic's
    // messages reach this broker anyway. Any other declared queue belongs to this broker alone.
    //
    // The exception is a queue that *only collects*: it is declared only because its policy feeds it from `topics`. Its
    // messages can go to workers at other brokers. If such a worker disconnects, the messages that remain at its broker
    // must be able to come back here, which needs demand.
    // declaration. Its messages can go to workers at other brokers. If such a worker disconnects, the messages that
    // remain at its broker must be able to come back here, which needs demand.
    const collects = this.#context.state.declarations.onlyCollects(destination);
    if (this.isDeclared(destination) && !collects) return null;
    if (hasWildcard(destination)) return this.#demandForPattern(destination);
    const all = [...this.#context.dispatcher.consumersOf(destination)];
    // The consumers that stand for other brokers do not count as demand of this one.
    const active = all.filter(({ isClosing, isClient }) => !isClosing && isClient);
    // A leaving consumer gives no credit. But it keeps the demand alive while other messages must wait for those it
    // holds.
    const consumers = [...active, ...all.filter(isFinishingInOrder)];
    const isPaused = this.#context.state.queues.get(destination)?.paused === true;
    const credit = isPaused ? 0 : active.reduce((sum, { window }) => sum + window.messagesMax, 0);
    const selectors = new Set(consumers.map(({ attributes }) => attributes.selector));
    const wantsAll = selectors.has(selectsAll);
    const waitsForNode = this.#waitsForNode(destination, wantsAll);
    if (waitsForNode) this.#provisional.add(destination);
    else if (consumers.length === 0) return null;
    const demand: LocalDemand = waitsForNode
      ? { credit: 0, durable: false, selectors: null, waitsForNode }
      : { credit, durable: false, selectors: wantsAll ? null : [...selectors].toSorted() };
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
   * consumers. `wantsAll`: a known consumer has no selector.
   */
  #waitsForNode(queue: string, wantsAll: boolean): boolean {
    const { dispatcher } = this.#context;
    // No awaited node can hold messages of this queue.
    if (dispatcher.canDispatch(queue)) return false;
    // `deliversEarly`: the queue already delivers the messages that no earlier master can have delivered. If a known
    // consumer wants all messages, its demand protects the groups just as well, and lets other brokers send.
    const hasSufficientDemand = wantsAll && dispatcher.deliversEarly(queue);
    return !hasSufficientDemand;
  }

  /**
   * True if the queue is *declared* here: the log states, for example, that it gets the messages of a topic, is
   * exclusive, or is a stream.
   */
  isDeclared(queue: string): boolean {
    return this.#context.state.declarations.keeps(queue);
  }

  /** Gives both dispatchers the present `#changed` to add to. Call it whenever that set is replaced. */
  #shareChangedSet(): void {
    this.#context.dispatcher.changedDestinations = this.#changed;
    this.#context.topicDispatcher.changedDestinations = this.#changed;
  }

  #countSubscribers(topic: string): number {
    let count = 0;
    for (const connection of this.#context.connections.values()) count += connection.topics.get(topic) ?? 0;
    return count;
  }
}

/**
 * Whether a leaving consumer holds a message that the rest of its group, or of its queue, must wait for. Nothing waits
 * for a consumer that has *handed over*: it has let others take its groups and its exclusive place.
 */
function isFinishingInOrder(consumer: DispatchConsumer): boolean {
  if (!consumer.isClosing || consumer.hasHandedOver) return false;
  const { list } = consumer.dispatch.queue;
  // `find` moves the list's cursor to that message, and `group` is then its group; 0: it has none.
  const isOrdered = (position: number): boolean =>
    consumer.attributes.exclusive || (list.find(position) && list.group !== 0);
  return consumer.unacknowledged(list).some(isOrdered);
}

/** Excludes advisories, which describe this broker alone, and queues that store messages for one subscriber. */
function isShared(destination: string): boolean {
  return isNamedDestination(destination) && !isAdvisoryTopic(destination);
}
