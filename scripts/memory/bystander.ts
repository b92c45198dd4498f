/** The check of the law of progress in `pnpm measure memory`. */
import { until } from '@lockstep/test/harness';

import { frame } from '../harness/load-client.ts';
import type { Stage, StageClient } from './stage.ts';

/** The pause between a receipt and the next SEND. */
const paceMs = 200;
/** The load stays for this many further receipts, in which the node measures what the load holds. */
const lastReceipts = 10;

export interface BystanderResult {
  /** The longest wait for a receipt. */
  readonly longestMs: number;
  /** Why it was not served; null: it was. */
  readonly failure: string | null;
}

/**
 * A producer and a worker on a queue of their own. They have separate connections, because a producer that holds
 * messages never waits for memory.
 */
export class Bystander {
  readonly #queue: string;
  readonly #producer: StageClient;
  readonly #worker: StageClient;
  #receipts = 0;
  #receiptsMax = Infinity;
  #longestMs = 0;
  readonly #sending: Promise<void>;

  private constructor(queue: string, producer: StageClient, worker: StageClient) {
    this.#queue = queue;
    this.#producer = producer;
    this.#worker = worker;
    worker.onMessage = (ack) => worker.socket.say(frame('ACK', `id:${ack}`));
    this.#sending = this.#keepSending();
  }

  /** Null: the node has refused one of the two clients. */
  static async start(stage: Stage, queue: string): Promise<Bystander | null> {
    const subscribing = frame('SUBSCRIBE', 'id:0', `destination:${queue}`, 'ack:client-individual');
    const [worker] = await stage.subscribe(1, subscribing);
    const producer = await stage.connect();
    return worker === undefined || producer === null ? null : new Bystander(queue, producer, worker);
  }

  async finish(): Promise<BystanderResult> {
    this.#receiptsMax = this.#receipts + lastReceipts;
    await this.#sending;
    const worker = this.#worker;
    const hasEnded = (): boolean => worker.isClosed || worker.messages >= this.#receipts;
    await until('the messages of the bystander', hasEnded, 60_000).catch(() => {});
    return { longestMs: this.#longestMs, failure: this.#findFailure() };
  }

  #findFailure(): string | null {
    const closed = [this.#producer, this.#worker].find(({ isClosed }) => isClosed);
    if (closed !== undefined) return `was closed (${closed.error ?? 'without an ERROR'})`;
    const { messages } = this.#worker;
    return messages < this.#receipts ? `has got ${messages} of ${this.#receipts} messages` : null;
  }

  async #keepSending(): Promise<void> {
    while (this.#receipts < this.#receiptsMax) {
      const startMs = performance.now();
      const isConfirmed = await this.#producer.request(frame('SEND', `destination:${this.#queue}`));
      this.#longestMs = Math.max(this.#longestMs, performance.now() - startMs);
      if (!isConfirmed) return;
      this.#receipts++;
      await new Promise((resolve) => void setTimeout(resolve, paceMs));
    }
  }
}
