import { checkMs } from '../check-arguments.ts';
import { HandlerError, StompClientError } from '../connection/client-error.ts';
import { RELEASE } from '../message-stream.ts';
import { messageOfError } from '../outgoing-message.ts';
import { CANCELLATION } from './job-records.ts';
import { HandlerRun, RecordedRun } from './handler-run.ts';
import type { WorkOptions } from '../api.ts';
import type { JobAttempt, JobHandler } from '../client-workers.ts';
import type { ClientClock } from '../connection/streams.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { JobRunner } from '../job-worker.ts';
import type { FoundHandle } from './handler-run.ts';

/** The caller must release the `states` of the result. Null: the job has no handle. */
type FindHandle = (job: IncomingMessage) => FoundHandle | null;

const COMES_AGAIN = 'The broker delivers the job again.';

/** Runs the handlers of a client's `work`, and aborts their signals. */
export class HandlerRuns {
  readonly #clock: ClientClock;
  readonly #findHandle: FindHandle;
  /** In no order. V8 would keep the deleted values of a set, and so the jobs, until a full garbage collection. */
  readonly #running: HandlerRun[] = [];
  #isClosing = false;

  constructor(clock: ClientClock, findHandle: FindHandle) {
    this.#clock = clock;
    this.#findHandle = findHandle;
  }

  /**
   * Returns the job's current attempt, and creates it if necessary. For a message that is no running job, the result
   * has a signal that never aborts.
   */
  runOf(job: IncomingMessage): HandlerRun {
    if (job.jobRun === null) return this.#add(new HandlerRun(job));
    return (job.jobRun ??= new HandlerRun(job)) as HandlerRun;
  }

  /** @throws StompClientError `misuse` */
  attemptOf(handler: JobHandler, options: WorkOptions, report: JobRunner['report']): JobAttempt {
    const { attempts = Infinity, timeoutMs = Infinity } = options;
    if (timeoutMs !== Infinity) checkMs('work', 'timeoutMs', timeoutMs, 1);
    const call = timeoutMs === Infinity ? handler : (job: IncomingMessage) => this.#limit(handler, job, timeoutMs);
    // With `attempts: 1`, the broker gets no limit of deliveries. If the handler returns the job with a NACK, the
    // broker therefore delivers it again, so that failure must not be recorded as the last one.
    const ports = { attempts: attempts === 1 ? Infinity : attempts, report };
    return async (job, worker) => {
      job.jobRun = null;
      const handle = this.#findHandle(job);
      const recorded = handle && this.#add(new RecordedRun(job, handle, ports));
      let hasStarted = true;
      let hasFailed = false;
      let result: unknown;
      try {
        if (recorded !== null) hasStarted = await recorded.start();
        if (hasStarted) result = await call(job);
      } catch (thrown) {
        hasFailed = true;
        result = thrown;
      }
      const run = this.#end(job);
      try {
        if (recorded?.isCancelled === true) return 'done';
        if (run?.reason && run.reason.code !== 'timeout' && (run.isObserved || !hasStarted)) {
          if (hasStarted) report(run.reason, job);
          // After an acknowledgement timeout, a NACK shows the broker that this worker is free again. No NACK is sent
          // if the job has come again, because the NACK would apply to that later delivery.
          return job.isRevoked && !job.isSuperseded && !job.isStale && !this.#isClosing ? RELEASE : 'left';
        }
        // The broker delivers the next job before it has stored the outcome of this one, so the next job's start can be
        // recorded meanwhile. In a message group, the next job takes over this job's place instead.
        if (recorded !== null && job.group === undefined) worker.freePlace(job);
        if (!hasFailed) return recorded === null ? 'done' : await recorded.succeed(result);
        report(result, job);
        const nack = { requeue: attempts !== 1, error: messageOfError(result) };
        return recorded === null ? nack : await recorded.fail(result, nack);
      } finally {
        handle?.states.release();
      }
    };
  }

  handleCancellations(): void {
    for (const run of this.#running)
      if (run instanceof RecordedRun && run.isCancelled) run.abort(new HandlerError(CANCELLATION.message, 'cancelled'));
  }

  handleLoss(): void {
    for (const run of this.#running) this.#abortIfOver(run);
  }

  /** The client waits no longer for its jobs. */
  handleClosing(): void {
    this.#isClosing = true;
    for (const run of this.#running) {
      if (run instanceof RecordedRun && run.reason === null && !run.job.isStale && !run.job.isSettled)
        run.noteReturned();
      this.#abortIfOver(run);
    }
  }

  #add<Run extends HandlerRun>(run: Run): Run {
    run.job.jobRun = run;
    run.index = this.#running.push(run) - 1;
    this.#abortIfOver(run);
    return run;
  }

  #end(job: IncomingMessage): HandlerRun | undefined {
    const run = (job.jobRun ??= undefined) as HandlerRun | undefined;
    if (run === undefined) return undefined;
    const last = this.#running.pop()!;
    if (last !== run) {
      last.index = run.index;
      this.#running[run.index] = last;
    }
    run.end();
    return run;
  }

  #abortIfOver(run: HandlerRun): void {
    const { job } = run;
    if (this.#isClosing)
      run.abort(new StompClientError('closed', 'the client has closed during the job', undefined, COMES_AGAIN));
    // A job that its handler has settled does not depend on the connection.
    else if (job.isStale && !job.isSettled)
      run.abort(new StompClientError('lost', 'the connection of the job was lost', undefined, COMES_AGAIN));
  }

  /** Runs the handler with a time limit. Does not wait for a handler that is late, because it may hang for ever. */
  #limit(handler: JobHandler, job: IncomingMessage, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.setTimer(timeoutMs, () => {
        const advice = 'Pass job.signal to slow calls, or raise timeoutMs.';
        const error = new StompClientError('timeout', `the job took more than ${timeoutMs} ms`, undefined, advice);
        reject(error);
        this.runOf(job).abort(error);
      });
      void new Promise((end) => end(handler(job))).then(resolve, reject).then(() => timer.cancel());
    });
  }
}
