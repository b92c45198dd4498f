import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import { isTemporaryError, StompClientError } from '../connection/client-error.ts';
import { actionOf } from '../incoming-message.ts';
import { messageOfError } from '../outgoing-message.ts';
import { earliestStartOf, isKeyedId } from './job-records.ts';
import { batchCharactersMax } from './record-batches.ts';
import { isLastingRefusal } from './state-stream.ts';
import { subscriptionLimitOf } from './state-subscriptions.ts';
import { toRecordedError } from './stored-error.ts';
import type { NackOptions } from '../api/receiving.ts';
import type { HandlerError } from '../connection/client-error.ts';
import type { ClientTimer } from '../connection/streams.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { JobWorker } from '../job-worker.ts';
import type { MessageStream } from '../message-stream.ts';
import type { StartingJob } from './cancellation-watch.ts';
import type { JobRecord } from './job-records.ts';
import type { JobStates } from './job-states.ts';
import type { ProgressSource } from './progress-pace.ts';
import type { ErrorDetail } from './stored-error.ts';

/**
 * One attempt at a job. For a job without a handle or a time limit, this object is created only when the handler asks
 * for the signal.
 */
export class HandlerRun {
  readonly job: IncomingMessage;
  /** Why the handler should stop. The first reason counts. */
  reason: StompClientError | HandlerError | null = null;
  /** Its index in `HandlerRuns`, while the handler runs. */
  index = 0;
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

  /** The handler has asked for the signal, so an abort may have made the handler return early. */
  get isObserved(): boolean {
    return this.#controller !== null;
  }

  abort(reason: StompClientError | HandlerError): void {
    this.reason ??= reason;
    this.#controller?.abort(this.reason);
  }

  noteRevoked(): void {
    // The broker has taken the job back. A handler that has not asked for the signal runs on, and the
    // broker may still accept its late ACK.
    if (!this.isObserved || this.job.isSettled || this.job.isInTransaction) return;
    if (this.job.hasLostTurn) return this.abort(new StompClientError('lost', 'the lease of the node has expired'));
    const advice = 'An earlier attempt still runs here. Set timeoutMs for jobs that can hang, or raise ackTimeout.';
    this.abort(new StompClientError('lost', 'an acknowledgement timeout has taken the job back', undefined, advice));
  }

  progress(_value: unknown): void {}

  /** The handler has ended, or the worker waits no longer for it. */
  end(): void {}
}

/** What a worker needs to record a job that has a handle. */
export interface FoundHandle {
  readonly id: string;
  /** See `firstOffsetOf`. */
  readonly firstOffset: number;
  readonly states: JobStates;
}

export interface RecordedRunPorts {
  /** The option of `work`, for brokers that do not mark the last delivery. */
  readonly attempts: number;
  /** The worker runs one job at a time, and has later jobs in its buffer, which would overtake a returned job. */
  readonly hasOrderedBuffer: boolean;
  readonly storedError: ErrorDetail;
  readonly report: (error: unknown, job: IncomingMessage) => void;
}

/** An ACK or NACK of the handler, which is on its way to the broker. */
export interface OwnSettlement {
  /** In JSON. */
  readonly record: string;
  readonly end: (outcome: 'recorded' | 'settled-alone' | 'unconfirmed') => void;
}

const RUNNING = '"state":"running"}';
const REJECTED = 'the handler has rejected the job';
/**
 * A handler may acknowledge its job itself and run on. The job's handles then wait `resultWaitMs` for the result, and
 * the worker extends this wait every `renewalMs` while the handler runs.
 */
const resultWaitMs = 60_000;
const renewalMs = 15_000;
/** A job waits for a search for at most this part of its acknowledgement timeout. The rest is left to its handler. */
const searchShareMax = 0.25;
/** A job that has left during its search may visit all other workers before it comes back. */
const searchKeptMs = 3_600_000;
/** A worker that stops waits no longer than this for a search. */
const stoppingSearchMs = 1000;

