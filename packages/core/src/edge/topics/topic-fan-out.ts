import { isAdvisoryTopic, matchesAdvisories } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import type { BrokerEffect, Message, SlowSubscriber } from '../../model/effects.ts';
import type { SubscriberDetails, SubscriptionDetails, TopicStatus } from '../../model/status.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { DestinationIndex } from '../../model/destinations/destination-index.ts';
import { DestinationPattern, hasWildcard } from '../../model/destinations/destination-pattern.ts';
import type { SessionKey, TopicInterest } from '../../protocol/messages.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';
import { compactMessages } from './compact-messages.ts';
import type { SpoolRecord } from './spool-records.ts';
import { TopicSpool } from './topic-spool.ts';
import { TopicSubscription } from './topic-subscription.ts';
import { TopicFilters } from './topic-filters.ts';

/** The memory for a message's slot in the list of one subscription, including the list's spare capacity. */
const placeBytes = 12;
/** A subscriber that has taken none of its messages for this long does not read. */
const stallMs = 1000;
/**
 * Each call of `relieve` frees this part of the chosen subscribers' memory. The next measurement shows whether that was
 * enough.
 */
const relievedShare = 0.25;

/**
 * The subscribers that `relieve` may treat as slow. `stalled`: those that take no messages. `lagging`: also those that
 * take too few. Both spare the subscribers whose messages can move to the spool. `all`: every subscriber.
 */
export type ReliefScope = 'stalled' | 'lagging' | 'all';

/** A subscription, and its part of the memory that topic messages take. */
export interface TopicHolding {
  readonly consumer: TopicSubscription;
  /** For the messages themselves. */
  messageBytes: number;
  /** Including the subscription's own lists. */
  bytes: number;
}

/** Ends the session of a subscription that does not keep up. `detail`: a further reason for the ERROR. */
export type CloseSlow = (consumer: TopicSubscription, detail: string | null, effects: BrokerEffect[]) => void;

/** Topic subscriptions of this node's sessions. Each message arrives once and is delivered to all of them. */
export class TopicFanOut {
  /** See `Edge.needsTurn`. */
  needsTurn = false;
  /** Consumers by the topic name or pattern to which they have subscribed. */
  readonly #topics = new Map<string, Set<TopicSubscription>>();
  readonly #index = new DestinationIndex<TopicSubscription>();
  /**
   * Only the names and patterns that bring advisories. Other patterns are not checked for the permission to read
   * advisories, and so must not get any.
   */
  readonly #advisoryIndex = new DestinationIndex<TopicSubscription>();
  readonly #filters: TopicFilters;
  readonly #spool: TopicSpool;
  /** Number of the messages that were compared with selectors. */
  #round = 0;
  #awake: TopicSubscription[] = [];
  /** True while the session of a slow subscriber is being closed, with all its subscriptions. */
  #isClosingSlow = false;
  readonly #context: EdgeContext;
  readonly #closeSlow: CloseSlow;

