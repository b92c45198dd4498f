import { assert } from './assert.ts';

/** A part with work that is rare or periodic, and that it does at the end of a turn of the event loop. */
export interface TurnTask<Input = void> {
  /** False: `flush` would do nothing. Whatever makes it true must call `TurnList.add`. */
  readonly hasWork: boolean;
  flush(input: Input): void;
}

/**
 * The parts that have work. A part adds itself, and is flushed in each turn until it has none left. The list requests
 * no turn: a part that waits for a time starts a timer.
 */
export class TurnList<Input = void> {
  readonly #isChecked: boolean;
  #tasks: readonly TurnTask<Input>[] = [];
  /** One bit for each of the tasks. */
  #listed = 0;

  /** `isChecked`, for tests: each turn asks all parts, and fails if one has work but has not added itself. */
  constructor(isChecked: boolean) {
    this.#isChecked = isChecked;
  }

  /** Names all parts that may add themselves, in the order in which a turn flushes them. All run in the first turn. */
  setOrder(tasks: readonly TurnTask<Input>[]): void {
    assert(tasks.length <= 30, 'a turn list has at most 30 parts');
    this.#tasks = tasks;
    this.addAll();
  }

  /** During a turn, the part still runs in that turn if it comes after the running one. */
  add(task: TurnTask<Input>): void {
    if (this.#tasks.length === 0) return;
    const index = this.#tasks.indexOf(task);
    assert(index !== -1, 'the part has no place in the turn list');
    this.#listed |= 1 << index;
  }

  addAll(): void {
    this.#listed = (1 << this.#tasks.length) - 1;
  }

  run(input: Input): void {
    for (let index = 0; this.#listed >> index !== 0; index++) {
      if ((this.#listed & (1 << index)) === 0) continue;
      const task = this.#tasks[index]!;
      task.flush(input);
      if (!task.hasWork) this.#listed &= ~(1 << index);
    }
    if (this.#isChecked) this.#check();
  }

  #check(): void {
    for (let index = 0; index < this.#tasks.length; index++) {
      const task = this.#tasks[index]!;
      if ((this.#listed & (1 << index)) === 0 && task.hasWork)
        assert(false, `${task.constructor.name} has work but is not on the turn list`);
    }
  }
}
