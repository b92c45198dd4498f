import { isUtf8 } from 'node:buffer';
import type { Socket } from 'node:net';

import { WebSocket } from 'ws';
import { addressesOf, watchMessageParts } from '@lockstep/client/sockets';
import { Fifo } from '@lockstep/core';
import { assert, messageFragmentsMax, NetworkError } from '@lockstep/kernel';
import type { Address, Connection, ConnectionHandlers, InputBudget } from '@lockstep/kernel';
import { FrameReservation } from '@lockstep/stomp-server';
import { isolateBytes } from '@lockstep/stomp-server/codec';

import type { KeepAlive } from '../keep-alive.ts';
import { toNetworkError } from '../network-errors.ts';
import { NodeClock } from '../node-clock.ts';
import { watchLargeWrite } from '../write-progress.ts';
import { toServerFrame } from './web-socket-frames.ts';
import { sizeOfArrivingMessage } from './web-socket-message-size.ts';
import { WebSocketPings } from './web-socket-pings.ts';

/** Close codes for a message that is too long (RFC 6455, §7.4.1). `ws` uses the second one for its limit of fragments. */
const TOO_LONG = { bytes: 1009, fragments: 1008 } as const;
type TooLongIn = keyof typeof TOO_LONG;

/** The reasons for the codes with which `ws` refuses input. */
const REFUSALS: Readonly<Record<number, string>> = {
  1002: 'a frame breaks the rules of RFC 6455',
  1007: 'a text message is not valid UTF-8: send a binary message',
  [TOO_LONG.fragments]: `a message has more than ${messageFragmentsMax} fragments: send larger ones`,
  [TOO_LONG.bytes]: 'a message is too long',
};

/**
 * A WebSocket that says why it refuses input. Its owner can send an error before the Close frame when a message is too
 * long. `ws` reads nothing further then.
 */
export class ExplainingWebSocket extends WebSocket {
  /** Called once instead of sending the Close frame, which the callee must then send. */
  onTooLong: ((unit: TooLongIn) => void) | null = null;

  /**
   * `ws` calls this without a reason when it refuses input, and with the peer's reason when it answers a Close frame.
   */
  override close(code?: number, reason?: string | Buffer): void {
    const { onTooLong } = this;
    this.onTooLong = null;
    if (reason !== undefined || code === undefined) super.close(code, reason);
    else if (onTooLong !== null && code === TOO_LONG.bytes) onTooLong('bytes');
    else if (onTooLong !== null && code === TOO_LONG.fragments) onTooLong('fragments');
    else super.close(code, REFUSALS[code]);
  }
}

/** Twice the size of a socket read. Incomplete messages up to this size are not counted in the budget. */
const uncountedBytes = 128 * 1024;
/** Some peers can't read fragmented messages. The side that has dialled copies messages up to this size into one piece. */
const unfragmentedBytesMax = 1024 * 1024;
/** RFC 6455, §7.4.1. */
const normalClosure = 1000;
const goingAway = 1001;
/** Close code "Try Again Later", registered with IANA. */
const tryAgainLater = 1013;
/** How long a peer that is no longer read has to receive the Close frame. */
const unreadCloseMs = 3000;
/**
 * While a message waits for the budget, the peer's heart-beats wait behind it. So that the peer does not seem dead, the
 * connection reports at this interval that the message is still arriving.
 */
const waitingSignMs = 50;

const clock = new NodeClock();

export interface WebSocketConnectionOptions {
  readonly keepAlive: KeepAlive;
  /** Overrides the remote address of the socket. */
  readonly remote: Address | null;
  readonly certifiedNames?: readonly string[];
  /** Budget for incomplete messages; null: only `maxPayload` limits them. */
  readonly budget: InputBudget | null;
}

/**
 * Adapts a WebSocket to the `Connection` port. Output is sent as text if it is valid UTF-8 and the peer's last message
 * was text (or it has sent none), otherwise as binary. A Close frame from the peer ends the input, and the output too:
 * after its Close frame, a browser discards what arrives. `end` sends a Close frame, and input is read until the peer
 * answers it. Pings are answered by the WebSocket layer; they are not STOMP heart-beats.
 */
