import { assert } from './assert.ts';

const usedSlot = 0;
const refusedSlot = 1;

/** What another thread needs to use a quota. It can be sent in a message. */
export interface SharedQuota {
  readonly max: number;
  /** The counts of all threads together. */
  readonly counts: BigInt64Array;
  /** What the thread that receives this object has reserved. */
  readonly threadShare: BigInt64Array;
}

/** A limited amount of something, in whole units, from which all threads of a node can reserve. */
export class Quota {
  readonly max: number;
  #counts: BigInt64Array;
  readonly #threadShare: BigInt64Array | null;

  /** `limit`: the maximum, or the result of `share` in another thread. */
  constructor(limit: number | SharedQuota) {
    const isNew = typeof limit === 'number';
    this.max = isNew ? limit : limit.max;
    this.#counts = isNew ? new BigInt64Array(2) : limit.counts;
    this.#threadShare = isNew ? null : limit.threadShare;
  }

  get used(): number {
    return Number(Atomics.load(this.#counts, usedSlot));
  }

  /** Refused reservations since the process started. */
  get refused(): number {
    return Number(Atomics.load(this.#counts, refusedSlot));
  }

  /** Returns false, without reserving anything, if too little is left. */
  reserve(amount: number): boolean {
    const more = BigInt(amount);
    let used: bigint;
    do {
      used = Atomics.load(this.#counts, usedSlot);
      if (Number(used) + amount > this.max) {
        Atomics.add(this.#counts, refusedSlot, 1n);
        return false;
      }
    } while (Atomics.compareExchange(this.#counts, usedSlot, used, used + more) !== used);
    if (this.#threadShare !== null) Atomics.add(this.#threadShare, usedSlot, more);
    return true;
  }

  release(amount: number): void {
    const less = BigInt(amount);
    if (this.#threadShare !== null) Atomics.sub(this.#threadShare, usedSlot, less);
    assert(Atomics.sub(this.#counts, usedSlot, less) >= less, 'more of a quota was released than reserved');
  }

  /** Lets one more thread use this quota. */
  share(): SharedQuota {
    if (!(this.#counts.buffer instanceof SharedArrayBuffer)) this.#counts = toShared(this.#counts);
    return { max: this.max, counts: this.#counts, threadShare: toShared(new BigInt64Array(1)) };
  }

  /** Releases what a thread had reserved when it ended. */
  reclaim({ threadShare }: SharedQuota): void {
    this.release(Number(Atomics.exchange(threadShare, usedSlot, 0n)));
  }
}

function toShared(counts: BigInt64Array): BigInt64Array {
  const shared = new BigInt64Array(new SharedArrayBuffer(counts.byteLength));
  shared.set(counts);
  return shared;
}
