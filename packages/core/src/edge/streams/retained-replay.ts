import { retainedQueueName } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import { splitComposite } from '../../model/destinations/composite.ts';
import type { Message, StoredDelivery } from '../../model/effects.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { CopiedMessage, CopyOutcome, CopySource } from '../queues/local-copy-subscription.ts';
import { StreamCursor } from './stream-cursor.ts';

/**
 * Replays the retained messages of topics to a subscriber that asked for them (`retroactive`), in the order of the log.
 * New messages, which arrive after the SUBSCRIBE, wait in memory until the replay has ended. If too many wait, the
 * replay is *extended*: the waiting messages that are also retained leave memory, and the replay reads them from the
 * stream. A message that is both retained and new is delivered once.
 */
export class RetainedReplay implements CopySource {
  readonly #context: EdgeContext;
  readonly cursor: StreamCursor;
  #seeking: Steps | null = null;
  /**
   * The last position to replay. 0: the replay has not begun. Infinity: it is extended, and ends when it has caught up.
   */
  #through = 0;
  /** The positions of new messages that wait at the subscription. The replay leaves them out. */
  readonly #waiting = new Set<number>();
  #position = 0;
  #isExtended = false;
  #hasEnded = false;

  constructor(context: EdgeContext, topics: string) {
    this.#context = context;
    this.cursor = new StreamCursor(context, splitComposite(topics), null);
  }

  next(): CopiedMessage | number | 'wait' | null {
    const { applied } = this.#context.state;
    if (this.#through === 0) {
      this.#through = this.#isExtended ? Infinity : applied;
      this.#seeking = this.cursor.seek('first', false);
    }
    const step = this.#seeking?.next();
    if (step?.done === false) return step.value;
    this.#seeking = null;
    const message = this.cursor.next();
    if (typeof message === 'number' || !this.cursor.isReady) return message;
    if (message === 'wait' || message.position > this.#through) {
      this.#through = Math.min(this.#through, applied);
      this.#hasEnded = true;
      this.#waiting.clear();
      return null;
    }
    this.#position = message.position;
    return this.#waiting.has(message.position) || this.#isSurplus(message) ? 1 : message;
  }

  has(message: CopiedMessage): boolean {
    return this.cursor.has(message);
  }

  /**
   * Only an extended replay reports a gap, because its client may then miss a message that was sent after the
   * SUBSCRIBE.
   */
  pass(delivery: StoredDelivery, outcome: CopyOutcome): void {
    this.cursor.pass(delivery, outcome);
    if (!this.#isExtended || delivery.isGap !== true) delivery.isGap = delivery.offset = undefined;
  }

  /** True if a new message of the topic has to be delivered; false: the replay delivers it. */
  admits(message: Message): boolean {
    if (message.position <= this.#through && this.#isRetained(message)) return false;
    if (!this.#hasEnded && message.position !== 0) this.#waiting.add(message.position);
    return true;
  }

  /**
   * Extends the replay. Returns a function that the caller applies to each waiting message: true means that the replay
   * delivers the message, so the caller drops it. Returns null if the replay is extended already, or has ended.
   */
  extend(): ((message: Message) => boolean) | null {
    if (this.#isExtended || this.#hasEnded) return null;
    this.#isExtended = true;
    if (this.#through !== 0) this.#through = Infinity;
    return (one) => one.position > this.#position && this.#isRetained(one) && this.#waiting.delete(one.position);
  }

  #isRetained({ position, destination }: Message): boolean {
    const { applied, messages } = this.#context.state;
    const since = messages.streams.records.get(retainedQueueName(destination))?.since ?? Infinity;
    return position > since && position <= applied;
  }

  /**
   * Whether the message is older than the `retained` newest ones of its policy. A stream can briefly hold more than
   * that number, because the master removes the oldest messages only after their successors have their receipts.
   */
  #isSurplus({ destination, position }: CopiedMessage): boolean {
    const { state, options } = this.#context;
    const { list } = state.queues.get(destination)!;
    const kept = options.policyOf(destination).retain || Infinity;
    if (this.#isExtended || list.length <= kept) return false;
    return list.countFrom(position + 1) - list.countFrom(this.#through + 1) >= kept;
  }
}
