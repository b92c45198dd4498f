// The options of `connect` and `close`.
import type { StompClientError } from '../connection/client-error.ts';
import type { HeaderValues } from './sending.ts';

/** Certificates and key as PEM. */
export interface ClientTlsOptions {
  /** The trusted authorities. Default: those of Node.js. */
  readonly ca?: string | Uint8Array | undefined;
  /** The certificate of this client, if the broker demands one. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
}

export interface ConnectOptions {
  /** Login for all addresses whose part of the URI has none. */
  readonly login?: string | undefined;
  /**
   * A function is called for each attempt to connect. If the function returns a JWT, the client calls it again before
   * the token expires, and gives Lockstep the new token without a reconnect.
   */
  readonly passcode?: string | (() => string | Promise<string>) | undefined;
  /** The virtual host. Default: the host of the address. RabbitMQ needs `/` unless configured otherwise. */
  readonly host?: string | undefined;
  /** Further headers of CONNECT, such as `client-id`. */
  readonly headers?: HeaderValues | undefined;
  /** For `ssl://` and `wss://` in Node.js. */
  readonly tls?: ClientTlsOptions | undefined;
  /** Interval of heart-beats in both directions, in milliseconds; 0 or `Infinity`: none. Default 10,000. */
  readonly heartBeatMs?: number | undefined;
  /**
   * Timeout of each connection attempt, and again for its CONNECTED, in milliseconds; `Infinity`: none. Default 3,000.
   */
  readonly connectTimeoutMs?: number | undefined;
  /** The module `@opentelemetry/api`. The client then makes spans, and passes the trace on in the headers of messages. */
  readonly openTelemetry?: Readonly<Record<'trace' | 'context' | 'propagation' | 'ROOT_CONTEXT', object>> | undefined;
  /** Ends the attempts to connect. Has no effect once `connect` has resolved. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called after each successful connection, with `HOST:PORT`. An error of this callback or the following ones becomes
   * an uncaught exception, and does not affect the client.
   */
  readonly onConnected?: ((broker: string) => void) | undefined;
  /**
   * Called after each lost connection, and after each failed attempt to connect to any of the brokers. The client goes
   * on trying.
   */
  readonly onDisconnected?: ((error: StompClientError) => void) | undefined;
  /** Called once, when the client has closed for good. `error` is null after `close`. */
  readonly onClosed?: ((error: StompClientError | null) => void) | undefined;
}

export interface CloseOptions {
  /** How long running jobs may take, in milliseconds. Then their signals abort, and they return to their queues. Default 30,000. */
  readonly timeoutMs?: number | undefined;
}
