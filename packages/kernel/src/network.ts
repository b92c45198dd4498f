export interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Mutual TLS: each side presents a certificate and accepts only certificates signed by `ca`. The caller checks the
 * names in the certificate (`Connection.certifiedNames`). All values are PEM.
 */
export interface MutualTls {
  /** This side's certificate, followed by any intermediate certificates up to `ca`. */
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** The only trusted certificate authorities. */
  readonly ca: Uint8Array;
}

export interface ListenTls extends MutualTls {
  /** Called when a TLS handshake fails and no connection is made. The error's code is `untrusted`. */
  readonly onUntrusted: (remote: Address, error: NetworkError) => void;
}

/** Reliable byte streams, as TCP gives them. */
export interface Network {
  /**
   * Port 0 selects a free port; `Listener.address` returns it. `onConnection` must call `Connection.start` in the same
   * turn. Rejects with NetworkError (`in-use`, …).
   */
  listen(address: Address, onConnection: (connection: Connection) => void, tls?: ListenTls): Promise<Listener>;
  /** True if `listen` would succeed; false: only `listen` can tell. The test itself accepts no connections. */
  isFree?(address: Address): Promise<boolean>;
  /**
   * Resolves when connected. The caller must call `Connection.start` in the turn in which the promise resolves. Rejects
   * with NetworkError. With `tls` the peer may still refuse this side's certificate afterwards: the connection then
   * closes with `untrusted`. The lookup of a host name has a limit of `timeoutMs` of its own, and the TLS handshake
   * has a fixed one.
   */
  connect(address: Address, timeoutMs: number, tls?: MutualTls): Promise<Connection>;
}

export interface Listener {
  readonly address: Address;
  /** Stops accepting connections. Established connections stay open. */
  close(): Promise<void>;
}

/** The most fragments of one message, on a transport that has messages. Each costs memory besides its bytes. */
export const messageFragmentsMax = 16_384;

export interface ConnectionHandlers {
  /** The receiver owns the bytes. Not called while paused. */
  data(chunk: Uint8Array): void;
  /**
   * A part of a message has arrived, on a transport that delivers only whole ones. It shows that the peer is alive. All
   * earlier messages have been delivered. Not called while paused.
   */
  receiving?(): void;
  /** After `write` returned false: the buffer is empty, and more may be written. */
  drain(): void;
  /**
   * `sentBytes` has grown, or the operating system has accepted a part of a large write, which does not count yet.
   * Growth during a call of the connection need not be reported.
   */
  sent?(): void;
  /**
   * The peer takes no more output, although input may remain: `sentBytes` is final. Called at most once, also while
   * paused. It is not called if the whole connection closes instead, which `close` reports.
   */
  outputClosed?(): void;
  /** The peer has finished sending. Pending output can still be written. */
  end(): void;
  /**
   * The peer's next message has too many bytes or fragments, and no more data follows. The handler reports it to the
   * peer and ends the connection. Without this handler the connection closes itself.
   */
  tooLong?(unit: 'bytes' | 'fragments'): void;
  /** The last call, made exactly once, whichever side closed. `error` is null after an orderly close. */
  close(error: NetworkError | null): void;
}

export interface Connection {
  readonly remote: Address;
  readonly local: Address;
  /**
   * Names in the peer's certificate: `CN:…` (common name), `DNS:…` and `URI:…` (alternative names). Absent without TLS.
   */
  readonly certifiedNames?: readonly string[];
  /**
   * Checks whether the peer's machine still responds, which takes some seconds if it does not. Returns true if this
   * can't be determined. If the machine no longer knows the connection, the connection closes itself. Absent if the
   * check is not supported.
   */
  isAnswering?(): Promise<boolean>;
  /** Sets the handlers and starts delivering events. Must be called exactly once. */
  start(handlers: ConnectionHandlers): void;
  /**
   * Queues bytes. The caller must not change them before `taken` is called, which may never happen; without `taken` it
   * must never change them. Returns false if the buffer is above its limit: wait for `drain`. Does nothing after the
   * connection has closed.
   */
  write(chunk: Uint8Array, taken?: () => void): boolean;
  /**
   * Sends the chunks as one message. Present only if the transport preserves message boundaries (WebSocket); replaces
   * `write` there. Incoming data may still be split and joined arbitrarily.
   */
  writeMessage?(chunks: readonly Uint8Array[]): boolean;
  /**
   * Sets how long a large incoming message may stay unread while it waits for its part of the `InputBudget`; at first
   * that time is 0. Present only if the transport assembles whole messages (WebSocket).
   */
  limitMessageWait?(waitMs: number): void;
  /** Collects writes until the matching `uncork` and then sends them together. */
  cork(): void;
  uncork(): void;
  /** Bytes written but not yet accepted by the operating system. */
  readonly bufferedBytes: number;
  /**
   * How many of the written bytes the operating system has accepted while the connection was open. It may lag behind,
   * but never counts a byte that can still be lost in this process. It keeps its value after the close. Unlike the
   * result of `write`, it proves that output has left.
   */
  readonly sentBytes: number;
  /** Applies back-pressure to the peer: no `data` until `resume`. */
  pause(): void;
  resume(): void;
  /**
   * Sends buffered data, then the end of the stream. Data still arrives until the peer ends its side too. `reason`: why
   * this side gives the peer up, in at most 123 bytes. Only a WebSocket can pass it on.
   */
  end(reason?: string): void;
  /** Discards buffered data and closes immediately. */
  destroy(): void;
}

/**
 * `refused`: no process listens at the address. `reset`: an established connection broke. `untrusted`: the TLS
 * handshake failed, because one side rejects the other's certificate or does not speak TLS. `unresolved`: the host name has no known address.
 */
export type NetworkErrorCode =
  | 'refused'
  | 'reset'
  | 'timeout'
  | 'unreachable'
  | 'unresolved'
  | 'in-use'
  | 'denied'
  | 'untrusted'
  | 'other';

/** The error of every failed network operation. */
export class NetworkError extends Error {
  override readonly name = 'NetworkError';
  readonly code: NetworkErrorCode;
  constructor(code: NetworkErrorCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.code = code;
  }
}

/** `host:port`, with brackets around an IPv6 host. */
export function formatAddress(address: Address): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`;
}

/** Tells an IPv4 or IPv6 address from a host name. */
export function isIpAddress(host: string): boolean {
  return /^\d+\.\d+\.\d+\.\d+$|:/.test(host);
}

/** Reached from this machine alone. A name other than `localhost` may point anywhere, so it does not count. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127(?:\.\d{1,3}){3}$/.test(host);
}
