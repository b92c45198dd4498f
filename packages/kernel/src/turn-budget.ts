import type { Clock } from './clock.ts';

/**
 * Limits one kind of work per turn of the event loop. When the budget is spent, the remaining work is left to the next
 * turn, so that other work does not wait long. The budget counts units instead of time, so that simulated runs are
 * reproducible.
 */
export class TurnBudget {
  readonly #max: number;
  #remaining: number;

  constructor(max: number) {
    this.#max = max;
    this.#remaining = max;
  }

  get isSpent(): boolean {
    return this.#remaining <= 0;
  }

  /**
   * True if more than half of the budget is spent, so that it must be renewed in the next turn. Smaller use needs no
   * renewal, so that an idle process can sleep.
   */
  get isLow(): boolean {
    return this.#remaining * 2 < this.#max;
  }

  /** May exceed the budget, so that work that has begun can finish. */
  spend(count = 1): void {
    this.#remaining -= count;
  }

  /** Called when a new turn begins. */
  renew(): void {
    this.#remaining = this.#max;
  }
}

/** A budget that renews itself, with the work that waits for it in order of arrival. */
export class TurnQueue {
  readonly #clock: Pick<Clock, 'atNextTurn'>;
  readonly #budget: TurnBudget;
  /** Work that has waited since earlier turns, the oldest last, and work that has arrived after it. */
  #older: (() => void)[] = [];
  #newer: (() => void)[] = [];
  #isRenewing = false;

  constructor(clock: Pick<Clock, 'atNextTurn'>, perTurn: number) {
    this.#clock = clock;
    this.#budget = new TurnBudget(perTurn);
  }

  get isSpent(): boolean {
    return this.#budget.isSpent;
  }

  spend(): void {
    this.#budget.spend();
    if (this.#budget.isLow) this.#scheduleRenewal();
  }

  /** Runs the work in the next turn, or later if other work is queued. The work calls `spend` itself. */
  runLater(work: () => void): void {
    this.#newer.push(work);
    this.#scheduleRenewal();
  }

  /** Like `runLater`, but the work goes before all queued work. */
  runNext(work: () => void): void {
    this.#older.push(work);
    this.#scheduleRenewal();
  }

  /** Runs work that costs one unit: at once if the budget allows it and no other work is queued. */
  run(work: () => void): void {
    const counted = (): void => {
      this.spend();
      work();
    };
    if (this.#waiting > 0 || this.isSpent) this.runLater(counted);
    else counted();
  }

  get #waiting(): number {
    return this.#older.length + this.#newer.length;
  }

  #scheduleRenewal(): void {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    this.#clock.atNextTurn(() => this.#renew());
  }

  #renew(): void {
    this.#isRenewing = false;
    this.#budget.renew();
    // Work that is queued again during this turn waits for the next one.
    for (let left = this.#waiting; left > 0 && !this.isSpent; left--) {
      if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), []];
      this.#older.pop()!();
    }
    if (this.#waiting > 0) this.#scheduleRenewal();
  }
}

/**
 * Work that can pause at each `yield`, whose value is the cost of the step just done. Looking at one name costs 1,
 * which is about 0.2 µs.
 */
export type Steps<Result = void> = Generator<number, Result, void>;

/** The cost of the steps that one task may take in a turn. */
export const stepCostPerTurn = 10_000;

/** Runs the steps in as many turns as they need. The first ones run at once. */
export async function runInTurns<Result>(clock: Pick<Clock, 'atNextTurn'>, steps: Steps<Result>): Promise<Result> {
  const budget = new TurnBudget(stepCostPerTurn);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    budget.spend(step.value);
    if (!budget.isSpent) continue;
    await new Promise<void>((resolve) => clock.atNextTurn(resolve));
    budget.renew();
  }
}

/** Items that are sorted or merged in one step. */
const itemsPerStep = 256;

/** Returns the items between `from` and `to` in order: a merge sort. */
export function* sortInSteps<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
  from: number = 0,
  to: number = items.length,
): Steps<readonly T[]> {
  if (to - from <= itemsPerStep) {
    yield (to - from) * 2;
    return items.slice(from, to).sort(compare);
  }
  const middle = (from + to) >>> 1;
  const left = yield* sortInSteps(items, compare, from, middle);
  const right = yield* sortInSteps(items, compare, middle, to);
  const merged: T[] = [];
  for (let l = 0, r = 0; merged.length < to - from;) {
    const isLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
    merged.push(isLeft ? left[l++]! : right[r++]!);
    if (merged.length % itemsPerStep === 0) yield itemsPerStep / 2;
  }
  return merged;
}
