import { assert } from '@lockstep/kernel';

/** A range of numbers, both ends included. */
export type NumberRange = readonly [first: number, last: number];

/** With more ranges, the lowest ones are forgotten. */
const rangesMax = 1024;

/**
 * The numbers received from an origin, as a part of the replicated state. An origin numbers its messages for this
 * broker without gaps, so nearly always one range is enough. A forgotten number would be accepted again: a duplicate is
 * better than a loss.
 */
export class ReceivedNumbers {
  readonly #ranges: [number, number][];

  constructor(ranges: readonly NumberRange[] = []) {
    this.#ranges = ranges.map(([first, last]) => [first, last]);
  }

  /** In ascending order, with a gap between any two. */
  get ranges(): readonly NumberRange[] {
    return this.#ranges;
  }

  /** Adds a number. True: it is new. */
  add(number: number): boolean {
    let at = this.#ranges.length;
    // A new number is nearly always the highest.
    while (at > 0 && this.#ranges[at - 1]![0] > number) at--;
    const below = this.#ranges[at - 1];
    if (below !== undefined && number <= below[1]) return false;
    const above = this.#ranges[at];
    const joinsBelow = below !== undefined && below[1] === number - 1;
    const joinsAbove = above !== undefined && above[0] === number + 1;
    if (joinsBelow && joinsAbove) {
      below[1] = above[1];
      this.#ranges.splice(at, 1);
    } else if (joinsBelow) below[1] = number;
    else if (joinsAbove) above[0] = number;
    else this.#ranges.splice(at, 0, [number, number]);
    if (this.#ranges.length > rangesMax) this.#ranges.shift();
    return true;
  }

  checkInvariants(): void {
    let previous = -Infinity;
    for (const [first, last] of this.#ranges) {
      assert(previous + 1 < first && first <= last, 'ranges of received numbers ascend, with gaps between them');
      previous = last;
    }
  }
}
