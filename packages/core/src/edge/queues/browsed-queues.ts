import type { Steps } from '@lockstep/kernel';

import type { MessageReference } from '../../model/effects.ts';
import { priorityMax } from '../../model/attributes.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { CopiedMessage, CopySource } from './local-copy-subscription.ts';

/**
 * Browses several queues, one after the other, each in delivery order. Messages that arrive after the start are left
 * out, and so are expired messages and those whose delivery time has not come.
 */
export class BrowsedQueues implements CopySource {
  readonly #context: EdgeContext;
  readonly #isAllowed: (queue: string) => boolean;
  /** The messages, and between them the costs of steps that found none. */
  readonly #messages: Generator<CopiedMessage | number, void>;

  /** `namesOf` finds the queues to browse; it is called once, at the start. */
  constructor(
    context: EdgeContext,
    namesOf: (state: ReplicatedState) => Steps<Iterable<string>>,
    isAllowed: (queue: string) => boolean = () => true,
  ) {
    this.#context = context;
    this.#isAllowed = isAllowed;
    this.#messages = this.#browse(namesOf);
  }

  next(): CopiedMessage | number | null {
    const step = this.#messages.next();
    return step.done === true ? null : step.value;
  }

  has({ destination, position }: MessageReference): boolean {
    return this.#context.state.queues.get(destination)?.list.find(position) === true;
  }

  *#browse(namesOf: (state: ReplicatedState) => Steps<Iterable<string>>): Generator<CopiedMessage | number, void> {
    const lastPosition = this.#context.state.applied;
    for (const name of yield* namesOf(this.#context.state)) {
      yield priorityMax;
      if (!this.#isAllowed(name)) continue;
      for (let priority = priorityMax; priority >= 0; priority--) yield* this.#messagesOf(name, priority, lastPosition);
    }
  }

  *#messagesOf(destination: string, priority: number, lastPosition: number): Generator<CopiedMessage | number, void> {
    for (let from = 0; ;) {
      const queue = this.#context.state.queues.get(destination);
      if (queue?.list.findFromOf(priority, from) !== true || queue.list.position > lastPosition) return;
      const { position, size, count, deadLetter, expiresAtMs, notBeforeMs } = queue.list;
      from = position + 1;
      const now = this.#context.options.wallMs();
      const { key } = queue.list.found;
      const isLeftOut = key?.isSuperseded === true || notBeforeMs > now || (expiresAtMs !== 0 && expiresAtMs <= now);
      const delivery = { position, destination, deadLetter, key, size, priority, expiresAtMs };
      yield isLeftOut ? 2 : { ...delivery, redelivered: queue.foundWasDelivered, deliveryCount: count + 1 };
    }
  }
}
