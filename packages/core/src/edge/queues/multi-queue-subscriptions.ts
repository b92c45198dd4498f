import {
  compareNames,
  isVirtualTopicQueue,
  memorySteps,
  sortInSteps,
  stepCostPerTurn,
  TurnBudget,
} from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import { DestinationIndex } from '../../model/destinations/destination-index.ts';
import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import { noConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { ConsumerAttributes } from '../../model/consumer-attributes.ts';
import { Fifo } from '../../model/fifo.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { TopicInterest } from '../../protocol/messages.ts';
import { boundQueueOf } from '../declarations/bound-queue.ts';
import type { QueueSubscription } from './queue-subscription.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { LocalCopySubscriptions } from './local-copy-subscriptions.ts';
import type { QueueSubscriptions } from './queue-subscriptions.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';
import { idleMin, MultiQueueSubscription } from './queue-subscription.ts';
import { PullTurns } from './pull-turns.ts';
import { selectorForLinks } from './selector-for-links.ts';

/** Costs in the units of `Steps`: to match a name or check a permission, and to add or end a consumer. */
const checkCost = 4;
const consumerCost = 40;
/**
 * Idle consumers are ended once this many queues have become empty. While memory is short, `idleMin` queues suffice.
 */
const emptiedMax = 65_536;
/**
 * Whenever a pattern's subscribers change, the node sends all their selectors to the master. If the selectors together
 * are longer than this, the node sends none, and so asks for all messages.
 */
const selectorsLengthMax = 64 * 1024;

/**
 * This node's subscriptions to several queues. Each gets a consumer for every queue that has messages for it. A pattern
 * can match any number of queues, so consumers are added and ended in steps.
 */
export class MultiQueueSubscriptions {
  readonly turnBudget: TurnBudget = new TurnBudget(stepCostPerTurn);
  readonly #consumers: QueueSubscriptions;
  readonly #context: EdgeContext;
  readonly #localCopies: LocalCopySubscriptions;
  /** Subscriptions with patterns. */
  readonly #index = new DestinationIndex<MultiQueueSubscription>();
  /** The subscriptions with patterns, each with the result of `selectorForLinks` for each of its patterns. */
  readonly #withPatterns = new Map<MultiQueueSubscription, readonly string[]>();
  /** Number of subscriptions by pattern and selector; empty: none. */
  readonly #patterns = new Map<string, Map<string, number>>();
  readonly #pullTurns = new PullTurns();
  #lastWindow = 0;
  /** The consumers that have been checked since the permissions last changed. */
  #checked = new WeakSet<QueueSubscription>();
  /** Unfinished tasks, which take turns. */
  #tasks = new Fifo<Steps>();
  #isAddingConsumers = false;
  #isSweepingAll = false;
  /**
   * True from a turn that has spent its budget until the master has handled that turn's messages. No task runs
   * meanwhile. Otherwise the messages of many turns would reach the master together, and the requests of other clients
   * would queue behind them.
   */
  #awaitsMaster = false;

  constructor(context: EdgeContext, consumers: QueueSubscriptions, localCopies: LocalCopySubscriptions) {
    this.#context = context;
    this.#consumers = consumers;
    this.#localCopies = localCopies;
  }

  get unfinishedTasks(): number {
    return this.#tasks.size;
  }

  /** `queues` contains names and patterns. */
  subscribe(session: EdgeSession, request: SessionSubscribeRequest, queues: readonly string[]): MultiQueueSubscription {
    const patterns = queues.filter(hasWildcard);
    const names = queues.filter((queue) => !hasWildcard(queue));
    const subscription = new MultiQueueSubscription(session, request, ++this.#lastWindow, { names, patterns });
    if (request.pulls !== undefined) subscription.pullTurn = this.#pullTurns.of(session, request);
    for (const name of subscription.pullTurn?.arrange(names) ?? names) this.#addConsumer(subscription, name);
    if (patterns.length === 0) return subscription;
    this.#context.state.messages.newlyNonEmpty ??= new Set();
    for (const pattern of patterns) this.#index.add(pattern, subscription);
    this.#updateSelectors(subscription);
    this.#start(this.#addMatching(subscription));
    return subscription;
  }

  /** Turns a subscription to one queue into one that can get more. That queue keeps its own prefetch window. */
  adopt(consumer: QueueSubscription, request: SessionSubscribeRequest): MultiQueueSubscription {
    const queues = { names: [consumer.destination], patterns: [] };
    const subscription = new MultiQueueSubscription(consumer.session, request, ++this.#lastWindow, queues);
    consumer.parent = subscription;
    subscription.consumers.set(consumer.destination, consumer);
    // A subscription to one queue uses positions as tags, so the messages that the client holds keep these tags.
    for (const position of consumer.ledger.keys()) subscription.noteWritten(position, consumer, position);
    return subscription;
  }

  /** Adds consumers for those of the queues that the client may read. */
  addQueues(subscription: MultiQueueSubscription, queues: Iterable<string>): void {
    this.#start(this.#addConsumers(subscription, queues));
  }

  /**
   * Ends the subscription and returns its client's messages. `lost`: the message held longest counts a delivery.
   * `token`: the request that the master's answer about one of the consumers completes.
   */
  end(subscription: MultiQueueSubscription, how: 'clean' | 'lost', token: number | null): void {
    const { state } = this.#context;
    const isHeld = (consumer: QueueSubscription, position: number): boolean =>
      consumer.holds(state.queues.get(consumer.destination)?.list, position);
    const longest = how === 'lost' ? subscription.findOldestHolder(isHeld) : undefined;
    subscription.isOpen = false;
    this.#removePatterns(subscription);
    this.#start(this.#endConsumers(subscription, longest, token));
  }

  /** Stops the deliveries. `withdrawn`: the tags of messages that the client will never see. */
  drain(subscription: MultiQueueSubscription, withdrawn: readonly number[]): void {
    subscription.isDraining = true;
    for (const [consumer, positions] of subscription.take(withdrawn)) consumer.startDraining(positions);
    this.#removePatterns(subscription);
    this.#start(this.#drainConsumers(subscription));
  }

  /** See `Edge.noteAccessChange`. */
  noteAccessChange(): void {
    this.#checked = new WeakSet();
  }

  /**
   * Checks the consumer's permission before a delivery, because the steps of `recheckAccess` may not have reached the
   * consumer yet. False: the check has ended the consumer.
   */
  confirmAccess(consumer: QueueSubscription): boolean {
    const { parent } = consumer;
    if (parent === null || !parent.isOpen || this.#checked.has(consumer)) return true;
    this.#checked.add(consumer);
    if (this.#isKept(parent, consumer)) return true;
    this.#endConsumer(parent, consumer, 'clean');
    // The client may still be allowed to read the queue, with another selector. The queue then gets a new consumer.
    this.addQueues(parent, [consumer.destination]);
    return false;
  }

  /**
   * The client's read permissions have changed. Returns true if this changes the interest in the subscription's
   * patterns.
   */
  recheckAccess(subscription: MultiQueueSubscription): boolean {
    this.#start(this.#followAccess(subscription));
    return this.#withPatterns.has(subscription) && this.#updateSelectors(subscription);
  }

  /** Interest for the master, which reports it to linked brokers. */
  interestIn(pattern: string): TopicInterest {
    const bySelector = this.#patterns.get(pattern) ?? new Map<string, number>();
    let [consumers, length] = [0, 0];
    for (const [selector, count] of bySelector) {
      consumers += count;
      length += selector === '' ? Infinity : selector.length;
    }
    const selects = consumers > 0 && length <= selectorsLengthMax;
    return { topic: pattern, consumers, ...(selects && { selectors: [...bySelector.keys()] }) };
  }

  interests(): readonly TopicInterest[] {
    return [...this.#patterns.keys()].map((pattern) => this.interestIn(pattern));
  }

  /** While there are patterns, any queue may receive a message. */
  get hasWork(): boolean {
    return this.#patterns.size > 0 || this.#tasks.size > 0;
  }

  /** Adds consumers for queues that have received messages, and continues unfinished tasks. */
  flush(): void {
    this.#limitIdleConsumers();
    if (this.#isAddingConsumers || (this.#nonEmpty?.size ?? 0) === 0) this.#runTasks();
    else {
      this.#isAddingConsumers = true;
      this.#start(this.#addConsumersToNonEmpty());
    }
  }

  /**
   * Keeps an attachment short, because all clients of the node wait for it. Subscriptions with many consumers drop the
   * idle ones, and add them again in steps afterwards.
   */
  dropIdleBeforeAttachment(): void {
    for (const subscription of this.#withPatterns.keys()) {
      if (subscription.consumers.size <= idleMin) continue;
      for (const consumer of subscription.consumers.values()) {
        if (!consumer.isIdle || subscription.names.has(consumer.destination)) continue;
        subscription.consumers.delete(consumer.destination);
        this.#consumers.remove(consumer.key);
      }
      this.#tasks.push(this.#addMatching(subscription));
    }
  }

  /** A snapshot has replaced the state, so all queues are checked again. */
  checkAllQueues(): void {
    if (this.#patterns.size === 0) return;
    this.#context.state.messages.newlyNonEmpty = new Set();
    this.#tasks.push(this.#serveAllQueues());
  }

  /** Ends all subscriptions. */
  clear(): void {
    this.#index.clear();
    this.#withPatterns.clear();
    this.#patterns.clear();
    this.#context.state.messages.newlyNonEmpty = null;
    this.#tasks = new Fifo();
    this.#isAddingConsumers = false;
    this.#isSweepingAll = false;
    this.#awaitsMaster = false;
  }

  get #nonEmpty(): Set<string> | null {
    return this.#context.state.messages.newlyNonEmpty;
  }

  #removePatterns(subscription: MultiQueueSubscription): void {
    const selectors = this.#withPatterns.get(subscription);
    if (selectors === undefined) return;
    this.#withPatterns.delete(subscription);
    for (const [i, pattern] of subscription.patterns.entries()) {
      this.#index.delete(pattern, subscription);
      this.#count(pattern, selectors[i]!, -1);
    }
    if (this.#patterns.size === 0) this.#context.state.messages.newlyNonEmpty = null;
  }

  /** Computes the selector for each pattern of the subscription. Returns true if a selector has changed. */
  #updateSelectors(subscription: MultiQueueSubscription): boolean {
    const before = this.#withPatterns.get(subscription);
    const selectors = subscription.patterns.map((pattern, i) => {
      const selector = selectorForLinks(subscription, pattern, this.#context.options);
      if (before !== undefined) this.#count(pattern, before[i]!, -1);
      this.#count(pattern, selector, 1);
      return selector;
    });
    this.#withPatterns.set(subscription, selectors);
    return selectors.some((selector, i) => selector !== before?.[i]);
  }

  #count(pattern: string, selector: string, change: 1 | -1): void {
    const bySelector = this.#patterns.get(pattern) ?? new Map<string, number>();
    const count = (bySelector.get(selector) ?? 0) + change;
    if (count > 0) bySelector.set(selector, count);
    else bySelector.delete(selector);
    if (bySelector.size > 0) this.#patterns.set(pattern, bySelector);
    else this.#patterns.delete(pattern);
  }

  #start(task: Steps): void {
    this.#tasks.push(task);
    this.#context.turns.add(this);
    this.#runTasks();
  }

  #runTasks(): void {
    const { turnBudget } = this;
    if (this.#tasks.size === 0 || this.#awaitsMaster || turnBudget.isSpent) return;
    for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) {
      const step = task.next();
      if (step.done === true) continue;
      this.#tasks.push(task);
      turnBudget.spend(step.value);
      if (!turnBudget.isSpent) continue;
      this.#awaitsMaster = true;
      return this.#localCopies.whenSynced(() => (this.#awaitsMaster = false));
    }
  }

  *#addMatching(subscription: MultiQueueSubscription): Steps {
    const search = expandQueues(subscription.patterns, this.#context.state);
    let step = search.next();
    for (; step.done !== true; step = search.next()) {
      yield step.value;
      if (!subscription.isOpen) return;
    }
    yield* this.#addConsumers(subscription, subscription.pullTurn?.arrange([...step.value]) ?? step.value);
  }

  *#addConsumers(subscription: MultiQueueSubscription, queues: Iterable<string>): Steps {
    for (const name of queues) {
      if (!subscription.isOpen) return;
      yield this.#addConsumer(subscription, name);
    }
  }

  *#addConsumersToNonEmpty(): Steps {
    // A snapshot replaces the set.
    for (let queues = this.#nonEmpty; queues !== null && queues.size > 0; queues = this.#nonEmpty) {
      for (const name of queues) {
        queues.delete(name);
        yield* this.#serve(name);
      }
    }
    this.#isAddingConsumers = false;
  }

  *#serveAllQueues(): Steps {
    for (const [name, { list }] of this.#context.state.queues) {
      if (list.length > 0) yield* this.#serve(name);
      else yield 1;
    }
  }

  *#serve(queue: string): Steps {
    for (const subscription of this.#index.find(queue)) yield this.#addConsumer(subscription, queue);
    yield 1;
  }

  *#followAccess(subscription: MultiQueueSubscription): Steps {
    for (const consumer of subscription.consumers.values()) {
      if (!subscription.isOpen) return;
      yield this.#isKept(subscription, consumer) ? checkCost : this.#endConsumer(subscription, consumer, 'clean');
    }
    if (subscription.patterns.length > 0) yield* this.#addMatching(subscription);
  }

  #isKept(subscription: MultiQueueSubscription, { destination, attributes, declaration }: QueueSubscription): boolean {
    const wanted = this.#attributesFor(subscription, destination);
    // A policy's `ackTimeout` gives attributes to a consumer that has asked for none.
    const isSame = wanted !== undefined && (wanted?.selector ?? '') === (attributes?.selector ?? '');
    return this.#mayConsume(subscription, destination) && (isSame || declaration !== null);
  }

  *#endConsumers(
    subscription: MultiQueueSubscription,
    lost: QueueSubscription | undefined,
    token: number | null,
  ): Steps {
    const { consumers } = subscription;
    const holders = subscription.holders();
    // The last consumer that returns messages gets the token, so the answer waits until all messages are returned.
    const answering = holders.findLast(({ unacknowledged }) => unacknowledged > 0);
    for (const part of [holders, consumers.values()]) {
      for (const consumer of part) {
        if (answering === undefined ? consumers.size === 1 : consumer === answering) consumer.token = token;
        yield this.#endConsumer(subscription, consumer, consumer === lost ? 'lost' : 'clean');
      }
    }
  }

  *#drainConsumers(subscription: MultiQueueSubscription): Steps {
    for (const consumer of subscription.consumers.values()) {
      if (!subscription.isOpen) return;
      if (consumer.isIdle) this.#endConsumer(subscription, consumer, 'clean');
      else this.#consumers.reportDraining(consumer);
      yield consumerCost;
    }
  }

  /**
   * Ends the idle consumers of patterns after many queues have become empty. The cost of a queue (`queueHeapBytesOf`)
   * includes one such consumer, but only while the queue has messages. Once the queue is empty, the master may admit
   * other queues for that memory.
   */
  #limitIdleConsumers(): void {
    const { state, options } = this.#context;
    const { newlyEmpty } = state.messages;
    if (this.#isSweepingAll || newlyEmpty.size < idleMin) return;
    if (newlyEmpty.size < emptiedMax && options.memoryShare() < memorySteps.limitingHosts) return;
    newlyEmpty.clear();
    this.#isSweepingAll = true;
    this.#tasks.push(this.#sweepAll());
  }

  *#sweepAll(): Steps {
    for (const subscription of this.#withPatterns.keys()) {
      yield* this.#sweep(subscription);
      yield 1;
    }
    this.#isSweepingAll = false;
  }

  /** Ends the consumers of empty queues with no message at the client or in flight. */
  *#sweep(subscription: MultiQueueSubscription): Steps {
    const swept = new Set<string>();
    const before = subscription.consumers.size;
    for (const [queue, consumer] of subscription.consumers) {
      if (!subscription.isOpen) return;
      const isEmpty = (this.#context.state.queues.get(queue)?.list.length ?? 0) === 0;
      // If a swept queue fills again, its new consumer is at the end of the map, where this loop meets the queue a
      // second time. `swept` leaves that consumer alone.
      const isIdle = isEmpty && consumer.isIdle && !subscription.names.has(queue) && !swept.has(queue);
      if (isIdle) swept.add(queue);
      yield isIdle ? this.#endConsumer(subscription, consumer, 'clean') : checkCost;
    }
    subscription.sweepAt = Math.max(idleMin, (before - swept.size) * 2);
  }

  #mayConsume({ names, session }: MultiQueueSubscription, queue: string): boolean {
    return names.has(queue) || this.#context.options.mayRead(session.id, queue);
  }

  /**
   * Returns the attributes of the subscription's consumer for the queue; undefined: the subscription leaves the queue
   * out. Only a qualified queue `A::Q`, which `BareSubscriptions` has added, gets a selector of its own.
   */
  #attributesFor(
    { request, names, patterns }: MultiQueueSubscription,
    queue: string,
  ): ConsumerAttributes | null | undefined {
    const { attributes, qualifiedSelector } = request;
    if (qualifiedSelector === undefined || names.has(queue) || patterns.length > 0) return attributes;
    const isCollector = this.#context.state.declarations.collectors.has(queue);
    const selector = qualifiedSelector(queue, isCollector, attributes?.selector ?? '');
    return selector === null ? undefined : { ...(attributes ?? noConsumerAttributes), selector };
  }

  /** Returns the cost. */
  #addConsumer(subscription: MultiQueueSubscription, queue: string): number {
    const { consumers, session, request, window } = subscription;
    if (!subscription.isOpen || subscription.isDraining) return 1;
    if (consumers.has(queue)) return 1;
    if (!this.#mayConsume(subscription, queue)) return checkCost;
    if (this.#context.state.declarations.isLockedFor(session.owner, queue)) return checkCost;
    if (this.#context.state.messages.streams.isDeclared(queue)) return checkCost;
    const attributes = this.#attributesFor(subscription, queue);
    if (attributes === undefined) return checkCost;
    const part = { ...request, destination: queue, attributes };
    // A link may have filled the queue of a virtual topic. If this consumer bound the queue here, the queue would get
    // no more messages from the other broker.
    const { links, declarations } = this.#context.state;
    const isOfOtherBroker = links.hasLinked && isVirtualTopicQueue(queue) && !declarations.keeps(queue);
    const bound = isOfOtherBroker && !subscription.names.has(queue) ? null : boundQueueOf(part, session);
    const consumerRequest = { declaration: null, window, ...part, ...bound };
    const consumer = this.#consumers.add(session, consumerRequest, request.subscription);
    consumer.parent = subscription;
    consumers.set(queue, consumer);
    if (consumers.size > subscription.sweepAt) {
      subscription.sweepAt = Infinity;
      this.#tasks.push(this.#sweep(subscription));
    }
    return consumerCost;
  }

  /** Returns the cost. */
  #endConsumer({ consumers }: MultiQueueSubscription, consumer: QueueSubscription, how: 'clean' | 'lost'): number {
    consumers.delete(consumer.destination);
    this.#consumers.end(consumer, how);
    return consumerCost;
  }
}

/** Resolves names and patterns to queues without duplicates. A pattern yields its non-empty queues, sorted by name. */
export function* expandQueues(queues: readonly string[], state: ReplicatedState): Steps<ReadonlySet<string>> {
  const found = new Set<string>();
  for (const one of queues) {
    const pattern = hasWildcard(one) ? DestinationPattern.parse(one) : undefined;
    if (pattern === undefined) {
      found.add(one);
      continue;
    }
    const names: string[] = [];
    for (const name of state.messages.directory.candidates(one)) {
      if (name !== null && state.queues.get(name)!.list.length > 0 && pattern.covers(name)) names.push(name);
      yield checkCost;
    }
    for (const name of yield* sortInSteps(names, compareNames)) {
      found.add(name);
      yield 1;
    }
  }
  return found;
}
