import { toHeaderList } from './outgoing-message.ts';
import type { ConnectOptions } from './api/connecting.ts';
import type { ClientConnectionOptions } from './connection/client-connection.ts';

/** Time, chance and the network. */
export interface ClientRuntime extends Pick<ClientConnectionOptions, 'clock' | 'network' | 'dial'> {
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
  /** A uniform integer in [0, bound). */
  readonly randomBelow: (bound: number) => number;
  /** See `BrokerConnectorPorts`. */
  readonly unreachableDelayMs?: number;
  /** A text that no other client has, for `duplicate-id`. */
  readonly createId: () => string;
  /** Destroys every socket of this client, also those that still connect, and resolves when they are closed. */
  readonly close: () => Promise<void>;
}

export const defaultConnectTimeoutMs = 3000;
/** Longer intervals have more digits than brokers read, and mean the same as no heart-beats. */
const heartBeatMsMax = 10 ** 14;

export function toConnectionOptions(options: ConnectOptions, runtime: ClientRuntime): ClientConnectionOptions {
  const { clock, network, dial } = runtime;
  const heartBeatMs = Math.ceil(options.heartBeatMs ?? 10_000);
  return {
    clock,
    network,
    ...(dial === undefined ? {} : { dial }),
    login: options.login ?? null,
    passcode: options.passcode ?? null,
    ...(options.host === undefined ? {} : { host: options.host }),
    headers: [...toHeaderList(options.headers), ['on-refusal', 'continue']],
    heartBeatMs: heartBeatMs > heartBeatMsMax ? 0 : heartBeatMs,
    connectTimeoutMs: options.connectTimeoutMs ?? defaultConnectTimeoutMs,
  };
}
