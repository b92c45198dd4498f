import { DestinationPattern } from '@lockstep/core';
import type { Frame } from '@lockstep/stomp-server/codec';

import { topicChannel } from '../../history/history.ts';
import type { FeatureContext } from '../features/feature.ts';
import { FeatureConsumer } from '../features/feature-consumer.ts';
import type { FeatureConsumerOptions } from '../features/feature-consumer.ts';
import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import type { NetworkHistory, Reader } from './network-history.ts';

/** Returns whether a name or pattern covers a destination. */
export function coverageOf(name: string): (destination: string) => boolean {
  const pattern = DestinationPattern.parse(name)!;
  return (destination) => pattern.covers(destination);
}

/** All brokers know a subscription after all links have been up for this time without a fault. */
export const spreadMs = 600;

/** Tells the history from when a subscription of a topic must get all messages. */
export class TopicSubscription {
  readonly reader: Reader;
  readonly #history: NetworkHistory;
  /**
   * For how long the subscription has had its receipt while all links were up; null: it has no receipt, or all brokers
   * already know it.
   */
  #spreadingMs: number | null = null;

  constructor(history: NetworkHistory, reader: Reader) {
    [this.#history, this.reader] = [history, reader];
  }

  /** Its SUBSCRIBE has a receipt. */
  confirm(): void {
    this.#spreadingMs = 0;
  }

  pass(ms: number, isCalm: boolean): void {
    if (this.#spreadingMs === null) return;
    this.#spreadingMs = isCalm ? this.#spreadingMs + ms : 0;
    if (this.#spreadingMs >= spreadMs) this.begin();
  }

  /** Call it when all brokers know the subscription. */
  begin(): void {
    const { consumer, wanted } = this.reader;
    this.#spreadingMs = null;
    this.#history.add({ type: 'subscribed', consumer, channel: topicChannel, destinations: wanted });
  }

  forget(withMessages: boolean): void {
    this.#spreadingMs = null;
    this.#history.add({ type: 'forgotten', consumer: this.reader.consumer, withMessages });
  }
}

/** A client that stays at one broker until it leaves for good. */
export abstract class Receiver implements ClientScript {
  readonly broker: string;
  readonly destination: string;
  abstract readonly errors: readonly string[];
  hasLeft = false;
  #client: SimClient | null = null;

  constructor(broker: string, destination: string) {
    this.broker = broker;
    this.destination = destination;
  }

  start({ clients, addresses }: FeatureContext, name: string): this {
    this.#client = new SimClient(name, clients, addresses, this);
    return this;
  }

  leave(): void {
    this.hasLeft = true;
    this.#client?.stop();
  }

  connected(client: SimClient): void {
    if (this.hasLeft) client.stop();
    else this.subscribe(client);
  }

  protected abstract subscribe(client: SimClient): void;
  abstract frame(client: SimClient, frame: Frame): void;
  abstract disconnected(): void;
}

/** The consumer of a queue or of a durable subscription. */
export class Consumer extends Receiver {
  readonly script: FeatureConsumer;
  readonly reader: Reader;

  constructor(context: FeatureContext, reader: Reader, options: FeatureConsumerOptions) {
    super(reader.broker, options.destination);
    this.reader = reader;
    this.script = new FeatureConsumer(context, reader.consumer, options);
  }

  get connectHeaders(): FeatureConsumer['connectHeaders'] {
    return this.script.connectHeaders;
  }

  get errors(): readonly string[] {
    return this.script.errors;
  }

  protected subscribe(client: SimClient): void {
    this.script.connected(client);
  }

  frame(client: SimClient, frame: Frame): void {
    this.script.frame(client, frame);
  }

  disconnected(): void {
    this.script.disconnected();
  }
}

/** A subscriber of a topic or pattern whose subscription ends with each connection. */
export class Subscriber extends Receiver {
  readonly errors: string[] = [];
  /** Null while the client has no subscription. */
  subscription: TopicSubscription | null = null;
  #isConfirmed = false;
  readonly #reader: Reader;
  readonly #history: NetworkHistory;
  #connections = 0;

  constructor(destination: string, reader: Reader, history: NetworkHistory) {
    super(reader.broker, destination);
    [this.#reader, this.#history] = [reader, history];
  }

  /** Other brokers may have forgotten the subscription, and learn of it again. */
  spreadAgain(): void {
    if (!this.#isConfirmed) return;
    this.subscription?.forget(false);
    this.subscription?.confirm();
  }

  protected subscribe(client: SimClient): void {
    const consumer = `${this.#reader.consumer} (${++this.#connections}) of ${this.destination} at ${this.broker}`;
    this.subscription = new TopicSubscription(this.#history, { ...this.#reader, consumer });
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.destination],
      ['receipt', 'subscribed'],
    ]);
  }

  frame(_client: SimClient, frame: Frame): void {
    const { subscription } = this;
    if (subscription === null) return;
    if (frame.command === 'RECEIPT') {
      this.#isConfirmed = true;
      subscription.confirm();
    }
    if (frame.command === 'MESSAGE') this.#history.received(subscription.reader, frame);
    const error = frame.command === 'ERROR' ? (frame.header('message') ?? '') : null;
    if (error !== null && !error.includes('may have missed messages'))
      this.errors.push(`${subscription.reader.consumer}: ${error}`);
  }

  disconnected(): void {
    const consumer = this.subscription?.reader.consumer;
    if (consumer !== undefined) this.#history.add({ type: 'disconnected', consumer, node: this.broker });
    this.subscription = null;
    this.#isConfirmed = false;
  }
}
