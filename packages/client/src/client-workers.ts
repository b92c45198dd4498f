import { pauseUnlessAborted } from './abort.ts';
import { checkCount, checkMs, checkOptions } from './check-arguments.ts';
import { refusalPauseMs, StompClientError } from './connection/client-error.ts';
import { HandlerTurns } from './handler-turns.ts';
import { JobWorker } from './job-worker.ts';
import { hasHeader, toHeaderList } from './outgoing-message.ts';
import { Responder } from './responder.ts';
import { TopicRetries } from './topic-retries.ts';
import type { SubscribeOptions } from './api/receiving.ts';
import type { ClientWorker, Job, MessageHandler, RespondOptions, WorkOptions } from './api/workers.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { ClientClock } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { HandlerOutcome, JobRunner } from './job-worker.ts';
import type { MessageStream } from './message-stream.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';

export type JobHandler = (job: Job) => unknown;

/** Runs a handler of `work` once. Never rejects. */
export type JobAttempt = (job: IncomingMessage, worker: JobWorker) => Promise<HandlerOutcome>;

export interface ClientWorkersPorts {
  readonly clock: ClientClock;
  readonly subscribe: (call: string, destination: string, options: SubscribeOptions) => Promise<MessageStream>;
  readonly send: (frame: OutgoingFrame) => Promise<void>;
  readonly hasKey: (queue: string, key: string) => Promise<boolean>;
  readonly flush: () => void;
  /** Runs a callback of the program, whose errors do not affect the client. */
  readonly notify: (callback: () => void) => void;
  readonly attemptOf: (handler: JobHandler, options: WorkOptions, report: JobRunner['report']) => JobAttempt;
}

const respondConcurrency = 100;
const defaultRetryDelayMs = 1000;
/** A worker remembers this many finished jobs whose acknowledgements were lost. */
const unconfirmedMax = 10_000;
/** The largest value of `max-deliveries`. */
const attemptsMax = 999_999_999;

/** Starts and stops the workers of a client: those of `work` and those of `respond`. */
export class ClientWorkers {
  readonly #ports: ClientWorkersPorts;
  readonly #turns: HandlerTurns;
  readonly #running = new Set<JobWorker>();
  readonly #closed = new AbortController();
  #isClosing = false;

  constructor(ports: ClientWorkersPorts) {
    this.#ports = ports;
    this.#turns = new HandlerTurns(ports.clock, ports.flush);
  }

