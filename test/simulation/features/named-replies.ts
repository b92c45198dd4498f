import type { Clock } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimRandom } from '@lockstep/testkit';

import type { History } from '../../history/history.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { startClient } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import type { FeatureConsumer } from './feature-consumer.ts';
import { startResponders } from './request-reply.ts';

const requestQueue = '/queue/asked-by-name';
const replyQueue = '/named-temp-queue/ID:sim.example-1:1:1';
/** The broker keeps an unclaimed name for a minute. The rest is room for clocks that drift. */
const keptMs = 50_000;
const disconnectChance = 0.03;

/** Claims the same reply queue on each connection, and often drops its connection while requests are open. */
class NamedRequester implements ClientScript {
  readonly errors: string[] = [];
  /** Requests with a RECEIPT and without a reply, with the connection on which each was sent. */
  readonly open = new Map<string, number>();
  answeredAfterReconnect = 0;
  readonly #clock: Clock;
  readonly #random: SimRandom;
  readonly #paceMs: number;
  readonly #monthsPassed: () => number;
  readonly #answered = new Set<string>();
  /** When each frame of this connection was sent that has no RECEIPT yet. */
  readonly #sentAtMs = new Map<string, number>();
  /** The name was held at this time or later. */
  #heldAtMs = 0;
  #monthsSeen = 0;
  #connections = 0;
  #number = 0;
  #isClosed = false;

  constructor({ clients, paceMs, random, monthsPassed }: FeatureContext) {
    this.#monthsPassed = monthsPassed;
    [this.#clock, this.#paceMs, this.#random] = [clients.clock, Math.max(100, paceMs), random.fork('named asker')];
  }

  connected(client: SimClient): void {
    this.#sentAtMs.clear();
    this.#send(client, 'claim', { destination: replyQueue, 'lockstep-temporary': 'claim' });
    const subscription = { id: '0', destination: replyQueue, ack: 'client-individual', 'max-deliveries': '0' };
    client.send('SUBSCRIBE', Object.entries(subscription));
    this.#request(client, ++this.#connections);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'RECEIPT') return this.#noteReceipt(frame.header('receipt-id') ?? '');
    // A slow node can pass on the claim of an earlier connection after that of the present one.
    const isLost = /temporary destination of this connection/.test(frame.header('message') ?? '');
    if (frame.command === 'ERROR' && !isLost) this.errors.push(`named requester: ${frame.header('message')}`);
    if (frame.command !== 'MESSAGE') return;
    const request = frame.header('correlation-id') ?? '';
    if (this.#answered.has(request) && frame.header('redelivered') !== 'true')
      this.errors.push(`named requester: the reply to ${request} came again without a mark`);
    if ((this.open.get(request) ?? Infinity) < this.#connections) this.answeredAfterReconnect++;
    this.open.delete(request);
    this.#answered.add(request);
    client.send('ACK', [['id', frame.header('ack') ?? '']]);
  }

  disconnected(): void {
    this.#connections++;
  }

  close(): void {
    this.#isClosed = true;
  }

  #noteReceipt(id: string): void {
    // If a month has passed on the nodes before this claim, the name was unclaimed for that long.
    const hasAged = id === 'claim' && this.#monthsPassed() > this.#monthsSeen;
    this.#monthsSeen = this.#monthsPassed();
    if (hasAged || this.#clock.monotonicMs() - this.#heldAtMs > keptMs) this.open.clear();
    this.#heldAtMs = this.#sentAtMs.get(id)!;
    this.#sentAtMs.delete(id);
    if (id !== 'claim' && !this.#answered.has(id)) this.open.set(id, this.#connections);
  }

  #request(client: SimClient, connection: number): void {
    if (this.#isClosed || connection !== this.#connections) return;
    if (this.#random.chance(disconnectChance)) return client.drop(this.#random.pick([0, 500, 3000]));
    const request = `n-${++this.#number}`;
    this.#send(client, request, { destination: requestQueue, 'reply-to': replyQueue, 'correlation-id': request });
    this.#clock.setTimer(this.#paceMs, () => this.#request(client, connection));
  }

  #send(client: SimClient, receipt: string, headers: Readonly<Record<string, string>>): void {
    this.#sentAtMs.set(receipt, this.#clock.monotonicMs());
    client.send('SEND', Object.entries({ ...headers, receipt }), receipt);
  }
}

/** Each confirmed request must get its reply in a named temporary queue, whatever happens to connections and nodes. */
export class NamedReplies implements Feature {
  readonly histories: readonly History[] = [];
  readonly #requester: NamedRequester;
  readonly #responders: readonly FeatureConsumer[];

  constructor(context: FeatureContext) {
    this.#responders = startResponders(context, 'named-answerer', requestQueue);
    this.#requester = startClient(context, 'named-asker', new NamedRequester(context));
  }

  close(): void {
    for (const responder of this.#responders) responder.isDraining = true;
    this.#requester.close();
  }

  get missing(): string | null {
    const { open } = this.#requester;
    return open.size === 0 ? null : `no reply in the named queue to ${[...open.keys()].join(' ')}`;
  }

  get errors(): readonly string[] {
    return [...this.#requester.errors, ...this.#responders.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'replies that a later connection has claimed': this.#requester.answeredAfterReconnect };
  }
}
