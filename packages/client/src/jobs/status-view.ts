import { Backlog } from '../backlog.ts';
import { NO_HEADERS } from '../outgoing-message.ts';
import {
  ageClassOf,
  applyRecord,
  firstOffsetOf,
  isFinalStatus,
  isFirstRecord,
  isUnderWay,
  parseJobRecords,
  UNKNOWN_JOB,
} from './job-records.ts';
import { shareRuns } from './state-stream.ts';
import type { AnyJobStatus } from '../api/jobs.ts';
import type { ReceivedMessage } from '../api/receiving.ts';
import type { JobRecord } from './job-records.ts';
import type { StateReader, StateStream } from './state-stream.ts';

export interface KnownJob {
  readonly id: string;
  /** Null until the job's earlier records are read. */
  status: AnyJobStatus | null;
  /** The status includes the messages below this offset. */
  position: number;
  /** An estimate of its memory. */
  bytes: number;
  isRecent: boolean;
  /** See `JobRecord.keyless`. */
  isKeyless: boolean;
  /** See `JobRecord.resultDueMs`; 0: its handler has not acknowledged it. */
  resultDueMs: number;
  /** The calls that use this job. Each is told of changes, and of the end of the view. */
  holders: (() => void)[];
}

interface StateMessage {
  readonly offset: number;
  readonly records: readonly JobRecord[];
  readonly bytesEach: number;
}

/** The jobs that wait for a search, and the function that runs it after the previous one. */
interface NextSearch {
  readonly missing: Set<KnownJob>;
  readonly run: () => Promise<void>;
}

/** The memory for jobs that no call uses, and what a job takes besides its records. */
const recentBytesMax = 16 * 1024 * 1024;
const jobBytes = 500;
/**
 * A search also keeps the states of later jobs, up to this size, since programs often ask for one job after the other.
 */
const aheadBytesMax = recentBytesMax / 2;

/**
 * The states of a queue's jobs, for all handles of a client. One reader follows the end of the stream, and remembers the
 * recent jobs. Calls for other jobs of one age class share a search, which starts at the lowest of their first offsets.
 */
export class StatusView {
  /** The view's reader has ended or has met a gap. The view may have missed records, so its callers need a new view. */
  hasEnded = false;
  readonly #stream: StateStream;
  readonly #reader: Promise<StateReader>;
  readonly #jobs = new Map<string, KnownJob>();
  readonly #recent = new Backlog<KnownJob>();
  #recentBytes = 0;
  /** By age class. */
  readonly #nextSearches = new Map<number, NextSearch>();
  /** For each running search, the messages that `#reader` has got since that search began. */
  readonly #meanwhile = new Set<StateMessage[]>();

  constructor(stream: StateStream) {
    this.#stream = stream;
    this.#reader = stream.read('next', NO_HEADERS, {
      message: (message, offset) => this.#follow(message, offset),
      ended: () => this.close(),
    });
    this.#reader.catch(() => (this.hasEnded = true));
  }

  /** Whether the job's status needs no `update` for a caller that waits for the job's end. */
  follows(id: string): boolean {
    const status = this.#jobs.get(id)?.status ?? null;
    return status !== null && !this.hasEnded && (isUnderWay(status) || isFinalStatus(status));
  }

  /** Keeps the job in memory until `release`. */
  hold(id: string, onChange: () => void): KnownJob {
    let job = this.#jobs.get(id);
    if (job === undefined) this.#jobs.set(id, (job = newJob(id, null)));
    // The first `push` would allocate room for 17 holders.
    if (job.holders.length === 0) job.holders = [onChange];
    else job.holders.push(onChange);
    return job;
  }

  release(job: KnownJob, onChange: () => void): void {
    job.holders.splice(job.holders.indexOf(onChange), 1);
    this.#dropIfUnused(job);
  }

  /** Gives a held job a status with all that was recorded before this call, unless the view ends. */
  async update(job: KnownJob): Promise<void> {
    const reader = await this.#reader;
    if (job.status === null) await this.#search(job, await this.#stream.findLast());
    if (job.status !== null && !isFinalStatus(job.status))
      await this.#stream.catchUp(reader, await this.#stream.findLast());
  }

  close(): void {
    this.hasEnded = true;
    this.#reader.then((reader) => reader.close()).catch(() => {});
    for (const { holders } of this.#jobs.values()) for (const onChange of holders) onChange();
  }

  #follow(message: ReceivedMessage, offset: number): boolean {
    if (message.gap) return false;
    const parsed = parseMessage(message, offset);
    for (const messages of this.#meanwhile) messages.push(parsed);
    for (const record of parsed.records) {
      const job = this.#jobs.get(record.id) ?? (isFirstRecord(record) ? this.#remember(newJob(record.id)) : null);
      if (job === null || job.status === null || offset < job.position) continue;
      const { bytes } = job;
      apply(job, record, parsed);
      if (job.isRecent) this.#recentBytes += job.bytes - bytes;
      for (const onChange of job.holders) onChange();
    }
    this.#forgetOldest();
    return true;
  }

  #search(job: KnownJob, last: number): Promise<void> {
    const ageClass = ageClassOf(last - firstOffsetOf(job.id)!);
    let next = this.#nextSearches.get(ageClass);
    if (next === undefined) {
      const missing = new Set<KnownJob>();
      next = { missing, run: shareRuns(() => this.#searchMissing(missing)) };
      this.#nextSearches.set(ageClass, next);
    }
    next.missing.add(job);
    return next.run();
  }

  async #searchMissing(missing: Set<KnownJob>): Promise<void> {
    const wanted = [...missing].filter(({ status }) => status === null);
    missing.clear();
    if (wanted.length === 0) return;
    const search = new JobSearch(wanted);
    const meanwhile: StateMessage[] = [];
    this.#meanwhile.add(meanwhile);
    let reader: StateReader | undefined;
    try {
      const last = await this.#stream.findLast();
      if (search.from <= last) {
        reader = await this.#stream.read(search.from, NO_HEADERS, search);
        await this.#stream.catchUp(reader, last);
        if (reader.hasEnded && !search.hasStopped) return this.close();
      }
    } finally {
      reader?.close();
      this.#meanwhile.delete(meanwhile);
    }
    for (const { id, status, position, bytes, isKeyless, resultDueMs } of search.finish(meanwhile)) {
      const job = this.#jobs.get(id) ?? newJob(id, null);
      if (job.status === null) this.#remember(Object.assign(job, { status, position, bytes, isKeyless, resultDueMs }));
    }
    this.#forgetOldest();
  }

  #remember(job: KnownJob): KnownJob {
    job.isRecent = true;
    this.#jobs.set(job.id, job);
    this.#recent.push(job);
    this.#recentBytes += job.bytes;
    return job;
  }

  #forgetOldest(): void {
    while (this.#recentBytes > recentBytesMax) {
      const job = this.#recent.shift()!;
      job.isRecent = false;
      this.#recentBytes -= job.bytes;
      this.#dropIfUnused(job);
    }
  }

  #dropIfUnused(job: KnownJob): void {
    if (!job.isRecent && job.holders.length === 0) this.#jobs.delete(job.id);
  }
}