/** An attempt at a job with a handle. */
export class RecordedRun extends HandlerRun implements StartingJob, ProgressSource {
  readonly id: string;
  readonly states: JobStates;
  readonly firstOffset: number;
  readonly #worker: JobWorker;
  readonly #ports: RecordedRunPorts;
  /** The JSON with which each record of this attempt begins. An id has no character that JSON escapes. */
  readonly #recordHead: string;
  /** The latest progress record, until it is sent. */
  #nextProgress: string | null = null;
  #hasEnded = false;
  #lastProgress: string | null = null;
  /** Resolves when the broker has answered the handler's latest ACK or NACK. */
  #ownSettlement: Promise<void> | null = null;
  /**
   * The handler's own NACK has made the job fail for good, but has named no error. If the handler throws afterwards,
   * that error is recorded.
   */
  #lacksError = false;
  #renewal: ClientTimer | null = null;

  constructor(
    job: IncomingMessage,
    { id, firstOffset, states }: FoundHandle,
    ports: RecordedRunPorts,
    worker: JobWorker,
  ) {
    super(job);
    this.id = id;
    this.states = states;
    this.firstOffset = firstOffset;
    this.#worker = worker;
    this.#ports = ports;
    this.#recordHead = `{"id":"${id}","attempt":${job.attempt},`;
  }

  get isCancelled(): boolean {
    return this.states.watch.isCancelled(this.id);
  }

  /** The handler runs, and the broker would still take its records. */
  get isOpen(): boolean {
    return !this.#hasEnded && !this.isCancelled && !this.job.isStale;
  }

  get earliestStartMs(): number {
    // `cancel` takes a message that it does not find by its key for removed, and does not repeat its record.
    return this.#hasLostKey ? 0 : earliestStartOf(this.id);
  }

