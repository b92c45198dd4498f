import type { ClientWorker, NackOptions } from './api.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { MessageStream } from './message-stream.ts';

/** What a worker does with each message. */
export interface JobRunner {
  /** Handles a message. Never rejects. */
  run(message: IncomingMessage, worker: JobWorker): Promise<HandlerOutcome>;
  readonly report: (error: unknown, message: IncomingMessage) => void;
}

/** `done`: the message is acknowledged. `left`: it returns to its queue with the subscription. Otherwise its NACK. */
export type HandlerOutcome = 'done' | 'left' | NackOptions;

/** Runs a limited number of jobs at a time, and settles their messages. */
export class JobWorker implements ClientWorker {
  readonly done: Promise<void>;
  /** Resolves with `done`, and never rejects. */
  readonly ended: Promise<unknown>;
  readonly #messages: MessageStream;
  readonly #runner: JobRunner;
  /** Jobs whose handlers run, also those of lost connections. */
  #running = 0;
  /** These, and jobs whose acknowledgements have no receipt yet. */
  #unsettled = 0;
  #wake: (() => void) | null = null;

  constructor(messages: MessageStream, concurrency: number, runner: JobRunner) {
    this.#messages = messages;
    this.#runner = runner;
    const loop = this.#loop(concurrency);
    this.ended = loop.catch(() => {});
    // A promise of its own, so that a failure that the program ignores is an unhandled rejection.
    this.done = loop.then(() => {});
  }

  get isStopping(): boolean {
    return this.#messages.hasEnded;
  }

  async stop(): Promise<void> {
    this.#messages.stop();
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #loop(concurrency: number): Promise<void> {
    try {
      for (;;) {
        while (this.#running >= concurrency) await this.#change();
        const message = this.#messages.take() ?? ((await this.#messages.next()).value as IncomingMessage | undefined);
        if (message === undefined) return;
        void this.#work(message);
      }
    } finally {
      while (this.#unsettled > 0) await this.#change();
      await this.#messages.unsubscribe();
    }
  }

  async #work(message: IncomingMessage): Promise<void> {
    this.#running++;
    this.#unsettled++;
    const outcome = await this.#runner.run(message, this);
    this.#running--;
    this.#notifyLoop();
    try {
      if (outcome !== 'left') await (outcome === 'done' ? message.ack() : message.nack(outcome));
    } catch (error) {
      this.#runner.report(error, message);
    }
    this.#unsettled--;
    this.#notifyLoop();
  }

  #change(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #notifyLoop(): void {
    this.#wake?.();
    this.#wake = null;
  }
}
