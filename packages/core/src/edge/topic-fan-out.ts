import type { TurnBudget, TurnList } from '@lockstep/kernel';
import type { BrokerEffect, Message } from '../model/effects.ts';
import type { SubscriptionDetails, TopicStatus } from '../model/status.ts';
import { advisoryPrefix, matchesAdvisories } from '../model/advisories.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { DestinationIndex } from '../model/destinations/destination-index.ts';
import { hasWildcard } from '../model/destinations/destination-pattern.ts';
import type { MessageFilter } from '../model/message-filter.ts';
import type { SessionKey, TopicInterest } from '../stream/messages.ts';
import type { EdgeSession } from './edge-session.ts';
import { TopicSubscription } from './topic-subscription.ts';
import type { TopicConsumerOptions } from './topic-subscription.ts';
import { TopicFilters } from './topic-filters.ts';

export interface FanOutTurn {
  readonly turns: TurnList<BrokerEffect[]>;
  readonly budget: TurnBudget;
  readonly now: () => number;
  /** Called with the consumers that still have a backlog after they were served. */
  readonly onBehind: (consumers: readonly TopicSubscription[], effects: BrokerEffect[]) => void;
}

/** Once this many streams are remembered, the oldest closed ones are forgotten. */
const epochsKept = 64;

/** Topic subscriptions of this node's sessions. Each message arrives once and is delivered to all of them. */
export class TopicFanOut {
  /** Consumers by the topic name or pattern to which they have subscribed. */
  readonly #topics = new Map<string, Set<TopicSubscription>>();
  readonly #index = new DestinationIndex<TopicSubscription>();
  readonly #filters: TopicFilters;
  /** Number of published messages. */
  #round = 0;
  #awake: TopicSubscription[] = [];
  readonly #turn: FanOutTurn;
  /** The highest received number, by the epoch of its stream. */
  readonly #lastNumbers = new Map<number, number>();

  constructor(filterOf: (selector: string) => MessageFilter, turn: FanOutTurn) {
    this.#turn = turn;
    this.#filters = new TopicFilters(filterOf);
  }

  /** `after`: the number of this node's last message that the consumer must not receive. */
  subscribe(session: EdgeSession, consumerOptions: TopicConsumerOptions, after: number): TopicSubscription {
    const { destination, attributes } = consumerOptions;
    const consumer = new TopicSubscription(
      session,
      consumerOptions,
      after,
      this.#filters.acquire(attributes?.selector ?? ''),
    );
    for (const part of splitComposite(destination)) {
      const consumers = this.#topics.get(part);
      if (consumers === undefined) this.#topics.set(part, new Set([consumer]));
      else consumers.add(consumer);
      this.#index.add(part, consumer);
    }
    return consumer;
  }

  unsubscribe(consumer: TopicSubscription): void {
    consumer.isGone = true;
    this.#filters.release(consumer.filter);
    for (const part of splitComposite(consumer.destination)) {
      const consumers = this.#topics.get(part);
      consumers?.delete(consumer);
      this.#index.delete(part, consumer);
      if (consumers?.size === 0) this.#topics.delete(part);
    }
  }

  interestIn(topic: string): TopicInterest {
    return { topic, consumers: this.#topics.get(topic)?.size ?? 0 };
  }

  interests(): readonly TopicInterest[] {
    return [...this.#topics.keys()].map((topic) => this.interestIn(topic));
  }

  /**
   * True if the message arrives for the first time. The log and a new master may repeat forwarded messages.
   */
  isNew(epoch: number, number: number, isOpen: (epoch: number) => boolean): boolean {
    const had = this.#lastNumbers.get(epoch);
    if (had !== undefined && number <= had) return false;
    if (had === undefined && this.#lastNumbers.size >= epochsKept) {
      for (const old of this.#lastNumbers.keys())
        if (this.#lastNumbers.size >= epochsKept && !isOpen(old)) this.#lastNumbers.delete(old);
    }
    this.#lastNumbers.set(epoch, number);
    return true;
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
    const isAdvisory = message.destination.startsWith(advisoryPrefix);
    for (const consumer of this.#index.find(message.destination)) {
      if (ownNumber <= consumer.after || (isAdvisory && !splitComposite(consumer.destination).some(matchesAdvisories)))
        continue;
      if (!consumer.accepts(message, from, this.#round)) continue;
      consumer.publish(message);
      this.wake(consumer);
    }
  }

  /** Schedules a consumer whose window may have room for waiting messages. */
  wake(consumer: TopicSubscription): void {
    if (consumer.isAwake) return;
    consumer.isAwake = true;
    this.#awake.push(consumer);
    this.#turn.turns.add(this);
  }

  get hasWork(): boolean {
    return this.#awake.length > 0;
  }

  /**
   * Fills the windows of all scheduled consumers until the turn's share is spent. `now` returns the time for expiry.
   */
  flush(effects: BrokerEffect[]): void {
    const { now, budget: share, onBehind } = this.#turn;
    const behind: TopicSubscription[] = [];
    const consumers = this.#awake;
    this.#awake = [];
    for (const [i, consumer] of consumers.entries()) {
      if (share.isSpent) {
        this.#awake = [...consumers.slice(i), ...this.#awake];
        break;
      }
      consumer.isAwake = false;
      if (consumer.isGone) continue;
      const before = effects.length;
      consumer.dispatch(effects, now);
      share.spend(effects.length - before);
      if (consumer.backlogMessages > 0) behind.push(consumer);
    }
    if (behind.length > 0) onBehind(behind, effects);
  }

  /** Returns the subscriptions to other topics than advisories. */
  subscribers(): readonly TopicSubscription[] {
    const isAdvisory = (topic: string): boolean => topic.startsWith(advisoryPrefix);
    return [...this.#topics].flatMap(([topic, consumers]) => (isAdvisory(topic) ? [] : [...consumers]));
  }

  /** Ends all subscriptions. */
  clear(): void {
    for (const consumers of this.#topics.values()) for (const consumer of consumers) consumer.isGone = true;
    this.#topics.clear();
    this.#index.clear();
    this.#filters.clear();
  }

  /** Describes the subscriptions that receive the topic's messages; for a pattern, those to exactly that pattern. */
  *describe(topic: string | null): Generator<SubscriptionDetails, void> {
    for (const consumer of this.#consumersOf(topic)) {
      const { session, destination, subscription, unsettled, backlogMessages, backlogBytes, droppedMessages } =
        consumer;
      const waiting = { waitingMessages: backlogMessages, waitingBytes: backlogBytes, droppedMessages };
      yield { session, destination, subscription, consumer: null, unsettled, ...waiting };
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
      for (const { backlogMessages, backlogBytes, droppedMessages: dropped } of consumers) {
        droppedMessages += dropped;
        waitingMessages += backlogMessages;
        waitingBytes += backlogBytes;
      }
      return { name, consumers: consumers.size, waitingMessages, waitingBytes, droppedMessages };
    });
  }
}
