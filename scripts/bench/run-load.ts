import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';

import type { FromWorker, Span, ToWorker, WorkerPlan, WorkerResult } from './plan.ts';
import { traceOptions } from './trace/start-trace.ts';

const running = new Set<ChildProcess>();

/** Starts a load process, without a test runner's options. */
export function forkLoad(program: URL): ChildProcess {
  const execArgv = [...process.execArgv, ...traceOptions()];
  const child = fork(program, { env: { ...process.env, NODE_OPTIONS: '' }, execArgv });
  running.add(child.once('exit', () => running.delete(child)));
  return child;
}

/** Ends all load processes, so that those of a failed measurement disturb no other. */
export function stopLoads(): void {
  for (const child of running) child.kill('SIGKILL');
}

/** Load processes that belong together. Producers learn how much the consumers have received, and limit their backlog by it. */
export class Load {
  /** Resolves when all are connected and subscribed. */
  readonly ready: Promise<void>;
  /** Rejects when one of them fails, which ends the others. */
  readonly results: Promise<readonly WorkerResult[]>;
  readonly #workers: readonly Worker[];

  /** `copies`: how many consumers receive each message. */
  constructor(plans: readonly WorkerPlan[], copies: number = 1) {
    const producers = plans.reduce((sum, { role, connections }) => sum + (role === 'producers' ? connections : 0), 0);
    const delivered = (): void => {
      const messages = this.#workers.reduce((sum, worker) => sum + worker.delivered, 0) / copies;
      for (const worker of this.#workers) {
        const { role, connections, backlogMax } = worker.plan;
        if (role === 'producers' && backlogMax > 0)
          worker.tell({ type: 'delivered', messages: (messages * connections) / producers });
      }
    };
    this.#workers = plans.map((plan) => new Worker(plan, delivered));
    this.results = Promise.all(this.#workers.map(async ({ result }) => result));
    const failed = this.results.then(() => {});
    this.ready = Promise.race([Promise.all(this.#workers.map(async ({ ready }) => ready)).then(() => {}), failed]);
    this.results.catch(() => this.stop());
    this.ready.catch(() => {});
  }

  go(span: Span): void {
    for (const worker of this.#workers) worker.tell({ type: 'go', span });
  }

  stop(): void {
    for (const worker of this.#workers) worker.stop();
  }
}

class Worker {
  readonly plan: WorkerPlan;
  readonly ready: Promise<void>;
  readonly result: Promise<WorkerResult>;
  delivered = 0;
  readonly #child: ChildProcess;

  constructor(plan: WorkerPlan, onDelivered: () => void) {
    this.plan = plan;
    this.#child = forkLoad(new URL('./load-worker.ts', import.meta.url));
    const child = this.#child;
    this.ready = new Promise((resolve) => {
      child.on('message', (message: FromWorker) => {
        if (message.type === 'ready') resolve();
      });
    });
    this.result = new Promise((resolve, reject) => {
      child.on('message', (message: FromWorker) => {
        if (message.type === 'ended') resolve(message.result);
      });
      // `close` comes after the last message.
      child.once('close', () => reject(new Error(`a load process (${plan.role}) has failed`)));
    });
    child.on('message', (message: FromWorker) => {
      if (message.type !== 'delivered') return;
      this.delivered = message.messages;
      onDelivered();
    });
    this.tell({ type: 'plan', plan });
  }

  tell(message: ToWorker): void {
    // A process that has ended needs no more messages.
    if (this.#child.connected) this.#child.send(message, () => {});
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }
}
