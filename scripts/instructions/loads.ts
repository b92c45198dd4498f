/**
 * Loads in which the clients act only when the node has answered everything. The node therefore gets the same bytes in
 * the same portions in each run, however fast it is.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { FrameParser } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

export interface Load {
  readonly name: string;
  readonly destination: string;
  /** The consumers have a durable subscription to the topic. */
  readonly isDurable?: boolean;
  readonly consumers: number;
  readonly bodyBytes: number;
  /** The SENDs of one round, which leave in one write. */
  readonly messages: number;
  /** Rounds before the counts. */
  readonly warmUpRounds: number;
  /** Rounds of one count. */
  readonly rounds: number;
}

const queue = { consumers: 1, bodyBytes: 256, messages: 1 };

export const loads: readonly Load[] = [
  { ...queue, name: 'queue, 50 at a time', destination: '/queue/many', messages: 50, warmUpRounds: 40, rounds: 6 },
  { ...queue, name: 'queue, one at a time', destination: '/queue/one', warmUpRounds: 200, rounds: 40 },
  { ...queue, name: 'queue, 64 KiB', destination: '/queue/large', bodyBytes: 65_536, warmUpRounds: 40, rounds: 8 },
  { ...queue, name: 'topic, 50 subscribers', destination: '/topic/all', consumers: 50, warmUpRounds: 40, rounds: 10 },
  {
    ...queue,
    name: 'stored topic, 50 at a time',
    destination: '/topic/stored',
    isDurable: true,
    messages: 50,
    warmUpRounds: 40,
    rounds: 6,
  },
];

const limits = { headerBytesMax: 65_536, headersMax: 100, bodyBytesMax: 1024 * 1024 };
/** This limit only turns a hang into a failure. */
const silenceMsMax = 300_000;

class Client {
  readonly #socket: Socket;
  readonly #chunks: AsyncIterator<Buffer, undefined>;
  readonly #parser = new FrameParser(limits);

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  static async connect(port: number): Promise<Client> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    await once(socket, 'connect');
    const client = new Client(socket);
    await client.ask('CONNECT\naccept-version:1.2\nhost:localhost\n\n\0', 'CONNECTED', 1);
    return client;
  }

  ask(frames: string, answer: string, count: number): Promise<readonly Frame[]> {
    this.#socket.write(frames);
    return this.receive(answer, count);
  }

  async receive(command: string, count: number): Promise<readonly Frame[]> {
    const frames: Frame[] = [];
    const guard = setTimeout(() => this.#socket.destroy(new Error(`the node sends no ${command}`)), silenceMsMax);
    try {
      while (frames.length < count) {
        const frame = this.#parser.next();
        if (frame === null) await this.#read();
        else if (frame.command === command) frames.push(frame);
        else throw new Error(`the node sends ${frame.command} instead of ${command}: ${frame.header('message') ?? ''}`);
      }
    } finally {
      clearTimeout(guard);
    }
    return frames;
  }

  async #read(): Promise<void> {
    const { value } = await this.#chunks.next();
    if (value === undefined) throw new Error('the node has closed the connection');
    this.#parser.feed(value);
  }
}

/** Connects the clients of a load until the node ends. Returns a function that runs rounds. */
export async function openLoad(port: number, load: Load): Promise<(rounds: number) => Promise<void>> {
  const { destination, bodyBytes, messages, isDurable = false } = load;
  const durability = isDurable ? 'x-queue-name:stored\nauto-delete:false\n' : '';
  const isQueue = isDurable || destination.startsWith('/queue/');
  const ack = isQueue ? 'client-individual' : 'auto';
  const producer = await Client.connect(port);
  const consumers: Client[] = [];
  while (consumers.length < load.consumers) {
    const consumer = await Client.connect(port);
    await consumer.ask(
      `SUBSCRIBE\nid:0\ndestination:${destination}\nack:${ack}\n${durability}receipt:s\n\n\0`,
      'RECEIPT',
      1,
    );
    consumers.push(consumer);
  }
  const send = `SEND\ndestination:${destination}\nreceipt:r\ncontent-length:${bodyBytes}\n\n${'x'.repeat(bodyBytes)}\0`;
  const sends = send.repeat(messages);
  return async (rounds) => {
    for (let round = 0; round < rounds; round++) {
      await producer.ask(sends, 'RECEIPT', messages);
      for (const consumer of consumers) {
        const received = await consumer.receive('MESSAGE', messages);
        if (isQueue) await consumer.ask(acknowledge(received), 'RECEIPT', 1);
      }
    }
  };
}

/** The last ACK asks for a receipt, which ends the round. */
function acknowledge(messages: readonly Frame[]): string {
  const receipt = (at: number): string => (at === messages.length - 1 ? 'receipt:a\n' : '');
  return messages.map((message, at) => `ACK\nid:${message.header('ack')!}\n${receipt(at)}\n\0`).join('');
}
