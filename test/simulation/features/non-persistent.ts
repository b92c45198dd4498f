import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess } from '@lockstep/testkit';

import { bodyText } from '../sim-client.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import { startClient, numberOf } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const destination = '/queue/transient';
const headers = [
  ['destination', destination],
  ['persistent', 'false'],
] as const;

/** Sends numbered messages, each once. Messages without a master are lost. */
class Publisher implements ClientScript {
  sent = 0;
  readonly #process: SimProcess;
  readonly #paceMs: number;
  #connected = false;
  /** Number of connections so far. Messages are ordered only within a connection. */
  #connections = 0;
  #isStopped = false;

  constructor(process: SimProcess, paceMs: number) {
    this.#process = process;
    this.#paceMs = paceMs;
  }

  connected(client: SimClient): void {
    this.#connected = true;
    this.#connections++;
    if (this.sent > 0) return;
    this.#publish(client);
  }

  frame(): void {}

  disconnected(): void {
    this.#connected = false;
  }

  stop(): void {
    this.#isStopped = true;
  }

  #publish(client: SimClient): void {
    if (this.#isStopped) return;
    if (this.#connected) client.send('SEND', headers, `t-${++this.sent} ${this.#connections}`);
    this.#process.clock.setTimer(this.#paceMs, () => this.#publish(client));
  }
}

/**
 * Messages with `persistent:false`, each sent once. Some may be lost, but none is delivered twice without the
 * `redelivered` header, and their order stays.
 */
export class NonPersistentMessages implements Feature {
  readonly histories: readonly [] = [];
  readonly #consumer: FeatureConsumer;
  readonly #publisher: Publisher;
  /** The message-id of each received message, by its number. */
  readonly #messageIds = new Map<number, string>();
  readonly #firstDeliveries = new Set<number>();
  /** The last number that arrived, by connection of the consumer and of the publisher. */
  readonly #last = new Map<string, number>();

  constructor(context: FeatureContext) {
    const check = (frame: Frame, connection: number): string | null => this.#check(frame, connection);
    this.#consumer = FeatureConsumer.start(context, 'transient', {
      destination,
      history: null,
      isOnlyConsumer: true,
      check,
    });
    const paceMs = context.random.fork('transient pace').pick([20, 100]);
    this.#publisher = startClient(context, 'transient talker', new Publisher(context.clients, paceMs));
  }

  #check(frame: Frame, connection: number): string | null {
    const number = numberOf(idOf(frame));
    const messageId = frame.header('message-id') ?? '';
    const before = this.#messageIds.get(number) ?? messageId;
    this.#messageIds.set(number, messageId);
    if (before !== messageId) return `f-${number} arrived as ${before} and as ${messageId}`;
    if (number > this.#publisher.sent) return `f-${number} was never sent`;
    if (frame.header('redelivered') === 'true') return null;
    if (this.#firstDeliveries.has(number)) return `f-${number} arrived twice without redelivered:true`;
    this.#firstDeliveries.add(number);
    const key = `${connection} ${bodyText(frame).split(' ')[1]}`;
    const last = this.#last.get(key) ?? 0;
    this.#last.set(key, number);
    return number < last ? `f-${number} arrived after f-${last}` : null;
  }

  close(): void {
    this.#consumer.isDraining = true;
    this.#publisher.stop();
  }

  /** Messages without a RECEIPT may be lost. */
  readonly missing: null = null;

  get errors(): readonly string[] {
    return this.#consumer.errors;
  }

  get seen(): Readonly<Record<string, number>> {
    return {
      'non-persistent messages': this.#messageIds.size,
      'non-persistent messages lost': this.#publisher.sent - this.#messageIds.size,
    };
  }
}
