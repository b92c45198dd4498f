// A queue of jobs with types.
import type { JobHandle, QueueCounts, QueueScheduleOptions, StoredError, SubmitOptions } from './jobs.ts';
import type { NackOptions } from './receiving.ts';
import type { RequestOptions, SendOptions } from './sending.ts';
import type { ClientWorker, Job, WorkOptions } from './workers.ts';

/** One thing that a schema finds wrong with a value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

export type SchemaVerdict<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** The part of Standard Schema 1 that the client uses. The schemas of zod, valibot and ArkType have it. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaVerdict<Output> | Promise<SchemaVerdict<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type SchemaInput<Schema extends StandardSchema> = NonNullable<Schema['~standard']['types']>['input'];
export type SchemaOutput<Schema extends StandardSchema> = NonNullable<Schema['~standard']['types']>['output'];

/** A value travels as the JSON of its schema's input. Its sender checks that JSON, and its receiver gets the output. */
export interface QueueOptions<
  Schema extends StandardSchema = StandardSchema,
  Result extends StandardSchema = StandardSchema,
> {
  /** For the data of a job. */
  readonly schema?: Schema | undefined;
  /** For what the handler returns to a job's handle. */
  readonly result?: Result | undefined;
}

declare const isRejection: unique symbol;

/** What `nack` and `postpone` resolve to. A handler may return it in place of a result. */
export type JobRejection = boolean & { readonly [isRejection]: true };

/** The job that a handler of `JobQueue.work` gets. `json()` has the data as it was sent. */
export interface QueueJob<Data = unknown, Input = Data> extends Job<Input> {
  /** The output of the queue's schema. */
  readonly data: Data;
  nack(options?: NackOptions): Promise<JobRejection>;
  postpone(delayMs: number): Promise<JobRejection>;
}

/** A dead letter of a queue. */
export interface FailedJob {
  /** The id of the message. */
  readonly id: string;
  /** For `JobQueue.job`; null: the job was added with `send`. */
  readonly handleId: string | null;
  /** The value of the body, or its text if that is not JSON. It has no type, since it may be why the job has failed. */
  readonly data: unknown;
  readonly headers: ReadonlyMap<string, string>;
  /** The header `dead-letter-reason`, such as `rejected`, `max-deliveries` or `expired`. */
  readonly reason: string;
  /** If the worker has stored only a text, the name is `Error`. Without any text, the message is the `reason`. */
  readonly error: StoredError;
  /** Returns the job to its queue, where its attempts start again. Resolves to false if the dead letter is gone. */
  retry(): Promise<boolean>;
  /** Deletes the dead letter. Resolves to false if it is gone. */
  remove(): Promise<boolean>;
}

export interface RetryCounts {
  readonly retried: number;
  /** The dead letters for which the queue has no room. */
  readonly stayed: number;
}

/**
 * The calls of the client for one queue. `Data` is what a handler gets, and `Result` what a handle gives. `Input` and
 * `Returned` are what a producer and a handler supply, which differs if a schema has defaults or transforms values.
 */
export interface JobQueue<Data = unknown, Result = unknown, Input = Data, Returned = Result> {
  /** Such as `/queue/mail`. */
  readonly destination: string;
  /** With a key, `kept` means that the queue has a job with that key, and has not stored this one. */
  send(data: Input, options: SendOptions & { readonly key: string }): Promise<'stored' | 'kept'>;
  /** Adds a job without a handle. Rejects with the code `invalid-data` if the schema refuses the JSON of `data`. */
  send(data: Input, options?: SendOptions): Promise<void>;
  /** Like `send`, and resolves to the job's handle. */
  submit(data: Input, options?: SubmitOptions): Promise<JobHandle<Result>>;
  /** Returns the handle of a job that any client has submitted. */
  job(id: string): JobHandle<Result>;
  /** See `StompClient.work`. A job whose data or result a schema refuses becomes a dead letter at once. */
  work(
    handler: (job: QueueJob<Data, Input>) => Returned | JobRejection | Promise<Returned | JobRejection>,
    options?: WorkOptions<Input>,
  ): Promise<ClientWorker>;
  counts(options?: Pick<RequestOptions, 'timeoutMs' | 'signal'>): Promise<QueueCounts>;
  /** See `StompClient.schedule`. Each run is a job with this data. */
  schedule(name: string, data: Input, options: QueueScheduleOptions): Promise<void>;
  unschedule(name: string, options?: Pick<SendOptions, 'signal'>): Promise<void>;
  /**
   * Lists the dead letters of this queue, without taking them. `signal` ends the iteration, without an error. It needs
   * Lockstep 0.12 or newer.
   */
  failed(options?: Pick<SendOptions, 'signal'>): AsyncGenerator<FailedJob, void>;
  /** Returns all dead letters of this queue to it, as far as it has room. `signal` ends only the wait. */
  retryFailed(options?: Pick<SendOptions, 'signal'>): Promise<RetryCounts>;
}

/** For this call, a page imports `connect` from `lockstep/client/jobs`. */
export interface QueueCalls {
  /**
   * Returns one object for a queue of jobs, whose types follow from its schemas. `name` is `mail` or `/queue/mail`.
   *
   * @example
   * ```ts
   * const reports = client.queue<{ months: number }, { pages: number }>('reports');
   * await reports.work(({ data }) => ({ pages: 2 * data.months }));
   * const { pages } = await (await reports.submit({ months: 6 })).result();
   * ```
   */
  queue<Schema extends StandardSchema = StandardSchema, Result extends StandardSchema = StandardSchema>(
    name: string,
    options: QueueOptions<Schema, Result>,
  ): JobQueue<SchemaOutput<Schema>, SchemaOutput<Result>, SchemaInput<Schema>, SchemaInput<Result>>;
  /** Without schemas, nothing checks the types at run time. */
  queue<Data = unknown, Result = unknown>(name: string): JobQueue<Data, Result>;
}
