import { pauseUnlessAborted } from './abort.ts';
import { checkCount, checkMs, checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { JobWorker } from './job-worker.ts';
import { messageOfError, toHeaderList } from './outgoing-message.ts';
import { Responder } from './responder.ts';
import type { ClientWorker, MessageHandler, RespondOptions, SubscribeOptions, WorkOptions } from './api.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { ClientClock } from './connection/streams.ts';
import type { JobRunner } from './job-worker.ts';
import type { MessageStream } from './message-stream.ts';
import type { OutgoingFrame } from './connection/client-connection.ts';

export interface ClientWorkersPorts {
  readonly clock: ClientClock;
  readonly subscribe: (call: string, destination: string, options: SubscribeOptions) => Promise<MessageStream>;
  readonly send: (frame: OutgoingFrame) => Promise<void>;
  /** Runs a callback of the program, whose errors do not affect the client. */
  readonly notify: (callback: () => void) => void;
}

const RESPOND_CONCURRENCY = 100;
const RETRY_DELAY_MS = 1000;
const RETRY_DELAY_MS_MAX = 3_600_000;
/** The largest value of `max-deliveries`. */
const ATTEMPTS_MAX = 999_999_999;

/** Starts and stops the workers of a client: those of `work` and those of `respond`. */
export class ClientWorkers {
  readonly #ports: ClientWorkersPorts;
  readonly #running = new Set<JobWorker>();
  readonly #closed = new AbortController();

  constructor(ports: ClientWorkersPorts) {
    this.#ports = ports;
  }

  get size(): number {
    return this.#running.size;
  }

  async work(
    destination: string,
    handler: MessageHandler,
    options: WorkOptions,
    broker: BrokerAbilities,
  ): Promise<ClientWorker> {
    checkWorker('work', handler, options);
    const headers = [...attemptHeaders(options, broker), ...toHeaderList(options.headers)];
    const runner = retryingRunner(handler, options, this.#reporter(options));
    return this.#start('work', destination, { ...options, headers }, options.concurrency ?? 1, runner);
  }

  async respond(destination: string, handler: MessageHandler, options: RespondOptions): Promise<ClientWorker> {
    checkWorker('respond', handler, options);
    const runner = new Responder(handler, {
      send: this.#ports.send,
      pause: (ms) => this.#pause(ms),
      report: this.#reporter(options),
    });
    return this.#start('respond', destination, options, options.concurrency ?? RESPOND_CONCURRENCY, runner);
  }

  /** Resolves when all workers have stopped, or after that time. */
  async stopAll(waitMs: number): Promise<void> {
    await Promise.race([Promise.all([...this.#running].map((worker) => worker.stop())), this.#pause(waitMs)]);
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
    const worker = new JobWorker(messages, concurrency, runner);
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

/** The headers of SUBSCRIBE that make the broker count the attempts. @throws StompClientError */
function attemptHeaders({ attempts, retryDelayMs }: WorkOptions, broker: BrokerAbilities): [string, number][] {
  if (attempts !== undefined && attempts !== Infinity) checkCount('work', 'attempts', attempts);
  if (retryDelayMs !== undefined) checkMs('work', 'retryDelayMs', retryDelayMs, 0);
  if (!broker.isLockstep && attempts !== 1) {
    throw broker.lacks(
      'work',
      'repeat a job after a delay',
      'Set attempts: 1, so that a failed job is rejected at once.',
    );
  }
  // A single attempt needs no count, and a job whose connection is lost then still runs again.
  if (attempts === undefined || attempts === 1) return [];
  return [['max-deliveries', attempts > ATTEMPTS_MAX ? 0 : attempts]];
}

/** Runs the handler of `work`. The broker makes the dead letter when it gets the NACK of the last attempt. */
function retryingRunner(handler: MessageHandler, options: WorkOptions, report: JobRunner['report']): JobRunner {
  const { attempts, retryDelayMs = RETRY_DELAY_MS } = options;
  return {
    report,
    async run(message) {
      try {
        await handler(message);
        return 'done';
      } catch (thrown) {
        report(thrown, message);
        const error = messageOfError(thrown);
        if (attempts === 1) return { requeue: false, error };
        const grownMs = retryDelayMs * 2 ** Math.min(message.attempt - 1, 32);
        return { delayMs: Math.min(grownMs, Math.max(retryDelayMs, RETRY_DELAY_MS_MAX)), error };
      }
    },
  };
}
