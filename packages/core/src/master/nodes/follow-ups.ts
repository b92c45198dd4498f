import type { Steps } from '@lockstep/kernel';
import type { Pace, Scheduler } from '../scheduler.ts';

/**
 * The pace of all work on the consumers of a whole node. A step that adds or removes a consumer costs 1. A slice takes
 * some 20 ms of CPU time in a new process, and less later.
 */
export const consumerPace: Pace = { costPerSlice: 500, pauseMs: 0 };
/** The cost of a step that only looks up a consumer or a queue. */
export const lookupCost = 0.125;

/**
 * Runs the long work that follows a node's attachment or the expiry of its lease. The work for one node runs in the
 * order in which it was added. For example, if a node's lease expires while its consumers are still being started,
 * their removal begins when that start has ended.
 */
export class FollowUps {
  readonly #scheduler: Scheduler;
  /** Invariant: a node has an entry exactly while a task runs for it. The entry lists the work that has not begun. */
  readonly #waiting = new Map<string, Steps[]>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  has(node: string): boolean {
    return this.#waiting.has(node);
  }

  /** If the node has no unfinished work, the first slice runs at once. */
  add(node: string, work: Steps): void {
    const waiting = this.#waiting.get(node);
    if (waiting !== undefined) return void waiting.push(work);
    const list = [work];
    this.#waiting.set(node, list);
    this.#scheduler.run(this.#workOff(node, list), consumerPace);
  }

  *#workOff(node: string, list: Steps[]): Steps {
    for (let work = list.shift(); work !== undefined; work = list.shift()) yield* work;
    this.#waiting.delete(node);
  }
}