/** One pass over the older part of the stream. */
class JobSearch {
  readonly from: number;
  /** The search has stopped before the end of the stream, because the wanted jobs cannot change any more. */
  hasStopped = false;
  readonly #jobs = new Map<string, KnownJob>();
  /** The wanted jobs without a final status. */
  readonly #open: Set<string>;
  #aheadBytes = 0;
  /**
   * When all wanted jobs have a final status, the search reads on for as many messages as it has read until then. This
   * counts the messages that are left.
   */
  #messagesLeft = 0;
  #position = 0;
  #isFinished = false;

  constructor(wanted: readonly KnownJob[]) {
    this.#open = new Set(wanted.map(({ id }) => id));
    for (const id of this.#open) this.#jobs.set(id, newJob(id));
    this.from = wanted.reduce((from, { id }) => Math.min(from, firstOffsetOf(id)!), Infinity);
  }

  message(message: ReceivedMessage, offset: number): boolean {
    if (this.#isFinished) return false;
    this.#read(parseMessage(message, offset));
    this.#messagesLeft += this.#open.size > 0 ? 1 : -1;
    this.hasStopped = this.#messagesLeft < 0;
    return !this.hasStopped;
  }

  /**
   * Ends the search, and returns the jobs whose status it knows. `later`: the messages that the view's reader has got
   * meanwhile. Unless the search has stopped early, it has reached the first of these messages.
   */
  finish(later: readonly StateMessage[]): readonly KnownJob[] {
    this.#isFinished = true;
    if (this.hasStopped) return [...this.#jobs.values()].filter(({ status }) => isFinalStatus(status!));
    for (const message of later) if (message.offset >= this.#position) this.#read(message);
    for (const job of this.#jobs.values()) job.position = this.#position;
    return [...this.#jobs.values()];
  }

  #read(message: StateMessage): void {
    this.#position = message.offset + 1;
    for (const record of message.records) {
      const { id } = record;
      if (isFirstRecord(record) && !this.#jobs.has(id) && this.#aheadBytes < aheadBytesMax) {
        this.#jobs.set(id, newJob(id));
        this.#aheadBytes += jobBytes;
      }
      const job = this.#jobs.get(id);
      if (job === undefined) continue;
      const { bytes } = job;
      apply(job, record, message);
      if (this.#open.has(id)) {
        if (isFinalStatus(job.status!)) this.#open.delete(id);
      } else if (job.bytes > bytes && (this.#aheadBytes += job.bytes - bytes) > recentBytesMax) this.#jobs.delete(id);
    }
  }
}

function newJob(id: string, status: AnyJobStatus | null = UNKNOWN_JOB): KnownJob {
  return { id, status, position: 0, bytes: jobBytes, isRecent: false, isKeyless: false, resultDueMs: 0, holders: [] };
}

function parseMessage(message: ReceivedMessage, offset: number): StateMessage {
  const records = parseJobRecords(message.text());
  return { offset, records, bytesEach: Math.ceil(message.body.length / records.length) };
}

function apply(job: KnownJob, record: JobRecord, { bytesEach }: StateMessage): void {
  const status = applyRecord(job.status!, record);
  if (status !== job.status) job.bytes = Math.max(job.bytes, jobBytes + bytesEach);
  job.status = status;
  job.isKeyless ||= record.keyless === true;
  if (record.resultDueMs !== undefined || record.progress === undefined) job.resultDueMs = record.resultDueMs ?? 0;
}
