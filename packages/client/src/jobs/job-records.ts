/** The format of a job's states. Each message of a queue's state stream is a JSON array of records (ADR 0051). */
import type { AnyJobStatus } from '../api/jobs.ts';

export interface JobRecord extends Omit<AnyJobStatus, 'state'> {
  readonly id: string;
  /**
   * `waiting` in attempt 0 is the first record of a job. `running` without `progress` is the first record of an
   * attempt.
   */
  readonly state: Exclude<AnyJobStatus['state'], 'unknown'> | 'cancelled';
  /**
   * The job goes on although the queue has no message with its key: its handler has acknowledged it, or it was
   * delivered without the key. A missing key then does not mean that the broker has removed the job.
   */
  readonly keyless?: true;
  /**
   * The handler has acknowledged the job, and still runs. Without a further record by this time, in milliseconds since
   * 1970, its worker has ended, and the job is done without a result.
   */
  readonly resultDueMs?: number;
}

/**
 * A job with a handle has this header besides `JOB_ID_HEADER`. If the message moves to another queue, such as a dead letter queue, it is a plain
 * job there.
 */
export const JOB_QUEUE_HEADER = 'job-handle-queue';

export const UNKNOWN_JOB: AnyJobStatus = Object.freeze({ state: 'unknown', attempt: 0 });
/** The status of a job whose message is still in the queue, but whose records the state stream has already dropped. */
export const WAITING_JOB: AnyJobStatus = Object.freeze({ state: 'waiting', attempt: 0 });
export const CANCELLATION: NonNullable<AnyJobStatus['error']> = Object.freeze({
  message: 'the job was cancelled',
  code: 'cancelled',
});

/** The id of a job: an offset, a random part and, if it has a delay, the time at which it is due. */
const JOB_ID = /^(\d{1,16})-\w{1,32}(?:-(\d{1,16}))?$/;

/** Begins the random part of an id that is also a key of the job's message (ADR 0057). */
export const KEYED_MARK = 'k';

export function isKeyedId(id: string): boolean {
  return id.includes(`-${KEYED_MARK}`);
}

/**
 * Returns the offset in a job's id. No record of the job has a lower offset in the state stream. Null: the text is not
 * the id of a job.
 */
export function firstOffsetOf(id: string): number | null {
  const offset = Number(JOB_ID.exec(id)?.[1]);
  return Number.isSafeInteger(offset) ? offset : null;
}

export const ageClasses = 8;

/**
 * Only jobs of one *age class* share a search of the stream, so that a young job does not wait for the history of an
 * old one. `age` is the number of offsets up to the stream's end. The first class reaches to 1,000 offsets, and each
 * further class eight times as far.
 */
export function ageClassOf(age: number): number {
  let ageClass = 0;
  for (let reach = 1000; age > reach && ageClass < ageClasses - 1; reach *= 8) ageClass++;
  return ageClass;
}

/** The clocks of clients and broker may differ by less than this. */
export const clockMarginMs = 60_000;

/** No worker gets the job before this time, in milliseconds since 1970. It is in the past if the job has no delay. */
export function earliestStartOf(id: string): number {
  return Number(JOB_ID.exec(id)?.[2] ?? 0) - clockMarginMs;
}

export function isFirstRecord({ state, attempt }: JobRecord): boolean {
  return state === 'waiting' && attempt === 0;
}

/**
 * Whether no later record can change the status: the job is done or cancelled. A failed job that was not cancelled runs
 * again if an operator retries its dead letter.
 */
export function isFinalStatus({ state, error }: AnyJobStatus): boolean {
  return state === 'done' || error === CANCELLATION;
}

export function isUnderWay({ state }: AnyJobStatus): boolean {
  return state === 'waiting' || state === 'running';
}

export function applyRecord(status: AnyJobStatus, record: JobRecord): AnyJobStatus {
  if (isFinalStatus(status)) return status;
  const { state, attempt, progress, result, error } = record;
  if (state === 'cancelled') return { ...status, state: 'failed', error: CANCELLATION };
  if (state === 'running' && progress === undefined) return { state, attempt };
  // An attempt that has exceeded the broker's acknowledgement timeout can run on beside a later attempt. Of the earlier
  // attempt, only the record `done` counts.
  if (state !== 'done' && attempt < status.attempt) return status;
  if (state === 'running') return status.error === undefined ? { state, attempt, progress } : status;
  const next: { -readonly [Key in keyof AnyJobStatus]: AnyJobStatus[Key] } = { state, attempt };
  if (status.progress !== undefined) next.progress = status.progress;
  if (result !== undefined) next.result = result;
  if (error !== undefined) next.error = error;
  return next;
}

/** Skips whatever else has been sent to the stream. */
export function parseJobRecords(text: string): readonly JobRecord[] {
  try {
    return (JSON.parse(text) as (Partial<JobRecord> | null)[]).filter(
      (record) => typeof record?.id === 'string' && typeof record.state === 'string',
    ) as JobRecord[];
  } catch {
    return [];
  }
}
