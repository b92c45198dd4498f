import type { Access, AccessControl, BlockedProducers } from '@lockstep/core';
import type { Clock, Connection, ConnectionHandlers, Logger, LogFields, InputScheduler } from '@lockstep/kernel';
import type { Frame } from '../codec/index.ts';
import type { SessionOptions } from '../session/session-context.ts';

/**
 * Another logical broker that has been accepted as a link. CONNECTED has been sent; the connection delivers what
 * follows.
 */
export interface IncomingLink {
  /** The name that the connecting broker gives the link. */
  readonly link: string;
  /** The peer's permissions for the lifetime of the connection. */
  readonly access: Access;
  /** Owned by the receiver of the link, which starts it. */
  readonly connection: Connection;
  /** Set by the receiver of the link. Called once, when the connection has closed. */
  onClosed: () => void;
}

/** What a `StompConnection` gives to `Connection.start`. */
export interface SessionHandlers extends ConnectionHandlers {
  /** Replaces `data` for a connection that translates another protocol. See `FrameParser.add`. */
  frames(frames: Frame[]): void;
}

export interface StompConnectionOptions extends SessionOptions {
  /** Whether the connection has TLS below it; absent: no. */
  readonly usesTls?: boolean;
  /** True for an operator's connection, whose SENDs do not wait for memory. Absent: false. */
  readonly isOperator?: boolean;
  readonly flow: FlowOptions;
  /** Shared by all connections of the node. */
  readonly producers: BlockedProducers;
  /** Shared by all connections of the node. Absent: this connection has its own. */
  readonly turns?: InputScheduler;
  readonly clock: Clock;
  /** For heart-beats, shared by all connections of the node (`GroupedTimers`). Absent: `clock`. */
  readonly heartBeatTimers?: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly log: Logger;
  /** Absent: all clients are accepted, with all permissions. */
  readonly access?: AccessControl;
  /** For display: the client's own protocol, if the connection translates it into STOMP. */
  readonly translatedFrom?: string | undefined;
  /** The number of messages that the translation has acknowledged ahead of its client, and still keeps track of. */
  readonly countReleased?: (() => number) | undefined;
  /** Absent: links are refused. */
  readonly onLink?: (guest: IncomingLink) => void;
  /** Sees the first chunk of input, so that it can recognise a client of another protocol. */
  readonly onFirstInput?: (chunk: Uint8Array, connection: Connection) => void;
  /** Called once, when the connection has closed. */
  readonly onClosed: () => void;
}

/** Writes a log entry with the identity of the client. */
export type ClientLog = (level: 'debug' | 'info' | 'warn', message: string, fields: LogFields) => void;

/** Flow control and timeouts of one connection. */
export interface FlowOptions {
  /** In-flight requests above which reading stops. */
  readonly unansweredRequests: number;
  /** Message bytes in in-flight requests above which reading stops. */
  readonly unansweredBytes: number;
  /**
   * The longest time for which one client's frames are processed before other clients get their turn, milliseconds.
   * Short frames can be expensive.
   */
  readonly sliceMs: number;
  /**
   * Bytes of output that the client has not accepted, above which reading stops. Larger than the prefetch windows, so
   * that a client may send before it reads.
   */
  readonly outputPauseBytes: number;
  /** Bytes of output that the client has not accepted, above which the connection is closed. */
  readonly outputBytesMax: number;
  /**
   * How long a CONNECT waits for a broker that does not accept requests, milliseconds. Then the connection is closed
   * without an ERROR frame. php-stomp gives up after 2 s.
   */
  readonly connectWaitMs: number;
  /** Replaces `connectWaitMs` while the node is starting, or while the current holder of the client-id is probed. */
  readonly connectWaitMsMax: number;
  /**
   * How long a client may be blocked with `limits.parkedBytes` of frames waiting, milliseconds, limited by
   * `limits.sendWait`. Longer than a fail-over takes.
   */
  readonly parkedFullMs: number;
  /** How long a session that ends waits for replies to earlier requests, milliseconds. */
  readonly finishMs: number;
  /** How often a session or subscription that ends checks whether the client may still be reading, milliseconds. */
  readonly outputCheckMs: number;
  /** How long the client has to read the last frames and to close, milliseconds, counted from its last input. */
  readonly lingerMs: number;
  /**
   * The longest time for which a client that keeps sending can delay the close, milliseconds. It may be sending a large
   * frame over a slow line and read only afterwards.
   */
  readonly lingerMsMax: number;
  /** Bytes of input that are discarded after the session has stopped accepting frames. Beyond that, reading stops. */
  readonly lingerBytes: number;
  /** The longest time that a client without a sign of life gets to read its output, milliseconds. */
  readonly readingMsMax: number;
}

export const defaultFlowOptions: FlowOptions = {
  unansweredRequests: 10_000,
  unansweredBytes: 8 * 1024 * 1024,
  sliceMs: 10,
  outputPauseBytes: 32 * 1024 * 1024,
  outputBytesMax: 256 * 1024 * 1024,
  connectWaitMs: 1_500,
  connectWaitMsMax: 5_000,
  parkedFullMs: 5_000,
  finishMs: 5_000,
  outputCheckMs: 5_000,
  lingerMs: 3_000,
  lingerMsMax: 30_000,
  lingerBytes: 64 * 1024 * 1024,
  readingMsMax: 3_600_000,
};
