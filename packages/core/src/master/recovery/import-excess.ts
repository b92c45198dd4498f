// What the limits of queues take from an import. An import is not held back by them, because a restore must be complete.
import { addAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { noHolder } from '../dispatch/message-holder.ts';
import { nameExceeded } from '../limits/size-limit.ts';
import type { LimitEffect, LimitExcess, SizeLimit } from '../limits/size-limit.ts';

/** `left-out`: the import has left the messages out, because they would displace newer ones. */
export interface ImportExcess extends Omit<LimitExcess, 'effect'> {
  readonly effect: LimitEffect | 'left-out';
}

export interface ImportedSize {
  readonly queue: string;
  readonly size: number;
  readonly isOmitted: boolean;
}

/**
 * Counts the messages that each queue leaves out, and the oldest ones that are over its limit once it has the others.
 * `imported` lists the messages of the import in their order, before they enter their queues.
 */
export function findImportExcess(
  state: ReplicatedState,
  limitOf: (queue: string) => SizeLimit,
  imported: () => Iterable<ImportedSize>,
): readonly ImportExcess[] {
  const added: QueueAmounts = new Map();
  const omitted: QueueAmounts = new Map();
  for (const { queue, size, isOmitted } of imported()) addAmount(isOmitted ? omitted : added, queue, 1, size);
  const result: ImportExcess[] = [...omitted].map(([queue, { messages }]) => {
    const limit = limitOf(queue);
    const names = new Set([nameExceeded(limit, Infinity, 0), nameExceeded(limit, 0, Infinity)]);
    return { queue, messages, limit: [...names].filter((name) => name !== null).join(', '), effect: 'left-out' };
  });
  const overflows = new Map<string, Overflow>();
  for (const [name, { messages, bytes }] of added) {
    const queue = state.queues.get(name);
    const overflow = new Overflow(limitOf(name), messages + (queue?.list.length ?? 0), bytes + (queue?.bytes ?? 0));
    for (let from = 0; overflow.isOver && queue?.list.findFrom(from) === true; from = queue.list.position + 1)
      overflow.pass(queue.list.size, queue.list.holder !== noHolder);
    if (overflow.isOver || overflow.count > 0) overflows.set(name, overflow);
  }
  if (overflows.size > 0)
    for (const { queue, size, isOmitted } of imported()) if (!isOmitted) overflows.get(queue)?.pass(size, false);
  for (const [queue, { count, exceeded, limit }] of overflows)
    if (count > 0) result.push({ queue, messages: count, limit: exceeded, effect: limit.effect });
  return result;
}

/** Passes the messages of a queue from the oldest on, until the rest is within its limit. */
class Overflow {
  readonly limit: SizeLimit;
  /** The name of the limit that the whole queue exceeds. */
  readonly exceeded: string;
  /** The number of passed messages that are too many. */
  count = 0;
  #messages: number;
  #bytes: number;

  constructor(limit: SizeLimit, messages: number, bytes: number) {
    this.limit = limit;
    this.exceeded = nameExceeded(limit, messages, bytes) ?? '';
    this.#messages = messages;
    this.#bytes = bytes;
  }

  /** A stream keeps its newest message, even if that alone exceeds the limit. */
  get isOver(): boolean {
    const isOver = this.#messages > this.limit.messages || this.#bytes > this.limit.bytes;
    return isOver && !(this.limit.isOfStream && this.#messages === 1);
  }

  /** `isHeld`: a consumer has the message, so no limit removes it. */
  pass(size: number, isHeld: boolean): void {
    if (!this.isOver || (isHeld && this.limit.countUnacknowledged)) return;
    this.#messages--;
    this.#bytes -= size;
    if (!isHeld) this.count++;
  }
}
