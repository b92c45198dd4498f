import { UnrecoverableError } from '../connection/client-error.ts';
import { messageOfError } from '../outgoing-message.ts';
import { withOutput } from './schemas.ts';
import type { QueueJob, QueueOptions } from '../api/queues.ts';
import type { Job } from '../api/workers.ts';
import type { JobHandler } from '../client-workers.ts';
import type { IncomingMessage } from '../incoming-message.ts';

/** Another attempt would fail in the same way. */
class InvalidDataError extends UnrecoverableError {
  override name = 'InvalidDataError';
  readonly code = 'invalid-data';
}

const refuseData = (problem: string): Error => new InvalidDataError(`the data does not match the schema: ${problem}`);
const refuseResult = (problem: string): Error =>
  new InvalidDataError(`the result does not match the schema: ${problem}`);

/** Returns a handler for `work` that gives each job its `data`, and checks that data and the job's result. */
export function checkedHandler(handler: (job: QueueJob) => unknown, { schema, result }: QueueOptions): JobHandler {
  const call = (job: Job, data: unknown): unknown => {
    // The job stays the client's own object, which transactions and traces know.
    (job as { data?: unknown }).data = data;
    return handler(job as QueueJob);
  };
  const run = (job: Job): unknown =>
    schema === undefined
      ? call(job, parse(job))
      : withOutput(schema, parse(job), refuseData, (data) => call(job, data));
  if (result === undefined) return run;
  const runForHandle = async (job: Job): Promise<unknown> => {
    const returned = await run(job);
    if ((job as IncomingMessage).isRejected) return undefined;
    const stored = copyAsJson(returned);
    return withOutput(result, stored, refuseResult, () => stored);
  };
  // Nobody gets the result of a job without a handle.
  return (job) => (job.handleId === null ? run(job) : runForHandle(job));
}

function parse(job: Job): unknown {
  try {
    return job.json();
  } catch (error) {
    throw new InvalidDataError(`the data is not JSON: ${messageOfError(error)}`);
  }
}

function copyAsJson(result: unknown): unknown {
  try {
    const text = JSON.stringify(result) as string | undefined;
    return text === undefined ? undefined : JSON.parse(text);
  } catch (error) {
    throw new InvalidDataError(`the result cannot be written as JSON: ${messageOfError(error)}`);
  }
}