  get #hasLostKey(): boolean {
    return isKeyedId(this.id) && this.job.key === null;
  }

  wantsToStart(searchedMs: number): boolean {
    const { job, states } = this;
    if (this.reason !== null || job.isRevoked || this.isCancelled) return false;
    if (searchedMs === 0 || !states.stream.client.broker.isLockstep) return true;
    if (this.#worker.isStopping) return searchedMs < stoppingSearchMs;
    // A timeout would cost the job an attempt, or give it to a second worker while it runs. So the job returns to its
    // place in the queue, and the search goes on without it.
    const ackTimeoutMs = Number(job.header('lockstep-ack-timeout') ?? Infinity);
    if (ackTimeoutMs !== Infinity) states.keepFor(searchKeptMs);
    const mayBeOvertaken = job.group !== undefined || this.#ports.hasOrderedBuffer;
    return mayBeOvertaken || searchedMs < searchShareMax * ackTimeoutMs;
  }

  /**
   * Resolves to false if the job has given up its start. The handler may run even if the state stream is full, so that
   * workers can drain their queue.
   */
  start(): Promise<boolean> {
    const record = this.#hasLostKey ? this.#record({ state: 'running', keyless: true }) : this.#recordHead + RUNNING;
    return this.states.watch.start(record, this).catch((error: unknown) => this.#handleFailedStart(error));
  }

  async #handleFailedStart(error: unknown): Promise<boolean> {
    if (!this.wantsToStart(0)) return false;
    if (!isTemporaryError(error) && subscriptionLimitOf(error) === null) throw error;
    this.#ports.report(error, this.job);
    if (isTemporaryError(error)) return true;
    // All subscriptions of the connection are in use. That is not a failure of this job, so it waits for a free one.
    await this.#worker.pause();
    return !this.#worker.isStopping && this.start();
  }

  override progress(value: unknown): void {
    // A handler that has not asked for the signal can still finish its job after a lost connection.
    const isGivenUp = this.reason !== null && (this.isObserved || this.reason.code !== 'lost');
    if (this.#hasEnded || this.job.isRejected || isGivenUp) return;
    this.#nextProgress = this.#record({ state: 'running', progress: value ?? null });
    this.#lastProgress = this.#nextProgress;
    this.states.progress.add(this);
  }

  sendProgress(isAlone = false): void {
    const { job, states } = this;
    const record = this.#nextProgress;
    // After a lost connection, the record could follow those of the job's next worker.
    if (record === null || (job.isStale && !job.isSettled)) return;
    this.#nextProgress = null;
    states.progress.delete(this);
    const { stored, records } = isAlone ? states.attempts.addToNew(record) : states.attempts.add(record);
    if (isAlone) states.attempts.flush();
    stored.catch((error: StompClientError) => {
      const isOwnRefusal = error.code === 'refused' && (error.isTemporary || records.length === 1);
      if (isOwnRefusal) this.#ports.report(error, job);
      if (record !== this.#lastProgress || (isOwnRefusal && !error.isTemporary)) return;
      // The value goes with the job's outcome at the latest.
      this.#nextProgress = record;
      if (isLastingRefusal(error) && !job.isRejected) this.sendProgress(true);
    });
  }

  override end(): void {
    this.#hasEnded = true;
    this.#renewal?.cancel();
  }

  /** The job returns to its queue, without a failed attempt. */
  noteReturned(): void {
    this.sendProgress();
    this.states.attempts.add(this.#record({ state: 'waiting' })).stored.catch(() => {});
  }

  /**
   * Called when the handler itself acknowledges or rejects its job. Returns the record for that. The handler may go on
   * for long afterwards, or die, so the record cannot wait for the handler's end.
   */
  beginSettlement(command: 'ACK' | 'NACK'): OwnSettlement {
    const { job, states } = this;
    const nack = command === 'NACK' ? job.rejection! : null;
    const isLast = nack !== null && this.#isLastFailure(nack);
    let record: string;
    if (nack === null) record = this.#acknowledgedRecord();
    else if (actionOf(nack) === 'postpone') record = this.#record({ state: 'waiting' });
    else record = this.#failureRecord(nack.error ?? REJECTED, isLast);
    this.sendProgress();
    let resolve!: () => void;
    this.#ownSettlement = new Promise((given) => (resolve = given));
    const end: OwnSettlement['end'] = (outcome) => {
      resolve();
      if (outcome === 'unconfirmed') return;
      this.#lacksError = isLast && nack.error === undefined;
      if (nack === null) this.#planRenewal();
      if (outcome === 'recorded') return;
      if (isLast) void this.#store(record);
      else if (!this.#hasEnded) states.attempts.add(record).stored.catch(() => {});
    };
    return { record, end };
  }

  /** Records what the handler has returned. */
  succeed(result: unknown): Promise<'done' | NackOptions> {
    // Not `async`, which would cost each job three more promises.
    if (this.mayBeRejecting) return this.#ownSettlement!.then(() => this.#recordResult(result));
    return this.#recordResult(result);
  }

  #recordResult(result: unknown): Promise<'done' | NackOptions> {
    const { job } = this;
    if (job.isRejected) return Promise.resolve(job.rejection!);
    let record: string;
    try {
      record = this.#record({ state: 'done', result });
      const body = record.length > batchCharactersMax ? encodeUtf8(`[${record}]`) : undefined;
      const sizeRefusal = this.states.stream.client.broker.findSizeRefusal({ command: 'SEND', headers: [], body });
      if (sizeRefusal !== null) throw sizeRefusal;
    } catch (cause) {
      // The result cannot be stored. The job fails for good, because another attempt would do the work again and fail
      // in the same way.
      const error = new StompClientError('misuse', `work: cannot store the result: ${messageOfError(cause)}`, cause);
      this.#worker.noteFailure(job, error);
      return this.fail(error, { requeue: false, error });
    }
    return this.#settle(record, 'done');
  }

  /** Records an error. `wanted` is the NACK, unless the handler has settled the job itself. */
  async fail(error: unknown, wanted: NackOptions): Promise<'done' | NackOptions> {
    const { job } = this;
    if (this.mayBeRejecting) await this.#ownSettlement;
    if (!job.isRejected)
      return this.#settle(this.#failureRecord(error, job.isSettled || this.#isLastFailure(wanted)), wanted);
    if (this.#lacksError) void this.#store(this.#failureRecord(error, true));
    return job.rejection!;
  }

  /**
   * Whether the handler's own settlement has rejected the job, or may still do so. The handler need not have awaited
   * its NACK or its transaction, which the broker can still refuse.
   */
  get mayBeRejecting(): boolean {
    return this.#ownSettlement !== null && (this.job.isRejected || !this.job.isSettled);
  }

  #isLastFailure(nack: NackOptions): boolean {
    const { job } = this;
    const action = actionOf(nack);
    const isGivenUp = nack.requeue === false || action === 'discard' || action === 'dead-letter';
    const isAtLimit = job.header('lockstep-last-delivery') === 'true' || job.attempt >= this.#ports.attempts;
    return isGivenUp || (action !== 'release' && action !== 'postpone' && isAtLimit);
  }

  #failureRecord(error: unknown, isLast: boolean): string {
    return this.#record({
      state: isLast ? 'failed' : 'waiting',
      error: toRecordedError(error, this.#ports.storedError),
    });
  }

  #acknowledgedRecord(): string {
    const { progress } = JSON.parse(this.#lastProgress ?? '{}') as Partial<JobRecord>;
    const resultDueMs = Math.ceil(this.states.stream.runtime.wallMs() + resultWaitMs);
    return this.#record({ state: 'running', progress, keyless: true, resultDueMs });
  }

  /**
   * While the handler of an acknowledged job runs on, repeats the record that extends the wait for its result. Such a
   * job does not depend on its connection, so these records are also sent after a fail-over.
   */
  #planRenewal(): void {
    if (this.#hasEnded || this.reason !== null) return;
    this.#renewal = this.states.stream.runtime.clock.setTimer(renewalMs, () => {
      this.states.store(this.#acknowledgedRecord(), 1).catch(() => {});
      this.#planRenewal();
    });
  }

  /** Stores the record and settles the job in one transaction, so that a worker that dies leaves both or neither. */
  async #settle(record: string, outcome: 'done' | NackOptions): Promise<'done' | NackOptions> {
    const { job, states } = this;
    const { isSettled } = job;
    for (let isAlone = false; !job.isStale; isAlone = true) {
      this.sendProgress();
      const { records, settlements, stored } = isAlone ? states.attempts.addToNew(record) : states.attempts.add(record);
      if (!isSettled) {
        job.isInTransaction = true;
        (job.source as MessageStream).dropCopiesOf(job);
        settlements.push((transaction) => (outcome === 'done' ? transaction.ack(job) : transaction.nack(job, outcome)));
      }
      if (isAlone) states.attempts.flush();
      try {
        await stored;
        return outcome;
      } catch (error) {
        job.isInTransaction = false;
        // If the stream is full, or this job has timed out, the worker settles the job without a transaction. A refusal
        // that another job of the batch may have caused is not a reason for that.
        if (records.length === 1 || isTemporaryError(error)) break;
      }
    }
    // The connection is lost, so the broker has not counted this failure, and delivers the job again. The failure gets
    // no record.
    if (outcome !== 'done' && job.isStale && !isSettled) return outcome;
    // A producer that sees the last failure may submit the job's key again, so the job must leave before its record. The
    // worker repeats a refused NACK.
    if (outcome !== 'done' && !isSettled && this.#isLastFailure(outcome)) await job.nack(outcome).catch(() => {});
    states.attempts.flush();
    const storing = this.#store(record);
    // After a lost connection, this call does not wait for the record, because the worker must learn of the lost
    // acknowledgement before the job comes again.
    if (!job.isStale) await storing;
    return outcome;
  }

  #store(record: string): Promise<void> {
    if (this.#nextProgress !== null) this.states.store(this.#nextProgress).catch(() => {});
    this.#nextProgress = null;
    return this.states.store(record).catch((error: unknown) => {
      this.#worker.reportFailure(this.job);
      this.#ports.report(error, this.job);
    });
  }

  #record(fields: Omit<JobRecord, 'id' | 'attempt'>): string {
    return this.#recordHead + JSON.stringify(fields).slice(1);
  }
}
