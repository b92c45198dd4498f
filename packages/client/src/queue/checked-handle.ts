import { StompClientError } from '../connection/client-error.ts';
import { withOutput } from './schemas.ts';
import type { JobHandle, JobStatus } from '../api/jobs.ts';
import type { StandardSchema } from '../api/queues.ts';
import type { SchemaRefusal } from './schemas.ts';

type WaitOptions = Parameters<JobHandle['result']>[0];

const refuseResult: SchemaRefusal = (problem, issues) =>
  new StompClientError('invalid-data', `the job is done, but its result does not match the schema: ${problem}`, issues);

/** A handle that gives the output of a schema for the job's result. */
export class CheckedHandle implements JobHandle {
  readonly id: string;
  readonly #handle: JobHandle;
  readonly #schema: StandardSchema;

  constructor(handle: JobHandle, schema: StandardSchema) {
    this.id = handle.id;
    this.#handle = handle;
    this.#schema = schema;
  }

  async status(): Promise<JobStatus> {
    return this.#convert(await this.#handle.status());
  }

  async *watch(options?: WaitOptions): AsyncGenerator<JobStatus, void> {
    for await (const status of this.#handle.watch(options)) yield this.#convert(status);
  }

  async result(options?: WaitOptions): Promise<unknown> {
    return withOutput(this.#schema, await this.#handle.result(options), refuseResult, (result) => result);
  }

  cancel(): Promise<boolean> {
    return this.#handle.cancel();
  }

  #convert(status: JobStatus): JobStatus | Promise<JobStatus> {
    if (status.state !== 'done') return status;
    return withOutput(this.#schema, status.result, refuseResult, (result) => ({ ...status, result }));
  }
}
