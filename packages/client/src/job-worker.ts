import { FORGET } from './incoming-message.ts';
import { isTemporaryError, StompClientError } from './connection/client-error.ts';
import type { NackOptions } from './api/receiving.ts';
import type { ClientWorker } from './api/workers.ts';
import type { HandlerTurns } from './handler-turns.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { MessageStream } from './message-stream.ts';

/** What a worker does with each message. */
export interface JobRunner {
  /** Handles a message, and passes the error of a failed attempt to `noteFailure`. Never rejects. */
  run(message: IncomingMessage, worker: JobWorker): Promise<HandlerOutcome>;
  /** Called if the acknowledgement of a finished job is lost, before the message can come again. */
  noteUnconfirmed?(message: IncomingMessage): void;
  /** Asks the broker whether the job's key is in use. Never rejects. */
  readonly isKeyTaken?: (job: IncomingMessage) => Promise<boolean>;
  readonly report: (error: unknown, message: IncomingMessage) => void;
}

/**
 * `done`: the message is acknowledged. `left`: the worker does not settle the message, which returns to its queue when
 * the subscription ends. Otherwise: the options of the message's NACK.
 */
export type HandlerOutcome = 'done' | 'left' | NackOptions;

const LOST_ADVICE = 'The job may come again. If its handler blocks the event loop for long, raise heartBeatMs.';
/** A job waits for at most this many pauses, of a second each, for its attempt of a lost connection, which may hang. */
const staleRunPausesMax = 30;
/** A report waits for at most this many pauses for its job's key, which a later job may have taken. */
const takenKeyPausesMax = 60;

/** Runs a limited number of jobs at a time, one of each message group, and settles their messages. */
export class JobWorker implements ClientWorker {
  readonly done: Promise<void>;
  /** Resolves with `done`, and never rejects. */
  readonly ended: Promise<unknown>;
  /** Resolves when a refused frame may be repeated, or when the client closes. */
  readonly pause: () => Promise<void>;
  readonly turns: HandlerTurns;
  readonly #messages: MessageStream;
  readonly #runner: JobRunner;
  readonly #hasOnError: boolean;
  /** The failed jobs whose reports wait for their keys, by id. */
  readonly #leaving = new Map<string, IncomingMessage>();
  /** Jobs whose handlers run, also those of lost connections. */
  #running = 0;
  /** The running jobs, plus the jobs whose acknowledgements have no receipt yet. */
  #unsettled = 0;
  #wake: (() => void) | null = null;