export class WebSocketConnection implements Connection {
  readonly remote: Address;
  readonly local: Address;
  declare readonly certifiedNames?: readonly string[];
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  /** This side has accepted the connection, so its frames have no mask. */
  readonly #isServer: boolean;
  readonly #share: FrameReservation | null;
  readonly #pings: WebSocketPings;
  #handlers: ConnectionHandlers | null = null;
  /** Upper bound of the bytes received since the last complete message. */
  #pendingBytes = 0;
  #messageWaitMs = 0;
  /** Null unless a message waits for the budget. */
  #waitingSigns: NodeJS.Timeout | null = null;
  /** The sizes of the messages that are in the socket's buffer. */
  readonly #unsentSizes = new Fifo<number>();
  #unsentBytes = 0;
  #sentBytes = 0;
  /** The socket had unsent output before the present write, or before it was corked. */
  #hasBacklog = false;
  /**
   * The number of messages that `writeMessage` has already counted as sent, because the operating system accepted them
   * at once, and for which `#onWritten` has not been called yet.
   */
  #earlyCounts = 0;
  #isSentScheduled = false;
  /** The WebSocket is closing without a call of `end`. No more messages arrive, and none counts as sent. */
  #isOutputClosed = false;
  #usesText = true;
  #isPaused = false;
  /** Messages that arrived before `start`, or together with a message after which reading was paused. */
  readonly #heldMessages: Uint8Array[] = [];
  #error: NetworkError | null = null;
  /** A message exceeded a maximum. `#isTooLongPending`: the handler must be told after the earlier messages. */
  #tooLongIn: TooLongIn | null = null;
  #isTooLongPending = false;
  #isClosed = false;
  #hasReportedEnd = false;
  /** Whether `end` or `destroy` was called. */
  #isEnding = false;
  #hasReportedClose = false;

