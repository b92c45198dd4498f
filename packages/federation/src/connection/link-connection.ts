import type { ForwardedMessage } from '@lockstep/core';
import { decodeText } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { FrameParser, FrameWriter, StompError, writeError } from '@lockstep/stomp-server/codec';
import type { CodecLimits, Frame } from '@lockstep/stomp-server/codec';

import { exceedsWhenParsed } from '../demand/demand-memory.ts';
import { faultTexts } from '../protocol/link-fault.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import { isControlFrame, readLinkMessage, readTransferNumber, writeLinkMessage } from './link-frames.ts';
import type { LinkCommandName } from './link-frames.ts';

const mebibyte = 1024 * 1024;
/**
 * Higher than this broker's own limits, because the other broker's may be higher too. A message that is too large for
 * this broker is then still read, and refused by itself without ending the connection.
 */
export const linkFrameLimits: CodecLimits = {
  headerBytesMax: 16 * mebibyte,
  headersMax: 100_000,
  bodyBytesMax: 1024 * mebibyte,
};

/** Sends and checks the heart-beats of a connection. */
export interface LinkHeartBeats {
  noteSent(): void;
  noteReceived(): void;
  /** While the connection is not read, its silence does not count. */
  setReading(isReading: boolean): void;
  stop(): void;
}

/** The most frames that one `pull` handles, so that thousands of frames do not block the event loop. */
const framesPerTurnMax = 400;
/**
 * A *control frame* has JSON for the link itself, which takes time to parse. So it counts as one more frame for every
 * this many bytes of its body: with 1,280 bytes, it counts as 11 frames.
 */
const controlBytesPerFrame = 128;
/** A control frame with a larger body is *large*. It usually describes a hundred destinations or more. */
const smallControlBytesMax = 8192;

export interface LinkConnectionEvents {
  /**
   * More frames are waiting. Call `pull` after other work has had its turn; the connection is paused until then.
   * `isLarge`: the next frame is a large control frame, which takes milliseconds.
   */
  more(isLarge: boolean): void;
  message(message: LinkMessage<ForwardedMessage>): void;
  /**
   * If present, the connection comes through a *slave*, a node of this broker that passes it on to the master. The
   * slave's first frame names the link's virtual host, and this function gets that name.
   */
  readonly onRelayedHost?: ((host: string) => void) | undefined;
  /**
   * The last call, made once, and not after the owner's `close`. `refusedThere`: the number of this broker's transfer
   * that the remote broker could not read; null: it has named none.
   */
  lost(reason: string, refusedThere: number | null): void;
}

/**
 * One connection of a link after CONNECTED: writes and reads link messages as frames. A frame is a control frame, or a
 * *transfer*, which carries a client's message. Nothing that the remote broker sends makes this class throw.
 *
 * It reads in portions, so that a busy link does not block the event loop. For example, a chunk has 1,000 transfers.
 * `pull` reports 400 of them, pauses the connection, and calls `more`. The owner calls `pull` again after other work.
 *
 * Invariant: messages are reported in the order of their frames, and none after the connection is over.
 */
export class LinkConnection {
  readonly #connection: Connection;
  /** The command of the frames that this side writes: SEND if it has connected, else MESSAGE. */
  readonly #command: LinkCommandName;
  readonly #events: LinkConnectionEvents;
  readonly #demandBytesMax: number;
  readonly #parser = new FrameParser(linkFrameLimits);
  readonly #writer: FrameWriter;
  #beats: LinkHeartBeats | null = null;
  #isOver = false;
  /** The first frame of a relayed connection has arrived: see `LinkConnectionEvents.onRelayedHost`. */
  #hasHost = false;
  /** Frames wait for the owner's `pull`. Meanwhile the connection is paused, and its silence does not count. */
  #isWaiting = false;
  /** The large control frame with which the next `pull` begins. */
  #largeFrame: Frame | null = null;

  /** Starts the connection. `demandBytesMax`: a control frame that would take more memory when parsed ends it. */
  constructor(
    connection: Connection,
    command: LinkCommandName,
    events: LinkConnectionEvents,
    demandBytesMax: number = Infinity,
  ) {
    this.#connection = connection;
    this.#command = command;
    this.#events = events;
    this.#demandBytesMax = demandBytesMax;
    // On a WebSocket, a frame ends with NUL alone. On a stream, a line feed follows.
    this.#writer = new FrameWriter({ frameEnd: connection.writeMessage === undefined ? 'nul-lf' : 'nul' });
    this.#writer.version = '1.2';
    this.#parser.version = '1.2';
    connection.start({
      data: (chunk) => this.#receive(chunk),
      // A part of a long WebSocket message has arrived.
      receiving: () => this.#beats?.noteReceived(),
      drain() {},
      end: () => this.#handleEnd('the remote broker closed the connection'),
      close: (error) => this.#handleEnd(error?.message ?? 'the connection was lost'),
    });
  }

  /** The connection tells `beats` whenever it sends or receives bytes. */
  set heartBeats(beats: LinkHeartBeats) {
    this.#beats = beats;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get unsentBytes(): number {
    return this.#writer.pendingBytes + this.#connection.bufferedBytes;
  }

