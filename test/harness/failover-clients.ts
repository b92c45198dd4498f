import stompit from 'stompit';
import type { Client, ConnectFunction, FailoverOptions, IncomingMessage } from 'stompit';

import type { DeliveryChecker } from './delivery-checker.ts';
import { clientLogin } from './secured-setup.ts';

const connectHeaders = { host: 'test', ...clientLogin, 'heart-beat': '1000,1000' };

/** The kernel accepts connections for a stopped process, and stompit has no time-out for them. */
const connectedWithinMs = 1000;

/** With `ca`, the certificate of an authority, connections use TLS. */
function failoverOptions(ca: string | undefined): FailoverOptions {
  const connectFunction: ConnectFunction = (options, callback) => {
    const client = stompit.connect({ ...options, ssl: ca !== undefined, ca }, (error, connected) => {
      clearTimeout(patience);
      callback(error, connected);
    });
    const patience = setTimeout(() => client.destroy(new Error('no CONNECTED frame in time')), connectedWithinMs);
    return client;
  };
  return { maxReconnectDelay: 100, connect: { connectHeaders }, connectFunction };
}

interface ClientOptions {
  readonly uri: string;
  readonly ca?: string | undefined;
  readonly name: string;
  readonly destination: string;
  readonly checker: DeliveryChecker;
}

/** Sends numbered messages with receipts through stompit's failover. After a reconnect it repeats, in order, those without a receipt. */
export class FailoverProducer {
  readonly #name: string;
  readonly #destination: string;
  readonly #checker: DeliveryChecker;
  readonly #windowMax: number;
  readonly #open = new Set<number>();
  readonly #connecting: { abort(): void };
  #client: Client | null = null;
  #next = 0;
  #stopAt = Infinity;
  #onStopped: (() => void) | null = null;

  constructor(options: ClientOptions & { window: number }) {
    this.#name = options.name;
    this.#destination = options.destination;
    this.#checker = options.checker;
    this.#windowMax = options.window;
    const failover = new stompit.ConnectFailover(options.uri, failoverOptions(options.ca));
    this.#connecting = failover.connect((error, client, reconnect) => {
      if (error !== null) throw error;
      this.#client = client;
      client.on('error', () => {
        if (this.#client !== client) return;
        this.#client = null;
        if (this.#onStopped === null || this.#open.size > 0) reconnect();
      });
      for (const number of [...this.#open]) this.#send(client, number);
      this.#fill(client);
    });
  }

  /** Sends no new messages, and resolves when all earlier ones have their receipts. */
  async stop(): Promise<void> {
    this.#stopAt = this.#next;
    await new Promise<void>((resolve) => {
      this.#onStopped = resolve;
      this.#checkStopped();
    });
    this.#connecting.abort();
    this.#client?.destroy();
  }

  #fill(client: Client): void {
    while (this.#open.size < this.#windowMax && this.#next < this.#stopAt) {
      const number = this.#next++;
      this.#open.add(number);
      this.#send(client, number);
    }
  }

  #send(client: Client, number: number): void {
    const id = `${this.#name}-${number}`;
    this.#checker.sent(id);
    const frame = client.send(
      { destination: this.#destination, 'x-id': id, 'content-length': Buffer.byteLength(id) },
      {
        onReceipt: () => {
          this.#checker.receipted(id);
          this.#open.delete(number);
          if (this.#client === client) this.#fill(client);
          this.#checkStopped();
        },
      },
    );
    frame.end(id);
  }

  #checkStopped(): void {
    if (this.#onStopped !== null && this.#open.size === 0) this.#onStopped();
  }
}

/** Consumes with `client-individual` through stompit's failover, and acknowledges each message. */
export class FailoverConsumer {
  readonly #name: string;
  readonly #checker: DeliveryChecker;
  readonly #connecting: { abort(): void };
  #client: Client | null = null;
  #connections = 0;
  #stopped = false;

  constructor(options: ClientOptions & { prefetch: number }) {
    this.#name = options.name;
    this.#checker = options.checker;
    const failover = new stompit.ConnectFailover(options.uri, failoverOptions(options.ca));
    this.#connecting = failover.connect((error, client, reconnect) => {
      if (error !== null) throw error;
      this.#client = client;
      this.#connections++;
      const consumer = `${this.#name} (${this.#connections})`;
      client.on('error', () => {
        if (this.#client !== client) return;
        this.#client = null;
        if (!this.#stopped) reconnect();
      });
      const headers = {
        destination: options.destination,
        ack: 'client-individual',
        'prefetch-count': options.prefetch,
      };
      client.subscribe(headers, (failure, message) => {
        if (failure === null) this.#take(client, consumer, message);
      });
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#connecting.abort();
    this.#client?.destroy();
  }

  #take(client: Client, consumer: string, message: IncomingMessage): void {
    message.readString('utf-8', (error, body) => {
      if (error !== null || body === undefined) return;
      this.#checker.delivered({
        consumer,
        id: body,
        messageId: message.headers['message-id'] ?? '',
        redelivered: message.headers['redelivered'] === 'true',
      });
      client.ack(message);
    });
  }
}
