import { heapShareBytes } from '../../state/limits/costs.ts';

/** Groups remembered for one queue. */
export const groupsMax = 16_384;
/** The share of the heap for the groups of all queues. */
export const groupsHeapShare = 0.02;
/** Approximate memory for one group. */
const groupBytes = 440;
/** Queues examined in one search for a queue with more than its share. */
const triesMax = 32;

/** The groups of one queue. */
interface GroupHolder {
  readonly size: number;
  /**
   * Forgets a group without messages in flight, if a short search finds one. That group's next message may go to any
   * consumer.
   */
  evict(): void;
}

/** Bounds the message groups that a master remembers, for each queue and for all together. */
export class GroupRoom {
  readonly #max: number;
  readonly #holders = new Set<GroupHolder>();
  #size = 0;

  /** See `BrokerOptions.heapBytesMax`. */
  constructor(heapBytesMax: number) {
    this.#max = heapShareBytes(groupsHeapShare, heapBytesMax) / groupBytes;
  }

  /** Call it before the holder adds a group. */
  take(holder: GroupHolder): void {
    // An eviction can fail to find a group without messages in flight, and the number of groups then exceeds the limit.
    // Two evictions for each new group bring the number down again.
    for (let round = 0; round < 2; round++) {
      if (holder.size >= groupsMax) holder.evict();
      else if (this.#size >= this.#max) this.#findLarge()?.evict();
    }
    this.#size++;
    this.#holders.add(holder);
  }

  /** Call it after the holder has forgotten a group. */
  release(holder: GroupHolder): void {
    this.#size--;
    if (holder.size === 0) this.#holders.delete(holder);
  }

  /**
   * Chooses the queue that must evict a group. The queues take turns, and a queue with fewer than half the mean number
   * of groups is passed over.
   */
  #findLarge(): GroupHolder | undefined {
    let tries = 0;
    for (const holder of this.#holders) {
      this.#holders.delete(holder);
      this.#holders.add(holder);
      if (2 * holder.size * this.#holders.size >= this.#size || ++tries === triesMax) return holder;
    }
    return undefined;
  }
}
