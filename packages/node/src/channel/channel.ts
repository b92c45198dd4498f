import { NetworkReader } from '@lockstep/kernel';
import type { Clock, Connection } from '@lockstep/kernel';
import { FrameReader } from '@lockstep/raft-log';

import { ChannelFrameWriter } from './channel-frame-writer.ts';

const unfitting = 'it sent a message that does not fit the earlier ones';

/** Work that is too long for one turn of the event loop and continues in later turns. */
export class SteppedTask<Result> {
  readonly #steps: Iterator<void, Result>;

  private constructor(steps: Iterator<void, Result>) {
    this.#steps = steps;
  }

  /** Runs the first step of the work, which may be the only one. */
  static start<Result>(steps: Iterator<void, Result>): Result | SteppedTask<Result> {
    return new SteppedTask(steps).runNextStep();
  }

  /** Runs the next step; call it in another turn. Returns this instance while there is more to do, then the result. */
  runNextStep(): Result | this {
    const step = this.#steps.next();
    return step.done === true ? step.value : this;
  }
}

export interface ChannelLimits {
  /** Maximum size of one received message. */
  readonly frameBytesMax: number;
  /**
   * Bytes that the operating system has not accepted yet. Above this limit the channel is closed, unless the messages
   * of a single turn are larger than that.
   */
  readonly unsentBytesMax: number;
}

export interface ChannelEvents<Incoming> {
  /** Messages arrive in order. Returns false if the message violates the protocol; the channel is then closed. */
  onMessage(message: Incoming): boolean;
  /** No further message follows in this call of the event loop. The result is that of `onMessage`. */
  onPause?(): boolean;
  /**
   * The last call, made once unless `close` ended the channel. The reason is for the log; null: the other side has
   * disconnected.
   */
  onClose(reason: string | null): void;
}

export interface ChannelCodec<Outgoing, Incoming> {
  /** Returns null if the message has been written completely. */
  write(out: ChannelFrameWriter, message: Outgoing): SteppedTask<null> | null;
  /** Returns null if the frame is not a valid message. */
  read(fields: NetworkReader): Incoming | null | SteppedTask<Incoming | null>;
}

export interface ChannelPorts {
  /** Owned and started by the channel. */
  readonly connection: Connection;
  readonly clock: Pick<Clock, 'atNextTurn'>;
}

/**
 * Carries messages in both directions between a node and the master over one connection. `flush` sends the messages of
 * one turn in a single write. A message that takes long to write or read is processed in several turns, while later
 * messages wait. No input from the other side causes an exception.
 */
export class Channel<Outgoing, Incoming> {
  /** Also counts the bytes of a message that is not complete yet. */
  receivedBytes = 0;
  readonly #connection: Connection;
  readonly #clock: ChannelPorts['clock'];
  readonly #codec: ChannelCodec<Outgoing, Incoming>;
  readonly #limits: ChannelLimits;
  readonly #events: ChannelEvents<Incoming>;
  readonly #reader: FrameReader;
  #writer: ChannelFrameWriter;
  /** Holds a message that is still being written. It is sent before the content of `#writer`. */
  #unfinishedWriter: ChannelFrameWriter | null = null;
  #isReading = false;
  /** The bytes that were written in the latest turn at whose start at most `unsentBytesMax` bytes were unsent. */
  #lastTurnBytes = 0;
  #isClosed = false;

  constructor(
    { connection, clock }: ChannelPorts,
    codec: ChannelCodec<Outgoing, Incoming>,
    limits: ChannelLimits,
    events: ChannelEvents<Incoming>,
    writer: ChannelFrameWriter = new ChannelFrameWriter(),
  ) {
    this.#connection = connection;
    this.#clock = clock;
    this.#codec = codec;
    this.#limits = limits;
    this.#events = events;
    this.#reader = new FrameReader(limits.frameBytesMax);
    this.#writer = writer;
    connection.start({
      data: (chunk) => this.#data(chunk),
      drain() {},
      end: () => this.#end(null),
      close: () => this.#end(null),
    });
  }

