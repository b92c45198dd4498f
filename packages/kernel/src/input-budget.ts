import { Quota } from './quota.ts';

/** Approximate memory for the objects of a kept frame or a transaction, so that many small ones count. */
export const frameObjectBytes = 512;

/**
 * Limits the bytes of memory for unfinished frames and open transactions of all clients of a node together. Each connection
 * also has limits of its own.
 */
export class InputBudget extends Quota {
  /** The error text for a client whose reservation was refused, without the leading `COMMAND: `. */
  get refusal(): string {
    const held = `this node holds ${this.used} bytes of half-sent frames and open transactions`;
    return `${held}, limits.halfSentBytes allows ${this.max}, and the rest is too little for this frame; try again`;
  }
}

/**
 * One holder's part of the budget. `resize` sets the total instead of a difference, so that nothing can be released
 * twice.
 */
export class BudgetShare {
  readonly #budget: InputBudget;
  #bytes = 0;

  constructor(budget: InputBudget) {
    this.#budget = budget;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get refusal(): string {
    return this.#budget.refusal;
  }

  /** Returns false, without a change, if the budget is insufficient. Shrinking never fails. */
  resize(bytes: number): boolean {
    if (bytes > this.#bytes) {
      if (!this.#budget.reserve(bytes - this.#bytes)) return false;
    } else if (bytes < this.#bytes) this.#budget.release(this.#bytes - bytes);
    this.#bytes = bytes;
    return true;
  }

  release(): void {
    this.resize(0);
  }
}
