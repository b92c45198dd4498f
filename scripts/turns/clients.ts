import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { RawClient, until } from '@lockstep/test/harness';

/** Connections that are opened at the same time. */
const batch = 100;

/** A client that counts MESSAGE frames and keeps none, so that one process can have thousands. */
export class CountingClient {
  readonly socket: Socket;
  messages = 0;
  others = 0;
  ended = false;

  constructor(port: number) {
    this.socket = connect({ host: '127.0.0.1', port });
    this.socket.on('data', (chunk) => this.#count(chunk));
    this.socket.on('close', () => (this.ended = true));
    this.socket.on('error', () => {});
  }

  /** Every NUL ends a frame: no body contains one. */
  #count(chunk: Buffer): void {
    let ends = 0;
    for (let at = chunk.indexOf(0); at >= 0; at = chunk.indexOf(0, at + 1)) ends++;
    // The first two frames are CONNECTED and the RECEIPT of the SUBSCRIBE.
    const others = Math.min(ends, 2 - this.others);
    this.others += others;
    this.messages += ends - others;
  }
}

export async function inBatches<T>(count: number, open: (number: number) => Promise<T>): Promise<T[]> {
  const all: T[] = [];
  while (all.length < count) {
    const from = all.length;
    const more = Array.from({ length: Math.min(batch, count - from) }, (_, i) => from + i);
    all.push(...(await Promise.all(more.map(open))));
  }
  return all;
}

/** Connects and subscribes, and tries again if a busy broker refuses. `subscribe`: header lines of the SUBSCRIBE; `login`: those of the CONNECT. */
export async function subscriber(
  port: number,
  clientId: string,
  subscribe: string,
  login: string = '',
): Promise<CountingClient> {
  const id = clientId === '' ? '' : `client-id:${clientId}\n`;
  const frames = `CONNECT\naccept-version:1.2\nhost:h\n${id}${login}\n\0SUBSCRIBE\nid:0\nreceipt:s\n${subscribe}\n\n\0`;
  for (let attempts = 0; attempts < 20; attempts++) {
    const client = new CountingClient(port);
    client.socket.write(frames);
    await until('a subscription', () => client.others === 2 || client.ended);
    if (!client.ended) return client;
  }
  throw new Error(`a subscriber was refused: ${subscribe}`);
}

/** Sends `count` messages; resolves when the last one has its receipt. */
export async function send(
  port: number,
  count: number,
  frame: (number: number) => string,
  login: string = '',
): Promise<void> {
  const producer = await RawClient.open(port);
  producer.say(`CONNECT\naccept-version:1.2\nhost:h\n${login}\n\0`);
  const everyReceipt = 1000;
  for (let from = 0; from < count; from += everyReceipt) {
    const to = Math.min(count, from + everyReceipt);
    let text = '';
    for (let i = from; i < to; i++) text += `SEND\n${frame(i)}\n${i === to - 1 ? `receipt:${i}\n` : ''}\nx\0`;
    await producer.pour(text);
    if (from >= 10 * everyReceipt) await producer.receipt(String(from - 10 * everyReceipt + everyReceipt - 1));
  }
  await producer.receipt(String(count - 1));
  producer.drop();
}
