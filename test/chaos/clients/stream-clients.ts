import { checkReaders, ReaderHistory } from '../../harness/stream-checker.ts';
import { Connection } from './connection.ts';
import type { ClientContext } from './connection.ts';

const declaration = 'x-queue-type:stream';
/** One of the readers goes to the next node after this many messages. */
const messagesPerNode = 15;

/** A producer of a stream, which sends every third message in a transaction, and readers that resume at any node. */
export class StreamClients {
  readonly #context: ClientContext;
  readonly #destination: string;
  readonly #producer: Connection;
  readonly #connections: Connection[] = [];
  readonly #readers: ReaderHistory[] = [];
  readonly #timer: NodeJS.Timeout;
  #sent = 0;
  #confirmed = 0;

  constructor(context: ClientContext, destination: string, paceMs: number) {
    [this.#context, this.#destination] = [context, destination];
    this.#producer = new Connection(context, 'stream-producer', 0, {
      begin: () => {
        for (let number = this.#confirmed + 1; number <= this.#sent; number++) this.#send(number);
      },
      hear: ({ headers }) => (this.#confirmed = Math.max(this.#confirmed, Number(headers['receipt-id']))),
    });
    this.#timer = setInterval(() => {
      if (this.#sent - this.#confirmed < 10) this.#send(++this.#sent);
    }, paceMs);
    for (const first of [0, 1, 2]) this.#addReader(first);
  }

  get isDone(): boolean {
    const last = `m${this.#sent}`;
    return (
      this.#confirmed === this.#sent &&
      this.#readers.every(({ deliveries }) => (deliveries.at(-1)?.id ?? 'm0') === last)
    );
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  leave(): void {
    this.stop();
    for (const connection of [this.#producer, ...this.#connections]) connection.leave();
    const lines = checkReaders(this.#readers, () => false);
    for (const { name, deliveries } of this.#readers) {
      const wrong = deliveries.findIndex(({ id }, i) => id !== `m${i + 1}`);
      if (wrong !== -1) lines.push(`${name} got ${deliveries[wrong]!.id} as message ${wrong + 1}`);
    }
    for (const line of lines) this.#context.history.add({ type: 'misread', line });
  }

  #send(number: number): void {
    const head = `SEND\ndestination:${this.#destination}\n${declaration}\nduplicate-id:m${number}`;
    const [transaction, receipt] = [`transaction:t${number}`, `receipt:${number}`];
    if (number % 3 !== 0) return this.#producer.say(`${head}\n${receipt}\n\nm${number}\0`);
    this.#producer.say(`BEGIN\n${transaction}\n\n\0${head}\n${transaction}\n\nm${number}\0`);
    this.#producer.say(`COMMIT\n${transaction}\n${receipt}\n\n\0`);
  }

  #addReader(first: number): void {
    const reader = new ReaderHistory(`stream-reader${first}`);
    const connection: Connection = new Connection(this.#context, reader.name, first, {
      begin: () => {
        const offset = `x-stream-offset:${reader.next === null ? 'first' : `offset=${reader.next}`}`;
        connection.say(`SUBSCRIBE\nid:0\ndestination:${this.#destination}\n${declaration}\n${offset}\nreceipt:r\n\n\0`);
      },
      hear: ({ command, headers, body }) => {
        const offset = Number(headers['x-stream-offset']);
        if (command === 'RECEIPT') return void (reader.start ??= offset);
        const count = reader.deliveries.push({ offset, id: body.toString(), isGap: headers['gap'] === 'true' });
        if (first === 0 && count % messagesPerNode === 0) connection.drop();
      },
    });
    this.#readers.push(reader);
    this.#connections.push(connection);
  }
}
