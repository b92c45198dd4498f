import type { ClientClock, ClientTimer } from '../connection/streams.ts';
import type { JobKeys } from './job-keys.ts';

/**
 * How long a handle still waits for a final record after its job has left the queue. If the ACK and that record cannot
 * share a transaction, the record can reach the state stream after the job has left.
 */
const graceMs = 2000;

/**
 * Watches a job for one call of its handle. `hasLeft`: the job has left its queue. `isOverdue`: the job left so long
 * ago that no final record is to be expected any more.
 */
export class JobDeparture {
  hasLeft = false;
  isOverdue = false;
  readonly #clock: ClientClock;
  readonly #onOverdue: () => void;
  readonly #stopWatching: () => void;
  #timer: ClientTimer | null = null;

  constructor(id: string, keys: JobKeys, clock: ClientClock, onOverdue: () => void) {
    this.#clock = clock;
    this.#onOverdue = onOverdue;
    this.#stopWatching = keys.watch(id, () => this.noteLeft());
  }

  noteLeft(): void {
    this.hasLeft = true;
    this.#timer ??= this.#clock.setTimer(graceMs, () => {
      this.isOverdue = true;
      this.#onOverdue();
    });
  }

  stop(): void {
    this.#stopWatching();
    this.#timer?.cancel();
  }
}
