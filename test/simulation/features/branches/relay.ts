import type { Frame } from '@lockstep/stomp-server/codec';

import { isExpectedRefusal } from '../../sim-client.ts';
import type { ClientScript, SimClient } from '../../sim-client.ts';
import { bodyOf, idOf } from '../../sim-workload.ts';
import type { FeatureContext } from '../feature.ts';
import { headersOfStep, readAnswer } from './transaction-manager.ts';
import type { TransactionManager } from './transaction-manager.ts';

export const orders = '/queue/orders';
export const invoices = '/queue/invoices';
export const notices = '/topic/notices';
export const journal = '/queue/journal';
export const streamDeclaration = ['x-queue-type', 'stream'] as const;

/** After an expired lease, a relay can have two copies of an order, and the ACK of the second one is refused. */
const expectedErrors = /has lost its message groups|waits for the answer to a COMMIT/;

/** The messages of a branch, each with its id. */
export function resultsOf(xid: string): readonly (readonly [destination: string, id: string])[] {
  return [invoices, notices, journal, invoices].map((destination, i) => [destination, `${xid}-${i}`]);
}

/** Turns each order into its results, in a branch. It leaves some branches to the manager, at any step. */
export class Relay implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[] = [['on-refusal', 'continue']];
  readonly errors: string[] = [];
  /** Orders that it has worked on again after its own rollback. */
  repetitions = 0;
  readonly #context: FeatureContext;
  readonly #name: string;
  readonly #manager: TransactionManager;
  readonly #random: FeatureContext['random'];
  /** The orders of its branches, by xid. */
  readonly #branches = new Map<string, Frame>();
  #count = 0;
  #connections = 0;

  constructor(context: FeatureContext, name: string, manager: TransactionManager) {
    this.#context = context;
    this.#name = name;
    this.#manager = manager;
    this.#random = context.random.fork(name);
  }

  connected(client: SimClient): void {
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', orders],
      ['ack', 'client-individual'],
      ['prefetch-count', this.#random.pick(['1', '3'])],
      ['max-deliveries', '0'],
    ]);
  }

  disconnected(): void {
    this.#connections++;
    for (const xid of this.#branches.keys()) this.#manager.takeOver(xid);
    this.#branches.clear();
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'MESSAGE') return this.#later(client, [0, 0, 200], () => this.#prepare(client, frame));
    if (frame.command === 'ERROR') return this.#handleError(client, frame.header('message') ?? '');
    const [step, xid] = readAnswer(frame);
    const order = this.#branches.get(xid);
    if (order === undefined) return;
    if (step === 'prepare') return this.#decide(client, xid);
    this.#branches.delete(xid);
    this.#manager.finish(client, xid);
    if (step === 'commit') return;
    // After its own rollback, a JMS client delivers the message again from its memory.
    this.repetitions++;
    this.#later(client, [0, 500], () => this.#prepare(client, order));
  }

  #prepare(client: SimClient, order: Frame): void {
    const xid = `${this.#name}.${this.#count++}`;
    const transaction = ['transaction', xid] as const;
    this.#branches.set(xid, order);
    this.#manager.begin(xid, idOf(order));
    client.send('BEGIN', [transaction]);
    client.send('ACK', [['id', order.header('ack')!], transaction]);
    for (const [destination, id] of resultsOf(xid)) {
      const headers = [['destination', destination] as const, transaction];
      const body = bodyOf(id, this.#random.pick([0, 0, 0, 1000]));
      client.send('SEND', destination === journal ? [...headers, streamDeclaration] : headers, body);
    }
    client.send('COMMIT', [transaction, ...headersOfStep('prepare', xid)]);
    if (this.#chance(0.04)) this.#later(client, [0, 2, 5], () => client.drop());
  }

  #decide(client: SimClient, xid: string): void {
    const decision = this.#manager.decide(xid);
    this.#later(client, [0, 0, 300, 3000], () => {
      if (this.#chance(0.04)) return client.drop(this.#random.pick([0, 1000]));
      if (!this.#chance(0.2)) return client.send('COMMIT', headersOfStep(decision, xid));
      this.#branches.delete(xid);
      this.#manager.takeOver(xid);
    });
  }

  /** A refused branch leaves its order with the client, so the relay starts anew. */
  #handleError(client: SimClient, message: string): void {
    if (!isExpectedRefusal(message) && !expectedErrors.test(message)) this.errors.push(`${this.#name}: ${message}`);
    client.drop(300);
  }

  #chance(probability: number): boolean {
    return !this.#manager.isDraining && this.#random.chance(probability);
  }

  /** Runs the action after one of the delays, unless the connection has ended by then. */
  #later(client: SimClient, delaysMs: readonly number[], action: () => void): void {
    const connection = this.#connections;
    this.#context.clients.clock.setTimer(this.#manager.isDraining ? 0 : this.#random.pick(delaysMs), () => {
      if (client.open && connection === this.#connections) action();
    });
  }
}
