import type { Queue } from './queue.ts';

/**
 * The dispatch ranges of all queues (ADR 0058). A master delivers only the first `messages` of a queue, counted from its
 * `rangeStart`, and those before that start. Part of the replicated state.
 */
export class DispatchRange {
  /** 0 until an entry has enabled the ranges. Until then, masters deliver any message. */
  messages = 0;

  get isEnabled(): boolean {
    return this.messages > 0;
  }

  /**
   * No master has delivered a message of the queue at this position or above. Infinity: any message may be delivered.
   */
  endOf({ list, rangeStart }: Queue): number {
    return this.isEnabled ? list.positionAfter(rangeStart, this.messages) : Infinity;
  }

  /**
   * Call it before a message enters the queue with an older position. If the message lies within the range, it could
   * push a delivered one out of the range, so the count starts behind it.
   *
   * For example, a queue has the positions 10,001 to 20,000, so its range ends at 14,097. An operator moves a message
   * with the position 500 into it. Counted from 0, that end would fall to 14,096. Counted from 501, it stays.
   */
  keepBeforeInsertion(queue: Queue, position: number): void {
    const { list } = queue;
    if (!this.isEnabled || list.length < this.messages || position < queue.rangeStart) return;
    if (list.findFrom(position) && position < this.endOf(queue)) queue.rangeStart = position + 1;
  }
}
