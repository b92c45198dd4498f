import { BudgetShare, formatAddress } from '@lockstep/kernel';
import type { Address, Connection, NetworkError } from '@lockstep/kernel';
import { FrameReservation } from '@lockstep/stomp-server';
import type { SessionHandlers } from '@lockstep/stomp-server';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';

import { MalformedData } from '../codec/data-reader.ts';
import { FrameSplitter } from '../codec/frame-splitter.ts';
import { findOtherProtocol } from './first-bytes.ts';
import { OpenWireTranslator } from './translator.ts';
import { WireOutput } from './wire-output.ts';
import type { OpenWireOptions } from './openwire-options.ts';
import type { FaultTolerantLogin } from './translator.ts';

/** Translated frames are passed on when they have this size, so that the session can stop the reading in time. */
const batchBytes = 64 * 1024;
/** The longest time for which one client's frames are translated before other clients get their turn. */
const sliceMs = 10;
/** The session's frames are as large as the messages that the broker has accepted. */
const noLimits = { headerBytesMax: Infinity, headersMax: Infinity, bodyBytesMax: Infinity };
const noSession: SessionHandlers = { data() {}, frames() {}, drain() {}, end() {}, close() {} };

/**
 * Makes the connection of a JMS client look like that of a STOMP client. A `StompConnection` takes it like any other,
 * and so has all checks, limits and flow control. This class moves the bytes and passes on the back-pressure in both
 * directions; `OpenWireTranslator` knows what the bytes mean.
 *
 *   transport --> FrameSplitter --> translator --> handlers.frames --> StompConnection
 *   transport <--  WireOutput   <-- translator <--   FrameParser   <-- write
 *
 * No handler is called from inside one of the session's calls. Work that such a call causes is done at the end of the
 * turn.
 *
 * A client can log out and stay. Its session is then told of a close, and `awaitsSession` asks for the next one.
 */
export class OpenWireConnection implements Connection {
  readonly remote: Address;
  readonly local: Address;
  readonly certifiedNames?: readonly string[];
  readonly isAnswering?: () => Promise<boolean>;
  readonly #transport: Connection;
  readonly #options: OpenWireOptions;
  readonly #translator: OpenWireTranslator;
  readonly #reservation: FrameReservation;
  readonly #splitter: FrameSplitter;
  readonly #parser = new FrameParser(noLimits);
  readonly #output: WireOutput;
  /** The charge for a large frame that the session has got but may not have read yet. */
  readonly #passedShare: BudgetShare;
  #handlers: SessionHandlers = noSession;
  #isStarted = false;
  /** `ended`: no more frames are translated. `reported`: the session has been told so. */
  #input: 'new' | 'open' | 'ended' | 'reported' = 'new';
  /** The client has closed its side, perhaps behind frames that wait. */
  #hasClientEnded = false;
  /** `ending`: the session has written its last frame. */
  #outputState: 'open' | 'ending' | 'ended' = 'open';
  #isPausedBySession = false;
  #isTransportPaused = false;
  #isWorking = false;
  #isWorkScheduled = false;
  #awaitsTurn = false;
  #isCorked = false;
  /** The session's bytes whose translation has not been passed to `#output`. */
  #unflushedBytes = 0;

