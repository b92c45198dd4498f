import type { Steps } from '@lockstep/kernel';

import type { QueueFollower } from '../../state/queues/queue-changes.ts';
import { DueTimes } from '../../time/due-times.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { Pace } from '../scheduler.ts';

const passIntervalMs = 1000;
/** The cost of one slice of a pass. Examining a queue costs 1, besides what `examine` yields. */
export const passSliceCost = 2000;
/** A due time that makes the very next pass examine the queue. */
export const nextPass: number = -Infinity;

/**
 * The base of the parts that look at queues periodically. A second after each *pass* has ended, the next one examines
 * the queues that have changed (`QueueChanges`) or are due. All other queues cost no time.
 *
 * For example, `Expiry` finds that the first message of a queue expires in an hour, and returns that time. No pass
 * examines the queue in that hour, unless the queue changes.
 */
export abstract class QueuePasses {
  readonly #ports: MasterPorts;
  readonly #pace: Pace;
  /** For each queue, the last result of `examine`. */
  readonly #due = new DueTimes<string>();
  /** Collects the queues that have changed since the last pass. Null: the next pass examines all queues. */
  #follower: QueueFollower | null = null;
  /** True from the start of a pass's timer until the end of that pass, so that two passes never overlap. */
  #hasPass = false;

  /** `pauseMs`: the pause between two slices of a long pass. */
  constructor(ports: MasterPorts, pauseMs: number) {
    this.#ports = ports;
    this.#pace = { costPerSlice: passSliceCost, pauseMs };
  }

  /** False: no queue needs this work, and no passes run. `ReplicatedState.onRareChange` makes the master ask again. */
  protected abstract isNeeded(): boolean;
  /** The queues of the first pass. */
  protected abstract allQueues(): Iterable<string>;
  /** Called when a pass begins. Returns the present time, by the same clock as the results of `examine`. */
  protected abstract beginPass(): number;
  /** Does what is due. Returns the time at which the queue is due again even if it does not change; Infinity: never. */
  protected abstract examine(queue: string): Steps<number>;

  /** Makes the next pass examine all queues. */
  protected examineAll(): void {
    this.#unfollow();
    this.#ports.scheduler.wake(this);
  }

  get hasWork(): boolean {
    return !this.#hasPass && this.isNeeded();
  }

  /** Starts the timer of the next pass. */
  flush(): void {
    if (this.#hasPass) return;
    if (this.isNeeded()) {
      const { timers, scheduler } = this.#ports;
      this.#hasPass = true;
      timers.after(passIntervalMs, () => scheduler.run(this.#pass(), this.#pace));
    } else if (this.#follower !== null) {
      this.#unfollow();
      this.#due.clear();
    }
  }

  #unfollow(): void {
    this.#follower?.close();
    this.#follower = null;
  }

  *#pass(): Steps {
    const nowMs = this.beginPass();
    const all = this.#follower === null ? this.allQueues() : [];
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
      this.#due.set(queue, yield* this.examine(queue));
      yield 1;
    }
    this.#hasPass = false;
    this.#ports.scheduler.wake(this);
  }
}