  constructor(
    messages: MessageStream,
    { concurrency, hasOnError }: { readonly concurrency: number; readonly hasOnError: boolean },
    runner: JobRunner,
    turns: HandlerTurns,
    pause: () => Promise<void>,
  ) {
    this.turns = turns;
    this.pause = pause;
    this.#messages = messages;
    this.#runner = runner;
    this.#hasOnError = hasOnError;
    // The loop starts a moment later, because the first handler may close the client, and the client must know this
    // worker by then.
    const loop = Promise.resolve().then(() => this.#loop(concurrency));
    this.ended = loop.catch(() => {});
    // A promise of its own, so that a failure that the program ignores is an unhandled rejection.
    this.done = loop.then(() => {});
  }

  get isStopping(): boolean {
    return this.#messages.hasEnded;
  }

  async stop(): Promise<void> {
    this.#messages.stop();
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Lets the next job start. A runner calls this method early if the handler has ended, and the runner still waits for
   * the broker.
   */
  freePlace(message: IncomingMessage): void {
    if (!message.hasPlace) return;
    message.hasPlace = false;
    this.#running--;
    this.#notifyLoop();
  }

  /**
   * Reports the error of an attempt. For a job with a key, the report waits until the NACK has taken effect, so that
   * `onError` finds the key of a dead letter free. Other jobs are spared that round trip.
   */
  noteFailure(job: IncomingMessage, error: unknown): void {
    if (this.#hasOnError && job.key !== null) job.failure = { error };
    else this.#runner.report(error, job);
  }

  /** Reports the job's `failure`, if that is still due. It precedes the reports of the errors that follow from it. */
  reportFailure(job: IncomingMessage): void {
    const { failure } = job;
    job.failure = null;
    if (failure !== null) this.#runner.report(failure.error, job);
  }

  async #loop(concurrency: number): Promise<void> {
    try {
      for (;;) {
        while (this.#running >= concurrency) await this.#change();
        const message = this.#messages.take() ?? ((await this.#messages.next()).value as IncomingMessage | undefined);
        if (message === undefined) return;
        void this.#work(message);
      }
    } finally {
      while (this.#unsettled > 0) await this.#change();
      await this.#messages.unsubscribe();
    }
  }

  async #work(message: IncomingMessage): Promise<void> {
    message.hasPlace = true;
    this.#running++;
    this.#unsettled++;
    const { turns } = this;
    message.isStarting = true;
    // The job has come again instead of leaving its queue, so its earlier failure need not wait any longer.
    const earlier = this.#leaving.size === 0 ? undefined : this.#leaving.get(message.id);
    if (earlier !== undefined) this.reportFailure(earlier);
    // If the earlier attempt finishes the job, the runner only acknowledges this delivery.
    for (let pauses = 0; pauses < staleRunPausesMax && this.#followsStaleRun(message); pauses++) await this.pause();
    for (let pause = turns.findPause(); pause !== null; pause = turns.findPause()) await pause;
    message.isStarting = false;
    const { startedMs } = turns;
    const isTakenBack = message.isStale || message.isRevoked;
    const outcome = await (isTakenBack
      ? Promise.resolve(outcomeOfUnfinished(message))
      : this.#runner.run(message, this));
    // If a handler settles its message itself, it learns whether that succeeded, and may rely on the next delivery.
    // Such a job is therefore not passed to `noteUnconfirmed`, which would make the worker skip that delivery.
    const isFinished = outcome === 'done' && !message.isSettled && !message.isInTransaction;
    // If the connection is lost, the broker may have delivered the message again, and it may be the very next job. The
    // loss is therefore reported before that job starts.
    const isLost = isFinished && message.isStale;
    if (isLost) this.#reportLoss(message);
    let settling = isLost ? null : settle(message, outcome);
    if (turns.claimFlush(startedMs)) turns.flush();
    // A job keeps its place until its failure is reported, because `onError` may stop the worker.
    const awaitsReport = message.failure !== null;
    if (!awaitsReport) this.#endJob(message);
    let isConfirmed = false;
    // The ACK or NACK is repeated after a temporary refusal, because an unsettled message takes its place in the
    // prefetch window for ever.
    while (settling !== null) {
      try {
        isConfirmed = await settling;
        if (!isConfirmed && isFinished) this.#reportLoss(message);
        settling = null;
      } catch (error) {
        if (isTemporaryError(error)) await this.pause();
        else {
          this.reportFailure(message);
          this.#runner.report(error, message);
        }
        settling = isTemporaryError(error) ? settle(message, outcome) : null;
      }
    }
    if (awaitsReport) await this.#endFailedJob(message, isConfirmed);
    this.#unsettled--;
    this.#notifyLoop();
  }

  #endJob(message: IncomingMessage): void {
    this.freePlace(message);
    const next = this.#messages.endJob(message);
    if (next !== undefined) void this.#work(next);
  }

  /**
   * If the connection of a last delivery is lost, the job becomes a dead letter only when the master learns of that
   * loss, which can be long after the client has reconnected. The report then waits until the job's key is free.
   */
  async #endFailedJob(job: IncomingMessage, isConfirmed: boolean): Promise<void> {
    const { isKeyTaken } = this.#runner;
    const isLeaving = !isConfirmed && job.isStale && job.header('lockstep-last-delivery') === 'true';
    if (!isLeaving || isKeyTaken === undefined) {
      this.reportFailure(job);
      return this.#endJob(job);
    }
    this.#leaving.set(job.id, job);
    this.#endJob(job);
    for (let pauses = 0; pauses < takenKeyPausesMax && job.failure !== null && (await isKeyTaken(job)); pauses++)
      await this.pause();
    if (this.#leaving.get(job.id) === job) this.#leaving.delete(job.id);
    this.reportFailure(job);
  }

  #followsStaleRun(message: IncomingMessage): boolean {
    if (this.#runner.noteUnconfirmed === undefined || message.isRevoked) return false;
    return message.redelivered && !message.isStale && this.#messages.hasStaleRunOf(message);
  }

  #reportLoss(message: IncomingMessage): void {
    this.#runner.noteUnconfirmed?.(message);
    const text = `the acknowledgement of message ${message.id} was lost with its connection`;
    this.#runner.report(new StompClientError('lost', text, undefined, LOST_ADVICE), message);
  }

  #change(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #notifyLoop(): void {
    this.#wake?.();
    this.#wake = null;
  }
}

/**
 * The outcome of a job that has neither finished nor failed. No NACK is sent if the job has come again, because the NACK
 * would name that later delivery.
 */
export function outcomeOfUnfinished(job: IncomingMessage): HandlerOutcome {
  return job.isRevoked && !job.isSuperseded && !job.isStale ? FORGET : 'left';
}

function settle(message: IncomingMessage, outcome: HandlerOutcome): Promise<boolean> | null {
  if (outcome === 'left') return null;
  return outcome === 'done' ? message.ack() : message.nack(outcome);
}
