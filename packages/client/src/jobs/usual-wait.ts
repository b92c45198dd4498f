import { onAbort } from '../abort.ts';
import { isUnderWay } from './job-records.ts';
import type { AnyJobStatus } from '../api/jobs.ts';
import type { JobKeys } from './job-keys.ts';
import type { KnownJob, StatusView } from './status-view.ts';

/**
 * Waits for the end of a job whose records the view follows already. A busy producer has thousands of such waits, so
 * this class keeps little memory, and the records before the job's end wake nothing. The wait also ends at any unusual
 * event, and leaves that to `SubmittedJob`.
 */
export class UsualWait {
  /** Resolves when the job has ended, or when something unusual has happened. */
  readonly ended: Promise<void>;
  /** The job has left its queue. */
  hasLeft = false;
  readonly #view: StatusView;
  readonly #job: KnownJob;
  readonly #stopWatching: () => void;
  readonly #stopListening: (() => void) | null;
  #resolve!: () => void;

  readonly #check = (): void => {
    const { status, resultDueMs } = this.#job;
    if (this.#view.hasEnded || !isUnderWay(status!) || resultDueMs > 0) this.#resolve();
  };

  /** The view must follow the job (`StatusView.follows`). The job stays in the view's memory until `release`. */
  constructor(id: string, view: StatusView, keys: JobKeys, signal: AbortSignal | undefined) {
    this.ended = new Promise((resolve) => (this.#resolve = resolve));
    this.#view = view;
    this.#job = view.hold(id, this.#check);
    this.#stopListening = signal ? onAbort(signal, this.#resolve) : null;
    this.#stopWatching = keys.watch(id, () => {
      this.hasLeft = true;
      this.#resolve();
    });
    this.#check();
  }

  /** Call it after `ended`. Returns the status of a job that has ended; null: something unusual has ended the wait. */
  finish(): AnyJobStatus | null {
    this.#stopWatching();
    this.#stopListening?.();
    const status = this.#job.status!;
    return status.state === 'done' || status.state === 'failed' ? status : null;
  }

  release(): void {
    this.#view.release(this.#job, this.#check);
  }
}
