import { memorySteps } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

/** Memory that has not been freed after this time is not freed by waiting. */
export const waitMsMax = 5000;
/**
 * After a wait that has not freed the memory, producers wait again when the memory has grown by this share. The gauge
 * notices no smaller change.
 */
const growthShare = 1 / 20;

/**
 * Decides whether the producers of a node wait for its memory. They wait only for memory that their waiting frees.
 *
 * For example, idle clients take 72 % of the memory, which is above the step `slowing` at 70 %. Producers wait for five
 * seconds, which frees nothing, so they go on, and the node remembers the 72 %. A burst to a topic brings the node to
 * 78 %, so the producers wait until the subscribers have read enough. When the node is below 70 %, it forgets the 72 %.
 */
export class ProducerWait {
  isOn = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #isStateFull: () => boolean;
  #sinceMs = 0;
  /** The share that a wait has not freed; 0: there was no such wait. */
  #keptShare = 0;

  /** `isStateFull`: see `MemoryOptions`. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, isStateFull: () => boolean) {
    this.#clock = clock;
    this.#isStateFull = isStateFull;
  }

  /** Call it at intervals during a wait. */
  update(share: number): void {
    if (share < memorySteps.slowing) {
      this.isOn = false;
      this.#keptShare = 0;
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (!this.isOn) this.#sinceMs = nowMs;
    const isInVain = nowMs - this.#sinceMs >= waitMsMax && !this.#isStateFull();
    if (isInVain || share < this.#keptShare) this.#keptShare = share;
    this.isOn = share >= Math.min(memorySteps.closing, this.#keptShare + growthShare);
  }
}
