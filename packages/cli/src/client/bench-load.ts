import { StompClientError } from '@lockstep/client';
import type { ReceivedMessage, StompClient } from '@lockstep/client';
import type { AckMode } from '@lockstep/core';
import { build } from 'hdr-histogram-js';
import type { Histogram } from 'hdr-histogram-js';

import { forEachMessage } from './client.ts';

export interface LoadPlan {
  readonly producers: number;
  readonly consumers: number;
  readonly destinations: readonly string[];
  readonly bodyBytes: number;
  /** Messages per second, of all producers together; 0 sends as fast as receipts arrive. */
  readonly rate: number;
  /** Maximum number of messages of a producer that wait for their receipts. */
  readonly window: number;
  readonly receipts: boolean;
  readonly persistent: boolean;
  readonly ack: AckMode;
}

/** Creates a histogram of microseconds with three significant digits. */
export function microsHistogram(): Histogram {
  return build({ lowestDiscernibleValue: 1, highestTrackableValue: 3_600_000_000, numberOfSignificantValueDigits: 3 });
}

/** Figures of a period. */
export class LoadFigures {
  sent: number = 0;
  received: number = 0;
  /** Times from when a message was due to its receipt and to its delivery. */
  readonly receipt: Histogram = microsHistogram();
  readonly endToEnd: Histogram = microsHistogram();
}

/** Distinguishes messages of this run from those that earlier runs left behind. */
const runHeader = 'bench-run';
const dueHeader = 'bench-due';
const pumpMs = 2;

/** Runs producers and consumers, each with its own connection, and records their figures. */
export class Load {
  readonly #plan: LoadPlan;
  readonly #connect: () => Promise<StompClient>;
  readonly #run = Math.random().toString(36).slice(2);
  readonly #body: Buffer;
  readonly #clients: StompClient[] = [];
  readonly #timers: NodeJS.Timeout[] = [];
  /** Each sent and received message is counted in all of these. The list is empty outside the measurement. */
  figures: readonly LoadFigures[] = [];
  /** Totals since the start. `sent` excludes refused messages; `pendingCount` counts sends that are not complete. */
  sent: number = 0;
  received: number = 0;
  pendingCount: number = 0;
  /** The error of the first refused frame. */
  refusal: StompClientError | null = null;
  #isOver = false;

  constructor(plan: LoadPlan, connect: () => Promise<StompClient>) {
    this.#plan = plan;
    this.#connect = connect;
    this.#body = Buffer.alloc(plan.bodyBytes, 'x');
  }

  /**
   * Subscribes the consumers before it starts the producers.
   * @throws CommandError when the broker refuses a connection
   */
  async start(): Promise<void> {
    const { producers, consumers, destinations } = this.#plan;
    // Every destination gets a consumer if there are enough consumers.
    for (let i = 0; i < consumers; i++) {
      const client = await this.#client();
      const assigned = consumers >= destinations.length ? [i % destinations.length] : this.#share(i, consumers);
      for (const at of assigned) await this.#consume(client, destinations[at]!);
    }
    const senders = await Promise.all(Array.from({ length: producers }, () => this.#client()));
    for (const [i, client] of senders.entries()) this.#produce(client, i);
  }

  /** Stops sending. Messages in flight are still delivered. */
  stopSending(): void {
    this.#isOver = true;
    for (const timer of this.#timers) clearInterval(timer);
  }

  async end(): Promise<void> {
    this.stopSending();
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #client(): Promise<StompClient> {
    const client = await this.#connect();
    this.#clients.push(client);
    return client;
  }

  /** Returns the indexes of the destinations for consumer `one` of `of` consumers. */
  #share(one: number, of: number): number[] {
    return this.#plan.destinations.flatMap((_, at) => (at % of === one ? [at] : []));
  }

  async #consume(client: StompClient, destination: string): Promise<void> {
    const { ack } = this.#plan;
    const onMessage = (message: ReceivedMessage): void => {
      if (ack !== 'auto') message.ack().catch((error: unknown) => this.#stopAfter(error));
      const { headers } = message;
      if (headers.get(runHeader) !== this.#run) return;
      this.received++;
      const micros = microsSince(Number(headers.get(dueHeader)));
      for (const figures of this.figures) {
        figures.received++;
        figures.endToEnd.recordValue(micros);
      }
    };
    const messages = await client.subscribe(destination, { ack, prefetch: null });
    forEachMessage(messages, onMessage).catch((error: unknown) => this.#stopAfter(error));
  }

  #stopAfter(error: unknown): void {
    if (!(error instanceof StompClientError)) throw error;
    this.refusal ??= error;
    // The broker would refuse further messages too.
    if (error.code === 'refused' || error.code === 'closed') this.stopSending();
  }

  #produce(client: StompClient, index: number): void {
    const { rate, producers, window, receipts } = this.#plan;
    const intervalMs = rate === 0 ? 0 : (producers * 1000) / rate;
    let dueMs = performance.now() + (index * intervalMs) / producers;
    let open = 0;
    const pump = (): void => {
      while (!this.#isOver && open < window && dueMs <= performance.now()) {
        open++;
        void this.#send(client, rate === 0 ? performance.now() : dueMs).then(() => {
          open--;
          if (receipts) pump();
          // Without receipts, only the network limits the rate, so the next messages wait a turn in which the sockets
          // can write.
          else if (open === 0) setImmediate(pump);
        });
        dueMs += intervalMs;
      }
    };
    if (rate > 0) this.#timers.push(setInterval(pump, pumpMs));
    pump();
  }

  async #send(client: StompClient, dueMs: number): Promise<void> {
    const { destinations, receipts, persistent } = this.#plan;
    const destination = destinations[this.sent % destinations.length]!;
    const headers: [string, string][] = [
      [runHeader, this.#run],
      [dueHeader, String(dueMs)],
    ];
    if (!persistent) headers.push(['persistent', 'false']);
    this.sent++;
    this.pendingCount++;
    try {
      await client.send(destination, this.#body, { headers, receipt: receipts, duplicateId: null });
      for (const figures of this.figures) {
        figures.sent++;
        if (receipts) figures.receipt.recordValue(microsSince(dueMs));
      }
    } catch (error) {
      this.sent--;
      this.#stopAfter(error);
    } finally {
      this.pendingCount--;
    }
  }
}

function microsSince(atMs: number): number {
  return Math.max(1, Math.round((performance.now() - atMs) * 1000));
}
