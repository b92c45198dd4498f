import { checkKnownOptions, checkOptions, describeValue } from '../check-arguments.ts';
import { StompClientError } from '../connection/client-error.ts';
import { JsonText, toJson } from '../outgoing-message.ts';
import { CheckedHandle } from './checked-handle.ts';
import { checkedHandler } from './checked-handler.ts';
import { FailedJobs } from './failed-jobs.ts';
import { checkSchema, withOutput } from './schemas.ts';
import type { JobHandle, QueueCounts, QueueScheduleOptions, SubmitOptions } from '../api/jobs.ts';
import type { FailedJob, JobQueue, QueueJob, QueueOptions, RetryCounts } from '../api/queues.ts';
import type { RequestOptions, SendOptions } from '../api/sending.ts';
import type { StompClient } from '../api/stomp-client.ts';
import type { ClientWorker, WorkOptions } from '../api/workers.ts';
import type { RequestingClient } from './failed-jobs.ts';
import type { SchemaRefusal } from './schemas.ts';

// oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
const PREFIX = '/queue/';
const ONE_NAME = /^(?!\/|.*::)[^,*>]+$/;

const refuseData: SchemaRefusal = (problem, issues) =>
  new StompClientError('invalid-data', `the JSON of the data does not match the schema: ${problem}`, issues);

/** See `JobQueue`. It applies the schemas, and leaves everything else to the calls of the client. */
export class TypedQueue implements JobQueue {
  readonly destination: string;
  readonly #calls: StompClient;
  readonly #schemas: QueueOptions;
  readonly #failed: FailedJobs;

  /** `calls` may be the wrapper that traces `client`. @throws StompClientError `misuse` */
  constructor(calls: StompClient, client: RequestingClient, name: string, options: QueueOptions) {
    checkKnownOptions('queue', options, { schema: true, result: true });
    checkSchema('schema', options.schema);
    checkSchema('result', options.result);
    const bare = typeof name !== 'string' ? '' : name.startsWith(PREFIX) ? name.slice(PREFIX.length) : name;
    if (!ONE_NAME.test(bare))
      throw new StompClientError('misuse', 'queue: the name must be that of one queue, such as mail or /queue/mail');
    this.destination = PREFIX + bare;
    this.#calls = calls;
    this.#schemas = { ...options };
    this.#failed = new FailedJobs(client, this.destination);
  }

  send(data: unknown, options: SendOptions & { readonly key: string }): Promise<'stored' | 'kept'>;
  send(data: unknown, options?: SendOptions): Promise<void>;
  send(data: unknown, options?: SendOptions): Promise<unknown> {
    return this.#withBody(data, (body) => this.#calls.send(this.destination, body, options));
  }

  submit(data: unknown, options?: SubmitOptions): Promise<JobHandle> {
    const submitting = this.#withBody(data, (body) => this.#calls.submit(this.destination, body, options));
    return submitting.then((handle) => this.#checked(handle));
  }

  job(id: string): JobHandle {
    return this.#checked(this.#calls.job(this.destination, id));
  }

  async work(handler: (job: QueueJob) => unknown, options: WorkOptions = {}): Promise<ClientWorker> {
    checkOptions('work', options);
    // The client itself reports a handler that is not a function.
    const checked = typeof handler === 'function' ? checkedHandler(handler, this.#schemas) : handler;
    return this.#calls.work(this.destination, checked, { ...options, storedError: options.storedError ?? 'details' });
  }

  counts(options?: Pick<RequestOptions, 'timeoutMs' | 'signal'>): Promise<QueueCounts> {
    return this.#calls.counts(this.destination, options);
  }

  schedule(name: string, data: unknown, options: QueueScheduleOptions): Promise<void> {
    const { destination } = this;
    return this.#withBody(data, (body) => this.#calls.schedule(name, { ...options, destination, body }));
  }

  unschedule(name: string, options: Pick<SendOptions, 'signal'> = {}): Promise<void> {
    return this.#calls.unschedule(name, { ...options, destination: this.destination });
  }

  failed(options: Pick<SendOptions, 'signal'> = {}): AsyncGenerator<FailedJob, void> {
    return this.#failed.list(options);
  }

  retryFailed(options: Pick<SendOptions, 'signal'> = {}): Promise<RetryCounts> {
    return this.#failed.retryAll(options);
  }

  /** Calls `send` with the JSON of the data, if the worker's schema will accept that JSON. */
  #withBody<T>(data: unknown, send: (body: JsonText) => Promise<T>): Promise<T> {
    const { schema } = this.#schemas;
    // Not `async`, which would cost each job two more promises.
    try {
      const body = new JsonText(toJsonBody(data));
      return schema === undefined
        ? send(body)
        : withOutput(schema, JSON.parse(body.text), refuseData, () => send(body));
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  #checked(handle: JobHandle): JobHandle {
    const { result } = this.#schemas;
    return result === undefined ? handle : new CheckedHandle(handle, result);
  }
}

/** Unlike a body of `client.send`, a string is JSON too. */
function toJsonBody(data: unknown): string {
  if (typeof data === 'object' && data !== null) return toJson(data);
  if (data === null || ['string', 'number', 'boolean'].includes(typeof data)) return JSON.stringify(data);
  throw new StompClientError('misuse', `the data of a job must be a value of JSON, not ${describeValue(data)}`);
}