  /** `webSocket` is open on `socket`. This object takes ownership of both. */
  constructor(webSocket: WebSocket, socket: Socket, options: WebSocketConnectionOptions) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    this.#isServer = webSocket instanceof ExplainingWebSocket;
    const { remote, local } = addressesOf(socket);
    this.remote = options.remote ?? remote;
    this.local = local;
    if (options.certifiedNames !== undefined) this.certifiedNames = options.certifiedNames;
    this.#share = options.budget === null ? null : this.#createReservation(options.budget);
    this.#pings = new WebSocketPings(webSocket, socket, options.keepAlive, () => {
      // A silent peer gets a Close frame instead of a reset. The peer may only be slow: the ping may wait behind output
      // that the peer is still reading, and a reset would discard that output.
      webSocket.close(goingAway, 'no answer to pings');
      this.#checkClosing();
    });
    if (webSocket instanceof ExplainingWebSocket) webSocket.onTooLong = (unit) => this.#onTooLong(unit);
    webSocket.on('message', (data, isBinary) => this.#onMessage(data as Buffer, isBinary));
    watchMessageParts(webSocket, socket, () => this.#reportReceiving());
    webSocket.on('error', (error) => {
      this.#error ??= toNetworkError(error, 'connection');
      this.#checkClosing();
    });
    webSocket.on('close', () => this.#onClosed());
    // `ws` has no event for the start of a close, so its state is checked after each event of the socket. The listeners
    // of `ws` were added first, and have already handled the event.
    socket.on('data', (chunk: Uint8Array) => {
      this.#countPending(chunk.length);
      this.#checkClosing();
    });
    socket.on('end', () => this.#checkClosing());
  }

  #createReservation(budget: InputBudget): FrameReservation {
    return new FrameReservation(budget, {
      clock,
      waitMsMax: () => this.#messageWaitMs,
      isPaused: () => this.#isPaused,
      onWaitEnded: () => this.#endWait(),
    });
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === null, 'a connection was started twice');
    this.#handlers = handlers;
    this.#socket.on('drain', () => {
      if (this.#isOpen) handlers.drain();
    });
    if (this.#isOutputClosed) setImmediate(() => this.#reportOutputClosed());
    if (this.#isOutputClosed || this.#isTooLongPending || this.#heldMessages.length > 0)
      setImmediate(() => this.#deliverHeld());
  }

  isAnswering(): Promise<boolean> {
    return this.#pings.isAnswering();
  }

  get bufferedBytes(): number {
    // Each count can be too low. `#unsentBytes` lacks frame headers, pings and pongs, and the socket's buffer drops a
    // write a moment before that write is reported as sent.
    return Math.max(this.#socket.writableLength, this.#unsentBytes);
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  write(chunk: Uint8Array): boolean {
    return this.writeMessage([chunk]);
  }

  writeMessage(parts: readonly Uint8Array[]): boolean {
    if (!this.#isOpen) return true;
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    if (this.#isServer) this.#writeFrame(toServerFrame(parts, bytes, this.#usesText));
    else this.#sendMasked(parts, bytes);
    const socket = this.#socket;
    // An empty buffer means that the operating system has accepted the message, unless the write has failed.
    if (this.#unsentSizes.size === 0 && socket.writableLength === 0 && !socket.destroyed && socket.errored === null) {
      this.#sentBytes += bytes;
      this.#earlyCounts++;
      return true;
    }
    this.#unsentSizes.push(bytes);
    this.#unsentBytes += bytes;
    watchLargeWrite(socket, this.#reportSent);
    return !socket.writableNeedDrain;
  }

  /** Without compression, `ws` writes its pings and Close frames at once, so they stay in order with these frames. */
  #writeFrame(frame: readonly Uint8Array[]): void {
    const socket = this.#socket;
    this.#noteBacklog();
    // Behind a backlog, the frame may wait for long. Its chunks are copied, because each would keep alive a whole slab
    // of memory that it shares with other connections.
    const chunks = this.#hasBacklog ? frame.map(isolateBytes) : frame;
    if (chunks.length === 1) return void socket.write(chunks[0]!, this.#onWritten);
    socket.cork();
    for (const [index, chunk] of chunks.entries())
      socket.write(chunk, index === chunks.length - 1 ? this.#onWritten : undefined);
    socket.uncork();
  }

  #noteBacklog(): void {
    if (this.#socket.writableCorked === 0) this.#hasBacklog = this.#socket.writableLength > 0;
  }

  #sendMasked(parts: readonly Uint8Array[], bytes: number): void {
    const chunks = parts.length > 1 && bytes <= unfragmentedBytesMax ? [Buffer.concat(parts, bytes)] : parts;
    const binary = !this.#usesText || !chunks.every((chunk) => isUtf8(chunk));
    const last = chunks.length - 1;
    for (const [index, chunk] of chunks.entries())
      this.#webSocket.send(chunk, { binary, fin: index === last }, index === last ? this.#onWritten : undefined);
  }

  limitMessageWait(waitMs: number): void {
    this.#messageWaitMs = waitMs;
  }

  cork(): void {
    this.#noteBacklog();
    this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
  }

  pause(): void {
    this.#isPaused = true;
    this.#webSocket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#deliverHeld();
    if (!this.#isPaused && this.#waitingSigns === null) this.#webSocket.resume();
  }

  end(reason?: string): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    // Some clients do not reconnect after a normal closure.
    const code = reason === undefined ? normalClosure : goingAway;
    this.#webSocket.close(this.#tooLongIn === null ? code : TOO_LONG[this.#tooLongIn], reason);
    if (this.#isClosed) setImmediate(() => this.#reportClose());
  }

  destroy(): void {
    this.#isEnding = true;
    this.#heldMessages.length = 0;
    this.#webSocket.terminate();
    if (this.#isClosed) setImmediate(() => this.#reportClose());
  }

  get #isOpen(): boolean {
    return !this.#isEnding && this.#webSocket.readyState === WebSocket.OPEN;
  }

  /** Node.js also reports a write as done when it was cancelled by the socket's end. */
  readonly #onWritten = (error?: Error | null): void => {
    if (this.#earlyCounts > 0) {
      this.#earlyCounts--;
      return;
    }
    const bytes = this.#unsentSizes.shift()!;
    this.#unsentBytes -= bytes;
    if (error || this.#socket.destroyed || this.#isOutputClosed) return;
    this.#sentBytes += bytes;
    if (this.#isSentScheduled) return;
    if (this.#unsentSizes.size === 0) return this.#reportSent();
    // The messages of one write of the socket are reported together.
    this.#isSentScheduled = true;
    queueMicrotask(this.#reportSent);
  };

  readonly #reportSent = (): void => {
    this.#isSentScheduled = false;
    if (!this.#hasReportedClose) this.#handlers?.sent?.();
  };

  #checkClosing(): void {
    if (this.#webSocket.readyState === WebSocket.OPEN || this.#isEnding || this.#isOutputClosed) return;
    this.#isOutputClosed = true;
    this.#reportOutputClosed();
    this.#deliverHeld();
  }

  #reportOutputClosed(): void {
    if (!this.#hasReportedClose) this.#handlers?.outputClosed?.();
  }

  #onMessage(bytes: Buffer, isBinary: boolean): void {
    if (this.#pendingBytes > uncountedBytes) this.#releaseBudget();
    this.#pendingBytes = 0;
    this.#usesText = !isBinary;
    if (bytes.length === 0) return;
    if (this.#handlers === null || this.#isPaused || this.#heldMessages.length > 0) this.#heldMessages.push(bytes);
    else this.#handlers.data(bytes);
  }

  /** Delivers held messages and events until reading is paused. */
  #deliverHeld(): void {
    if (this.#handlers === null) return;
    while (!this.#isPaused && this.#heldMessages.length > 0) this.#handlers.data(this.#heldMessages.shift()!);
    if (!this.#isPaused && this.#isTooLongPending) this.#reportTooLong(this.#handlers);
    if (!this.#isPaused && this.#isOutputClosed) this.#reportEnd();
  }

  #onTooLong(unit: TooLongIn): void {
    this.#tooLongIn = unit;
    this.#releaseBudget();
    if (this.#handlers === null || this.#isPaused || this.#heldMessages.length > 0) this.#isTooLongPending = true;
    else this.#reportTooLong(this.#handlers);
  }

  #reportTooLong(handlers: ConnectionHandlers): void {
    this.#isTooLongPending = false;
    if (handlers.tooLong === undefined) this.#webSocket.close(TOO_LONG[this.#tooLongIn!]);
    else handlers.tooLong(this.#tooLongIn!);
  }

  #countPending(bytes: number): void {
    this.#pendingBytes += bytes;
    if (this.#share === null || this.#pendingBytes <= uncountedBytes) return;
    if (this.#error !== null || this.#tooLongIn !== null) return;
    const isFirstCount = this.#pendingBytes - bytes <= uncountedBytes;
    if (isFirstCount) this.#reserve(this.#share);
    if (this.#share.isWaiting || this.#share.resize(this.#pendingBytes)) return;
    this.#error = new NetworkError('other', this.#share.refusal);
    this.#webSocket.close(tryAgainLater, 'the node has no memory for more unfinished messages');
    this.#webSocket.pause();
    setTimeout(() => this.#webSocket.terminate(), unreadCloseMs).unref();
  }

  #reserve(share: FrameReservation): void {
    const bytes = sizeOfArrivingMessage(this.#webSocket);
    // `#pendingBytes` also counts the headers of fragments, and the end of the previous message.
    if (bytes === null || share.reserve(bytes + uncountedBytes)) return;
    this.#webSocket.pause();
    this.#waitingSigns = setInterval(() => this.#reportReceiving(), waitingSignMs);
  }

  #endWait(): void {
    if (this.#waitingSigns === null) return;
    clearInterval(this.#waitingSigns);
    this.#waitingSigns = null;
    if (!this.#isPaused) this.#webSocket.resume();
  }

  #releaseBudget(): void {
    this.#share?.release();
    this.#endWait();
  }

  #reportReceiving(): void {
    if (!this.#isPaused && this.#heldMessages.length === 0) this.#handlers?.receiving?.();
  }

  #onClosed(): void {
    this.#isClosed = true;
    this.#releaseBudget();
    if (!this.#isEnding && this.#error === null) return this.#checkClosing();
    this.#isOutputClosed = true;
    this.#reportClose();
  }

  /** Reports the end of the input after all messages were delivered. */
  #reportEnd(): void {
    if (this.#isClosed && (this.#error !== null || this.#isEnding)) return this.#reportClose();
    if (this.#handlers === null || this.#hasReportedEnd) return;
    this.#hasReportedEnd = true;
    this.#handlers.end();
  }

  #reportClose(): void {
    if (this.#handlers === null || this.#hasReportedClose) return;
    this.#hasReportedClose = true;
    this.#handlers.close(this.#error);
  }
}
