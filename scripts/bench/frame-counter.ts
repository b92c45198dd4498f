import { connect } from 'node:net';
import type { Socket } from 'node:net';

export const streamHeaders = 'x-queue-type:stream\ndurable:true\nauto-delete:false\n';
/** Open receipts of a producer, and unacknowledged messages of a reader. */
export const window = 1000;
/** A wait fails if the connection is silent for this long. */
const silenceMs = 20_000;
/** Longer than any two frames. */
const tailBytes = 2048;

export interface Address {
  readonly port: number;
  /** Header lines of the CONNECT. */
  readonly login: string;
}

/** A connection that only counts frames, so that one process can be the load. */
export class FrameCounter {
  /** Frames after CONNECTED. No body has a NUL. */
  frames = -1;
  readonly #socket: Socket;
  /** The last bytes that have arrived. */
  #tail = '';
  /** The frames that a reader has acknowledged; null: it is not a reader. */
  #acknowledged: number | null = null;
  #failure: string | null = null;
  #wake: () => void = () => {};

  private constructor(port: number) {
    this.#socket = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    this.#socket.on('error', () => {});
    this.#socket.on('close', () => this.#fail('the broker has closed the connection'));
  }

  static async open({ port, login }: Address): Promise<FrameCounter> {
    const counter = new FrameCounter(port);
    counter.say(`CONNECT\naccept-version:1.2\n${login}\n\0`);
    await counter.reach(0, 'CONNECTED');
    return counter;
  }

  /** Subscribes to a stream, and acknowledges its messages. The RECEIPT is the first frame. */
  async read(destination: string, start: string): Promise<void> {
    this.#acknowledged = 0;
    const terms = `ack:client\nprefetch-count:${window}\nx-stream-offset:${start}\nreceipt:r`;
    this.say(`SUBSCRIBE\nid:0\ndestination:${destination}\n${streamHeaders}${terms}\n\n\0`);
    await this.reach(1, 'the RECEIPT of a SUBSCRIBE');
  }

  say(frames: string): void {
    this.#socket.write(frames);
  }

  /** Waits for that many frames. Rejects after an ERROR, and if nothing arrives for a long time. */
  async reach(frames: number, what: string): Promise<void> {
    while (this.frames < frames && this.#failure === null) {
      const timer = setTimeout(() => this.#fail(`nothing has arrived for ${silenceMs / 1000} s`), silenceMs);
      await new Promise<void>((resolve) => (this.#wake = resolve));
      clearTimeout(timer);
    }
    if (this.#failure !== null) throw new Error(`waiting for ${what} (frame ${this.frames + 1}): ${this.#failure}`);
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Buffer): void {
    for (let at = chunk.indexOf(0); at !== -1; at = chunk.indexOf(0, at + 1)) this.frames++;
    this.#tail = (this.#tail + chunk.toString('latin1', Math.max(0, chunk.length - tailBytes))).slice(-tailBytes);
    const errorAt = this.#tail.indexOf('ERROR\n');
    if (errorAt !== -1) this.#fail(this.#tail.slice(errorAt));
    if (this.#acknowledged !== null && this.frames - this.#acknowledged >= window / 4) this.#acknowledge();
    this.#wake();
  }

  /** A chunk may end anywhere, so the last whole frame may have begun in an earlier one. */
  #acknowledge(): void {
    const from = this.#tail.lastIndexOf('\nack:', this.#tail.lastIndexOf('\0')) + '\nack:'.length;
    this.say(`ACK\nid:${this.#tail.slice(from, this.#tail.indexOf('\n', from))}\n\n\0`);
    this.#acknowledged = this.frames;
  }

  #fail(reason: string): void {
    this.#failure ??= reason;
    this.#wake();
  }
}
