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
    const { sendsTo: destination } = this.#plan;
    if (peer !== null && isContinuing(peer)) {
      // The message of a refused transaction would arrive as a duplicate.
      const refused = { transaction: 'refused', receipt: 'refused' };
      peer.send('BEGIN', refused);
      peer.send('SEND', { ...refused, destination }, markOf(step));
      peer.send('SEND', { ...refused, destination, priority: 'none' });
      peer.send('COMMIT', refused);
    }
    peer?.send('SEND', { destination, receipt: String(step) }, markOf(step));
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
    if (isContinuing(peer)) peer.send('NACK', { id: headers['ack']!, action: 'none', receipt: 'refused' });
    peer.send('ACK', { id: headers['ack']! });
  }

  #clientAt(broker: BrokerName, node: number): Client {
    const { hosts, causeRefusals } = this.#plan;
    const headers = { host: hosts[broker], ...(causeRefusals && { 'on-refusal': 'continue' }) };
    return { user: ordinaryUser, broker, node, headers };
  }
}

function isContinuing({ received: [connected] }: LawPeer): boolean {
  return connected?.headers['on-refusal'] === 'continue';
}
