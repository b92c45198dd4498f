/** What the main thread and a client thread tell each other. The id of a record is that of a connection or a listener. */
import type { Address, NetworkErrorCode, SharedQuota } from '@lockstep/kernel';

import type { ListenerLayers, ListenerState } from '../client-network.ts';

/** Records from the main thread. Most are calls of the `Connection` method with that name. */
export const ToThread = {
  write: 0,
  /** A chunk of `writeMessage`; its last chunk is a `message`. */
  messagePart: 1,
  message: 2,
  cork: 3,
  uncork: 4,
  pause: 5,
  resume: 6,
  /** With the reason, if there is one. */
  end: 7,
  destroy: 8,
  isAnswering: 9,
  /** The main thread has consumed this many more bytes of input. */
  consumed: 10,
  /** With a `ListenRequest`. The answer is `done`. */
  listen: 11,
  /** The answer is `done`. */
  closeListener: 12,
  /** With a `ListenerState`. */
  update: 13,
  /** The answer is `pong`. */
  ping: 14,
  /** The thread sends its remaining output and ends. */
  stop: 15,
  limitMessageWait: 16,
} as const;

/** Records from a client thread. The first six are the events of `ConnectionHandlers`. */
export const ToMain = {
  data: 0,
  end: 1,
  /** With 1 for too many fragments, or 0 for too many bytes. */
  tooLong: 2,
  /** With an `ErrorData` or null. */
  close: 3,
  /** With `Connection.sentBytes`. */
  sent: 4,
  outputClosed: 5,
  /** The result of `isAnswering`: 1 or 0. */
  answering: 6,
  /** With an `Accepted`. */
  accepted: 7,
  /** With a `Refused`. */
  refused: 8,
  /** With a `ListenResult`. */
  done: 9,
  pong: 10,
  /** See `ConnectionHandlers.receiving`. */
  receiving: 11,
} as const;

/** Input of one connection that a client thread may always send ahead of what the main thread has consumed, bytes. */
export const readAheadBytes: number = 32 * 1024;

/** The `workerData` of a client thread. */
export interface ThreadStart {
  readonly keepAliveMs: number;
  readonly slots: SharedQuota;
  readonly state: ListenerState;
}

export interface ListenRequest {
  readonly layers: ListenerLayers;
  readonly address: Address;
  /** The IP address of `address.host`. */
  readonly ip: string;
  /** Several threads listen on the port: this is the `first` of them, or a `further` one. */
  readonly sharing: 'none' | 'first' | 'further';
  readonly budget: SharedQuota;
}

export interface ErrorData {
  readonly code: NetworkErrorCode;
  readonly message: string;
}

/** The port of the listener, or why it is not open. */
export type ListenResult = number | ErrorData;

export interface Accepted {
  readonly listener: number;
  readonly remote: Address;
  readonly local: Address;
  readonly certifiedNames: readonly string[] | undefined;
  readonly hasMessages: boolean;
}

export interface Refused {
  readonly remote: Address;
  readonly why: string;
}
