import { RawClient } from './raw-client.ts';
import { until } from './until.ts';

const window = 20;
/** Outside `progress`, the producer sends `burst` messages in every `paceTicks`th tick of 10 ms. */
const paceTicks = 5;
const burst = 4;

/**
 * A well-behaved producer and consumer that run while a test disturbs the broker. Messages have receipts, and each is acknowledged
 * alone. The clients do not reconnect, so that they detect every disturbance.
 */
export class ControlClients {
  /** Descriptions of everything that went wrong. */
  readonly problems: string[] = [];
  readonly #producer: RawClient;
  readonly #consumer: RawClient;
  readonly #destination: string;
  #sent = 0;
  #receipts = 0;
  #deliveries = 0;
  #ticks = 0;
  /** Messages up to this number are sent as fast as the window allows. */
  #due = 0;
  #stopping = false;
  #timer: NodeJS.Timeout | null = null;

  private constructor(producer: RawClient, consumer: RawClient, destination: string) {
    this.#producer = producer;
    this.#consumer = consumer;
    this.#destination = destination;
  }

  static async start(producerPort: number, consumerPort: number, destination: string): Promise<ControlClients> {
    const [producer, consumer] = await Promise.all([
      RawClient.connected(producerPort),
      RawClient.connected(consumerPort),
    ]);
    consumer.say(`SUBSCRIBE\nid:0\ndestination:${destination}\nack:client-individual\nreceipt:sub\n\n\0`);
    await consumer.receipt('sub');
    const controlClients = new ControlClients(producer, consumer, destination);
    consumer.frames.length = 0;
    producer.frames.length = 0;
    // oxlint-disable-next-line no-restricted-globals -- paces the load
    controlClients.#timer = setInterval(() => controlClients.#work(), 10);
    return controlClients;
  }

  /** Resolves when this many more messages have been sent and consumed. */
  async progress(more: number): Promise<void> {
    const goal = this.#deliveries + more;
    this.#due = Math.max(this.#due, goal);
    await until(`${more} more messages to reach the control clients`, () => {
      if (this.problems.length > 0) throw new Error(this.problems.join('; '));
      return this.#deliveries >= goal;
    });
  }

  /** Resolves when all sent messages have been confirmed and delivered. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await until('the last messages of the control clients', () => {
      if (this.problems.length > 0) throw new Error(this.problems.join('; '));
      return this.#receipts === this.#sent && this.#deliveries === this.#sent;
    });
    this.drop();
  }

  /** Ends both connections, even if messages are still in flight. */
  drop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#producer.drop();
    this.#consumer.drop();
  }

  #work(): void {
    for (const frame of this.#producer.frames.splice(0)) {
      if (frame.command !== 'RECEIPT') this.problems.push(`the producer received ${frame.command}`);
      else if (frame.headers['receipt-id'] !== `r${this.#receipts}`)
        this.problems.push('a receipt arrived out of order');
      this.#receipts++;
    }
    for (const frame of this.#consumer.frames.splice(0)) {
      if (frame.command !== 'MESSAGE') this.problems.push(`the consumer received ${frame.command}`);
      else if (frame.body.toString() !== `m${this.#deliveries}`)
        this.problems.push(`${frame.body.toString()} arrived out of order`);
      this.#deliveries++;
      this.#consumer.say(`ACK\nid:${frame.headers['ack'] ?? ''}\n\n\0`);
    }
    if (this.#producer.ended) this.problems.push('the producer was disconnected');
    if (this.#consumer.ended) this.problems.push('the consumer was disconnected');
    if (this.#ticks++ % paceTicks === 0) this.#due = Math.max(this.#due, this.#sent + burst);
    while (!this.#stopping && this.#sent < this.#due && this.#sent - this.#receipts < window) {
      const number = this.#sent++;
      this.#producer.say(`SEND\ndestination:${this.#destination}\nreceipt:r${number}\n\nm${number}\0`);
    }
  }
}
