import { abortable, checkNotAborted, onAbort } from '../abort.ts';
import { checkDestination, checkKnownOptions, checkMs, describeValue } from '../check-arguments.ts';
import { StompClientError } from '../connection/client-error.ts';
import { toConnectionOptions } from '../connection-options.ts';
import { FailoverClient } from '../failover-client.ts';
import { JOB_ID_HEADER } from '../incoming-message.ts';
import { ALIAS_HEADER, KEY_HEADER, keyOptionHeaders } from '../message-keys.ts';
import { hasHeader, messageFrame, toHeaderList } from '../outgoing-message.ts';
import { TypedQueue } from '../queue/typed-queue.ts';
import { firstOffsetOf, JOB_QUEUE_HEADER, KEYED_MARK } from './job-records.ts';
import { HandlerRuns } from './handler-runs.ts';
import { JobKeys } from './job-keys.ts';
import { JobStates } from './job-states.ts';
import { commitWithRecords, findOpenRun, settleInBatch } from './own-settlements.ts';
import { RetriedJobs } from './retried-jobs.ts';
import { isLastingRefusal, StateStream } from './state-stream.ts';
import { StateSubscriptions } from './state-subscriptions.ts';
import { SubmittedJob } from './submitted-job.ts';
import { WakeCheck } from './wake-check.ts';
import type { CloseOptions, ConnectOptions } from '../api/connecting.ts';
import type { JobHandle, ScheduleOptions, SubmitOptions } from '../api/jobs.ts';
import type { JobQueue, QueueOptions } from '../api/queues.ts';
import type { HeaderValues, MessageContent } from '../api/sending.ts';
import type { StompClient } from '../api/stomp-client.ts';
import type { WorkOptions } from '../api/workers.ts';
import type { JobAttempt, JobHandler } from '../client-workers.ts';
import type { HeaderList, OutgoingFrame } from '../connection/client-connection.ts';
import type { ClientRuntime } from '../connection-options.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { JobRunner } from '../job-worker.ts';
import type { ClientRequest } from '../request-queue.ts';
import type { TransactionStep } from '../transaction.ts';
import type { FoundHandle, HandlerRun } from './handler-run.ts';

const SUBMIT_OPTIONS: Record<keyof SubmitOptions, true> = {
  headers: true,
  delayMs: true,
  signal: true,
  key: true,
  ifExists: true,
};
const UNSCHEDULE_OPTIONS = { destination: true, signal: true } as const;
const SCHEDULE_OPTIONS: Record<keyof ScheduleOptions, true> = {
  ...UNSCHEDULE_OPTIONS,
  body: true,
  cron: true,
  timeZone: true,
  periodMs: true,
  key: true,
  ifExists: true,
  headers: true,
};
/** One queue, by the name that its messages have. */
// oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
const SINGLE_QUEUE = /^\/queue\/(?!.*::)[^,*>]+$/;

/**
 * The whole client. It adds the handles and signals of jobs, and schedules, to `FailoverClient`. It also tests its
 * connection after the process was frozen (`WakeCheck`).
 */
export class JobClient extends FailoverClient implements StompClient {
  readonly #runtime: ClientRuntime;
  readonly #heartBeatMs: number;
  readonly #runs: HandlerRuns;
  readonly #stateSubscriptions: StateSubscriptions;
  /** The states of jobs, by the name of their queue. */
  readonly #states = new Map<string, JobStates>();
  /**
   * One controller for each call of `schedule` or `unschedule` that has no receipt yet. Aborting it withdraws the call.
   */
  readonly #scheduling = new Set<AbortController>();
  #wakeCheck: WakeCheck | null = null;
  /** A handler's own ACK or NACK may wait in a batch. The program's next request must not overtake it. */
  #hasBatchedSettlements = false;

