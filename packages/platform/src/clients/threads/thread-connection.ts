import { assert, NetworkError } from '@lockstep/kernel';
import type { Address, Connection, ConnectionHandlers } from '@lockstep/kernel';

import type { BatchChannel } from './batch-channel.ts';
import { readAheadBytes, ToMain, ToThread } from './records.ts';
import type { Accepted, ErrorData } from './records.ts';

/** Data, its end, or the unit in which a message is too long. */
type Input = Uint8Array | 'end' | 'bytes' | 'fragments';

/**
 * A paused socket of Node.js still reads about this many bytes. It notices a reset only if less input than that comes
 * before the reset. A paused `ThreadConnection` behaves in the same way.
 */
const pausedReadBytes = 16 * 1024;
/** Unsent output from which `write` reports back pressure. It covers the round trip to the thread. */
const highWaterBytes = 256 * 1024;

/**
 * The main thread's side of a connection whose socket is in a client thread. Output counts as buffered until the thread
 * reports that the operating system has accepted it.
 */
export class ThreadConnection implements Connection {
  readonly remote: Address;
  readonly local: Address;
  declare readonly certifiedNames?: readonly string[];
  declare readonly writeMessage?: (chunks: readonly Uint8Array[]) => boolean;
  declare readonly limitMessageWait?: (waitMs: number) => void;
  readonly #id: number;
  readonly #channel: BatchChannel;
  #handlers: ConnectionHandlers | null = null;
  /** Input that has arrived before `start` or during a pause. */
  #held: Input[] = [];
  #heldBytes = 0;
  /** Input that the handlers have got, and of which the thread has not been told. */
  #consumedBytes = 0;
  #isPaused = false;
  #isSocketPaused = false;
  #isDelivering = false;
  #messageWaitMs = 0;
  #writtenBytes = 0;
  #sentBytes = 0;
  #needsDrain = false;
  #isOutputClosed = false;
  #isWritable = true;
  #isDestroyed = false;
  /** Set when the socket has closed, which the handlers may learn later. */
  #closed: { readonly error: NetworkError | null } | null = null;
  #hasReportedClose = false;
  #probes: ((isAnswering: boolean) => void)[] = [];

