import type { Steps } from '@lockstep/kernel';

import type { QueueFollower } from '../../state/queues/queue-changes.ts';
import { DueTimes } from '../../time/due-times.ts';
import type { MasterPorts } from '../master-ports.ts';

const passIntervalMs = 1000;
/** A pass pauses after this much work. */
export const costPerRun = 2000;
/** A due time that makes the very next pass examine the queue. */
export const nextPass: number = -Infinity;

/** One kind of periodic work on queues. */
export interface PassRules {
  /** The pause between two runs of a long pass. */
  readonly pauseMs: number;
  /** False: no queue needs this work, and no passes run. `ReplicatedState.onRareChange` makes the master ask again. */
  isNeeded(): boolean;
  /** The queues of the first pass. */
  all(): Iterable<string>;
  /** Called when a pass begins. Returns the present time, by the same clock as the results of `examine`. */
  begin(): number;
  /** Does what is due. Returns the time at which the queue is due again even if it does not change; Infinity: never. */
  examine(queue: string): Steps<number>;
}

/**
 * Makes a pass each second over the queues that have changed (`QueueChanges`) or are due. All other queues cost no
 * time.
 */
export class QueuePasses {
  readonly #ports: MasterPorts;
  readonly #rules: PassRules;
  readonly #due = new DueTimes<string>();
  /** Collects the queues that have changed since the last pass. Null: the next pass examines all queues. */
  #follower: QueueFollower | null = null;
  #isTimerSet = false;

  constructor(ports: MasterPorts, rules: PassRules) {
    this.#ports = ports;
    this.#rules = rules;
  }

  /** Something has changed that concerns all queues, such as the policies. */
  examineAll(): void {
    this.#unfollow();
    this.#ports.turns.add(this);
  }

  get hasWork(): boolean {
    return !this.#isTimerSet && this.#rules.isNeeded();
  }

  /** Starts the timer of the next pass. */
  flush(): void {
    if (this.#isTimerSet) return;
    if (this.#rules.isNeeded()) {
      this.#isTimerSet = true;
      this.#ports.timers.after(passIntervalMs, () => this.#run(this.#pass()));
    } else if (this.#follower !== null) {
      this.#unfollow();
      this.#due.clear();
    }
  }

  #unfollow(): void {
    this.#follower?.close();
    this.#follower = null;
  }

  #run(steps: Steps): void {
    for (let cost = 0; cost < costPerRun;) {
      const step = steps.next();
      if (step.done === true) {
        this.#isTimerSet = false;
        return this.#ports.turns.add(this);
      }
      cost += step.value;
    }
    this.#ports.timers.after(this.#rules.pauseMs, () => this.#run(steps));
  }

  *#pass(): Steps {
    const nowMs = this.#rules.begin();
    const all = this.#follower === null ? this.#rules.all() : [];
    const queues = (this.#follower ??= this.#ports.state.messages.changes.follow()).take();
    for (const queue of all) {
      queues.add(queue);
      yield 0.25;
    }
    for (let queue = this.#due.takeDue(nowMs); queue !== undefined; queue = this.#due.takeDue(nowMs)) {
      queues.add(queue);
      yield 0.25;
    }
    for (const queue of queues) {
      this.#due.set(queue, yield* this.#rules.examine(queue));
      yield 1;
    }
  }
}
