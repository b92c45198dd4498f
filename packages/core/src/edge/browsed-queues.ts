import type { Steps } from '@lockstep/kernel';
import { priorityMax } from '../model/attributes.ts';
import type { MessageReference } from '../model/effects.ts';
import type { CopiedMessage, CopySource } from './local-copy-subscription.ts';
import type { QueueLookup } from './queue-subscriptions.ts';

/**
 * Browses several queues, one after the other, each in delivery order. Messages that arrive after the start are left
 * out, and so are expired messages and those whose delivery time has not come.
 */
export class BrowsedQueues implements CopySource {
  readonly #state: () => QueueLookup;
  readonly #now: () => number;
  readonly #isAllowed: (queue: string) => boolean;
  /** The messages, and between them the costs of steps that found none. */
  readonly #messages: Generator<CopiedMessage | number, void>;

  /** `namesOf` finds the queues to browse; it is called once, at the start. */
  constructor(
    state: () => QueueLookup,
    now: () => number,
    namesOf: (queues: QueueLookup) => Steps<Iterable<string>>,
    isAllowed: (queue: string) => boolean = () => true,
  ) {
    this.#state = state;
    this.#now = now;
    this.#isAllowed = isAllowed;
    this.#messages = this.#browse(namesOf);
  }

  next(): CopiedMessage | number | null {
    const step = this.#messages.next();
    return step.done === true ? null : step.value;
  }

  has({ destination, position }: MessageReference): boolean {
    return this.#state().queues.get(destination)?.list.find(position) === true;
  }

  *#browse(namesOf: (queues: QueueLookup) => Steps<Iterable<string>>): Generator<CopiedMessage | number, void> {
    const lastPosition = this.#state().applied;
    for (const name of yield* namesOf(this.#state())) {
      yield priorityMax;
      if (!this.#isAllowed(name)) continue;
      for (let priority = priorityMax; priority >= 0; priority--) yield* this.#messagesOf(name, priority, lastPosition);
    }
  }

  *#messagesOf(destination: string, priority: number, lastPosition: number): Generator<CopiedMessage | number, void> {
    for (let from = 0; ;) {
      const queue = this.#state().queues.get(destination);
      if (queue?.list.findFromOf(priority, from) !== true || queue.list.position > lastPosition) return;
      const { position, size, count, deadLetter, expiresAtMs, notBeforeMs } = queue.list;
      from = position + 1;
      const now = this.#now();
      const isLeftOut = notBeforeMs > now || (expiresAtMs !== 0 && expiresAtMs <= now);
      const delivery = { position, destination, deadLetter, size, priority, expiresAtMs };
      yield isLeftOut ? 2 : { ...delivery, redelivered: queue.foundWasDelivered, deliveryCount: count + 1 };
    }
  }
}
