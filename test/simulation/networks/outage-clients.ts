import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';

type Headers = readonly (readonly [string, string])[];

export interface SenderOptions {
  readonly name: string;
  /** The messages take several destinations in turn. */
  readonly destination: string | readonly string[];
  readonly group?: string;
  readonly clock: Clock;
  /** The interval between its batches. */
  readonly paceMs: number;
  /** The messages that it sends together. */
  readonly batch: number;
  readonly bodyBytes: number;
}

/** Sends new messages as long as `left` is above 0. It repeats no message, so only the confirmed ones must arrive. */
export class Sender implements ClientScript {
  readonly confirmed: string[] = [];
  readonly errors: string[] = [];
  left = 0;
  readonly #options: SenderOptions;
  #client: SimClient | null = null;
  #sent = 0;
  #open = 0;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#tick();
  }

  get isDone(): boolean {
    return this.left === 0 && this.#open === 0;
  }

  connected(client: SimClient): void {
    this.#client = client;
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') {
      this.errors.push(frame.header('message') ?? '');
      this.left = 0;
    }
    if (frame.command !== 'RECEIPT') return;
    this.confirmed.push(frame.header('receipt-id')!);
    this.#open--;
  }

  disconnected(): void {
    this.#client = null;
    this.#open = 0;
  }

  #tick(): void {
    const { name, destination, group, clock, paceMs, batch, bodyBytes } = this.#options;
    clock.setTimer(paceMs, () => this.#tick());
    if (this.#client === null || this.#open > 0) return;
    const destinations = [destination].flat();
    for (; this.#open < batch && this.left > 0; this.#open++, this.left--) {
      const id = `${name}-${this.#sent++}`;
      const headers: Headers = [
        ['destination', destinations[this.#sent % destinations.length]!],
        ['receipt', id],
        ...(group === undefined ? [] : [['JMSXGroupID', group] as const]),
      ];
      this.#client.send('SEND', headers, `${id} `.padEnd(bodyBytes, '.'));
    }
  }
}

/** Consumes a queue, or subscribes durably to a topic. */
export class Taker implements ClientScript {
  readonly connectHeaders: Headers;
  /** The acknowledged messages, in the order of their first deliveries. */
  readonly taken: Set<string> = new Set();
  /** Messages that came again without the mark `redelivered`. */
  readonly doubled: string[] = [];
  /** Messages that came with that mark. */
  readonly marked: Set<string> = new Set();
  /** The messages that it keeps without an acknowledgement. */
  held = 0;
  isSubscribed = false;
  readonly #destination: string;
  readonly #holds: boolean;

  /** `holds`: it acknowledges nothing. */
  constructor(name: string, destination: string, holds: boolean = false) {
    this.connectHeaders = [['client-id', name]];
    this.#destination = destination;
    this.#holds = holds;
  }

  connected(client: SimClient): void {
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.#destination],
      ['ack', 'client-individual'],
      ['prefetch-count', this.#holds ? '5' : '100'],
      ['receipt', 'subscribed'],
      ...(this.#destination.startsWith('/topic/') ? [['activemq.subscriptionName', 'kept'] as const] : []),
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'RECEIPT') this.isSubscribed = true;
    if (frame.command !== 'MESSAGE') return;
    if (this.#holds) {
      this.held++;
      return;
    }
    const id = idOf(frame);
    if (frame.header('redelivered') === 'true') this.marked.add(id);
    else if (this.taken.has(id)) this.doubled.push(id);
    this.taken.add(id);
    client.send('ACK', [['id', frame.header('ack')!]]);
  }

  disconnected(): void {
    this.isSubscribed = false;
  }
}
