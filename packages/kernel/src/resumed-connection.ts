import type { Clock } from './clock.ts';
import type { Address, Connection, ConnectionHandlers, NetworkError } from './network.ts';

/**
 * A connection, or a stream of the client library. Such a stream has no `sentBytes`, so none of its output is reported
 * as sent.
 */
type Transport = Omit<Connection, 'sentBytes'> & { readonly sentBytes?: number };

/**
 * Presents a connection whose initial handshake has been read as a new connection: `start` first delivers the bytes
 * that have arrived since the handshake, then all further events. It delivers nothing before `start`.
 */
export class ResumedConnection implements Connection {
  declare readonly writeMessage?: (chunks: readonly Uint8Array[]) => boolean;
  declare readonly certifiedNames?: readonly string[];
  declare readonly isAnswering?: () => Promise<boolean>;
  readonly #connection: Transport;
  readonly #clock: Clock;
  /** The output of the handshake. */
  readonly #earlierBytes: number;
  #handlers: ConnectionHandlers | null = null;
  #bufferedChunks: Uint8Array[] = [];
  /** All buffered chunks have been delivered: events pass through directly. */
  #isPassingThrough = false;
  #isPaused = false;
  #hasEnded = false;
  #closed: { readonly error: NetworkError | null } | null = null;

  constructor(connection: Transport, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#earlierBytes = (connection.sentBytes ?? 0) + connection.bufferedBytes;
    const { writeMessage, certifiedNames, isAnswering } = connection;
    if (writeMessage !== undefined) this.writeMessage = (chunks) => writeMessage.call(connection, chunks);
    if (certifiedNames !== undefined) this.certifiedNames = certifiedNames;
    if (isAnswering !== undefined) this.isAnswering = () => isAnswering.call(connection);
    connection.pause();
  }

  /** Event handlers for the underlying connection. */
  readonly transportHandlers: ConnectionHandlers = {
    data: (chunk) => {
      if (this.#isPassingThrough) this.#handlers?.data(chunk);
      else this.#bufferedChunks.push(chunk);
    },
    receiving: () => {
      if (this.#isPassingThrough) this.#handlers?.receiving?.();
    },
    drain: () => this.#handlers?.drain(),
    sent: () => this.#handlers?.sent?.(),
    outputClosed: () => this.#handlers?.outputClosed?.(),
    end: () => {
      this.#hasEnded = true;
      if (this.#isPassingThrough) this.#handlers?.end();
    },
    close: (error) => {
      this.#closed = { error };
      if (this.#isPassingThrough) this.#handlers?.close(error);
      else if (this.#handlers !== null) this.#clock.atTurnEnd(() => this.#deliverBuffered());
    },
  };

  get remote(): Address {
    return this.#connection.remote;
  }
  get local(): Address {
    return this.#connection.local;
  }
  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }
  get sentBytes(): number {
    return Math.max(0, (this.#connection.sentBytes ?? 0) - this.#earlierBytes);
  }

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    // Deferred, because the caller can't process bytes before its own call returns.
    this.#clock.atTurnEnd(() => this.#deliverBuffered());
  }
  write(chunk: Uint8Array, taken?: () => void): boolean {
    return this.#connection.write(chunk, taken);
  }
  cork(): void {
    this.#connection.cork();
  }
  uncork(): void {
    this.#connection.uncork();
  }
  pause(): void {
    this.#isPaused = true;
    this.#connection.pause();
  }
  resume(): void {
    this.#isPaused = false;
    if (this.#isPassingThrough) this.#connection.resume();
    else this.#clock.atTurnEnd(() => this.#deliverBuffered());
  }
  end(): void {
    this.#connection.end();
  }
  destroy(): void {
    this.#bufferedChunks = [];
    this.#connection.destroy();
  }

  #deliverBuffered(): void {
    const handlers = this.#handlers;
    if (handlers === null || this.#isPassingThrough) return;
    while (!this.#isPaused || this.#closed !== null) {
      const chunk = this.#bufferedChunks.shift();
      if (chunk === undefined) break;
      handlers.data(chunk);
    }
    if (this.#bufferedChunks.length > 0) return;
    this.#isPassingThrough = true;
    if (this.#hasEnded) handlers.end();
    if (this.#closed !== null) handlers.close(this.#closed.error);
    else if (!this.#isPaused) this.#connection.resume();
  }
}
