/** Length of a measuring interval. */
const spanMs = 5000;

/**
 * The current measuring interval of all queues in a state. Queues count without reading a clock; the owner of the clock
 * updates the time.
 */
export class TrafficTime {
  /** Number of the interval since an arbitrary start. */
  span = 0;
  /** Elapsed part of the interval, from 0 to 1. */
  elapsedPart = 0;
  /** False while the node replays its log or catches up: those messages are no traffic. */
  isCounting = false;

  /** `nowMs`: by a monotonic clock. */
  update(nowMs: number): void {
    this.span = Math.floor(nowMs / spanMs);
    this.elapsedPart = (nowMs % spanMs) / spanMs;
  }
}

/** Messages per second, over the last five seconds. */
export interface TrafficRates {
  readonly inPerSecond: number;
  readonly outPerSecond: number;
}

/**
 * Counts the messages that this process adds to a queue and removes from it. Not part of the replicated state: replicas
 * differ in it.
 */
export class QueueTraffic {
  /** Counts since this object exists. */
  added = 0;
  removed = 0;
  readonly #time: TrafficTime;
  /** The interval to which the counts belong. */
  #span = 0;
  #added = 0;
  #removed = 0;
  /** Counts of the previous interval. */
  #addedBefore = 0;
  #removedBefore = 0;

  constructor(time: TrafficTime) {
    this.#time = time;
  }

  countAdded(): void {
    if (!this.#time.isCounting) return;
    this.added++;
    if (this.#span !== this.#time.span) this.#startInterval();
    this.#added++;
  }

  countRemoved(): void {
    if (!this.#time.isCounting) return;
    this.removed++;
    if (this.#span !== this.#time.span) this.#startInterval();
    this.#removed++;
  }

  /** Includes the part of the previous interval that lies within the last five seconds. */
  get rates(): TrafficRates {
    if (this.#span !== this.#time.span) this.#startInterval();
    const before = 1 - this.#time.elapsedPart;
    return {
      inPerSecond: perSecond(this.#added + this.#addedBefore * before),
      outPerSecond: perSecond(this.#removed + this.#removedBefore * before),
    };
  }

  #startInterval(): void {
    const isNext = this.#time.span === this.#span + 1;
    this.#addedBefore = isNext ? this.#added : 0;
    this.#removedBefore = isNext ? this.#removed : 0;
    this.#added = 0;
    this.#removed = 0;
    this.#span = this.#time.span;
  }
}

/** Rounds to a tenth. */
function perSecond(count: number): number {
  return Math.round((count * 10_000) / spanMs) / 10;
}
