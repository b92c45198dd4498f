import { RawClient } from './raw-client.ts';

export interface WorkerDelivery {
  readonly body: string;
  readonly isMarked: boolean;
  /** The time of arrival, by the monotonic clock of this process. */
  readonly atMs: number;
}

/** A consumer with `ack:client-individual`, which acknowledges nothing until it is allowed to. */
export class AckingWorker {
  readonly deliveries: WorkerDelivery[] = [];
  readonly #client: RawClient;
  readonly #unacknowledged: string[] = [];
  #allowed = 0;

  private constructor(client: RawClient) {
    this.#client = client;
  }

  /** `subscribe` and `connect`: header lines, each with its line end. Resolves when the broker has the subscription. */
  static async start(port: number, subscribe: string, connect: string = 'host:h\n'): Promise<AckingWorker> {
    const client = await RawClient.accepted(port, `CONNECT\naccept-version:1.2\n${connect}\n\0`);
    const worker = new AckingWorker(client);
    let read = 0;
    client.socket.on('data', () => {
      for (; read < client.frames.length; read++) {
        const { command, headers, body } = client.frames[read]!;
        if (command !== 'MESSAGE') continue;
        const isMarked = headers['redelivered'] === 'true';
        worker.deliveries.push({ body: body.toString(), isMarked, atMs: performance.now() });
        worker.#unacknowledged.push(headers['ack']!);
      }
      worker.allow(0);
    });
    client.say(`SUBSCRIBE\nid:worker\nack:client-individual\nreceipt:subscribed\n${subscribe}\n\0`);
    await client.receipt('subscribed');
    return worker;
  }

  /** Lets the worker acknowledge `count` more messages, the oldest first. */
  allow(count: number): void {
    this.#allowed += count;
    const ids = this.#unacknowledged.splice(0, this.#allowed);
    this.#allowed -= ids.length;
    if (ids.length > 0) this.#client.say(ids.map((id) => `ACK\nid:${id}\n\n\0`).join(''));
  }

  drop(): void {
    this.#client.drop();
  }
}