  /** The message goes out with the next `flush`. Does nothing after the connection has ended. */
  send(message: LinkMessage<ForwardedMessage>): void {
    if (!this.#isOver) writeLinkMessage(this.#writer, this.#command, message);
  }

  sendHeartBeat(): void {
    if (this.#isOver) return;
    this.#writer.heartBeat();
    this.flush();
  }

  flush(): void {
    if (this.#isOver || this.#writer.pendingBytes === 0) return;
    this.#writeOut();
    this.#beats?.noteSent();
  }

  /**
   * Sends an ERROR with the reason, and ends the connection. No events follow. `refusedHere`: the number of the remote
   * broker's transfer that this broker could not read. The ERROR carries it as `receipt-id`.
   */
  close(reason: string, refusedHere: number | null = null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#beats?.stop();
    const receiptId = refusedHere === null ? undefined : String(refusedHere);
    writeError(this.#writer, { code: 'link-closed', message: reason, body: reason, receiptId });
    this.#writeOut();
    this.#connection.end();
  }

  /** Ends the connection without an ERROR, because the remote broker does not respond. */
  abort(reason: string): void {
    this.#abort(reason, null);
  }

  #writeOut(): void {
    const connection = this.#connection;
    connection.cork();
    // Only a WebSocket has `writeMessage`. Each of its messages gets whole frames.
    if (connection.writeMessage === undefined) for (const chunk of this.#writer.take()) connection.write(chunk);
    else for (const message of this.#writer.takeMessages()) connection.writeMessage(message);
    connection.uncork();
  }

  #receive(chunk: Uint8Array): void {
    if (this.#isOver) return;
    this.#beats?.noteReceived();
    this.#parser.feed(chunk);
    if (!this.#isWaiting) this.pull();
  }

  /**
   * Handles the frames that have arrived, until no complete one is left or the connection is over. It stops earlier and
   * calls `more` after `framesPerTurnMax`, and before a large control frame. The next call begins with that frame, and
   * does not stop for it again.
   */
  pull(): void {
    if (this.#isWaiting) {
      this.#connection.resume();
      this.#beats?.setReading(true);
    }
    this.#isWaiting = false;
    try {
      for (let frameCount = 0; !this.#isOver; frameCount++) {
        if (frameCount >= framesPerTurnMax) return this.#wait(null);
        const hasWaited = this.#largeFrame !== null;
        const frame = this.#largeFrame ?? this.#parser.next();
        this.#largeFrame = null;
        if (frame === null) return;
        const isControl = isControlFrame(frame);
        if (isControl && frame.bodyLength > smallControlBytesMax && !hasWaited) return this.#wait(frame);
        if (isControl) frameCount += Math.floor(frame.bodyLength / controlBytesPerFrame);
        this.#handleFrame(frame, isControl);
      }
    } catch (error) {
      if (!(error instanceof StompError)) throw error;
      this.#refuse(`the remote broker sent invalid STOMP: ${error.message}`, null);
    }
  }

  #wait(largeFrame: Frame | null): void {
    this.#isWaiting = true;
    this.#largeFrame = largeFrame;
    this.#connection.pause();
    this.#beats?.setReading(false);
    this.#events.more(largeFrame !== null);
  }

  /**
   * The cases, in order: the slave's first frame, an ERROR, a control frame that would take too much memory, and a
   * message of the link. Any other frame ends the connection.
   */
  #handleFrame(frame: Frame, isControl: boolean): void {
    if (this.#events.onRelayedHost !== undefined && !this.#hasHost) {
      this.#hasHost = true;
      return this.#events.onRelayedHost(decodeText(frame.body));
    }
    if (frame.command === 'ERROR') return this.#handleError(frame);
    // Parsing a very large announcement could exhaust the heap.
    if (isControl && exceedsWhenParsed(frame.body, this.#demandBytesMax))
      return this.#refuse(faultTexts['too-much-demand'], null);
    const message = frame.command === 'SEND' || frame.command === 'MESSAGE' ? readLinkMessage(frame) : null;
    if (message === null)
      this.#refuse(`the remote broker sent an unexpected ${frame.command} frame`, readTransferNumber(frame));
    else this.#events.message(message);
  }

  #handleError(frame: Frame): void {
    const refusedThere = Number(frame.header('receipt-id') ?? NaN);
    const text = frame.header('message');
    const reason = text === undefined ? 'the remote broker sent an ERROR' : `the remote broker says: ${text}`;
    this.#abort(reason, Number.isSafeInteger(refusedThere) ? refusedThere : null);
  }

  /**
   * The connection has ended, and frames that wait for `pull` are dropped. If an ERROR is among them, its text is
   * reported in place of `reason`, because it says why the remote broker has closed the connection.
   */
  #handleEnd(reason: string): void {
    const error = this.#isWaiting && !this.#isOver ? this.#findError() : null;
    if (error === null) this.#abort(reason, null);
    else this.#handleError(error);
  }

  #findError(): Frame | null {
    try {
      let frame = this.#parser.next();
      while (frame !== null && frame.command !== 'ERROR') frame = this.#parser.next();
      return frame;
    } catch (error) {
      if (!(error instanceof StompError)) throw error;
      return null;
    }
  }

  /**
   * Ends the connection because of what the remote broker has sent, and tells both that broker and the owner. `lost`
   * gets no number, because `refusedHere` is not one of this broker's numbers.
   */
  #refuse(reason: string, refusedHere: number | null): void {
    this.close(reason, refusedHere);
    this.#events.lost(reason, null);
  }

  /** Ends the connection at once, and tells only the owner. */
  #abort(reason: string, refusedThere: number | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#beats?.stop();
    this.#parser.close();
    this.#connection.destroy();
    this.#events.lost(reason, refusedThere);
  }
}
