import type { MessageAmount } from '../../model/destinations/queue-amounts.ts';
import { streamShare } from '../limits/quotas.ts';
import { nameExceeded, sizeLimitOf } from '../limits/size-limit.ts';
import type { LimitExcess, SizeLimit } from '../limits/size-limit.ts';
import type { MasterContext } from '../master-context.ts';

export interface MoveOptions {
  /** Move all messages, also those for which the limit of their target has no room. */
  readonly ignoresLimits?: boolean;
  /** The targets that an earlier part of the same request has found full. */
  readonly full?: ReadonlyMap<string, MoveExcess>;
}

export interface MoveExcess extends LimitExcess {
  /** False: each of the messages is larger than the whole limit, so the target may have room for others. */
  readonly isFull: boolean;
}

/**
 * Collects the messages of one move for one queue, as far as they fit into its limit. Once a message has found the queue
 * full, the later ones stay too, so that none overtakes it. Only a message that can never fit is passed over.
 */
export class MoveTarget {
  readonly positions: number[] = [];
  readonly added: MessageAmount = { messages: 0, bytes: 0 };
  /** The messages that did not fit. With `ignoresLimits`, they are among the `positions` all the same. */
  excess: MoveExcess | null = null;
  readonly #queue: string;
  readonly #limit: SizeLimit;
  readonly #ignoresLimits: boolean;
  /** What the queue has, and what is on its way there. */
  readonly #taken: MessageAmount = { messages: 0, bytes: 0 };
  /** The limit that the queue has reached. */
  #reached: string | null;

  constructor({ state, options, dispatcher, limits }: MasterContext, queue: string, move: MoveOptions) {
    this.#queue = queue;
    this.#limit = sizeLimitOf(state, options, queue);
    this.#ignoresLimits = move.ignoresLimits === true;
    const { queues, passing } = limits.reservations;
    const arriving = [
      queues.get(queue),
      passing.get(queue),
      state.branches.amountFor(queue),
      state.copies.amountFor(queue),
    ];
    for (const amount of [dispatcher.countForLimits(queue, this.#limit), ...arriving]) {
      this.#taken.messages += amount?.messages ?? 0;
      this.#taken.bytes += amount?.bytes ?? 0;
    }
    const earlier = move.full?.get(queue);
    const lacksShare = this.#limit.isOfStream && limits.areStreamsFull;
    this.#reached = lacksShare ? `streams may take ${streamShare * 100}% of the broker` : null;
    if (earlier?.isFull === true) this.#reached = earlier.limit;
  }

  /** Returns whether a message of that size may move, and otherwise counts it as staying. */
  admits(size: number): boolean {
    const { messages, bytes } = this.#taken;
    const tooLarge = nameExceeded(this.#limit, 0, size);
    if (tooLarge === null)
      this.#reached ??= nameExceeded(this.#limit, messages + this.added.messages + 1, bytes + this.added.bytes + size);
    const limit = this.#reached ?? tooLarge;
    if (limit === null) return true;
    const count = (this.excess?.messages ?? 0) + 1;
    const isFull = this.#reached !== null;
    this.excess = { queue: this.#queue, messages: count, limit, effect: this.#limit.effect, isFull };
    return this.#ignoresLimits;
  }

  add(position: number, size: number): void {
    this.positions.push(position);
    this.added.messages++;
    this.added.bytes += size;
  }
}
