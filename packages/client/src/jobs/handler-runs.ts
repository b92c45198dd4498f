import { checkMs } from '../check-arguments.ts';
import { HandlerError, StompClientError, UnrecoverableError } from '../connection/client-error.ts';
import { RELEASE } from '../incoming-message.ts';
import { outcomeOfUnfinished } from '../job-worker.ts';
import { CANCELLATION } from './job-records.ts';
import { HandlerRun, RecordedRun } from './handler-run.ts';
import { checkErrorDetail, toErrorText } from './stored-error.ts';
import type { NackOptions } from '../api/receiving.ts';
import type { WorkOptions } from '../api/workers.ts';
import type { JobAttempt, JobHandler } from '../client-workers.ts';
import type { ClientClock } from '../connection/streams.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { HandlerOutcome, JobRunner } from '../job-worker.ts';
import type { FoundHandle } from './handler-run.ts';
import type { ErrorDetail } from './stored-error.ts';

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
   * Returns the job's current attempt, and creates it if necessary. For a message that is not a running job, the result
   * has a signal that never aborts.
   */
  runOf(job: IncomingMessage): HandlerRun {
    if (job.jobRun === null) return this.#add(new HandlerRun(job));
    return (job.jobRun ??= new HandlerRun(job)) as HandlerRun;
  }

  /** @throws StompClientError `misuse` */
  attemptOf(handler: JobHandler, options: WorkOptions, report: JobRunner['report']): JobAttempt {
    const { attempts = Infinity, timeoutMs = Infinity, concurrency = 1, prefetch = concurrency } = options;
    if (timeoutMs !== Infinity) checkMs('work', 'timeoutMs', timeoutMs, 1);
    const storedError = checkErrorDetail(options.storedError);
    const call = timeoutMs === Infinity ? handler : (job: IncomingMessage) => this.#limit(handler, job, timeoutMs);
    // With `attempts: 1`, the broker gets no limit of deliveries. If the handler returns the job with a NACK, the
    // broker therefore delivers it again, so that failure must not be recorded as the last one.
    const ports = {
      attempts: attempts === 1 ? Infinity : attempts,
      hasOrderedBuffer: concurrency === 1 && prefetch > 1,
      storedError,
      report,
    };
    /** The outcome of the last job that has freed its place early, until the broker has it. */
    let unstored: Promise<HandlerOutcome> | null = null;
    return async (job, worker) => {
      const { turns } = worker;
      job.jobRun = null;
      const handle = this.#findHandle(job);
      const recorded = handle && this.#add(new RecordedRun(job, handle, ports, worker));
      let hasStarted = true;
      let hasFailed = false;
      let result: unknown;
      let startedMs = Infinity;
      try {
        if (recorded !== null || unstored !== null) {
          job.isStarting = true;
          // The handler may end the process, so the outcome of the job before it must leave first. A start record
          // follows that outcome anyway.
          if (recorded !== null) hasStarted = await recorded.start();
          else await unstored!.then(() => turns.pause());
          for (let pause = turns.findPause(); pause !== null; pause = turns.findPause()) await pause;
          hasStarted &&= !job.isStale && !job.isRevoked && !this.#isClosing && recorded?.isCancelled !== true;
          job.isStarting = false;
          startedMs = turns.startedMs;
        }
        if (hasStarted) result = await call(job);
      } catch (thrown) {
        hasFailed = true;
        result = thrown;
      }
      const run = this.#end(job);
      try {
        if (recorded?.isCancelled === true) return 'done';
        if (!hasStarted) return this.#giveBack(job, recorded);
        if (run?.reason && run.reason.code !== 'timeout' && run.isObserved) {
          worker.noteFailure(job, run.reason);
          return this.#isClosing ? 'left' : outcomeOfUnfinished(job);
        }
        if (hasFailed) worker.noteFailure(job, result);
        const nack = hasFailed ? rejectionFor(result, attempts, storedError) : null;
        if (recorded === null) return nack ?? 'done';
        const storing = nack === null ? recorded.succeed(result) : recorded.fail(result, nack);
        if (turns.claimFlush(startedMs)) {
          recorded.states.attempts.flush();
          turns.flush();
        }
        // The broker delivers the next job before it has stored the outcome of this one, so the next job's start can be
        // recorded meanwhile. In a message group, the next job takes over this job's place instead. After a lost
        // connection, the next job may be this one again, so the worker must first note that it is finished. A failed
        // job keeps its place until it is reported, unless that depends on the handler's own settlement.
        if (job.group === undefined && !job.isStale && (job.failure === null || recorded.mayBeRejecting)) {
          // The handler's own transaction has been sent, and may wait long for a full queue.
          if (!recorded.mayBeRejecting) unstored = storing;
          worker.freePlace(job);
        }
        const outcome = await storing;
        if (unstored === storing) unstored = null;
        return outcome;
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

  /** Returns the outcome of a job whose handler is not called. */
  #giveBack(job: IncomingMessage, recorded: RecordedRun | null): HandlerOutcome {
    if (this.#isClosing) return 'left';
    if (job.isStale || job.isRevoked) return outcomeOfUnfinished(job);
    recorded?.noteReturned();
    recorded?.states.attempts.flush();
    return RELEASE;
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

function rejectionFor(thrown: unknown, attempts: number, detail: ErrorDetail): NackOptions {
  return { requeue: attempts !== 1 && !(thrown instanceof UnrecoverableError), error: toErrorText(thrown, detail) };
}
