import { assert } from '@lockstep/kernel';
import type { Consumer } from './consumer.ts';

/** The ready consumers of one priority, linked through `Consumer.previous` and `next`. */
class PriorityLevel {
  readonly priority: number;
  #first: Consumer | null = null;
  #last: Consumer | null = null;
  /** The next consumer to ask in this round; null: all were asked. */
  #next: Consumer | null = null;

  constructor(priority: number) {
    this.priority = priority;
  }

  get isEmpty(): boolean {
    return this.#first === null;
  }

  restart(): void {
    this.#next = this.#first;
  }

  next(mayReceive: (consumer: Consumer) => boolean): Consumer | undefined {
    for (let consumer = this.#next; consumer !== null; consumer = this.#next) {
      if (mayReceive(consumer)) return consumer;
      this.leave(consumer);
    }
    return undefined;
  }

  skip({ next }: Consumer): void {
    this.#next = next;
  }

  join(consumer: Consumer): void {
    assert(consumer.previous === null && consumer.next === null, 'a consumer joins two lists');
    consumer.isListedReady = true;
    consumer.previous = this.#last;
    if (this.#last === null) this.#first = consumer;
    else this.#last.next = consumer;
    this.#last = consumer;
    this.#next ??= consumer;
  }

  leave(consumer: Consumer): void {
    assert(consumer.isListedReady, 'a consumer leaves a list that it is not in');
    const { previous, next } = consumer;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    if (this.#next === consumer) this.#next = next;
    consumer.isListedReady = false;
    consumer.previous = null;
    consumer.next = null;
  }
}

/**
 * The consumers of a queue that may have capacity, in round-robin order; higher priorities come first. A consumer whose
 * selector matches none of the available messages keeps its place in the order.
 */
export class ReadyConsumers {
  readonly #defaultLevel = new PriorityLevel(0);
  /**
   * Sorted by descending priority, 0 included; null: all consumers have priority 0 so far. Empty levels stay: a queue
   * has few.
   */
  #levels: PriorityLevel[] | null = null;

  /**
   * True if no consumer is listed. A listed consumer may have lost its capacity since, so false does not promise a
   * receiver.
   */
  get isEmpty(): boolean {
    return this.#levels === null ? this.#defaultLevel.isEmpty : this.#levels.every((level) => level.isEmpty);
  }

  /** Appends the consumer to its priority level. Does nothing if it is listed already. */
  add(consumer: Consumer): void {
    if (!consumer.isListedReady) this.#levelOf(consumer).join(consumer);
  }

  /** Starts a new round from the first consumer. */
  restart(): void {
    if (this.#levels === null) this.#defaultLevel.restart();
    else for (const level of this.#levels) level.restart();
  }

  /**
   * Returns the next consumer of this round that may receive a message, and removes the consumers on the way that may
   * not.
   */
  next(mayReceive: (consumer: Consumer) => boolean): Consumer | undefined {
    if (this.#levels === null) return this.#defaultLevel.next(mayReceive);
    for (const level of this.#levels) {
      const consumer = level.next(mayReceive);
      if (consumer !== undefined) return consumer;
    }
    return undefined;
  }

  /**
   * Skips `consumer`, the last result of `next`, until `restart`, because that consumer selects none of the available
   * messages.
   */
  skip(consumer: Consumer): void {
    this.#levelOf(consumer).skip(consumer);
  }

  /** `consumer` must be listed. */
  remove(consumer: Consumer): void {
    this.#levelOf(consumer).leave(consumer);
  }

  /** Changes the priority by which the consumer is listed. */
  setPriority(consumer: Consumer, priority: number): void {
    const { isListedReady } = consumer;
    if (isListedReady) this.remove(consumer);
    consumer.currentPriority = priority;
    if (isListedReady) this.add(consumer);
  }

  #levelOf({ currentPriority: priority }: Consumer): PriorityLevel {
    if (priority === 0) return this.#defaultLevel;
    const levels = (this.#levels ??= [this.#defaultLevel]);
    const index = levels.findIndex((level) => level.priority <= priority);
    const existing = levels[index];
    if (existing?.priority === priority) return existing;
    const created = new PriorityLevel(priority);
    levels.splice(index === -1 ? levels.length : index, 0, created);
    return created;
  }
}