  constructor(uri: string, options: ConnectOptions, runtime: ClientRuntime) {
    super(uri, options, runtime);
    this.#runtime = runtime;
    this.#heartBeatMs = toConnectionOptions(options, runtime).heartBeatMs;
    this.#runs = new HandlerRuns(runtime.clock, (job) => this.#findHandle(job));
    this.#stateSubscriptions = new StateSubscriptions(runtime.clock, (queuesMax) =>
      this.#closeUnusedReaders(queuesMax),
    );
  }

  queue<Data, Result>(name: string, options: QueueOptions = {}): JobQueue<Data, Result> {
    return new TypedQueue(this, this, name, options) as JobQueue as JobQueue<Data, Result>;
  }

  async submit<Result>(
    queue: string,
    body: MessageContent | object,
    options: SubmitOptions = {},
  ): Promise<JobHandle<Result>> {
    this.#checkQueue('submit', queue);
    checkKnownOptions('submit', options, SUBMIT_OPTIONS);
    const given = toHeaderList(options.headers);
    if (hasHeader(given, 'duplicate-id') || hasHeader(given, '_AMQ_DUPL_ID')) {
      const message = "submit: leave out the header 'duplicate-id', because a duplicate's handle would wait for ever";
      throw new StompClientError('misuse', message, undefined, 'Use the option key.');
    }
    const hasOwnKey = options.key !== undefined || hasHeader(given, KEY_HEADER);
    const idAs = hasOwnKey ? ALIAS_HEADER : this.broker.permitsKeys ? KEY_HEADER : null;
    const copied = { ...options, headers: given };
    let id: string;
    try {
      id = await this.#addJob(queue, body, copied, idAs);
    } catch (error) {
      // If the job's id was sent as its key and the queue is a stream, which refuses keys, the job is sent again without
      // a key.
      if (idAs !== KEY_HEADER || !refusesKey(error)) throw error;
      id = await this.#addJob(queue, body, copied, null);
    }
    return this.#handleOf(queue, id);
  }

  /**
   * Sends a job, and resolves to its id, or to the id of an earlier job that the queue keeps instead. `idAs`: the
   * header that makes the id a key of the message; null: the id is not a key.
   */
  async #addJob(queue: string, body: unknown, options: SubmitOptions, idAs: string | null): Promise<string> {
    const { signal, delayMs = 0 } = options;
    const random = (idAs === null ? '' : KEYED_MARK) + this.#runtime.createId();
    const frame = messageFrame(queue, body, options, random, this.broker);
    checkNotAborted(signal);
    const id = await abortable(
      this.#addRecord(queue, delayMs > 0 ? `${random}-${Math.ceil(this.#runtime.wallMs() + delayMs)}` : random),
      signal,
      abortedCall,
    );
    checkNotAborted(signal);
    const job = withHandle(frame, queue, id, idAs);
    if (idAs === ALIAS_HEADER) return (await this.#sendUnlessUnderWay(queue, job, signal)) ?? id;
    const frames = [job];
    await this.enqueue({ frames, isRepeatable: true }, signal);
    // V8 keeps the deleted values of a map, here the answered request, until a full garbage collection. Each minor
    // collection would meanwhile copy the frame.
    frames.pop();
    return id;
  }

  /**
   * Sends a job with a key. Resolves to null if the new job is stored, and otherwise to the id of the unfinished job
   * that has the key. After a cancellation or a lost acknowledgement, the message of an ended job can still be in the
   * queue. Such a message is removed, so that it does not keep the new job out.
   */
  async #sendUnlessUnderWay(
    queue: string,
    job: OutgoingFrame,
    signal: AbortSignal | undefined,
  ): Promise<string | null> {
    const refuse = (problem: string, hint: string): Error =>
      new StompClientError('refused', `submit: ${queue} keeps a message with that key, ${problem}`, undefined, hint);
    let ended: string | null = null;
    for (;;) {
      const { result, alias = '' } = await this.enqueueKeyed(job, signal);
      if (result !== 'kept') return null;
      if (firstOffsetOf(alias) === null)
        throw refuse('which has no handle', 'Use submit for all jobs with that key, or replace it.');
      if (alias === ended)
        throw refuse('whose job has ended', 'Give this user read for the queue, or wait until a worker has taken it.');
      if (!(await this.#handleOf(queue, alias).removeIfEnded(signal))) return alias;
      ended = alias;
    }
  }

  job<Result>(queue: string, id: string): JobHandle<Result> {
    this.#checkQueue('job', queue);
    if (typeof id !== 'string')
      throw new StompClientError('misuse', `job: the id must be a string, not ${describeValue(id)}`);
    return this.#handleOf(queue, id);
  }

  async schedule(name: string, options: ScheduleOptions): Promise<void> {
    checkKnownOptions('schedule', options, SCHEDULE_OPTIONS);
    const { body = '', cron, timeZone, periodMs } = options;
    if ((cron === undefined) === (periodMs === undefined) || (cron === undefined && timeZone !== undefined))
      throw new StompClientError('misuse', 'schedule: give either cron, which can have a timeZone, or periodMs');
    if (periodMs !== undefined) checkMs('schedule', 'periodMs', periodMs, 1);
    const times = periodMs === undefined ? { AMQ_SCHEDULED_CRON: cron } : { AMQ_SCHEDULED_PERIOD: Math.ceil(periodMs) };
    const zone = timeZone === undefined ? {} : { 'lockstep-time-zone': timeZone };
    const headers = [...toHeaderList({ ...times, ...zone } as HeaderValues), ...toHeaderList(options.headers)];
    if (options.key !== undefined || options.ifExists !== undefined)
      headers.unshift(...keyOptionHeaders('schedule', options, this.broker));
    await this.#changeSchedule('schedule', name, options, body, headers);
  }

  async unschedule(name: string, options: Pick<ScheduleOptions, 'destination' | 'signal'>): Promise<void> {
    checkKnownOptions('unschedule', options, UNSCHEDULE_OPTIONS);
    await this.#changeSchedule('unschedule', name, options, '', []);
  }

  override async close(options?: CloseOptions): Promise<void> {
    // Programs bind `close` to events, so `options` can be any value, and unknown options are ignored.
    const timeoutMs = options?.timeoutMs ?? Infinity;
    if (timeoutMs !== Infinity) checkMs('close', 'timeoutMs', timeoutMs, 0);
    await super.close(options);
  }

  runOf(job: IncomingMessage): HandlerRun {
    return this.#runs.runOf(job);
  }

  override settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean> {
    const run = findOpenRun(message);
    if (run === null) return super.settle(message, command, headers);
    const settled = settleInBatch(run, command, () => super.settle(message, command, headers));
    this.#hasBatchedSettlements = true;
    return settled;
  }

  override enqueue(request: ClientRequest, signal?: AbortSignal): Promise<void> {
    if (this.#hasBatchedSettlements) {
      this.#hasBatchedSettlements = false;
      for (const states of this.#states.values()) states.attempts.flush();
    }
    return super.enqueue(request, signal);
  }

  protected override commit(steps: readonly TransactionStep[]): Promise<void> {
    return commitWithRecords(steps, (all) => super.commit(all));
  }

  protected attemptOf(handler: JobHandler, options: WorkOptions, report: JobRunner['report']): JobAttempt {
    return this.#runs.attemptOf(handler, options, report);
  }

  protected override explainLoss(error: StompClientError): StompClientError {
    return this.#wakeCheck?.explain(error) ?? error;
  }

  protected noteChange(isClosing: boolean): void {
    this.#wakeCheck?.stop();
    this.#wakeCheck = null;
    if (isClosing) {
      this.#runs.handleClosing();
      this.#stateSubscriptions.handleClosing();
      for (const states of this.#states.values()) states.flush();
    } else if (this.isConnected) {
      if (this.#heartBeatMs > 0) this.#wakeCheck = new WakeCheck(this, this.#runtime.clock, this.#heartBeatMs);
      if (!this.broker.isLockstep) for (const call of this.#scheduling) call.abort();
    } else {
      for (const states of this.#states.values()) states.handleLoss();
      this.#runs.handleLoss();
    }
  }

  /**
   * Stores the first record of a job, and resolves to the job's id. The record is sent before the job, so that no job
   * runs if the broker refuses its state stream.
   */
  async #addRecord(queue: string, rest: string): Promise<string> {
    const states = this.#holdStates(queue);
    try {
      const id = `${await states.stream.findEnd()}-${rest}`;
      await states.additions.add(`{"id":"${id}","attempt":0,"state":"waiting"}`).stored;
      return id;
    } finally {
      states.release();
    }
  }

  #handleOf<Result>(queue: string, id: string): SubmittedJob<Result> {
    return new SubmittedJob(id, () => this.#holdStates(queue));
  }

  #holdStates(queue: string): JobStates {
    let states = this.#states.get(queue);
    if (states === undefined) {
      const keys = new JobKeys(queue, this, this.#runtime.clock);
      const stream = new StateStream(queue, this, this.#runtime, this.#stateSubscriptions);
      states = new JobStates(stream, keys, new RetriedJobs(queue, this, this.#stateSubscriptions), {
        cancelled: () => this.#runs.handleCancellations(),
        closed: () => this.#states.delete(queue),
      });
      this.#states.set(queue, states);
    }
    return states.hold();
  }

  #closeUnusedReaders(queuesMax: number): void {
    let closed = 0;
    for (const states of this.#states.values()) if (states.closeUnusedReaders() && ++closed >= queuesMax) return;
  }

  #findHandle(job: IncomingMessage): FoundHandle | null {
    const id = job.header(JOB_ID_HEADER);
    if (id === undefined || !this.broker.isLockstep) return null;
    const firstOffset = firstOffsetOf(id);
    if (firstOffset === null) return null;
    const queue = job.header(JOB_QUEUE_HEADER) ?? '';
    // The header names the queue whose state stream the worker writes to. It must be the job's own queue, or a sender
    // could choose where the worker writes.
    const { destination } = job;
    const isOwnQueue = queue === destination || bareNameOf(queue) === bareNameOf(destination);
    return isOwnQueue && SINGLE_QUEUE.test(queue) ? { id, firstOffset, states: this.#holdStates(queue) } : null;
  }

  #checkQueue(call: string, queue: string): void {
    checkDestination(call, queue);
    if (!SINGLE_QUEUE.test(queue))
      throw new StompClientError('misuse', `${call}: the destination must be one queue, such as /queue/orders`);
    if (!this.broker.isLockstep) throw this.broker.lacks(call, 'keep the state of a job', 'Use send, or request.');
  }

  /**
   * Sends the frame that creates or removes a schedule. Other products would deliver this frame as a message, so it
   * must not reach such a broker, not even after a fail-over.
   */
  async #changeSchedule(
    call: 'schedule' | 'unschedule',
    name: string,
    { destination, signal }: Pick<ScheduleOptions, 'destination' | 'signal'>,
    body: MessageContent | object,
    headers: HeaderList,
  ): Promise<void> {
    if (typeof name !== 'string' || name === '')
      throw new StompClientError('misuse', `${call}: the name must be a string, not ${describeValue(name)}`);
    checkDestination(call, destination);
    checkNotAborted(signal);
    const refusal = (): Error => this.broker.lacks(call, 'name a schedule', 'Use Lockstep 0.10 or newer.');
    if (!this.broker.isLockstep) throw refusal();
    const sending = new AbortController();
    const stopListening = onAbort(signal, () => sending.abort(signal!.reason));
    this.#scheduling.add(sending);
    try {
      await this.send(destination, body, { headers: [[`lockstep-${call}`, name], ...headers], signal: sending.signal });
    } catch (error) {
      throw sending.signal.aborted && signal?.aborted !== true ? refusal() : error;
    } finally {
      stopListening();
      this.#scheduling.delete(sending);
    }
  }
}

/** Adds the headers of a handle. They follow `destination`, and so take precedence over the program's headers. */
function withHandle(frame: OutgoingFrame, queue: string, id: string, idAs: string | null): OutgoingFrame {
  const headers: HeaderList[number][] = [frame.headers[0]!, [JOB_ID_HEADER, id], [JOB_QUEUE_HEADER, queue]];
  if (idAs !== null) headers.push([idAs, id]);
  for (let i = 1; i < frame.headers.length; i++) headers.push(frame.headers[i]!);
  return { command: frame.command, headers, body: frame.body };
}

function refusesKey(error: unknown): boolean {
  return isLastingRefusal(error) && (error as StompClientError).errorCode === 'unsupported';
}

function abortedCall(reason: unknown): StompClientError {
  return new StompClientError('aborted', 'the call was aborted', reason);
}

/** Returns the name without its prefix. A MESSAGE names its queue in the form that the SUBSCRIBE has used. */
function bareNameOf(queue: string): string {
  // oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
  return queue.replace(/^(?:\/amq)?\/queue\//, '');
}
