import { connect } from 'node:net';
import type { Socket } from 'node:net';

/** Returns a frame with these header lines. */
export function frame(command: string, ...headers: readonly string[]): string {
  return `${[command, ...headers].join('\n')}\n\n${command === 'SEND' ? 'x' : ''}\0`;
}

export function range<T>(from: number, to: number, make: (number: number) => T): T[] {
  return Array.from({ length: to - from }, (_, i) => make(from + i));
}

/** A client that keeps no frames and polls for nothing, so that it costs little beside the node that is measured. */
export class LoadClient {
  messages = 0;
  /** If set, it gets the body of each message. */
  onMessage: ((body: string) => void) | null = null;
  readonly #socket: Socket;
  #rest = '';
  #failure: Error | null = null;
  #waiting: { resolve(): void; reject(error: Error): void } | null = null;

  /** `headers`: further lines of the CONNECT. */
  constructor(port: number, headers: readonly string[] = []) {
    this.#socket = connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('latin1');
    this.#socket.on('data', (text: string) => this.#read(text));
    this.#socket.on('error', (error) => this.#fail(error));
    this.#socket.on('close', () => this.#fail(new Error('the node has closed a connection')));
    this.#socket.write(frame('CONNECT', 'accept-version:1.2', 'host:/', ...headers));
  }

  /** The node has sent an ERROR, or the connection has ended. */
  get hasEnded(): boolean {
    return this.#failure !== null;
  }

  /** Sends the frames, and waits for nothing. */
  say(frames: string): void {
    this.#socket.write(frames);
  }

  /** Sends the frames, and resolves when the last one has its receipt. Rejects after an ERROR. */
  async request(frames: string): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const end = frames.lastIndexOf('\n\n');
    this.#socket.write(`${frames.slice(0, end)}\nreceipt:r${frames.slice(end)}`);
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }));
  }

  async disconnect(): Promise<void> {
    await this.request(frame('DISCONNECT'));
    this.drop();
  }

  drop(): void {
    this.#socket.destroy();
  }

  #read(text: string): void {
    const frames = (this.#rest + text).split('\0');
    this.#rest = frames.pop()!;
    for (const one of frames.map((each) => each.trimStart())) {
      if (one.startsWith('MESSAGE')) this.#receive(one);
      else if (one.startsWith('RECEIPT')) this.#waiting?.resolve();
      else if (one.startsWith('ERROR')) this.#fail(new Error(one));
    }
  }

  #receive(message: string): void {
    this.messages++;
    this.onMessage?.(message.slice(message.indexOf('\n\n') + 2));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#waiting?.reject(this.#failure);
  }
}
