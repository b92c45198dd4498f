import { abortable, checkNotAborted, onAbort } from '../abort.ts';
import { checkKnownOptions } from '../check-arguments.ts';
import { HandlerError, StompClientError } from '../connection/client-error.ts';
import { CANCELLATION, firstOffsetOf, UNKNOWN_JOB } from './job-records.ts';
import type { JobHandle, JobStatus } from '../api.ts';
import type { JobStates } from './job-states.ts';

interface WaitOptions {
  readonly signal?: AbortSignal;
}

/** The handle of a job. Between its calls, the client does not know it. */
export class SubmittedJob<Result> implements JobHandle<Result> {
  readonly id: string;
  readonly #holdStates: () => JobStates;

  constructor(id: string, holdStates: () => JobStates) {
    this.id = id;
    this.#holdStates = holdStates;
  }

  async status(): Promise<JobStatus<Result>> {
    const statuses = this.watch();
    const { value } = await statuses.next();
    await statuses.return();
    return value!;
  }

  watch(options: WaitOptions = {}): AsyncGenerator<JobStatus<Result>, void> {
    checkKnownOptions('watch', options, { signal: true });
    return this.#follow(options.signal, false) as AsyncGenerator<JobStatus<Result>, void>;
  }

  async result(options: WaitOptions = {}): Promise<Result> {
    checkKnownOptions('result', options, { signal: true });
    checkNotAborted(options.signal);
    for await (const { state, result, error } of this.#follow(options.signal, true)) {
      if (state === 'done') return result as Result;
      if (state === 'failed') throw new HandlerError(error?.message ?? '', error?.code);
      throw new HandlerError('the job is unknown: its id is wrong, or its records have been removed', 'unknown');
    }
    throw abortedWait(options.signal?.reason);
  }

  async cancel(): Promise<boolean> {
    const { state, error } = await this.status();
    if (state === 'done' || state === 'failed' || firstOffsetOf(this.id) === null) return error === CANCELLATION;
    const states = this.#holdStates();
    await states.cancel(this.id).finally(() => states.release());
    // The order in the stream decides between the result and the cancellation.
    return (await this.status()).error === CANCELLATION;
  }

  /** `wantsEnd`: it gives only the last status, so it can wait on one that is not the newest. */
  async *#follow(signal: AbortSignal | undefined, wantsEnd: boolean): AsyncGenerator<JobStatus, void> {
    if (firstOffsetOf(this.id) === null) return yield UNKNOWN_JOB;
    const states = this.#holdStates();
    let wake = (): void => {};
    const onChange = (): void => wake();
    const stopListening = onAbort(signal, onChange);
    const isAborted = (): boolean => signal?.aborted === true;
    try {
      while (!isAborted()) {
        const { view } = states;
        const job = view.hold(this.id, onChange);
        try {
          if (!wantsEnd || job.status === null || !isUnderWay(job.status))
            await abortable(view.update(job), signal, abortedWait);
          for (let seen: JobStatus | null = null; !view.hasEnded && !isAborted();) {
            const status = job.status!;
            if (!isUnderWay(status)) return yield status;
            if (wantsEnd || status === seen) await new Promise<void>((resolve) => (wake = resolve));
            else yield (seen = status);
          }
        } finally {
          view.release(job, onChange);
        }
      }
    } catch (error) {
      if (!isAborted()) throw error;
    } finally {
      stopListening();
      states.release();
    }
  }
}

function isUnderWay({ state }: JobStatus): boolean {
  return state === 'waiting' || state === 'running';
}

function abortedWait(reason: unknown): StompClientError {
  return new StompClientError('aborted', 'the call was aborted', reason, 'The job goes on, unless you cancel it.');
}
