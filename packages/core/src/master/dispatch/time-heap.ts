import { Heap } from '../../model/heap.ts';

const lowerPositionFirst = { isBefore: (one: number, other: number): boolean => one < other };

/** Positions with times: ordered by time, then by position. */
export class TimeHeap extends Heap<number> {
  constructor() {
    super(lowerPositionFirst);
  }

  get earliestMs(): number {
    return this.firstKey;
  }
}
