import { join } from 'node:path';
import { Worker } from 'node:worker_threads';

import { NetworkError } from '@lockstep/kernel';
import type { Address, Quota, SharedQuota } from '@lockstep/kernel';

import type { ListenerState } from '../client-network.ts';
import { BatchChannel } from './batch-channel.ts';
import { ToMain, ToThread } from './records.ts';
import type { Accepted, ListenRequest, ListenResult, Refused, ThreadStart } from './records.ts';
import { ThreadConnection } from './thread-connection.ts';

/**
 * The published bundles of Lockstep contain the thread's program as a string, instead of loading it from a file: an
 * application may bundle the library without its files, and the files of a running node may be replaced by another
 * version.
 */
declare const BUNDLED_CLIENT_WORKER: string | undefined;

/** A thread keeps few objects for long. V8's default would take up to 48 MB. */
const youngGenerationMb = 6;
/** A thread that answers no ping during this many checks hangs. Checks are counted, because the process may be paused. */
const checkMs = 5000;
const unansweredChecksMax = 4;
const stopMs = 2000;

export interface ClientThreadOptions {
  readonly keepAliveMs: number;
  readonly slots: Quota;
  readonly state: ListenerState;
  readonly onAccepted: (listener: number, connection: ThreadConnection) => void;
  readonly onRefused: (listener: number, remote: Address, why: string) => void;
  /** The thread has ended without `stop`. Its listeners and connections are closed. */
  readonly onFailed: (error: Error) => void;
}

/** A client thread, as the main thread sees it. It starts at once. */
export class ClientThread {
  readonly channel: BatchChannel;
  /** The ids of the listeners that are open in this thread. */
  readonly listeners: Set<number> = new Set();
  readonly #options: ClientThreadOptions;
  readonly #worker: Worker;
  readonly #connections = new Map<number, ThreadConnection>();
  readonly #shares = new Map<Quota, SharedQuota>();
  /** By listener; each has one request at a time. */
  readonly #requests = new Map<number, (result: ListenResult) => void>();
  readonly #checks: NodeJS.Timeout;
  #unansweredChecks = 0;
  readonly #ended: Promise<void>;
  #error: Error | null = null;
  #isStopping = false;
  #hasEnded = false;

  /** @throws Error if the process can't start a thread */
  constructor(options: ClientThreadOptions) {
    this.#options = options;
    const { keepAliveMs, slots, state } = options;
    this.#worker = startWorker({ keepAliveMs, slots: this.#share(slots), state });
    this.channel = new BatchChannel(this.#worker, {
      // The sessions write together, at the end of a turn, so there is nothing to wait for.
      schedule: (flush) => queueMicrotask(flush),
      onRecord: (type, id, value, content) => this.#handle(type, id, value, content),
    });
    this.#worker.on('message', (batch: ArrayBuffer) => this.channel.receive(batch));
    this.#worker.on('error', (error: Error) => (this.#error ??= error));
    this.#worker.on('messageerror', (error) => this.#abort(error));
    this.#ended = new Promise((resolve) => this.#worker.once('exit', () => resolve(this.#handleExit())));
    this.#checks = setInterval(() => this.#check(), checkMs).unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Resolves to the port. Rejects with NetworkError. */
  async listen(id: number, request: Omit<ListenRequest, 'budget'>, budget: Quota): Promise<number> {
    const result = await this.#ask(ToThread.listen, id, { ...request, budget: this.#share(budget) });
    if (typeof result !== 'number') throw new NetworkError(result.code, result.message);
    if (!this.#hasEnded) this.listeners.add(id);
    return result;
  }

  /** Resolves when the port is free. */
  async closeListener(id: number): Promise<void> {
    if (this.listeners.delete(id)) await this.#ask(ToThread.closeListener, id, null);
  }

  /** Applies to new handshakes. */
  update(state: ListenerState): void {
    this.channel.addObject(ToThread.update, 0, state);
  }

  /** Resolves when the thread has sent the remaining output, closed its sockets and ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.channel.add(ToThread.stop, 0);
    const timer = setTimeout(() => void this.#worker.terminate(), stopMs);
    await this.#ended;
    clearTimeout(timer);
  }

  #share(quota: Quota): SharedQuota {
    return this.#shares.getOrInsertComputed(quota, () => quota.share());
  }

  #ask(type: number, listener: number, request: ListenRequest | null): Promise<ListenResult> {
    if (this.#hasEnded) return Promise.resolve(this.#endResult);
    this.channel.addObject(type, listener, request);
    return new Promise((resolve) => this.#requests.set(listener, resolve));
  }

  get #endResult(): ListenResult {
    const reason = this.#error?.message ?? 'it was stopped';
    return { code: 'other', message: `a client thread has ended: ${reason}; \`clientThreads: 0\` needs no threads` };
  }

  #handle(type: number, id: number, value: number, content: unknown): void {
    switch (type) {
      case ToMain.accepted: {
        const connection = new ThreadConnection(id, this.channel, content as Accepted);
        this.#connections.set(id, connection);
        return this.#options.onAccepted((content as Accepted).listener, connection);
      }
      case ToMain.refused:
        return this.#options.onRefused(id, (content as Refused).remote, (content as Refused).why);
      case ToMain.done:
        this.#requests.get(id)?.(content as ListenResult);
        return void this.#requests.delete(id);
      case ToMain.pong:
        this.#unansweredChecks = 0;
        return;
      default:
        this.#connections.get(id)?.handle(type, value, content);
        if (type === ToMain.close) this.#connections.delete(id);
    }
  }

  #check(): void {
    if (this.#unansweredChecks++ < unansweredChecksMax) return this.channel.add(ToThread.ping, 0);
    this.#abort(new Error(`it did not respond for ${(unansweredChecksMax * checkMs) / 1000} s`));
  }

  #abort(error: Error): void {
    this.#error ??= error;
    void this.#worker.terminate();
  }

  #handleExit(): void {
    this.#hasEnded = true;
    clearInterval(this.#checks);
    this.listeners.clear();
    for (const [quota, share] of this.#shares) quota.reclaim(share);
    for (const resolve of this.#requests.values()) resolve(this.#endResult);
    for (const connection of this.#connections.values()) connection.handleLoss();
    this.#connections.clear();
    if (!this.#isStopping) this.#options.onFailed(this.#error ?? new Error('it has ended without an error'));
  }
}

function startWorker(workerData: ThreadStart): Worker {
  const source = typeof BUNDLED_CLIENT_WORKER === 'string' ? BUNDLED_CLIENT_WORKER : null;
  return new Worker(source ?? join(import.meta.dirname, 'client-worker.ts'), {
    eval: source !== null,
    name: 'lockstep clients',
    workerData,
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb },
    // The thread loads none of the process's hooks and agents, and leaves its standard streams alone.
    execArgv: [],
    env: {},
    stdout: true,
    stderr: true,
  });
}
