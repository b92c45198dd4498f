import { exitCodes, stopMsMax } from '@lockstep/platform/program';
import { DivergenceError, OutdatedDataError } from '@lockstep/raft-log';
import { adviceFor } from '@lockstep/server';
import type { NodeInstance } from '@lockstep/server';

/**
 * Signals within this time count as one request: on Ctrl-C, a terminal signals both pnpm and the node, and pnpm
 * forwards its own signal.
 */
const sameRequestMs = 500;

/** Stops the process of a running node, on request or after a failure. */
export class Shutdown {
  readonly #instance: NodeInstance;
  #isStopping = false;
  #stopRequestedAtMs = 0;

  constructor(instance: NodeInstance) {
    this.#instance = instance;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Handles signals with a clean stop, and ends the process on uncaught errors. */
  watchProcess(): void {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => this.stop(signal));
    process.on('uncaughtException', (error) => this.fail(error));
    process.on('unhandledRejection', (reason) => this.fail(reason));
  }

  /** Stops the node when its parent process, which holds the other end of standard input, ends. */
  watchParent(): void {
    const onEnd = (): void => {
      if (!this.#isStopping) this.stop('the program that started this node has ended');
    };
    process.stdin.on('end', onEnd).on('close', onEnd).on('error', onEnd);
    process.stdin.resume();
  }

  /** The first call stops the node cleanly, a second one at once. */
  stop(why: string): void {
    const { log, closingSteps } = this.#instance;
    if (this.#isStopping) {
      if (performance.now() - this.#stopRequestedAtMs < sameRequestMs) return;
      log.warn('received a second request to stop: stopping at once');
      this.#exit(exitCodes.failed);
    }
    this.#isStopping = true;
    this.#stopRequestedAtMs = performance.now();
    log.info('stopping', { why });
    setTimeout(() => {
      log.warn('did not stop in time: stopping at once', { afterMs: stopMsMax });
      this.#exit(exitCodes.failed);
    }, stopMsMax).unref();
    const stopping = async (): Promise<void> => {
      for (const step of closingSteps) await step();
      log.info('stopped');
      this.#exit(exitCodes.fine);
    };
    stopping().catch((error: unknown) => this.fail(error));
  }

  /** Releases all resources after a failed start. The caller reports the reason. */
  async undoStart(): Promise<void> {
    for (const step of this.#instance.closingSteps) await step();
    this.#instance.log.finish();
    this.#instance.logs.flush();
  }

  /** Ends the process after a failure. Its state is no longer reliable; the data on disk is. */
  fail(error: unknown): void {
    const { message, stack } = error instanceof Error ? error : new Error(String(error));
    this.#isStopping = true;
    const { log, settings } = this.#instance;
    const advice = adviceFor(error, settings.data);
    // These two errors are not faults of the process, so they are logged without a stack. Either another cluster has
    // replaced this node's cluster, or the other members have forgotten entries that this node knows to be committed.
    if (error instanceof OutdatedDataError || error instanceof DivergenceError)
      log.error(`this node stops: ${message}`, { advice });
    else log.fatal(`this node stops: ${message}`, { advice, stack });
    this.#exit(exitCodes.failed);
  }

  #exit(code: number): never {
    this.#instance.log.finish();
    this.#instance.logs.flush();
    process.exit(code);
  }
}
