import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimRandom } from '@lockstep/testkit';

import type { History } from '../../history/history.ts';
import { isExpectedRefusal } from '../sim-client.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { deliveryOf } from '../sim-workload.ts';

export const slowQueue = '/queue/held';

interface Shared {
  readonly name: string;
  readonly history: History;
  readonly random: SimRandom;
  readonly clock: Clock;
}

/** Delays before a message is settled, and before a transaction ends, in milliseconds. */
const holdMs = [0, 20, 200, 200, 1500, 4000] as const;

/**
 * A consumer that settles messages late, so that faults find unacknowledged messages. Some ACKs are in transactions
 * that stay open.
 */
export class SlowConsumer implements ClientScript {
  readonly errors: string[] = [];
  readonly #options: Shared & { readonly prefetch: number };
  #connections = 0;
  #transactions = 0;
  /** Settles messages without delay. */
  isDraining = false;
  refused = 0;

  constructor(options: Shared & { readonly prefetch: number }) {
    this.#options = options;
  }

  connected(client: SimClient): void {
    this.#connections++;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', slowQueue],
      ['ack', 'client-individual'],
      ['prefetch-count', String(this.#options.prefetch)],
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.#error(frame.header('message') ?? '');
    if (frame.command !== 'MESSAGE') return;
    const { history, name, random } = this.#options;
    const consumer = `${name} (${this.#connections})`;
    history.delivered(deliveryOf(frame, consumer));
    const ack = frame.header('ack') ?? '';
    const inTransaction = random.chance(0.3);
    this.#schedule(client, () => {
      if (!inTransaction) {
        client.send('ACK', [['id', ack]]);
        return;
      }
      const transaction = `h${++this.#transactions}`;
      client.send('BEGIN', [['transaction', transaction]]);
      client.send('ACK', [
        ['id', ack],
        ['transaction', transaction],
      ]);
      this.#schedule(client, () => client.send('COMMIT', [['transaction', transaction]]));
    });
  }

  disconnected(): void {
    this.#connections++;
  }

  /** Runs the action after a delay unless the connection has ended by then. */
  #schedule(client: SimClient, action: () => void): void {
    const { random, clock } = this.#options;
    const connection = this.#connections;
    const waitMs = this.isDraining ? 0 : random.pick([...holdMs]) * random.between(0.5, 1.5);
    clock.setTimer(waitMs, () => {
      if (client.open && this.#connections === connection) action();
    });
  }

  #error(message: string): void {
    if (isExpectedRefusal(message)) this.refused++;
    else this.errors.push(`${this.#options.name}: ${message}`);
  }
}

/**
 * Sends messages in transactions that stay open for a time, one after the other. Sends a transaction without a receipt
 * again as a whole.
 */
export class SlowProducer implements ClientScript {
  readonly errors: string[] = [];
  readonly #options: Shared;
  #left: number;
  #next = 0;
  #frames = 0;
  #connections = 0;
  /** The messages of the current transaction. */
  #batch: readonly string[] = [];
  #receipt = '';

  constructor(options: Shared & { readonly batches: number }) {
    this.#options = options;
    this.#left = options.batches;
  }

  get done(): boolean {
    return this.#left === 0 && this.#batch.length === 0;
  }

  /** Sends at most one more transaction. */
  close(): void {
    this.#left = Math.min(this.#left, 1);
  }

  connected(client: SimClient): void {
    this.#connections++;
    if (this.#batch.length === 0) this.#draw();
    this.#send(client);
  }

  frame(client: SimClient, frame: Frame): void {
    const { name, history } = this.#options;
    if (frame.command === 'ERROR') this.errors.push(`${name}: ${frame.header('message')}`);
    if (frame.command !== 'RECEIPT' || frame.header('receipt-id') !== this.#receipt) return;
    for (const id of this.#batch) history.confirmed(id);
    this.#batch = [];
    this.#draw();
    this.#send(client);
  }

  disconnected(): void {
    this.#connections++;
  }

  #draw(): void {
    if (this.#left === 0) return;
    this.#left--;
    const { random, name } = this.#options;
    this.#batch = Array.from({ length: 1 + random.below(3) }, () => `${name}-${this.#next++}`);
  }

  #send(client: SimClient): void {
    const ids = this.#batch;
    if (ids.length === 0) return;
    const connection = this.#connections;
    const transaction = `s${++this.#frames}`;
    this.#receipt = transaction;
    const headers: [string, string][] = [
      ['destination', slowQueue],
      ['transaction', transaction],
    ];
    const next = (i: number): void => {
      const id = ids[i];
      if (!client.open || this.#connections !== connection) return;
      if (id === undefined) {
        client.send('COMMIT', [
          ['transaction', transaction],
          ['receipt', transaction],
        ]);
        return;
      }
      this.#options.history.sent(id);
      client.send('SEND', headers, id);
      this.#schedule(() => next(i + 1));
    };
    client.send('BEGIN', [['transaction', transaction]]);
    next(0);
  }

  #schedule(action: () => void): void {
    const { random, clock } = this.#options;
    clock.setTimer(random.pick([0, 10, 60, 400]) * random.between(0.5, 1.5), action);
  }
}
