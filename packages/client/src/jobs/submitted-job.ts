import { abortable, checkNotAborted, onAbort } from '../abort.ts';
import { checkKnownOptions } from '../check-arguments.ts';
import { HandlerError, StompClientError } from '../connection/client-error.ts';
import { JobDeparture } from './job-departure.ts';
import { CANCELLATION, firstOffsetOf, isFinalStatus, isUnderWay, UNKNOWN_JOB, WAITING_JOB } from './job-records.ts';
import { UsualWait } from './usual-wait.ts';
import type { AnyJobStatus, JobHandle, JobStatus } from '../api/jobs.ts';
import type { JobStates } from './job-states.ts';

interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
}

/**
 * The statuses that a call wants. `all`: every change. `end`: only the final status, so the call need not update the
 * status of an unfinished job. `recorded`: the last recorded status, even if the job has left its queue.
 */
type Wanted = 'all' | 'end' | 'recorded';

/** The handle of a job. Between its calls, the client keeps no reference to the handle. */
export class SubmittedJob<Result> implements JobHandle<Result> {
  readonly id: string;
  readonly #holdStates: () => JobStates;

  constructor(id: string, holdStates: () => JobStates) {
    this.id = id;
    this.#holdStates = holdStates;
  }

  status(): Promise<JobStatus<Result>> {
    return firstOf(this.watch());
  }

  watch(options: WaitOptions = {}): AsyncGenerator<JobStatus<Result>, void> {
    checkKnownOptions('watch', options, { signal: true });
    return this.#follow(options.signal, 'all') as AsyncGenerator<JobStatus<Result>, void>;
  }

