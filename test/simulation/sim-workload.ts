import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimRandom } from '@lockstep/testkit';

import type { Delivery, History } from '../history/history.ts';
import { bodyText, isExpectedRefusal } from './sim-client.ts';
import type { ClientScript, SimClient } from './sim-client.ts';

/** Creates a body from the message's id, a space and filling bytes. */
export function bodyOf(id: string, fillBytes: number): string {
  return fillBytes === 0 ? id : `${id} ${'x'.repeat(fillBytes)}`;
}

export function idOf(frame: Frame): string {
  const text = bodyText(frame);
  const space = text.indexOf(' ');
  return space < 0 ? text : text.slice(0, space);
}

/** Describes a MESSAGE of a broker without links, where the id of a stored message is its position in the log. */
export function deliveryOf(frame: Frame, consumer: string): Omit<Delivery, 'channel'> {
  const isMarked = frame.header('redelivered') === 'true';
  return { id: idOf(frame), consumer, isMarked, position: Number(frame.header('message-id')) };
}

/** One message, or several in a transaction. A batch has one receipt, and is sent again as a whole. */
interface Batch {
  readonly ids: readonly string[];
  readonly transaction: boolean;
}

/** Sends numbered messages with receipts, some in transactions. Sends messages without a receipt again, in order. */
export class ProducerScript implements ClientScript {
  readonly #name: string;
  readonly #destination: string;
  readonly #history: Pick<History, 'sent' | 'confirmed'>;
  readonly #headersOf: (id: string) => readonly (readonly [string, string])[];
  readonly #destinationOf: (id: string) => string;
  readonly #random: SimRandom;
  readonly #windowMax: number;
  readonly #fills: readonly number[];
  readonly #open: Batch[] = [];
  readonly #receipts = new Map<string, Batch>();
  #next = 0;
  #left: number;
  #frames = 0;
  readonly #clock: Clock;
  readonly #paceMs: number;
  #isPausing = false;
  /** SEND frames, including repetitions. */
  sends = 0;
  /** The messages that had no receipt when a connection ended. The node of that connection may still store them. */
  readonly repeated: Set<string> = new Set();
  #connected = false;
  readonly errors: string[] = [];

  constructor(options: {
    name: string;
    destination: string;
    history: Pick<History, 'sent' | 'confirmed'>;
    /** Additional headers of SEND. */
    headersOf?: (id: string) => readonly (readonly [string, string])[];
    /** Replaces `destination` for each message. */
    destinationOf?: (id: string) => string;
    random: SimRandom;
    clock: Clock;
    window: number;
    messages: number;
    /** The average pause between messages; 0 for none. */
    paceMs: number;
    /** Numbers of bytes that are added to bodies; one is selected for each body. */
    fills: readonly number[];
  }) {
    this.#name = options.name;
    this.#destination = options.destination;
    this.#history = options.history;
    this.#random = options.random;
    this.#windowMax = options.window;
    this.#left = options.messages;
    this.#clock = options.clock;
    this.#paceMs = options.paceMs;
    this.#fills = options.fills;
    this.#headersOf = options.headersOf ?? (() => []);
    this.#destinationOf = options.destinationOf ?? (() => options.destination);
  }

  get destination(): string {
    return this.#destination;
  }

  /** Number of different messages so far. */
  get sent(): number {
    return this.#next;
  }

  /** All messages were sent and have their receipts. */
  get done(): boolean {
    return this.#left === 0 && this.#open.length === 0;
  }

  /** Sends at most three more messages. */
  close(): void {
    this.#left = Math.min(this.#left, 3);
  }

  connected(client: SimClient): void {
    this.#connected = true;
    this.#receipts.clear();
    for (const batch of this.#open) {
      for (const id of batch.ids) this.repeated.add(id);
      this.#send(client, batch);
    }
    this.#fill(client);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.errors.push(`${this.#name}: ${frame.header('message')}`);
    if (frame.command !== 'RECEIPT') return;
    const batch = this.#receipts.get(frame.header('receipt-id') ?? '');
    if (batch === undefined) return;
    this.#open.splice(this.#open.indexOf(batch), 1);
    for (const id of batch.ids) this.#history.confirmed(id);
    this.#continue(client);
  }

  disconnected(): void {
    this.#connected = false;
    this.#receipts.clear();
  }