  /**
   * Sends the message with the next `flush`, or once it has been written. Does nothing after the channel has closed.
   */
  send(message: Outgoing): void {
    if (this.#isClosed) return;
    let remaining = this.#codec.write(this.#writer, message);
    if (remaining === null) return;
    // A second long message rarely follows while the first is being written, so the second is written in this one turn.
    if (this.#unfinishedWriter !== null) while (remaining !== null) remaining = remaining.runNextStep();
    else {
      this.#unfinishedWriter = this.#writer;
      this.#writer = new ChannelFrameWriter();
      this.#continueWriting(remaining);
    }
  }

  flush(): void {
    if (!this.#isClosed && this.#unfinishedWriter === null && this.#writer.bytes > 0)
      this.#writeChunks(this.#writer.take());
  }

  /** Closes the channel without calling `events`. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#connection.destroy();
  }

  #end(reason: string | null): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onClose(reason);
  }

  /** Continues in the next turns. */
  #continueWriting(unfinished: SteppedTask<null>): void {
    this.#clock.atNextTurn(() => {
      if (this.#isClosed) return;
      const remaining = unfinished.runNextStep();
      if (remaining !== null) return this.#continueWriting(remaining);
      const chunks = this.#unfinishedWriter!.take();
      this.#unfinishedWriter = null;
      this.#writeChunks([...chunks, ...this.#writer.take()]);
    });
  }

  #writeChunks(chunks: readonly Uint8Array[]): void {
    const connection = this.#connection;
    const { unsentBytesMax } = this.#limits;
    // One message may exceed the limit by itself. That does not mean that the other side reads too slowly.
    if (connection.bufferedBytes <= unsentBytesMax) {
      this.#lastTurnBytes = chunks.reduce((sum, { length }) => sum + length, 0);
    }
    if (chunks.length > 1) connection.cork();
    for (const chunk of chunks) connection.write(chunk);
    if (chunks.length > 1) connection.uncork();
    const unsent = connection.bufferedBytes;
    if (unsent > unsentBytesMax + this.#lastTurnBytes) this.#end(`it does not read: ${unsent} bytes wait to be sent`);
  }

  #data(chunk: Uint8Array): void {
    // The connection is paused while a long message is read in steps. Bytes arrive during that pause only if the
    // connection is closing, so they can be ignored.
    if (this.#isClosed || this.#isReading) return;
    this.receivedBytes += chunk.length;
    this.#reader.push(chunk);
    this.#read();
  }

  #read(): void {
    for (let frame = this.#reader.next(); frame !== null; frame = this.#reader.next()) {
      if (frame === 'too-large') return this.#end('it announced a message above the size limit');
      const message = this.#codec.read(new NetworkReader(frame));
      if (message instanceof SteppedTask) {
        this.#isReading = true;
        this.#connection.pause();
        this.#continueReading(message);
        break;
      }
      if (!this.#handleMessage(message)) return;
    }
    if (this.#events.onPause?.() === false) this.#end(unfitting);
  }

  /** Continues in the next turns. */
  #continueReading(unfinished: SteppedTask<Incoming | null>): void {
    this.#clock.atNextTurn(() => {
      if (this.#isClosed) return;
      const message = unfinished.runNextStep();
      if (message instanceof SteppedTask) return this.#continueReading(message);
      this.#isReading = false;
      if (!this.#handleMessage(message)) return;
      this.#read();
      if (!this.#isClosed && !this.#isReading) this.#connection.resume();
    });
  }

  /** Returns false if the channel is closed. */
  #handleMessage(message: Incoming | null): boolean {
    if (message === null) this.#end('it sent an invalid message');
    else if (!this.#events.onMessage(message)) this.#end(unfitting);
    return !this.#isClosed;
  }
}