  async result(options: WaitOptions = {}): Promise<Result> {
    checkKnownOptions('result', options, { signal: true });
    const { signal } = options;
    checkNotAborted(signal);
    const states = this.#holdStates();
    const view = states.findFollowing(this.id);
    const wait = view && new UsualWait(this.id, view, states.keys, signal);
    try {
      await wait?.ended;
      const status = wait?.finish() ?? (await firstOf(this.#follow(signal, 'end', wait?.hasLeft)));
      if (signal?.aborted === true) throw abortedWait(signal.reason);
      const { state, result, error } = status;
      if (state === 'done') return result as Result;
      if (state === 'failed')
        throw new HandlerError(error?.message ?? '', error?.code, error?.name === undefined ? undefined : error);
      throw new HandlerError(
        'the job is unknown: its id is wrong, or the broker has removed it or its records',
        'unknown',
      );
    } finally {
      wait?.release();
      states.release();
    }
  }

  async cancel(): Promise<boolean> {
    const states = this.#holdStates();
    try {
      // A job that is still delayed cannot have run, so removing its message is enough. The search for its status would
      // read the records of all later jobs.
      const isDelayed = states.isDelayed(this.id);
      if (isDelayed && (await states.keys.remove(this.id))) {
        await states.cancel(this.id, true);
        return true;
      }
      let status = await firstOf(this.#follow(undefined, 'recorded'));
      if (isFinalStatus(status) || firstOffsetOf(this.id) === null) return status.error === CANCELLATION;
      if (status.state === 'failed' && !(await states.retried.isInQueue(this.id))) {
        // A worker may have started the job again during the search.
        status = await firstOf(this.#follow(undefined, 'recorded'));
        if (!isUnderWay(status)) return status.error === CANCELLATION;
      }
      await states.cancel(this.id, false);
      if (!isDelayed) await states.keys.remove(this.id);
    } finally {
      states.release();
    }
    // A worker may have finished the job meanwhile. Of its result and the cancellation, the one that is first in the
    // stream counts.
    return (await firstOf(this.#follow(undefined, 'recorded'))).error === CANCELLATION;
  }

  /** Resolves to whether the job is done or cancelled. Its message is then removed, if the user may do that. */
  async removeIfEnded(signal: AbortSignal | undefined): Promise<boolean> {
    const states = this.#holdStates();
    try {
      // For a delayed job, looking for a cancellation is cheaper than reading the status. That search fails if the
      // connection breaks, and the status is then read after all.
      const cheaply = states.isDelayed(this.id) ? states.findCancellation(this.id).catch(() => null) : null;
      const isCancelled = cheaply && (await abortable(cheaply, signal, abortedWait));
      const status = isCancelled === null ? await firstOf(this.#follow(signal, 'recorded')) : null;
      checkNotAborted(signal);
      if (!(isCancelled ?? isFinalStatus(status!))) return false;
      await states.keys.remove(this.id);
      return true;
    } finally {
      states.release();
    }
  }

  /** `hasLeft`: the caller has just learnt that the job has left its queue. */
  async *#follow(signal: AbortSignal | undefined, wanted: Wanted, hasLeft = false): AsyncGenerator<AnyJobStatus, void> {
    if (firstOffsetOf(this.id) === null) return yield UNKNOWN_JOB;
    const states = this.#holdStates();
    const { runtime } = states.stream;
    let seen: AnyJobStatus | null = null;
    let wake = (): void => {};
    const onChange = (): void => wake();
    const stopListening = onAbort(signal, onChange);
    const isAborted = (): boolean => signal?.aborted === true;
    const departure = new JobDeparture(this.id, states.keys, runtime.clock, onChange);
    if (hasLeft) departure.noteLeft();
    try {
      while (!isAborted()) {
        const { view } = states;
        const job = view.hold(this.id, onChange);
        try {
          // `isOverdue` and the time are read before the update. The update then includes every record that was stored
          // before the job became overdue, or before its result was due.
          const { isOverdue } = departure;
          const isUrgent = isOverdue || (job.resultDueMs > 0 && job.resultDueMs < runtime.wallMs());
          const needsUpdate = wanted !== 'end' || isUrgent || job.status === null || !isUnderWay(job.status);
          const updatedMs = needsUpdate ? runtime.wallMs() : 0;
          if (needsUpdate) await abortable(view.update(job), signal, abortedWait);
          const hasNoRecords = job.status === UNKNOWN_JOB;
          const needsQuestion = hasNoRecords || (wanted === 'all' && !view.hasEnded && isUnderWay(job.status!));
          const answer = needsQuestion && !departure.hasLeft ? await states.keys.ask(this.id) : null;
          if (answer === 'absent') departure.noteLeft();
          // The job may have ended between `view.update` and `keys.ask`, so its records are read again.
          if (hasNoRecords && answer === 'absent') await abortable(view.update(job), signal, abortedWait);
          while (!view.hasEnded && !isAborted() && isOverdue === departure.isOverdue) {
            const status = job.status === UNKNOWN_JOB && answer === 'present' ? WAITING_JOB : job.status!;
            if (!isUnderWay(status)) return yield status;
            const resultDueMs = job.resultDueMs || Infinity;
            if (resultDueMs < updatedMs) return yield { ...status, state: 'done' };
            const leftMs = resultDueMs - runtime.wallMs();
            if (leftMs < 0) break;
            const isMissing = departure.hasLeft && !job.isKeyless && wanted !== 'recorded';
            if (isMissing && isOverdue) return yield { state: 'unknown', attempt: status.attempt };
            if (wanted === 'end' || isMissing || status === seen) {
              const timer = leftMs === Infinity ? null : runtime.clock.setTimer(leftMs + 1, onChange);
              await new Promise<void>((resolve) => (wake = resolve));
              timer?.cancel();
            } else yield (seen = status);
          }
        } finally {
          view.release(job, onChange);
        }
      }
    } catch (error) {
      if (!isAborted()) throw error;
    } finally {
      stopListening();
      departure.stop();
      states.release();
    }
  }
}

async function firstOf<Status>(statuses: AsyncGenerator<Status, void>): Promise<Status> {
  const { value } = await statuses.next();
  await statuses.return();
  return value!;
}

function abortedWait(reason: unknown): StompClientError {
  return new StompClientError('aborted', 'the call was aborted', reason, 'The job goes on, unless you cancel it.');
}
