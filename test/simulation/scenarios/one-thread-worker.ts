import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess } from '@lockstep/testkit';

import { bodyText } from '../sim-client.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';

export const resultQueue = '/queue/results';
/** A batch has at most this many jobs, so that it takes less time than a timeout. */
const batchMax = 3;

export interface WorkerSubscription {
  readonly destination: string;
  readonly prefetch: number;
  /** 0: it has none. */
  readonly timeoutMs: number;
}

export interface WorkerHabits {
  readonly subscriptions: readonly WorkerSubscription[];
  /**
   * `each`: one ACK for each job, with `client-individual`. `batches`: one ACK for several jobs, with `ack:client`.
   * `transactions` and `cumulative transactions`: the result and the ACK in one transaction, without a receipt.
   */
  readonly acknowledges: 'each' | 'batches' | 'transactions' | 'cumulative transactions';
  readonly jobMs: number;
  /** The jobs wait in the program, which keeps them over a reconnect. Otherwise they wait in the socket. */
  readonly keepsBuffer: boolean;
}

/**
 * The worker that most libraries give their users. It has one thread, and one buffer for all its subscriptions. It
 * ignores `redelivered`. After a reconnect, it finishes the running job, and sends the ACK over the new connection.
 */
export class OneThreadWorker implements ClientScript {
  /** The body of each job that it has finished, in order. */
  readonly runs: string[] = [];
  connections = 0;
  /** While the database hangs, no job ends. */
  databaseHangs = false;
  readonly #habits: WorkerHabits;
  readonly #clock: SimProcess['clock'];
  /** Null: it is not connected. */
  #client: SimClient | null = null;
  #buffer: Frame[] = [];
  /** The number of finished jobs that it has not acknowledged yet. */
  #batched = 0;
  #isBusy = false;

  constructor(habits: WorkerHabits, clock: SimProcess['clock']) {
    this.#habits = habits;
    this.#clock = clock;
  }

  get isIdle(): boolean {
    return !this.#isBusy && this.#client !== null;
  }

  connected(client: SimClient): void {
    this.#client = client;
    this.connections++;
    const { subscriptions, acknowledges } = this.#habits;
    const isCumulative = acknowledges === 'batches' || acknowledges === 'cumulative transactions';
    for (const { destination, prefetch, timeoutMs } of subscriptions) {
      client.send('SUBSCRIBE', [
        ['id', destination],
        ['destination', destination],
        ['ack', isCumulative ? 'client' : 'client-individual'],
        ['prefetch-count', `${prefetch}`],
        ['ack-timeout', `${timeoutMs}`],
      ]);
    }
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command !== 'MESSAGE') return;
    this.#buffer.push(frame.copy());
    if (!this.#isBusy) this.#startNext();
  }

  disconnected(): void {
    this.#client = null;
    if (!this.#habits.keepsBuffer) this.#buffer = [];
  }

  #startNext(): void {
    const job = this.#buffer.shift();
    this.#isBusy = job !== undefined;
    if (job !== undefined) this.#work(job);
  }

  #work(job: Frame): void {
    this.#clock.setTimer(this.#habits.jobMs, () => {
      if (this.databaseHangs || this.#client === null) return this.#work(job);
      this.runs.push(bodyText(job));
      this.#acknowledge(this.#client, job);
      this.#startNext();
    });
  }

  #acknowledge(client: SimClient, job: Frame): void {
    const { acknowledges } = this.#habits;
    if (acknowledges === 'batches') return this.#addToBatch(client, job);
    const id = ['id', job.header('ack')!] as const;
    if (acknowledges === 'each') return client.send('ACK', [id]);
    const transaction = ['transaction', `t${this.runs.length}`] as const;
    client.send('BEGIN', [transaction]);
    client.send('SEND', [['destination', resultQueue], transaction], bodyText(job));
    client.send('ACK', [id, transaction]);
    client.send('COMMIT', [transaction]);
  }

  #addToBatch(client: SimClient, job: Frame): void {
    this.#batched++;
    const isSameSubscription = this.#buffer[0]?.header('subscription') === job.header('subscription');
    if (isSameSubscription && this.#batched < batchMax) return;
    client.send('ACK', [['id', job.header('ack')!]]);
    this.#batched = 0;
  }
}