  async work(
    destination: string,
    handler: JobHandler,
    options: WorkOptions,
    broker: BrokerAbilities,
  ): Promise<ClientWorker> {
    checkWorker('work', handler, options);
    const given = toHeaderList(options.headers);
    const headers = [...attemptHeaders(options, given, broker), ...given];
    if (broker.isLockstep) headers.push(['lockstep-worker', 'true']);
    const report = this.#reporter(options);
    const runner = {
      ...retryingRunner(this.#ports.attemptOf(handler, options, report), report),
      isKeyTaken: (job: Job) => this.#ports.hasKey(job.destination, job.key!).catch(() => false),
    };
    const retries = new TopicRetries(this.#ports.clock, toHeaderList(headers), report);
    return this.#start('work', destination, { ...options, headers }, options.concurrency ?? 1, runner, retries);
  }

  async respond(destination: string, handler: MessageHandler, options: RespondOptions): Promise<ClientWorker> {
    checkWorker('respond', handler, options);
    const runner = new Responder(handler, {
      send: this.#ports.send,
      report: this.#reporter(options),
    });
    return this.#start('respond', destination, options, options.concurrency ?? respondConcurrency, runner);
  }

  /**
   * Resolves when all workers have stopped, or after `waitMs`. Returns null if no worker runs. A worker that is created
   * after this call starts no job.
   */
  stopAll(waitMs: number): Promise<unknown> | null {
    this.#isClosing = true;
    if (this.#running.size === 0) return null;
    return Promise.race([Promise.all([...this.#running].map((worker) => worker.stop())), this.#pause(waitMs)]);
  }

  handleClose(): void {
    this.#closed.abort();
  }

  async #start(
    call: string,
    destination: string,
    options: RespondOptions,
    concurrency: number,
    runner: JobRunner,
    topicRetries: TopicRetries | null = null,
  ): Promise<ClientWorker> {
    const { prefetch = concurrency } = options;
    checkCount(call, 'concurrency', concurrency);
    checkCount(call, 'prefetch', prefetch);
    const messages = await this.#ports.subscribe(call, destination, { ...options, prefetch });
    if (messages.isReader) {
      await messages.unsubscribe();
      const message = `${call}: ${destination} is a stream, which delivers no message again`;
      throw new StompClientError('misuse', message, undefined, 'Use read, or an ordinary queue.');
    }
    messages.topicRetries = topicRetries;
    if (this.#isClosing) messages.stop();
    const settings = { concurrency, hasOnError: options.onError !== undefined };
    const worker = new JobWorker(messages, settings, runner, this.#turns, () => this.#pause(refusalPauseMs));
    this.#running.add(worker);
    void worker.ended.then(() => this.#running.delete(worker));
    return worker;
  }

  #pause(ms: number): Promise<void> {
    return pauseUnlessAborted(this.#ports.clock, ms, this.#closed.signal);
  }

  #reporter({ onError }: RespondOptions): JobRunner['report'] {
    return (error, message) => this.#ports.notify(() => onError?.(error, message));
  }
}

function checkWorker(call: 'work' | 'respond', handler: unknown, options: unknown): void {
  if (typeof handler !== 'function') throw new StompClientError('misuse', `${call}: the handler must be a function`);
  checkOptions(call, options);
}

/** The headers of SUBSCRIBE that make the broker count and delay the attempts. @throws StompClientError */
function attemptHeaders(
  { attempts, retryDelayMs }: WorkOptions,
  given: HeaderList,
  broker: BrokerAbilities,
): [string, number][] {
  if (attempts !== undefined && attempts !== Infinity) checkCount('work', 'attempts', attempts);
  if (retryDelayMs !== undefined) checkMs('work', 'retryDelayMs', retryDelayMs, 0);
  if (!broker.isLockstep && attempts !== 1) {
    throw broker.lacks(
      'work',
      'repeat a job after a delay',
      'Set attempts: 1, so that a failed job is rejected at once.',
    );
  }
  // With a single attempt, the broker gets no limit of deliveries. A job whose connection is lost can then still run
  // again.
  if (attempts === 1) return [];
  const headers: [string, number][] = [];
  if (attempts !== undefined) headers.push(['max-deliveries', attempts > attemptsMax ? 0 : attempts]);
  if (retryDelayMs !== undefined || !hasHeader(given, 'redelivery-delay'))
    headers.push(['redelivery-delay', Math.ceil(retryDelayMs ?? defaultRetryDelayMs)]);
  if (!hasHeader(given, 'redelivery-backoff')) headers.push(['redelivery-backoff', 2]);
  return headers;
}

/**
 * Runs the handler of `work`. The broker makes the dead letter when it gets the NACK of the last attempt.
 *
 * If the ACK of a finished job is lost with the connection, the job comes again. The worker then only acknowledges it.
 * Otherwise a job that blocks the event loop would lose the connection at each run, and never end.
 */
function retryingRunner(attempt: JobAttempt, report: JobRunner['report']): JobRunner {
  const unconfirmed = new Set<string>();
  return {
    report,
    noteUnconfirmed(message) {
      if (unconfirmed.add(keyOf(message)).size > unconfirmedMax) unconfirmed.delete(unconfirmed.values().next().value!);
    },
    run(message, worker) {
      const isFinished = unconfirmed.size > 0 && message.redelivered && unconfirmed.delete(keyOf(message));
      return isFinished ? Promise.resolve('done') : attempt(message, worker);
    },
  };
}

/**
 * Identifies a message across connections. Its id alone is not enough: after a fail-over to another broker, or to one
 * that was restored from a backup, another message can have the same id.
 */
function keyOf(message: IncomingMessage): string {
  const marks = ['timestamp', 'duplicate-id'].map((name) => message.header(name));
  return [message.id, message.destination, message.body.length, ...marks].join('\n');
}
