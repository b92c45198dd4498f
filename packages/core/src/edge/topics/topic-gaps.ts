import type { Message } from '../../model/effects.ts';
import type { MessageOrEvicted } from './evicted-message.ts';

/**
 * Finds the messages that follow a gap in one topic subscription. Such a message has `gap:true` in each of its
 * deliveries. If it is never delivered, the next message takes over the mark.
 */
export class TopicGaps {
  /** The messages that follow a gap, while they wait or are unsettled. */
  readonly #marked = new Set<MessageOrEvicted>();
  /** There is a gap before the backlog's first message. */
  #isAtFront = false;
  /** There is a gap behind the backlog's last message. */
  #isAtEnd = false;
  /** See `expectFrom`; Infinity: no gap is expected. */
  #expectedFromMs = Infinity;
  #expectedAgainMs = Infinity;

  /** The backlog has lost its oldest or its newest message. */
  noteDropped(message: Message, which: 'oldest' | 'newest'): void {
    this.#marked.delete(message);
    if (which === 'oldest') this.#isAtFront = true;
    else this.#isAtEnd = true;
  }

  /**
   * There is a gap before the first message that arrives with that timestamp or a later one. Of the calls that wait for
   * such a message, the earliest and the latest timestamp count.
   */
  expectFrom(timestampMs: number): void {
    const times = [this.#expectedFromMs, this.#expectedAgainMs, timestampMs].filter((ms) => ms !== Infinity);
    this.#expectedFromMs = Math.min(...times);
    if (times.length > 1) this.#expectedAgainMs = Math.max(...times);
  }

  /** The message has joined the backlog. */
  noteArrival(message: Message): void {
    if (this.#isAtEnd) this.#marked.add(message);
    this.#isAtEnd = false;
    while (message.timestampMs >= this.#expectedFromMs) {
      this.#marked.add(message);
      this.#expectedFromMs = this.#expectedAgainMs;
      this.#expectedAgainMs = Infinity;
    }
  }

  /** The message has left without a delivery and without causing a gap, for example because it has expired. */
  passOn(message: Message): void {
    if (this.#marked.delete(message)) this.#isAtFront = true;
  }

  /** Whether the message, which is now delivered, follows a gap. `isFirst`: it was the first of the backlog. */
  follows(message: Message, isFirst: boolean): boolean {
    if (isFirst && this.#isAtFront) {
      this.#marked.add(message);
      this.#isAtFront = false;
    }
    return this.#marked.has(message);
  }

  /** The message has been evicted, or has returned to memory. */
  replace(before: MessageOrEvicted, after: MessageOrEvicted): void {
    if (this.#marked.delete(before)) this.#marked.add(after);
  }

  /** The message is settled for good. */
  forget(message: MessageOrEvicted): void {
    this.#marked.delete(message);
  }
}
