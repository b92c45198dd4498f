import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { History } from '../../history/history.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { deliveryOf, bodyOf } from '../sim-workload.ts';

const destination = '/queue/steady';

export interface SteadyLoad {
  /** The interval between messages, independent of receipts. */
  readonly intervalMs: number;
  readonly bodyBytes: number;
}

/** Sends a message with a receipt at each interval, without waiting for earlier receipts. */
export class SteadyProducer implements ClientScript {
  readonly #history: History;
  readonly #clock: Clock;
  readonly #load: SteadyLoad;
  /** Messages without a receipt, and the time at which each was first sent. */
  readonly #open = new Map<string, number>();
  #client: SimClient | null = null;
  #next = 0;
  #isClosed = false;
  readonly errors: string[] = [];

  constructor(history: History, clock: Clock, load: SteadyLoad) {
    this.#history = history;
    this.#clock = clock;
    this.#load = load;
    this.#tick();
  }

  get isDone(): boolean {
    return this.#isClosed && this.#open.size === 0;
  }

  /** The time for which the oldest SEND has waited for its receipt. */
  get waitedMs(): number {
    const [oldest] = this.#open.values();
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest;
  }

  close(): void {
    this.#isClosed = true;
  }

  connected(client: SimClient): void {
    this.#client = client;
    for (const id of this.#open.keys()) this.#send(client, id);
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.errors.push(frame.header('message') ?? '');
    const id = frame.command === 'RECEIPT' ? frame.header('receipt-id') : undefined;
    if (id !== undefined && this.#open.delete(id)) this.#history.confirmed(id);
  }

  disconnected(): void {
    this.#client = null;
  }

  #tick(): void {
    this.#clock.setTimer(this.#load.intervalMs, () => {
      if (this.#isClosed) return;
      if (this.#client !== null) {
        const id = `steady-${this.#next++}`;
        this.#open.set(id, this.#clock.monotonicMs());
        this.#send(this.#client, id);
      }
      this.#tick();
    });
  }

  #send(client: SimClient, id: string): void {
    this.#history.sent(id);
    const headers = [
      ['destination', destination],
      ['receipt', id],
    ] as const;
    client.send('SEND', headers, bodyOf(id, this.#load.bodyBytes));
  }
}

/** Acknowledges each message at once. */
export class SteadyConsumer implements ClientScript {
  readonly #history: History;
  #connections = 0;
  readonly errors: string[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  connected(client: SimClient): void {
    this.#connections++;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', destination],
      ['ack', 'client-individual'],
      ['prefetch-count', '100'],
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.errors.push(frame.header('message') ?? '');
    if (frame.command !== 'MESSAGE') return;
    const consumer = `consumer (${this.#connections})`;
    this.#history.delivered(deliveryOf(frame, consumer));
    client.send('ACK', [['id', frame.header('ack') ?? '']]);
  }

  disconnected(): void {}
}
