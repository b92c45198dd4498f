import type { Frame } from '@lockstep/stomp-server/codec';

import type { Delivery, History } from '../../history/history.ts';
import { isExpectedRefusal } from '../sim-client.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { deliveryOf, idOf } from '../sim-workload.ts';
import { numberOf } from './feature.ts';
import type { FeatureContext } from './feature.ts';

const groups = 4;

export function groupOf(id: string): string {
  return `g${numberOf(id) % groups}`;
}

/** Records messages in a history, and knows which of them no application has seen. */
export class MessageLedger {
  readonly history: History;
  /** Confirmed messages only. */
  readonly unseen: Set<string> = new Set();
  readonly seenNumbers: Set<number> = new Set();

  constructor(history: History) {
    this.history = history;
  }

  sent(id: string): void {
    this.history.sent(id);
  }

  confirmed(id: string): void {
    this.history.confirmed(id);
    if (!this.seenNumbers.has(numberOf(id))) this.unseen.add(id);
  }

  see(delivery: Omit<Delivery, 'channel'>): void {
    this.history.delivered(delivery);
    this.unseen.delete(delivery.id);
    this.seenNumbers.add(numberOf(delivery.id));
  }
}

/**
 * A consumer like a transacted session of JMS. Its application takes messages from a buffer, and commits only when it
 * has more than its prefetch, or when no others are left. It thus stalls if `action:keep` fails. Sometimes it closes its
 * subscription with messages in the buffer. The history has only what the application has seen, so its rules find a
 * seen message that returns unmarked.
 */
export class TransactedConsumer implements ClientScript {
  readonly errors: string[] = [];
  readonly seen = { 'transactions beyond the prefetch': 0, 'messages returned unseen': 0 };
  isDraining = false;
  readonly #context: FeatureContext;
  readonly #name: string;
  readonly #ledger: MessageLedger;
  readonly #random: FeatureContext['random'];
  readonly #prefetch: number;
  readonly #destination: string;
  /** The id of the present subscription. */
  #subscription = 0;
  #buffer: Frame[] = [];
  /** The messages of the open transaction. */
  #taken: Frame[] = [];
  #lastSeen = 'none';

  constructor(context: FeatureContext, name: string, ledger: MessageLedger) {
    [this.#context, this.#name, this.#ledger, this.#random] = [context, name, ledger, context.random.fork(name)];
    this.#prefetch = this.#random.pick([1, 3]);
    this.#destination = this.#random.pick(['/queue/kept', '/queue/kept,/queue/kept.other']);
  }

  connected(client: SimClient): void {
    this.disconnected();
    client.send('SUBSCRIBE', [
      ['id', String(this.#subscription)],
      ['destination', this.#destination],
      ['ack', 'client-individual'],
      ['prefetch-count', String(this.#prefetch)],
      ['max-deliveries', '0'],
    ]);
    this.#work(client, this.#subscription);
  }

  disconnected(): void {
    this.#subscription++;
    [this.#buffer, this.#taken, this.#lastSeen] = [[], [], 'none'];
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'MESSAGE' && frame.header('subscription') === String(this.#subscription))
      this.#buffer.push(frame);
    const error = frame.command === 'ERROR' ? (frame.header('message') ?? '') : null;
    if (error !== null && !isExpectedRefusal(error) && !error.includes('has lost its message groups'))
      this.errors.push(`${this.#name}: ${error}`);
  }

  #work(client: SimClient, subscription: number): void {
    const random = this.#random;
    const isIdle = this.#buffer.length === 0;
    this.#context.clients.clock.setTimer(isIdle ? 100 : random.pick([0, 10, 60]), () => {
      if (subscription !== this.#subscription) return;
      const next = this.#buffer.shift();
      if (next !== undefined) this.#take(client, next);
      const isFull = this.#taken.length > 2 * this.#prefetch + 1;
      if (isFull) this.seen['transactions beyond the prefetch']++;
      if (isFull || (next === undefined && this.#ledger.unseen.size === 0)) this.#commit(client);
      if (next !== undefined && !this.isDraining && random.chance(0.08)) this.#reopen(client);
      else this.#work(client, subscription);
    });
  }

  #take(client: SimClient, frame: Frame): void {
    const number = numberOf(idOf(frame));
    if (number >= groups && !this.#ledger.seenNumbers.has(number - groups))
      this.errors.push(`${this.#name}: message ${number} of its group arrived before ${number - groups}`);
    this.#ledger.see(deliveryOf(frame, `${this.#name} (${this.#subscription})`));
    this.#lastSeen = frame.header('message-id')!;
    // After an expired lease, a message can come again while the transaction has it.
    this.#taken = [...this.#taken.filter((one) => one.header('ack') !== frame.header('ack')), frame];
    client.send('NACK', [
      ['id', frame.header('ack')!],
      ['action', 'keep'],
    ]);
  }

  #commit(client: SimClient): void {
    if (this.#taken.length === 0) return;
    const transaction = ['transaction', 't'] as const;
    client.send('BEGIN', [transaction]);
    for (const frame of this.#taken.splice(0)) client.send('ACK', [['id', frame.header('ack')!], transaction]);
    client.send('COMMIT', [transaction]);
  }

  #reopen(client: SimClient): void {
    if (this.#random.chance(0.5)) this.#commit(client);
    this.seen['messages returned unseen'] += this.#buffer.length;
    client.send('UNSUBSCRIBE', [
      ['id', String(this.#subscription)],
      ['lockstep-last-seen', this.#lastSeen],
    ]);
    this.connected(client);
  }
}