  constructor(transport: Connection, options: OpenWireOptions) {
    this.#transport = transport;
    this.#options = options;
    this.remote = transport.remote;
    this.local = transport.local;
    if (transport.certifiedNames !== undefined) this.certifiedNames = transport.certifiedNames;
    if (transport.isAnswering !== undefined) this.isAnswering = () => transport.isAnswering!();
    this.#translator = new OpenWireTranslator(options, {
      onWork: () => this.#workAtTurnEnd(),
      onEnd: () => this.#endInput(),
      onLoggedOut: () => this.#dismissSession(),
      log: (level, message, fields) => options.log[level](message, { client: formatAddress(this.remote), ...fields }),
    });
    this.#reservation = new FrameReservation(options.budget, {
      clock: options.clock,
      waitMsMax: () =>
        this.#translator.isLoggedIn && options.serving().inputBytes === 0 ? options.limits.sendWaitMs : 0,
      isPaused: () => this.#isTransportPaused,
      onWaitEnded: () => this.#work(),
    });
    this.#splitter = new FrameSplitter(this.#translator.frameBytesMax, this.#reservation);
    this.#passedShare = new BudgetShare(options.budget);
    this.#output = new WireOutput(transport);
    this.#parser.version = '1.1';
  }

  /** See `OpenWireTranslator.faultTolerantLogin`. */
  get faultTolerantLogin(): FaultTolerantLogin | null {
    return this.#translator.faultTolerantLogin;
  }

  /** See `OpenWireTranslator.countReleased`. */
  countReleased(): number {
    return this.#translator.countReleased();
  }

  /** Whether the transport has outlasted its last session. Another must then take the connection, or destroy it. */
  get awaitsSession(): boolean {
    return this.#handlers === noSession && this.#outputState !== 'ended';
  }

  /** See `OpenWireTranslator.updateResourceId`. */
  updateResourceId(): void {
    this.#translator.updateResourceId();
    this.#workAtTurnEnd();
  }

  start(handlers: SessionHandlers): void {
    this.#handlers = handlers;
    if (this.#isStarted) return this.#beginNextSession();
    this.#isStarted = true;
    this.#transport.start({
      data: (chunk) => this.#handleData(chunk),
      drain: () => this.#handlers.drain(),
      sent: () => {
        this.#handlers.sent?.();
        if (this.#isTransportPaused && !this.#isPausedBySession) this.#workAtTurnEnd();
      },
      outputClosed: () => this.#handlers.outputClosed?.(),
      end: () => {
        this.#hasClientEnded = true;
        this.#work();
      },
      close: (error) => this.#handleClose(error),
    });
  }

  #dismissSession(): void {
    const handlers = this.#handlers;
    this.#handlers = noSession;
    this.#isPausedBySession = true;
    handlers.close(null);
  }

  #beginNextSession(): void {
    this.#outputState = 'open';
    this.#output.beginSession();
    this.#translator.renew();
    this.resume();
  }

  write(chunk: Uint8Array, taken?: () => void): boolean {
    if (this.#outputState !== 'open') return true;
    // The bytes of a frame can be kept until they are sent, so a chunk that is to be reused must be copied.
    this.#translateOutput(taken === undefined ? chunk : Buffer.from(chunk));
    taken?.();
    this.#unflushedBytes += chunk.length;
    if (!this.#isCorked) this.#flush();
    if (this.#translator.stomp.pendingBytes > 0) this.#workAtTurnEnd();
    return true;
  }

  #translateOutput(chunk: Uint8Array): void {
    const translator = this.#translator;
    const parser = this.#parser;
    const large = parser.completeWith(chunk);
    if (large !== null) return translator.handleStompFrame(large);
    // The session sends a heart-beat to find out whether the client's machine still knows the connection.
    if (!parser.feed(chunk)) translator.sendKeepAlive();
    for (let frame = parser.next(); frame !== null; frame = parser.next()) translator.handleStompFrame(frame);
  }

  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    this.#flush();
  }

  get bufferedBytes(): number {
    return this.#output.unsentStompBytes + this.#unflushedBytes;
  }

  get sentBytes(): number {
    return this.#output.sentStompBytes;
  }

  pause(): void {
    this.#isPausedBySession = true;
    if (!this.#isWorking) this.#setTransportPaused(true);
  }

  resume(): void {
    this.#isPausedBySession = false;
    this.#passedShare.release();
    this.#workAtTurnEnd();
  }

  end(): void {
    if (this.#outputState !== 'open') return;
    this.#outputState = 'ending';
    if (!this.#translator.delaysClose) this.#endInput();
    this.#workAtTurnEnd();
  }

  destroy(): void {
    this.#transport.destroy();
  }

  #handleData(chunk: Uint8Array): void {
    if (this.#input === 'new') this.#checkProtocol(chunk);
    if (this.#input !== 'open') return;
    this.#splitter.feed(chunk);
    if (!this.#isPausedBySession) this.#handlers.receiving?.();
    this.#work();
  }

  #checkProtocol(chunk: Uint8Array): void {
    this.#input = 'open';
    const protocol = findOtherProtocol(chunk);
    if (protocol === null) return;
    const { log, adviceFor } = this.#options;
    const message = `this port is for OpenWire: ${adviceFor(protocol)}`;
    log.warn(`client at the wrong port: ${message}`, { client: formatAddress(this.remote), port: this.local.port });
    // The client has not logged in, so it does not learn the other addresses.
    const headers = [['message', 'This port is for OpenWire. Connect to the port for STOMP.']] as const;
    if (protocol === 'stomp') this.#output.write([encodeFrame({ command: 'ERROR', headers, version: '1.0' })], 0);
    this.#endInput();
  }

  #endInput(): void {
    if (this.#input === 'reported' || this.#input === 'ended') return;
    this.#input = 'ended';
    this.#translator.close();
    this.#splitter.close();
    this.#workAtTurnEnd();
  }

  #workAtTurnEnd(): void {
    if (this.#isWorkScheduled) return;
    this.#isWorkScheduled = true;
    this.#options.clock.atTurnEnd(() => {
      this.#isWorkScheduled = false;
      this.#work();
    });
  }

  /** Translates as much input as may be translated now, and passes on all that has been written for either side. */
  #work(): void {
    if (this.#isWorking || this.#outputState === 'ended') return;
    this.#isWorking = true;
    const isExhausted = this.#translateInput();
    if (isExhausted && this.#hasClientEnded) this.#endInput();
    this.#passFrames();
    this.#flush();
    this.#isWorking = false;
    this.#setTransportPaused(this.#isPausedBySession || (this.#input === 'open' && !isExhausted));
    // While only this class keeps the client waiting, the client's silence means nothing.
    if (this.#isTransportPaused && !this.#isPausedBySession && !this.#output.isCongested) this.#handlers.receiving?.();
    if (this.#input === 'ended' && !this.#isPausedBySession) {
      this.#input = 'reported';
      this.#handlers.end();
    }
    if (this.#input === 'reported' && this.#outputState === 'ending') {
      this.#outputState = 'ended';
      this.#transport.end();
    }
  }

  /** Returns true if all input has been translated, and more can be read. */
  #translateInput(): boolean {
    const { clock } = this.#options;
    const translator = this.#translator;
    const sliceEndMs = clock.monotonicMs() + sliceMs;
    while (this.#input === 'open' && !this.#isHeldUp) {
      this.#splitter.frameBytesMax = translator.frameBytesMax;
      try {
        const frame = this.#splitter.next();
        if (frame === null && this.#splitter.isDropping && !translator.isLoggedIn)
          throw new MalformedData('a frame before the login is too large');
        if (frame === null) return !this.#reservation.isWaiting;
        translator.handleClientFrame(frame);
      } catch (error) {
        if (!(error instanceof MalformedData)) throw error;
        translator.handleMalformed(error);
      }
      if (translator.stomp.pendingBytes >= batchBytes) this.#passFrames();
      if (translator.client.pendingBytes >= batchBytes) this.#flush();
      if (clock.monotonicMs() > sliceEndMs) this.#awaitTurn();
    }
    return this.#input === 'new';
  }

  get #isHeldUp(): boolean {
    return this.#isPausedBySession || this.#awaitsTurn || this.#translator.isWaiting || this.#output.isCongested;
  }

  #awaitTurn(): void {
    this.#awaitsTurn = true;
    this.#options.clock.atNextTurn(() => {
      this.#awaitsTurn = false;
      this.#work();
    });
  }

  #passFrames(): void {
    const { stomp } = this.#translator;
    if (stomp.pendingBytes === 0 || this.#isPausedBySession || this.#input === 'reported') return;
    const bytes = stomp.pendingBytes;
    this.#handlers.frames(stomp.take());
    // If the budget is exhausted, these frames stay uncharged. No more follow, since the session has stopped reading.
    if (this.#isPausedBySession && bytes > 2 * batchBytes) this.#passedShare.resize(bytes);
  }

  #flush(): void {
    const { client } = this.#translator;
    if (client.pendingBytes === 0 && this.#unflushedBytes === 0) return;
    if (client.pendingBytes > 0) this.#translator.noteSent();
    const stompBytes = this.#unflushedBytes;
    this.#unflushedBytes = 0;
    this.#output.write(client.take(), stompBytes);
  }

  #setTransportPaused(isPaused: boolean): void {
    if (isPaused === this.#isTransportPaused) return;
    this.#isTransportPaused = isPaused;
    if (isPaused) this.#transport.pause();
    else this.#transport.resume();
  }

  #handleClose(error: NetworkError | null): void {
    this.#input = 'reported';
    this.#outputState = 'ended';
    this.#translator.close();
    this.#splitter.close();
    this.#passedShare.release();
    this.#handlers.close(error);
  }
}