  constructor(id: number, channel: BatchChannel, { remote, local, certifiedNames, hasMessages }: Accepted) {
    this.#id = id;
    this.#channel = channel;
    this.remote = remote;
    this.local = local;
    if (certifiedNames !== undefined) this.certifiedNames = certifiedNames;
    if (!hasMessages) return;
    this.writeMessage = (chunks) => this.#writeMessage(chunks);
    this.limitMessageWait = (waitMs) => this.#limitMessageWait(waitMs);
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === null, 'a connection was started twice');
    this.#handlers = handlers;
    if (this.#isOutputClosed) queueMicrotask(() => handlers.outputClosed?.());
    if (this.#held.length > 0 || this.#closed !== null) this.#deliverSoon();
  }

  isAnswering(): Promise<boolean> {
    if (this.#closed !== null) return Promise.resolve(false);
    this.#tell(ToThread.isAnswering);
    return new Promise((resolve) => this.#probes.push(resolve));
  }

  get bufferedBytes(): number {
    return this.#closed === null ? this.#writtenBytes - this.#sentBytes : 0;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  write(chunk: Uint8Array): boolean {
    if (!this.#mayWrite()) return true;
    this.#channel.addBytes(ToThread.write, this.#id, chunk);
    return this.#countOutput(chunk.length);
  }

  cork(): void {
    this.#tell(ToThread.cork);
  }

  uncork(): void {
    this.#tell(ToThread.uncork);
  }

  pause(): void {
    this.#isPaused = true;
    if (!this.#isSocketPaused) this.#tell(ToThread.pause);
    this.#isSocketPaused = true;
    if (this.#closed !== null) this.#deliverSoon();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#held.length > 0 || this.#closed !== null) this.#deliverSoon();
    else this.#resumeSocket();
  }

  end(reason?: string): void {
    if (!this.#isWritable) return;
    this.#isWritable = false;
    if (reason === undefined) this.#tell(ToThread.end);
    else if (this.#closed === null) this.#channel.addObject(ToThread.end, this.#id, reason);
  }

  destroy(): void {
    if (this.#isDestroyed) return;
    this.#isDestroyed = true;
    this.#isWritable = false;
    this.#tell(ToThread.destroy);
    this.#discardInput();
  }

  /** Handles a record from the thread. */
  handle(type: number, value: number, content: unknown): void {
    if (type === ToMain.data) this.#receive(content as Uint8Array);
    else if (type === ToMain.receiving) this.#reportReceiving();
    else if (type === ToMain.end) this.#receive('end');
    else if (type === ToMain.tooLong) this.#receive(value === 1 ? 'fragments' : 'bytes');
    else if (type === ToMain.sent) this.#handleSent(value);
    else if (type === ToMain.outputClosed) this.#closeOutput();
    else if (type === ToMain.answering) this.#probes.shift()?.(value === 1);
    else this.#handleClose(content as ErrorData | null);
  }

  /** The thread has ended. Like a failure of the network, this loses the input that has not been delivered. */
  handleLoss(): void {
    this.#discardInput();
    this.#handleClose({ code: 'reset', message: 'connection: its client thread has ended' });
  }

  #handleClose(error: ErrorData | null): void {
    this.#closed = { error: error === null ? null : new NetworkError(error.code, error.message) };
    for (const resolve of this.#probes.splice(0)) resolve(false);
    // After an error, `drain` never comes. An owner that waits for it before it reads on would never get the held
    // input, nor the close event behind it, so the input is discarded.
    if (error !== null && this.#needsDrain) this.#discardInput();
    this.#deliver();
    if (!this.#hasReportedClose) this.#closeOutput();
  }

  #writeMessage(chunks: readonly Uint8Array[]): boolean {
    if (!this.#mayWrite()) return true;
    let bytes = 0;
    for (const [index, chunk] of chunks.entries()) {
      const type = index === chunks.length - 1 ? ToThread.message : ToThread.messagePart;
      this.#channel.addBytes(type, this.#id, chunk);
      bytes += chunk.length;
    }
    return this.#countOutput(bytes);
  }

  #limitMessageWait(waitMs: number): void {
    if (waitMs !== this.#messageWaitMs) this.#tell(ToThread.limitMessageWait, waitMs);
    this.#messageWaitMs = waitMs;
  }

  /**
   * Whether output is still accepted. If the connection was reset while reading is paused, the close event waits behind
   * unread input. As with a socket, a write then reveals the reset: the input is discarded.
   */
  #mayWrite(): boolean {
    if (this.#closed === null) return this.#isWritable && !this.#isOutputClosed;
    if (this.#isWritable && this.#isPaused && this.#closed.error !== null) this.#discardInput();
    return false;
  }

  #countOutput(bytes: number): boolean {
    this.#writtenBytes += bytes;
    this.#needsDrain ||= this.bufferedBytes >= highWaterBytes;
    return !this.#needsDrain;
  }

  #handleSent(sentBytes: number): void {
    this.#sentBytes = sentBytes;
    this.#handlers?.sent?.();
    if (!this.#needsDrain || sentBytes < this.#writtenBytes) return;
    this.#needsDrain = false;
    if (this.#isWritable) this.#handlers?.drain();
  }

  #closeOutput(): void {
    if (this.#isOutputClosed) return;
    this.#isOutputClosed = true;
    this.#handlers?.outputClosed?.();
  }

  #receive(input: Input): void {
    if (this.#isDestroyed) return;
    this.#held.push(input);
    if (typeof input !== 'string') this.#heldBytes += input.length;
    this.#deliver();
  }

  #reportReceiving(): void {
    if (!this.#isPaused && !this.#isDestroyed && this.#held.length === 0) this.#handlers?.receiving?.();
  }

  #discardInput(): void {
    this.#held = [];
    this.#heldBytes = 0;
    if (this.#closed !== null) this.#deliverSoon();
  }

  /** Handlers are never called during a call of their owner. */
  #deliverSoon(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    queueMicrotask(() => this.#deliver());
  }

  #deliver(): void {
    const handlers = this.#handlers;
    this.#isDelivering = true;
    while (handlers !== null && !this.#isPaused && this.#held.length > 0) {
      const input = this.#held.shift()!;
      if (input === 'end') handlers.end();
      else if (typeof input !== 'string') this.#deliverData(handlers, input);
      else if (handlers.tooLong === undefined) this.end();
      else handlers.tooLong(input);
    }
    this.#isDelivering = false;
    if (handlers === null || this.#hasReportedClose) return;
    if (this.#closed === null) return this.#resumeSocket();
    const { error } = this.#closed;
    if (this.#held.length > 0 && (error === null || this.#heldBytes >= pausedReadBytes)) return;
    this.#held = [];
    this.#hasReportedClose = true;
    handlers.close(error);
  }

  #deliverData(handlers: ConnectionHandlers, chunk: Uint8Array): void {
    this.#heldBytes -= chunk.length;
    this.#consumedBytes += chunk.length;
    if (this.#consumedBytes >= readAheadBytes / 2) {
      this.#tell(ToThread.consumed, this.#consumedBytes);
      this.#consumedBytes = 0;
    }
    handlers.data(chunk);
  }

  #resumeSocket(): void {
    if (this.#isPaused || !this.#isSocketPaused) return;
    this.#isSocketPaused = false;
    this.#tell(ToThread.resume);
  }

  #tell(type: number, value: number = 0): void {
    if (this.#closed === null) this.#channel.add(type, this.#id, value);
  }
}
