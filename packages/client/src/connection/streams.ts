/** A host name or IP address without brackets, and a port. */
export interface BrokerEndpoint {
  readonly host: string;
  readonly port: number;
}

/** `host:port`, with brackets around an IPv6 address. */
export function describeEndpoint({ host, port }: BrokerEndpoint): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const STOMP_SUBPROTOCOLS: readonly string[] = ['v12.stomp', 'v11.stomp', 'v10.stomp'];
/** Node.js and browsers run a timer with a longer delay at once. */
export const delayMsMax = 0x7fffffff;

/** Time as the client needs it. Callbacks never run inside the call that set them. */
export interface ClientClock {
  /** Milliseconds since an arbitrary start. Never decreases. */
  monotonicMs(): number;
  setTimer(delayMs: number, callback: () => void): ClientTimer;
  /** Calls back once at the end of the current turn of the event loop. */
  atTurnEnd(callback: () => void): void;
}

export interface ClientTimer {
  /** Prevents the callback. Does nothing if it has already run. */
  cancel(): void;
}

export interface StreamHandlers<Failure extends Error = Error> {
  /** The receiver owns the bytes. */
  data(chunk: Uint8Array): void;
  /** A part of a WebSocket message has arrived, which shows that the broker is alive. */
  receiving?(): void;
  /** After `write` returned false: more may be written. */
  drain(): void;
  /** The broker has finished sending. */
  end(): void;
  /** The last call, made exactly once. */
  close(error: Failure | null): void;
}

/** A connected byte stream to a broker. Lockstep's own connections have the same shape. */
export interface ClientStream {
  readonly remote: BrokerEndpoint;
  readonly local: BrokerEndpoint;
  /** Sets the handlers and starts delivering events. Must be called exactly once. */
  start(handlers: StreamHandlers): void;
  /** Queues bytes, which must not change afterwards. Returns false if the caller should wait for `drain`. */
  write(chunk: Uint8Array): boolean;
  /** Sends the chunks as one message. Present only over WebSocket, where it replaces `write`. */
  writeMessage?(chunks: readonly Uint8Array[]): boolean;
  /** Collects writes until the matching `uncork` and then sends them together. */
  cork(): void;
  uncork(): void;
  /** Bytes written but not yet accepted by the operating system. */
  readonly bufferedBytes: number;
  /** No `data` until `resume`. */
  pause(): void;
  resume(): void;
  /** Sends buffered data, then the end of the stream. */
  end(): void;
  /** Discards buffered data and closes immediately. */
  destroy(): void;
}

/**
 * Like `setTimer`, for a time limit on the broker's answer. After a blocked event loop, timers run before the input that
 * has arrived meanwhile, so the callback waits until the loop has read that input.
 */
export function setInputTimer(clock: ClientClock, delayMs: number, callback: () => void): ClientTimer {
  let isCancelled = false;
  const expire = (): void => {
    if (!isCancelled) callback();
  };
  const timer = clock.setTimer(delayMs, () => clock.atTurnEnd(() => clock.atTurnEnd(expire)));
  return {
    cancel() {
      isCancelled = true;
      timer.cancel();
    },
  };
}
