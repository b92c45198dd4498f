/** Minimum distance between two samples. */
const sampleIntervalMs = 1000;
/**
 * Beyond this many samples, the list is thinned. The error of a delivery's age then stays within the fraction
 * `accuracy`.
 */
const samplesMax = 512;
const accuracy = 1 / 16;

/**
 * Approximate times of deliveries by their numbers, for display. It stores occasional samples, not an entry for each
 * delivery.
 */
export class DeliveryTimes {
  #numbers: number[] = [];
  #times: number[] = [];

  /** Notes that deliveries from `number` on happen at `nowMs` or later. Cheap enough to call in every turn. */
  note(number: number, nowMs: number): void {
    const last = this.#numbers.length - 1;
    if (last >= 0) {
      // The clock was set back.
      if (nowMs < this.#times[last]!) this.#clear();
      else if (nowMs < this.#times[last]! + sampleIntervalMs) return;
      else if (number === this.#numbers[last]) {
        // No delivery happened since the last sample.
        this.#times[last] = nowMs;
        return;
      }
    }
    this.#numbers.push(number);
    this.#times.push(nowMs);
    if (this.#numbers.length > samplesMax) this.#thinOut();
  }

  /** Returns the earliest possible time of that delivery; null: it precedes all samples. */
  timeOf(number: number): number | null {
    const index = this.#numbers.findLastIndex((first) => first <= number);
    return index === -1 ? null : this.#times[index]!;
  }

  #thinOut(): void {
    const times = this.#times;
    const newest = times.length - 1;
    const kept = [newest];
    for (let index = newest - 1; index > 0; index--) {
      const before = times[index - 1]!;
      if (times[kept.at(-1)!]! - before > (times[newest]! - before) * accuracy) kept.push(index);
    }
    kept.push(0);
    kept.reverse();
    this.#numbers = kept.map((index) => this.#numbers[index]!);
    this.#times = kept.map((index) => times[index]!);
  }

  #clear(): void {
    this.#numbers = [];
    this.#times = [];
  }
}
