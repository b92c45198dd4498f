import { markOf } from './law-check.ts';
import type { Message } from './law-check.ts';
import type { LawPeer } from './law-peer.ts';
import { ordinaryUser } from './run.ts';
import type { BrokerName, Client, Headers, OrdinaryClients } from './run.ts';

export const producerName = 'producer';
export const consumerName = 'consumer';

type Connect = (name: string, client: Client) => Promise<LawPeer | null>;

/** The behaviour of the ordinary producer and consumer. `guarantees.ts` checks what they observe. */
export class OrdinaryActors {
  readonly #plan: OrdinaryClients;
  readonly #connect: Connect;
  #nextOffset: number | null = null;

  constructor(plan: OrdinaryClients, connect: Connect) {
    this.#plan = plan;
    this.#connect = connect;
  }

  async produce(step: number): Promise<void> {
    const peer = await this.#connect(producerName, this.#clientAt('paris', step));
    peer?.send('SEND', { destination: this.#plan.sendsTo, receipt: String(step) }, markOf(step));
  }

  /** Does nothing while the consumer is subscribed. */
  async consume(step: number): Promise<void> {
    const { kind, consumerAt, subscribesTo: destination } = this.#plan;
    const peer = await this.#connect(consumerName, this.#clientAt(consumerAt, step));
    if (peer === null || peer.sent.length > 1) return;
    const ofKind: Record<typeof kind, Headers> = {
      queue: {},
      stream: { 'x-stream-offset': this.#nextOffset === null ? 'first' : `offset=${this.#nextOffset}` },
      topic: { durable: 'true', 'auto-delete': 'false' },
    };
    peer.send('SUBSCRIBE', { id: '1', destination, ack: 'client-individual', ...ofKind[kind], receipt: String(step) });
  }

  received(peer: LawPeer, { command, headers }: Message): void {
    if (peer.client !== consumerName || command !== 'MESSAGE') return;
    this.#nextOffset = Number(headers['message-id']) + 1;
    peer.send('ACK', { id: headers['ack']! });
  }

  #clientAt(broker: BrokerName, node: number): Client {
    return { user: ordinaryUser, broker, node, headers: { host: this.#plan.hosts[broker] } };
  }
}
