import { TurnBudget, TurnList } from '@lockstep/kernel';
import type { TurnTask } from '@lockstep/kernel';
import { Fifo } from '../model/fifo.ts';
import type { Timers } from '../time/timers.ts';

/** A step that makes its task wait, for example until the log accepts commands again. */
export interface Wait {
  readonly waitMs: number;
}

/** Long work. After each step, it yields the cost of that step or a `Wait`. */
export type TaskSteps<Result = void> = Generator<number | Wait, Result, void>;

/** How fast a task proceeds. */
export interface Pace {
  /** A slice of the task ends when its steps have cost this much. Each task chooses the unit of its costs. */
  readonly costPerSlice: number;
  /** The pause after a slice. With 0, the task takes turns with all other such tasks: one slice in each turn. */
  readonly pauseMs: number;
}

export interface Task {
  readonly isDone: boolean;
  /** No further step runs. A task must not cancel itself. */
  cancel(): void;
}

/** A part that does work at the end of a turn. `flush` learns whether the master may dispatch. */
export type WorkingPart = TurnTask<boolean>;

/**
 * Gives the parts of a mastership time for their work, so that none holds up the event loop (ADR 0064).
 *
 * For example, a message with an expiry time arrives. `Expiry` is woken, and its `flush` starts a timer. A second later
 * it runs a task that searches the queues. The task gets one slice at once, and the others after pauses of 1 ms.
 */
export class Scheduler {
  /** One unit: the slice of a task without a pause. Once it is spent, `Broker.needsTurn` asks for the next turn. */
  readonly turnBudget: TurnBudget = new TurnBudget(1);
  readonly #timers: Timers;
  readonly #parts: TurnList<boolean>;
  /** The tasks without a pause that wait for their next slice. */
  readonly #line = new Fifo<RunningTask>();
  /** The part that runs the next slice of `#line`. Invariant: it has work exactly while the line has tasks. */
  readonly slices: WorkingPart & { hasWork: boolean } = { hasWork: false, flush: () => this.#continueLine() };

  /** `isChecked`, for tests: a turn fails if a part has work, but was not woken. */
  constructor(timers: Timers, isChecked: boolean) {
    this.#timers = timers;
    this.#parts = new TurnList(isChecked);
  }

  /** Names the parts in the order in which a turn flushes them. All of them run in the first turn. */
  setOrder(parts: readonly WorkingPart[]): void {
    this.#parts.setOrder(parts);
  }

  /**
   * Has the part flushed at the end of this turn, and of each later one until it has no work. The call causes no turn.
   * A part that is woken by one behind it in the order runs in the next turn.
   */
  wake(part: WorkingPart): void {
    this.#parts.add(part);
  }

  /** Like `wake`, after a delay. It causes a turn then, even if nothing else happens. */
  wakeAfter(part: WorkingPart, delayMs: number): void {
    this.#timers.after(delayMs, () => this.#parts.add(part));
  }

  wakeAll(): void {
    this.#parts.addAll();
  }

  /**
   * Starts long work. Its first slice runs before the call returns. The task ends with the mastership at the latest.
   */
  run(steps: TaskSteps, pace: Pace): Task {
    const task = new RunningTask(steps, pace);
    this.#continue(task);
    return task;
  }

  /** Ends a turn: flushes the parts that were woken. */
  flush(mayDispatch: boolean): void {
    this.#parts.run(mayDispatch);
  }

  #continue(task: RunningTask): void {
    const waitMs = task.runSlice();
    if (task.isDone) return;
    if (waitMs > 0) return void this.#timers.after(waitMs, () => this.#continue(task));
    this.#line.push(task);
    this.turnBudget.spend();
    this.slices.hasWork = true;
    this.wake(this.slices);
  }

  #continueLine(): void {
    if (this.#line.size === 0 || this.turnBudget.isSpent) return;
    this.turnBudget.spend();
    this.#continue(this.#line.shift()!);
    this.slices.hasWork = this.#line.size > 0;
  }
}

class RunningTask implements Task {
  isDone = false;
  readonly #steps: TaskSteps;
  readonly #pace: Pace;

  constructor(steps: TaskSteps, pace: Pace) {
    this.#steps = steps;
    this.#pace = pace;
  }

  cancel(): void {
    this.isDone = true;
  }

  /** Returns the time until the next slice. */
  runSlice(): number {
    for (let cost = 0; cost < this.#pace.costPerSlice && !this.isDone;) {
      const step = this.#steps.next();
      if (step.done === true) this.isDone = true;
      else if (typeof step.value === 'number') cost += step.value;
      else return step.value.waitMs;
    }
    return this.#pace.pauseMs;
  }
}