  #continue(client: SimClient): void {
    if (this.#paceMs === 0) {
      this.#fill(client);
      return;
    }
    if (this.#isPausing) return;
    this.#isPausing = true;
    this.#clock.setTimer(this.#random.between(0, 2 * this.#paceMs), () => {
      this.#isPausing = false;
      if (this.#connected) this.#fill(client);
    });
  }

  #fill(client: SimClient): void {
    while (this.#open.length < this.#windowMax && this.#left > 0) {
      const transaction = this.#random.chance(0.2);
      const count = Math.min(this.#left, transaction ? 1 + this.#random.below(4) : 1);
      const ids = Array.from({ length: count }, () => `${this.#name}-${this.#next++}`);
      this.#left -= count;
      const batch = { ids, transaction };
      this.#open.push(batch);
      this.#send(client, batch);
    }
  }

  #send(client: SimClient, batch: Batch): void {
    const receipt = `r${++this.#frames}`;
    this.#receipts.set(receipt, batch);
    for (const id of batch.ids) this.#history.sent(id);
    if (!batch.transaction) {
      this.#sendOne(client, batch.ids[0] ?? '', ['receipt', receipt]);
      return;
    }
    const transaction = `t${this.#frames}`;
    client.send('BEGIN', [['transaction', transaction]]);
    for (const id of batch.ids) this.#sendOne(client, id, ['transaction', transaction]);
    client.send('COMMIT', [
      ['transaction', transaction],
      ['receipt', receipt],
    ]);
  }

  #sendOne(client: SimClient, id: string, more: readonly [string, string]): void {
    const headers = [['destination', this.#destinationOf(id)] as const, more, ...this.#headersOf(id)];
    this.sends++;
    client.send('SEND', headers, bodyOf(id, this.#random.pick([...this.#fills])));
  }
}

/**
 * Consumes messages. It acknowledges most of them, returns some, returns others until they become dead letters, and
 * sometimes disconnects without notice.
 */
export class ConsumerScript implements ClientScript {
  readonly #name: string;
  readonly #destination: string;
  readonly #history: History;
  readonly #random: SimRandom;
  readonly #ackMode: 'client' | 'client-individual' | 'auto';
  readonly #prefetch: number;
  /** The consumer no longer disconnects, and returns only messages that become dead letters. */
  isDraining = false;
  readonly errors: string[] = [];
  /** The ids of the received messages by queue, and of dead letters by their original queue. */
  readonly received: { queue: string; id: number; isDeadLetter: boolean }[] = [];
  redelivered = 0;
  deadLetters = 0;
  #transactions = 0;
  #connections = 0;

  constructor(options: {
    name: string;
    destination: string;
    history: History;
    random: SimRandom;
    ackMode: 'client' | 'client-individual' | 'auto';
    prefetch: number;
  }) {
    this.#name = options.name;
    this.#destination = options.destination;
    this.#history = options.history;
    this.#random = options.random;
    this.#ackMode = options.ackMode;
    this.#prefetch = options.prefetch;
  }

  connected(client: SimClient): void {
    this.#connections++;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.#destination],
      ['ack', this.#ackMode],
      ['prefetch-count', String(this.#prefetch)],
    ]);
    if (this.#ackMode === 'auto') return;
    // Messages that were returned too often are dead letters.
    client.send('SUBSCRIBE', [
      ['id', '1'],
      ['destination', '/queue/ActiveMQ.DLQ'],
      ['ack', 'client-individual'],
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') {
      const message = frame.header('message') ?? '';
      if (!isExpectedRefusal(message)) this.errors.push(`${this.#name}: ${message}`);
    }
    if (frame.command !== 'MESSAGE') return;
    const messageId = frame.header('message-id') ?? '';
    const redelivered = frame.header('redelivered') === 'true';
    if (redelivered) this.redelivered++;
    const isDeadLetter = frame.header('subscription') === '1';
    if (isDeadLetter) this.deadLetters++;
    const queue = isDeadLetter ? (frame.header('original-destination') ?? '') : this.#destination;
    this.received.push({ queue, id: Number(messageId), isDeadLetter });
    const consumer = `${this.#name} (${this.#connections})`;
    this.#history.delivered(deliveryOf(frame, consumer));
    if (this.#ackMode === 'auto') return;
    if (!this.isDraining && this.#random.chance(0.01)) {
      client.drop();
      return;
    }
    const id = frame.header('ack') ?? '';
    const isAlwaysRejected = frame.header('subscription') === '0' && idOf(frame).endsWith('13');
    if (!isAlwaysRejected && this.#random.chance(0.05)) {
      this.#ackInTransaction(client, id);
      return;
    }
    const nack = isAlwaysRejected || (!this.isDraining && this.#random.chance(0.05));
    client.send(nack ? 'NACK' : 'ACK', [['id', id]]);
  }

  #ackInTransaction(client: SimClient, id: string): void {
    const transaction = `a${++this.#transactions}`;
    client.send('BEGIN', [['transaction', transaction]]);
    client.send('ACK', [
      ['id', id],
      ['transaction', transaction],
    ]);
    client.send('COMMIT', [['transaction', transaction]]);
  }

  disconnected(): void {}
}