  constructor(context: EdgeContext, closeSlow: CloseSlow) {
    this.#context = context;
    this.#closeSlow = closeSlow;
    this.#filters = new TopicFilters(context.options.filterOf);
    this.#spool = new TopicSpool(context, {
      isFor: (consumer, record) => this.#isFor(consumer, record),
      subscribersOf: (message) => this.#findSubscribers(message),
      wake: (consumer) => this.wake(consumer),
      holdings: () => this.holdings(),
    });
  }

  /** `after`: the number of this node's last message that the consumer must not receive. */
  subscribe(session: EdgeSession, request: SessionSubscribeRequest, after: number): TopicSubscription {
    const { destination, attributes } = request;
    const filter = this.#filters.acquire(attributes?.selector ?? '');
    const { onTopicDrop, policyOf } = this.#context.options;
    const consumer = new TopicSubscription(
      session,
      request,
      after,
      filter,
      onTopicDrop,
      this.#context.freeze,
      policyOf,
    );
    for (const part of splitComposite(destination)) {
      const consumers = this.#topics.get(part);
      if (consumers === undefined) this.#topics.set(part, new Set([consumer]));
      else consumers.add(consumer);
      this.#index.add(part, consumer);
      if (matchesAdvisories(part)) this.#advisoryIndex.add(part, consumer);
    }
    return consumer;
  }

  unsubscribe(consumer: TopicSubscription): void {
    consumer.end(this.#isClosingSlow);
    this.#spool.remove(consumer);
    this.#filters.release(consumer.filter);
    for (const part of splitComposite(consumer.destination)) {
      const consumers = this.#topics.get(part);
      consumers?.delete(consumer);
      this.#index.delete(part, consumer);
      if (matchesAdvisories(part)) this.#advisoryIndex.delete(part, consumer);
      if (consumers?.size === 0) this.#topics.delete(part);
    }
  }

  interestIn(topic: string): TopicInterest {
    return { topic, consumers: this.#topics.get(topic)?.size ?? 0 };
  }

  interests(): readonly TopicInterest[] {
    return [...this.#topics.keys()].map((topic) => this.interestIn(topic));
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }

  /** True if the topic has a subscriber on this node. */
  has(topic: string): boolean {
    return this.#index.find(topic).size > 0;
  }

  /**
   * `ownNumber`: the number in this node's series; Infinity for messages of other nodes. `from`: the session of this
   * node that has sent it; else 0.
   */
  publish(message: Message, ownNumber: number, from: SessionKey): void {
    this.#round++;
    let spooled: TopicSubscription[] | null = null;
    for (const consumer of this.#findSubscribers(message)) {
      if (ownNumber <= consumer.after || !consumer.accepts(message, from, this.#round)) continue;
      if (consumer.cursor !== null) (spooled ??= []).push(consumer);
      else {
        consumer.publish(message, this.#context.options.topicBacklogBytesMax);
        this.#spool.admit(consumer);
      }
      this.wake(consumer);
    }
    if (spooled !== null) this.#spool.append({ message, ownNumber, from }, spooled);
  }

  #findSubscribers({ destination }: Message): ReadonlySet<TopicSubscription> {
    return (isAdvisoryTopic(destination) ? this.#advisoryIndex : this.#index).find(destination);
  }

  /** Repeats the decision of `publish` for one subscription. */
  #isFor(consumer: TopicSubscription, { message, ownNumber, from }: SpoolRecord): boolean {
    if (ownNumber <= consumer.after || !this.#findSubscribers(message).has(consumer)) return false;
    return consumer.accepts(message, from, ++this.#round);
  }

  /** Schedules a consumer whose window may have room for waiting messages. */
  wake(consumer: TopicSubscription): void {
    if (consumer.isAwake) return;
    consumer.isAwake = true;
    this.#awake.push(consumer);
    this.#context.turns.add(this);
  }

  get hasWork(): boolean {
    return this.#awake.length > 0 || this.needsTurn || this.#spool.hasReaders;
  }

  /** See `Broker.nextTimerMs`. */
  get nextInMs(): number {
    return this.#spool.nextInMs;
  }

  /** Fills the windows of all scheduled consumers until the turn's share is spent. */
  flush(effects: BrokerEffect[]): void {
    const { options, turnBudget: share } = this.#context;
    const behind: TopicSubscription[] = [];
    const isContinued = this.needsTurn;
    this.needsTurn = false;
    if (this.#spool.hasReaders) this.#disconnectSpooled(effects);
    const consumers = this.#awake;
    this.#awake = [];
    for (const [i, consumer] of consumers.entries()) {
      if (share.isSpent) {
        this.#awake = [...consumers.slice(i), ...this.#awake];
        break;
      }
      consumer.isAwake = false;
      if (consumer.isGone) continue;
      this.#dispatch(consumer, effects);
      if (consumer.backlogMessages > 0 && consumer.cursor === null) behind.push(consumer);
    }
    const slow = behind.filter((one) => this.#limitBacklog(one, options.topicBacklogBytesMax, effects));
    for (const consumer of slow) this.#disconnect(consumer, null, effects);
    if (!isContinued && !this.#spool.hasReaders) return;
    this.#spool.flush();
    this.needsTurn ||= this.#spool.isEvicting;
  }

  #dispatch(consumer: TopicSubscription, effects: BrokerEffect[]): void {
    const { options, turnBudget } = this.#context;
    const before = effects.length;
    const isSpooled = consumer.cursor !== null;
    if (isSpooled) this.#spool.refill(consumer);
    const isInterrupted = consumer.dispatch(effects, options.wallMs);
    turnBudget.spend(effects.length - before);
    if (!isSpooled && !isInterrupted) return;
    this.#spool.refill(consumer);
    if (!consumer.hasWork) return;
    this.wake(consumer);
    this.needsTurn = true;
  }

  /** See `TopicSubscription.holdUp`. Without a spool, the window must take what exceeds the backlog's limit. */
  holdUp(consumer: TopicSubscription, isHeldUp: boolean): void {
    consumer.holdUp(isHeldUp && consumer.pulls === null && this.#spool.isOpenTo(consumer));
    if (consumer.hasWork) this.wake(consumer);
  }

  /** See `TopicSpool.evict`. */
  evict(): void {
    this.#spool.evict();
    if (!this.#spool.isEvicting) return;
    this.needsTurn = true;
    this.#context.turns.add(this);
  }

  #disconnectSpooled(effects: BrokerEffect[]): void {
    for (const [consumer, detail] of this.#spool.check()) {
      effects.push(slowSubscriberOf(consumer, 'disconnect', consumer.waitingBytes));
      this.#disconnect(consumer, detail, effects);
    }
  }

  #disconnect(consumer: TopicSubscription, detail: string | null, effects: BrokerEffect[]): void {
    this.#isClosingSlow = true;
    this.#closeSlow(consumer, detail, effects);
    this.#isClosingSlow = false;
  }

  wakeAll(): void {
    for (const consumers of this.#topics.values()) for (const one of consumers) if (one.hasWork) this.wake(one);
  }

  /**
   * Estimates the memory of each subscription. The subscribers of a topic share their messages, so together they take
   * as much as the largest holder. That amount is divided in proportion: if two subscribers hold 6 and 2 MB, they count
   * 4.5 and 1.5 MB.
   */
  holdings(): readonly TopicHolding[] {
    const all: TopicHolding[] = [];
    for (const [name, consumers] of this.#topics) {
      const first = all.length;
      let [sum, most] = [0, 0];
      for (const consumer of consumers) {
        const { heldMessages, cursor } = consumer;
        if ((heldMessages === 0 && cursor === null) || splitComposite(consumer.destination)[0] !== name) continue;
        const unwrittenBytes = Math.min(cursor?.bytes ?? 0, this.#spool.unwrittenBytes);
        const messageBytes = consumer.heldBytes - consumer.evictedBytes + unwrittenBytes;
        const places = heldMessages + (cursor === null ? 0 : cursor.evicted.size + cursor.blocks.size);
        all.push({ consumer, messageBytes, bytes: places * placeBytes });
        sum += messageBytes;
        most = Math.max(most, messageBytes);
      }
      for (const one of sum === 0 ? [] : all.slice(first)) {
        one.messageBytes *= most / sum;
        one.bytes += one.messageBytes;
      }
    }
    return all;
  }

  /** See `compactMessages`. */
  compact(): Steps {
    return compactMessages(this.#consumersOf(null));
  }

  /**
   * See `Edge.relieveTopics`. A policy can drop only waiting messages, not unacknowledged ones, so a subscriber is
   * disconnected if dropping frees too little.
   */
  relieve(scope: ReliefScope, keptBytes: number, effects: BrokerEffect[]): void {
    const nowMs = this.#context.options.monotonicMs();
    const isChosen = ({ consumer }: TopicHolding): boolean => {
      if (scope === 'all') return true;
      if (this.#spool.isOpenTo(consumer)) return false;
      return consumer.measureStall(nowMs) >= stallMs || (scope === 'lagging' && !consumer.hasWork);
    };
    const chosen = this.holdings().filter(isChosen);
    const total = chosen.reduce((sum, { bytes }) => sum + bytes, 0);
    let left = total > keptBytes ? relievedShare * total : 0;
    for (const { consumer, bytes } of chosen.sort((one, other) => other.bytes - one.bytes)) {
      if (left <= 0) return;
      left -= bytes;
      if (consumer.isGone) continue;
      const before = consumer.heldBytes;
      const isSlow = this.#limitBacklog(consumer, consumer.countedBytes / 2, effects);
      if (isSlow || consumer.heldBytes > 0.9 * before) this.#disconnect(consumer, null, effects);
    }
  }

  /** Applies the policy for slow subscribers, and reports them. True: the consumer has to be disconnected. */
  #limitBacklog(consumer: TopicSubscription, bytesMax: number, effects: BrokerEffect[]): boolean {
    const { policyOf } = this.#context.options;
    const { pendingMessagesMax: messagesMax, waitingBytes } = consumer;
    if (consumer.countedBytes <= bytesMax && consumer.backlogMessages <= messagesMax) return false;
    const { destination, droppedMessages: before } = consumer;
    // A subscriber that has set `pendingMessagesMax` wants the newest messages, whatever the policy says.
    const whenSlow = messagesMax === Infinity ? policyOf(destination).slowSubscriber : 'drop-oldest';
    if (whenSlow !== 'disconnect') consumer.drop(whenSlow === 'drop-oldest' ? 'oldest' : 'newest', bytesMax);
    const { droppedMessages } = consumer;
    // Reports the first drop, and then each doubling of the number of dropped messages.
    if (before === 0 || Math.log2(before) < Math.floor(Math.log2(droppedMessages)))
      effects.push(slowSubscriberOf(consumer, whenSlow, waitingBytes));
    return whenSlow === 'disconnect';
  }

  /** Returns the subscriptions to other topics than advisories. */
  subscribers(): readonly TopicSubscription[] {
    return [...this.#topics].flatMap(([topic, consumers]) => (isAdvisoryTopic(topic) ? [] : [...consumers]));
  }

  /** Like `subscribers`, for those that can get a message of that topic or pattern. */
  subscribersOf(topic: string): readonly TopicSubscription[] {
    if (isAdvisoryTopic(topic)) return [];
    const pattern = hasWildcard(topic) ? DestinationPattern.parse(topic) : undefined;
    if (pattern === undefined) return [...this.#index.find(topic)];
    const matches = (name: string): boolean => (hasWildcard(name) ? pattern.overlaps(name) : pattern.covers(name));
    return [...this.#topics].flatMap(([name, consumers]) =>
      matches(name) && !isAdvisoryTopic(name) ? [...consumers] : [],
    );
  }

  /** Ends all subscriptions. */
  clear(): void {
    for (const consumers of this.#topics.values()) {
      for (const consumer of consumers) {
        consumer.end(false);
        this.#spool.remove(consumer);
      }
    }
    this.#topics.clear();
    this.#index.clear();
    this.#advisoryIndex.clear();
    this.#filters.clear();
  }

  /** Describes the subscriptions that receive the topic's messages; for a pattern, those to exactly that pattern. */
  *describe(topic: string | null): Generator<SubscriptionDetails, void> {
    for (const consumer of this.#consumersOf(topic)) yield detailsOf(consumer);
  }

  /** See `Edge.eachBusySubscriber`. */
  *describeBusy(): Generator<SubscriberDetails | number, void> {
    for (const consumer of this.#consumersOf(null)) {
      const isBusy = consumer.unsettled > 0 || consumer.hasWaiting;
      yield isBusy ? { ...detailsOf(consumer), progress: consumer.progress } : 2;
    }
  }

  *#consumersOf(topic: string | null): Iterable<TopicSubscription> {
    if (topic !== null) return yield* hasWildcard(topic) ? (this.#topics.get(topic) ?? []) : this.#index.find(topic);
    for (const [name, consumers] of this.#topics)
      for (const consumer of consumers) if (splitComposite(consumer.destination)[0] === name) yield consumer;
  }

  statuses(): readonly TopicStatus[] {
    return [...this.#topics].map(([name, consumers]) => {
      let waitingMessages = 0;
      let waitingBytes = 0;
      let droppedMessages = 0;
      for (const consumer of consumers) {
        droppedMessages += consumer.droppedMessages;
        waitingMessages += consumer.waitingMessages;
        waitingBytes += consumer.waitingBytes;
      }
      return { name, consumers: consumers.size, waitingMessages, waitingBytes, droppedMessages };
    });
  }
}

function slowSubscriberOf(
  { session, subscription, destination, droppedMessages }: TopicSubscription,
  whenSlow: SlowSubscriber['whenSlow'],
  waitingBytes: number,
): SlowSubscriber {
  return { type: 'slowSubscriber', session, subscription, destination, whenSlow, waitingBytes, droppedMessages };
}

function detailsOf(consumer: TopicSubscription): SubscriptionDetails {
  const { session, destination, subscription, unsettled, waitingMessages, waitingBytes, droppedMessages } = consumer;
  const waiting = { waitingMessages, waitingBytes, droppedMessages };
  return { session, destination, subscription, consumer: null, unsettled, ...waiting };
}
