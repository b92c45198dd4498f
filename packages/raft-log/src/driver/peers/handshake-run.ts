import type {
  Clock,
  Connection,
  ConnectionHandlers,
  MutualTls,
  Network,
  NetworkError,
  Random,
  Timer,
} from '@lockstep/kernel';
import { FrameReader } from './frames.ts';
import type { Handshake, HandshakeOutcome } from './handshake.ts';
import type { RecordParser } from './message-codec.ts';
import { handshakeFrameBytesMax } from './peer-hello.ts';
import type { PeerHello, HelloRefusal, LocalIdentity } from './peer-hello.ts';

/** What every connection to another member needs. */
export interface PeerPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly network: Network;
  readonly secret: Uint8Array | null;
  /** If set, every connection uses mutual TLS, and a certificate must name its node (`certifies`). */
  readonly tls: MutualTls | null;
  /** Returns the current state at each call. */
  readonly local: () => LocalIdentity;
  readonly parseRecords: RecordParser;
  /** Size limit of one message. */
  readonly frameBytesMax: number;
}

/** Checks the hello of a dialled member, whose proof is valid. Null: it is accepted. */
export type ValidatePeer = (hello: PeerHello, connection: Connection) => HelloRefusal | null;

export const connectTimeoutMs = 1000;
const handshakeTimeoutMs = 2000;

/** Closes a connection that has not been started. */
export function discardConnection(connection: Connection): void {
  connection.start({ data() {}, drain() {}, end() {}, close() {} });
  connection.destroy();
}

export type HandshakeResult =
  /**
   * `take` must be called in the same turn. It passes the connection to the handlers, which get all bytes after the
   * handshake; those already received are delivered immediately.
   */
  | { readonly type: 'accepted'; readonly hello: PeerHello; readonly take: (handlers: ConnectionHandlers) => void }
  /** The connection is closed or closing. */
  | { readonly type: 'refused'; readonly refusal: HelloRefusal; readonly byPeer: boolean }
  /** The connection failed. `error` null: it was closed normally, or the timeout expired. */
  | { readonly type: 'lost'; readonly error: NetworkError | null };

/**
 * Performs a handshake on a connection that has not been started. Buffers at most one small frame, and closes the
 * connection after the timeout. Calls `done` exactly once, unless `abandon` was called before.
 */
export class HandshakeRun implements ConnectionHandlers {
  readonly #connection: Connection;
  readonly #handshake: Handshake;
  readonly #reader: FrameReader = new FrameReader(handshakeFrameBytesMax);
  #done: ((result: HandshakeResult) => void) | null;
  #handlers: ConnectionHandlers | null = null;
  readonly #timer: Timer;

  constructor(connection: Connection, handshake: Handshake, clock: Clock, done: (result: HandshakeResult) => void) {
    this.#connection = connection;
    this.#handshake = handshake;
    this.#done = done;
    this.#timer = clock.setTimer(handshakeTimeoutMs, () => {
      this.#connection.destroy();
      this.#finish({ type: 'lost', error: null });
    });
    this.#connection.start(this);
    for (const frame of this.#handshake.opening) this.#connection.write(frame);
  }

  abandon(): void {
    this.#done = null;
    this.#timer.cancel();
    this.#connection.destroy();
  }

  data(chunk: Uint8Array): void {
    if (this.#handlers !== null) {
      this.#handlers.data(chunk);
      return;
    }
    if (this.#done === null) return;
    this.#reader.push(chunk);
    for (let frame = this.#reader.next(); frame !== null; frame = this.#reader.next()) {
      if (frame === 'too-large') {
        this.#conclude({
          type: 'refused',
          byPeer: false,
          refusal: { code: 'malformed', text: 'its first bytes do not belong to the peer protocol' },
        });
        return;
      }
      const step = this.#handshake.step(frame);
      for (const bytes of step.send) this.#connection.write(bytes);
      if (step.outcome !== null) {
        this.#conclude(step.outcome);
        return;
      }
    }
  }

  drain(): void {
    this.#handlers?.drain();
  }

  end(): void {
    if (this.#handlers !== null) this.#handlers.end();
    else this.#connection.end();
  }

  close(error: NetworkError | null): void {
    this.#timer.cancel();
    if (this.#handlers !== null) this.#handlers.close(error);
    else this.#finish({ type: 'lost', error });
  }

  #conclude(outcome: HandshakeOutcome): void {
    if (outcome.type === 'refused') {
      // The last frame gives the reason, so it is still sent, and further input is ignored. The timer keeps running, to
      // close the connection if the other side does not.
      this.#connection.end();
      this.#finish(outcome);
      return;
    }
    const rest = this.#reader.rest();
    const take = (handlers: ConnectionHandlers): void => {
      this.#handlers = handlers;
      if (rest.length > 0) handlers.data(rest);
    };
    this.#finish({ type: 'accepted', hello: outcome.hello, take });
  }

  #finish(result: HandshakeResult): void {
    const done = this.#done;
    this.#done = null;
    if (result.type !== 'refused') this.#timer.cancel();
    done?.(result);
  }
}
