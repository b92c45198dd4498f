import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import { isTemporaryError, StompClientError } from '../connection/client-error.ts';
import { describeError, messageOfError, toHeaderList } from '../outgoing-message.ts';
import { firstOffsetOf, isKeyedId } from './job-records.ts';
import { BATCH_CHARACTERS_MAX } from './record-batches.ts';
import type { NackOptions } from '../api.ts';
import type { HandlerError } from '../connection/client-error.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { MessageStream } from '../message-stream.ts';
import type { JobRecord } from './job-records.ts';
import type { JobStates } from './job-states.ts';

/** One attempt at a job. A job without a handle or a time limit gets one only when its handler asks for the signal. */
export class HandlerRun {
  readonly job: IncomingMessage;
  /** Why it should stop. The first reason counts. */
  reason: StompClientError | HandlerError | null = null;
  #controller: AbortController | null = null;

  constructor(job: IncomingMessage) {
    this.job = job;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.reason === null && this.job.isRevoked) this.noteRevoked();
    if (this.reason !== null) this.#controller.abort(this.reason);
    return this.#controller.signal;
  }

  /** The handler has the signal, so it may have returned early because of it. */
  get isObserved(): boolean {
    return this.#controller !== null;
  }

  abort(reason: StompClientError | HandlerError): void {
    this.reason ??= reason;
    this.#controller?.abort(this.reason);
  }

  noteRevoked(): void {
    // A handler that has no signal runs on, and its late result may still count.
    if (!this.isObserved || this.job.isSettled || this.job.isInTransaction) return;
    const advice = 'An earlier attempt still runs here. Set timeoutMs for jobs that can hang, or raise ackTimeout.';
    this.abort(new StompClientError('lost', 'an acknowledgement timeout has taken the job back', undefined, advice));
  }

  progress(_value: unknown): void {}
}

export interface RecordedRunPorts {
  readonly states: JobStates;
  /** The option of `work`, for brokers that do not mark the last delivery. */
  readonly attempts: number;
  readonly report: (error: unknown, job: IncomingMessage) => void;
}

const ERROR_CHARACTERS_MAX = 4000;

/** An attempt at a job with a handle. */
export class RecordedRun extends HandlerRun {
  readonly id: string;
  readonly states: JobStates;
  readonly #ports: RecordedRunPorts;
  /** The record of a progress that waits for the receipt of the one before. */
  #nextProgress: string | null = null;
  #isSendingProgress = false;
  #hasEnded = false;
  #lastProgress: string | null = null;
  /** Its return is recorded already. */
  #isPostponed = false;

  constructor(job: IncomingMessage, id: string, ports: RecordedRunPorts) {
    super(job);
    this.id = id;
    this.states = ports.states;
    this.#ports = ports;
  }

  get isCancelled(): boolean {
    return this.states.isCancelled(this.id);
  }

  /** Resolves to whether the handler may run. A full stream does not keep workers from draining their queue. */
  async start(): Promise<boolean> {
    const isWanted = (): boolean => this.reason === null && !this.isCancelled;
    const hasLostKey = isKeyedId(this.id) && this.job.key === null;
    const record = this.#record(hasLostKey ? { state: 'running', keyless: true } : { state: 'running' });
    try {
      await this.states.start(record, firstOffsetOf(this.id)!, isWanted);
    } catch (error) {
      if (!isWanted()) return false;
      if (!isTemporaryError(error)) throw error;
      this.#ports.report(error, this.job);
    }
    return isWanted();
  }

