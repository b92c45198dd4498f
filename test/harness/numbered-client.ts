import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { WebSocket } from 'ws';

import type { ProcessCluster, ProcessNode } from './process-cluster.ts';
import { clientLogin } from './secured-setup.ts';
import { until } from './until.ts';

/** A client over TCP or WebSocket, with TLS if the cluster has it, that sends and records numbered messages. */
export class NumberedClient {
  /** The header `n` of each complete MESSAGE. */
  readonly numbers: number[] = [];
  readonly receipts: string[] = [];
  readonly errors: string[] = [];
  readonly socket: Socket;
  readonly webSocket: WebSocket | null;
  isClosed = false;
  /** Called after each MESSAGE. */
  onMessage: (frame: string) => void = () => {};
  #rest = '';

  private constructor(socket: Socket, webSocket: WebSocket | null) {
    this.socket = socket;
    this.webSocket = webSocket;
    const take = (chunk: Buffer): void => this.#take(chunk.toString('latin1'));
    if (webSocket === null) socket.on('data', take);
    else webSocket.on('message', take).on('error', () => {});
    socket.on('error', () => {});
    (webSocket ?? socket).on('close', () => (this.isClosed = true));
  }

  /** Sends CONNECT with further header lines, and resolves without waiting for the answer. */
  static async open(
    { ca }: ProcessCluster,
    node: ProcessNode,
    over: 'stream' | 'web-socket',
    headers: string = '',
  ): Promise<NumberedClient> {
    let client: NumberedClient;
    if (over === 'stream') {
      const to = { host: '127.0.0.1', port: node.stompPort };
      client = new NumberedClient(ca === undefined ? connect(to) : connectTls({ ...to, ca }), null);
    } else {
      const webSocket = new WebSocket(`${ca === undefined ? 'ws' : 'wss'}://127.0.0.1:${node.wsPort}`, { ca });
      const [[response]] = await Promise.all([once(webSocket, 'upgrade'), once(webSocket, 'open')]);
      client = new NumberedClient((response as IncomingMessage).socket, webSocket);
    }
    const { login, passcode } = clientLogin;
    client.say(`CONNECT\naccept-version:1.2\nhost:h\nlogin:${login}\npasscode:${passcode}\n${headers}\n\0`);
    return client;
  }

  say(text: string): void {
    if (this.webSocket === null) this.socket.write(text);
    else this.webSocket.send(text);
  }

  /** Sends a frame without a body, and resolves with its RECEIPT. `head`: the command and header lines. */
  async ask(head: string): Promise<void> {
    const receipt = `r${this.receipts.length}`;
    this.say(`${head}\nreceipt:${receipt}\n\n\0`);
    await until(`the receipt of ${head}`, () => {
      if (this.receipts.includes(receipt)) return true;
      if (this.isClosed) throw new Error(`the connection ended without the receipt of ${head}: ${this.errors.join()}`);
      return false;
    });
  }

  /** Sends the messages 0 to `count` − 1, and resolves when they are stored. */
  async produce(destination: string, count: number, bytes: number): Promise<void> {
    const body = 'x'.repeat(bytes);
    for (let n = 0; n < count - 1; n++) this.say(`SEND\ndestination:${destination}\nn:${n}\n\n${body}\0`);
    await this.ask(`SEND\ndestination:${destination}\nn:${count - 1}`);
  }

  /** Empties the queue, and returns the numbers of its messages. */
  async drain(queue: string): Promise<number[]> {
    const from = this.numbers.length;
    this.say(`SUBSCRIBE\nid:drain\ndestination:${queue}\n\n\0SEND\ndestination:${queue}\nn:-1\n\n\0`);
    await until(`the end of ${queue}`, () => this.numbers.includes(-1, from));
    await this.ask('UNSUBSCRIBE\nid:drain');
    return this.numbers.slice(from).filter((n) => n !== -1);
  }

  pause(): void {
    (this.webSocket ?? this.socket).pause();
  }

  resume(): void {
    (this.webSocket ?? this.socket).resume();
  }

  #take(text: string): void {
    const frames = (this.#rest + text).split('\0');
    this.#rest = frames.pop()!;
    for (const frame of frames) {
      const [, command, name, value = ''] = /^\n*(\w+)\n(?:.+\n)*?(n|receipt-id|message):(.*)/.exec(frame) ?? [];
      if (command === 'RECEIPT') this.receipts.push(value);
      else if (command === 'ERROR') this.errors.push(value);
      else if (name === 'n') {
        this.numbers.push(Number(value));
        this.onMessage(frame);
      }
    }
  }
}
