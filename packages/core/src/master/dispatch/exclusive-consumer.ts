import { assert } from '@lockstep/kernel';
import type { Consumer } from './consumer.ts';

/**
 * Selects the consumer that receives all of a queue's messages while any consumer has asked to be exclusive.
 *
 * The consumers that ask are the *candidates*, and all but the chosen one are *on standby*. Invariant: a newly chosen
 * consumer gets nothing while another candidate's client holds messages. For example, B joins with a higher priority
 * than A. A gets no more messages, and B begins when A has settled its last one.
 */
export class ExclusiveConsumer {
  readonly #consumers: ReadonlySet<Consumer>;
  /** The number of consumers that ask to be exclusive. */
  #candidates = 0;
  #exclusive: Consumer | null = null;
  /** The previous exclusive consumer still holds messages. */
  #awaitsPrevious = false;

  /** `consumers`: all consumers of the queue; the caller keeps the set current. */
  constructor(consumers: ReadonlySet<Consumer>) {
    this.#consumers = consumers;
  }

  /** True if at least one consumer of the queue asks to be exclusive. */
  get hasCandidates(): boolean {
    return this.#candidates > 0;
  }

  /** `assign` must choose the exclusive consumer before anything is delivered. */
  get isUnassigned(): boolean {
    return this.#candidates > 0 && (this.#exclusive === null || this.#awaitsPrevious);
  }

  /** The consumer receives nothing, because another consumer is or will be exclusive. */
  excludes(consumer: Consumer): boolean {
    if (this.#candidates === 0 || consumer === this.#exclusive) return false;
    // A stalled consumer is chosen only if all candidates have stalled. The consumers that do not ask to be exclusive
    // then get messages too.
    return this.#exclusive === null || !this.#exclusive.isStalled || consumer.attributes.exclusive;
  }

  /** Like `excludes`, for display: no consumer is on standby before the exclusive one is chosen. */
  isStandby(consumer: Consumer): boolean {
    return this.#exclusive !== null && this.excludes(consumer);
  }

  /** The consumer is on standby, or its place as the exclusive consumer waits for the messages of its predecessor. */
  waitsForOther(consumer: Consumer): boolean {
    return this.isStandby(consumer) || (this.#exclusive !== null && this.#awaitsPrevious);
  }

  /**
   * Adds a consumer of the queue. If it has a higher priority than the exclusive consumer, or the exclusive consumer
   * has stalled, `assign` must choose again.
   */
  add({ attributes: { exclusive, priority } }: Consumer): void {
    if (!exclusive) return;
    this.#candidates++;
    const current = this.#exclusive;
    if (current === null) return;
    if (priority > current.attributes.priority || current.isStalled) this.#exclusive = null;
  }

  /** Causes a new choice if the consumer is the exclusive one. */
  vacate(consumer: Consumer): void {
    if (this.#exclusive === consumer) this.#exclusive = null;
  }

  /** Removes a consumer of the queue. */
  remove(consumer: Consumer): void {
    if (!consumer.attributes.exclusive) return;
    this.#candidates--;
    this.vacate(consumer);
  }

  /** For `checkDispatch`. */
  checkCandidates(): void {
    const candidates = [...this.#consumers].filter(({ attributes }) => attributes.exclusive);
    assert(candidates.length === this.#candidates, 'the exclusive consumers are miscounted');
    assert(
      this.#exclusive === null || candidates.includes(this.#exclusive),
      'the exclusive consumer is not a candidate',
    );
  }

  /**
   * Chooses the candidate with the highest priority. Among equals, a consumer with unacknowledged messages wins,
   * because after a fail-over that is the consumer that was exclusive under the previous master. Stalled consumers come
   * last, and take turns. False: a formerly exclusive client still holds messages, which must not be overtaken, so the
   * choice must be repeated later.
   */
  assign(): boolean {
    let first: Consumer | null = null;
    for (const consumer of this.#consumers) {
      if (consumer.attributes.exclusive && (first === null || takesPrecedence(consumer, first))) first = consumer;
    }
    this.#exclusive = first;
    this.#awaitsPrevious = [...this.#consumers].some(
      (other) => other !== first && other.attributes.exclusive && other.isClient && other.window.messages > 0,
    );
    return !this.#awaitsPrevious;
  }
}

/** Compares two exclusive consumers, of which `later` subscribed later. */
function takesPrecedence(later: Consumer, earlier: Consumer): boolean {
  // `stalledAt` is 0 for a consumer that has not stalled, and otherwise rises with the time of the stall.
  if (later.isStalled || earlier.isStalled) return later.stalledAt < earlier.stalledAt;
  const difference = later.attributes.priority - earlier.attributes.priority;
  return difference > 0 || (difference === 0 && earlier.window.messages === 0 && later.window.messages > 0);
}