  override progress(value: unknown): void {
    if (this.#hasEnded || this.#isPostponed || this.reason !== null) return;
    this.#nextProgress = this.#record({ state: 'running', progress: value ?? null });
    this.#lastProgress = this.#nextProgress;
    if (!this.#isSendingProgress) this.#sendProgress();
  }

  /** The job returns to its queue, without a failed attempt. */
  noteReturned(): void {
    this.states.attempts.add(this.#record({ state: 'waiting' })).stored.catch(() => {});
  }

  /** The handler may go on for long after its message has left the queue. */
  noteAcknowledged(): void {
    if (this.#hasEnded || this.isCancelled || this.job.isStale || !isKeyedId(this.id)) return;
    const last = JSON.parse(this.#lastProgress ?? this.#record({ state: 'running' })) as JobRecord;
    this.states.attempts.add(JSON.stringify({ ...last, keyless: true })).stored.catch(() => {});
  }

  /** The record precedes the NACK, because the next run has the same number as this attempt. */
  notePostponed(): void {
    if (this.#hasEnded || this.job.isStale) return;
    this.#isPostponed = true;
    this.#sendProgress();
    this.noteReturned();
    this.states.attempts.flush();
  }

  /** Records what the handler has returned. */
  succeed(result: unknown): Promise<'done' | NackOptions> {
    const { job } = this;
    if (job.isRejected) return this.fail(job.rejection!.error ?? 'the handler has rejected the job', job.rejection!);
    try {
      const record = this.#record({ state: 'done', result });
      const body = record.length > BATCH_CHARACTERS_MAX ? encodeUtf8(`[${record}]`) : undefined;
      const excess = this.states.stream.client.broker.findExcess({ command: 'SEND', headers: [], body });
      if (excess !== null) throw excess;
      return this.#settle(record, 'done');
    } catch (cause) {
      // Another attempt would do the work again, and end the same way.
      const error = new StompClientError('misuse', `work: cannot store the result: ${messageOfError(cause)}`, cause);
      this.#ports.report(error, job);
      return this.fail(error, { requeue: false, error });
    }
  }

  /** Records an error. `wanted` is the NACK, unless the handler has settled the job itself. */
  fail(error: unknown, wanted: NackOptions): Promise<'done' | NackOptions> {
    const { job } = this;
    if (this.#isPostponed && job.isRejected) return Promise.resolve(wanted);
    const nack = job.isRejected ? job.rejection! : wanted;
    const action = toHeaderList(nack.headers).find(([name]) => name === 'action')?.[1];
    const isGivenUp = nack.requeue === false || action === 'discard' || action === 'dead-letter';
    const isAtLimit = job.header('lockstep-last-delivery') === 'true' || job.attempt >= this.#ports.attempts;
    const isExhausted = action !== 'release' && action !== 'postpone' && isAtLimit;
    const isLast = isGivenUp || isExhausted || (job.isSettled && !job.isRejected);
    const described = describeError(error);
    const shortened = { ...described, message: described.message.slice(0, ERROR_CHARACTERS_MAX) };
    const record = this.#record({ state: isLast ? 'failed' : 'waiting', error: shortened });
    return this.#settle(record, nack);
  }

  /** Stores the record and settles the job in one transaction, so that a worker that dies leaves both or neither. */
  async #settle(record: string, outcome: 'done' | NackOptions): Promise<'done' | NackOptions> {
    const { job, states } = this;
    const isSettled = job.isSettled || job.isInTransaction;
    this.#hasEnded = true;
    if (!job.isStale) this.#sendProgress();
    if (!isSettled && !job.isStale) {
      (job.source as MessageStream).dropCopiesOf(job);
      const { settlements, stored } = states.attempts.add(record);
      settlements.push((transaction) => (outcome === 'done' ? transaction.ack(job) : transaction.nack(job, outcome)));
      try {
        await stored;
        return outcome;
      } catch {
        // The connection is lost, the stream is full, or one job of the batch has timed out. The worker settles the job.
        job.isInTransaction = false;
      }
    }
    // The broker has not counted this failure, and delivers the job again.
    if (outcome !== 'done' && job.isStale && !isSettled) return outcome;
    states.attempts.flush();
    const storing = states.store(record).catch((error: unknown) => this.#ports.report(error, job));
    // The worker must learn of a lost acknowledgement before the job comes again.
    if (!job.isStale) await storing;
    return outcome;
  }

  #sendProgress(): void {
    const record = this.#nextProgress;
    this.#nextProgress = null;
    this.#isSendingProgress = record !== null;
    if (record === null) return;
    void this.states.attempts
      .add(record)
      .stored.catch((error: StompClientError) => error.code === 'refused' && this.#ports.report(error, this.job))
      .then(() => this.job.isStale || this.reason !== null || this.#sendProgress());
  }

  #record(fields: Omit<JobRecord, 'id' | 'attempt'>): string {
    return JSON.stringify({ id: this.id, attempt: this.job.attempt, ...fields });
  }
}
