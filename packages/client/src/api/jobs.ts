// Jobs with a handle, schedules and counts.
import type { HeaderValues, KeyOptions, MessageContent, SendOptions } from './sending.ts';

export type SubmitOptions = Pick<SendOptions, 'headers' | 'delayMs' | 'signal' | keyof KeyOptions>;

/** What is stored of the error of a failed job. See `WorkOptions.storedError`. */
export interface StoredError {
  readonly name: string;
  readonly message: string;
  /** The client's own codes are `cancelled` and `timeout`. */
  readonly code?: string | number;
  readonly cause?: StoredError;
  /** The calls that led to the error, one in each line. */
  readonly stack?: string;
}

/** The fields of a `JobStatus` in any state. */
export interface AnyJobStatus<Result = unknown> {
  /** `waiting` includes delays. `unknown`: the id is wrong, or the broker has removed the job or its records. */
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'unknown';
  /** The number of the last attempt that has started; 0: none has. */
  readonly attempt: number;
  /** What that attempt has last given to `job.progress`. */
  readonly progress?: unknown;
  /** With `done`: what the handler has returned, after its way through JSON. */
  readonly result?: Result;
  /** Why the job or its last attempt has failed. It has a `name` if the worker stores details. */
  readonly error?: Partial<StoredError> & Pick<StoredError, 'message'>;
}

/** What was last recorded of a job. It is plain data, which a program can pass on as JSON. */
export type JobStatus<Result = unknown> = AnyJobStatus<Result> &
  (
    | { readonly state: 'waiting' | 'running' | 'unknown' }
    | { readonly state: 'done'; readonly result: Result }
    | { readonly state: 'failed'; readonly error: NonNullable<AnyJobStatus['error']> }
  );

/** A job of `submit`. A handle takes no resources between its calls. */
export interface JobHandle<Result = unknown> {
  /** For `client.job`, in any process. It is safe in a URL, and hard to guess. */
  readonly id: string;
  /** Includes everything that was recorded before the call. */
  status(): Promise<JobStatus<Result>>;
  /**
   * Gives the present status and later ones, and ends after `done`, `failed` or `unknown`. A slow loop skips some.
   * `signal` ends the iteration, without an error.
   */
  watch(options?: { readonly signal?: AbortSignal | undefined }): AsyncGenerator<JobStatus<Result>, void>;
  /**
   * Waits until the job is done. Rejects with a `HandlerError` if it has failed for good, or with one whose `code` is
   * `unknown` if the broker has removed it, as at its expiry. `signal` ends only the wait.
   */
  result(options?: { readonly signal?: AbortSignal | undefined }): Promise<Result>;
  /**
   * Makes the job fail with the code `cancelled`: no attempt starts afterwards, and the signal of a running one aborts.
   * The job also leaves its queue, if the user may read and write that queue. Resolves to false if the job has ended
   * otherwise, unless an operator has moved its dead letter back to the queue.
   */
  cancel(): Promise<boolean>;
}

/** With a `key`, each run has that key, so at most one run waits in the queue. */
export type ScheduleOptions = QueueScheduleOptions & {
  /** The queue or topic that gets a message at each run. */
  readonly destination: string;
  /** The body of these messages. Default: an empty one. */
  readonly body?: MessageContent | object | undefined;
};

/** The options of a schedule, apart from its destination and its body. */
export type QueueScheduleOptions = KeyOptions & {
  readonly headers?: HeaderValues | undefined;
  /** Ends the wait. The schedule may still be stored. */
  readonly signal?: AbortSignal | undefined;
} & (
    | {
        /** The five fields of a crontab, such as `0 9 * * mon-fri`. */
        readonly cron: string;
        /** Such as `Europe/Berlin`. Default: UTC. */
        readonly timeZone?: string | undefined;
        readonly periodMs?: undefined;
      }
    | {
        /** Runs fall on the multiples of this number of milliseconds since 1970. */
        readonly periodMs: number;
        readonly cron?: undefined;
        readonly timeZone?: undefined;
      }
  );

export interface QueueCounts {
  /** Messages that no consumer has, including delayed ones. */
  readonly waiting: number;
  /** The part of `waiting` that is not due yet, including jobs that wait for a retry. */
  readonly delayed: number;
  /** Messages that consumers have and have not acknowledged, including those in their prefetch. */
  readonly running: number;
  readonly consumers: number;
  /** All messages that have entered the queue, and those that have left it for any reason. */
  readonly entered: number;
  readonly left: number;
  /** The part of `left` that consumers or linked brokers have taken. */
  readonly done: number;
}

/** The calls that need Lockstep. For these, a page imports `connect` from `lockstep/client/jobs`. */
export interface JobCalls {
  /**
   * Adds a job to a queue, like `send`, and resolves to its handle. If the queue keeps an earlier job with the same
   * `key`, the call resolves to the handle of that earlier job.
   *
   * @example
   * ```ts
   * const handle = await client.submit<{ pages: number }>('/queue/reports', { months: 6 });
   * const { pages } = await handle.result();
   * ```
   */
  submit<Result = unknown>(
    queue: string,
    body: MessageContent | object,
    options?: SubmitOptions,
  ): Promise<JobHandle<Result>>;
  /** Returns the handle of a job that any client has submitted to that queue. */
  job<Result = unknown>(queue: string, id: string): JobHandle<Result>;
  /**
   * Creates the schedule with this name at its destination, or replaces it. That neither skips nor doubles a run, so
   * every instance of a service can call it at each start.
   *
   * @example
   * ```ts
   * await client.schedule('morning', { destination: '/queue/digests', cron: '0 9 * * *', timeZone: 'Europe/Berlin' });
   * ```
   */
  schedule(name: string, options: ScheduleOptions): Promise<void>;
  /** Removes the schedule with this name from its destination, if there is one. */
  unschedule(name: string, options: Pick<ScheduleOptions, 'destination' | 'signal'>): Promise<void>;
}
