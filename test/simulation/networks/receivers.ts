import { DestinationPattern } from '@lockstep/core';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { FeatureContext } from '../features/feature.ts';
import { FeatureConsumer } from '../features/feature-consumer.ts';
import type { FeatureConsumerOptions } from '../features/feature-consumer.ts';
import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import type { Inbox, Ledger } from './ledger.ts';

/** Returns whether a name or pattern covers a destination. */
export function coverageOf(name: string): (destination: string) => boolean {
  const pattern = DestinationPattern.parse(name)!;
  return (destination) => pattern.covers(destination);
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

  constructor(context: FeatureContext, name: string, broker: string, options: FeatureConsumerOptions) {
    super(broker, options.destination);
    this.script = new FeatureConsumer(context, name, options);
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
  /** The current subscription; null while there is none. */
  inbox: Inbox | null = null;
  /** For how long the current subscription has had its receipt while all links were up. */
  knownForMs: number | null = null;
  readonly #name: string;
  readonly #ledger: Ledger;
  readonly #isOrdered: () => boolean;
  #connections = 0;

  constructor(name: string, broker: string, destination: string, ledger: Ledger, isOrdered: () => boolean) {
    super(broker, destination);
    this.#name = name;
    this.#ledger = ledger;
    this.#isOrdered = isOrdered;
  }

  protected subscribe(client: SimClient): void {
    const name = `${this.#name} (${++this.#connections}) of ${this.destination} at ${this.broker}`;
    this.inbox = this.#ledger.open(name, coverageOf(this.destination), Infinity);
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.destination],
      ['receipt', 'subscribed'],
    ]);
  }

  frame(_client: SimClient, frame: Frame): void {
    const { inbox } = this;
    if (inbox === null) return;
    if (frame.command === 'RECEIPT') this.knownForMs = 0;
    if (frame.command === 'MESSAGE') this.#ledger.delivered(inbox, frame, this.broker, this.#isOrdered());
    const error = frame.command === 'ERROR' ? (frame.header('message') ?? '') : null;
    if (error !== null && !error.includes('may have missed messages')) this.errors.push(`${inbox.name}: ${error}`);
  }

  /** Messages that were on their way are not owed, but those that later ones should have followed are. */
  disconnected(): void {
    const { inbox } = this;
    if (inbox !== null) inbox.owedUpTo = new Map([...inbox.latest].map(([producer, { index }]) => [producer, index]));
    this.inbox = this.knownForMs = null;
  }
}
