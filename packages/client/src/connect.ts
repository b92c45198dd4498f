import { checkConnectOptions } from './check-arguments.ts';
import type { ConnectOptions } from './api/connecting.ts';
import type { StompClient } from './api/stomp-client.ts';
import { JobClient } from './jobs/job-client.ts';
import { NodeRuntime } from './runtime/node-runtime.ts';
import { openWithTracing } from './tracing/traced-client.ts';

/**
 * Connects to a STOMP broker.
 *
 * @param uri - `tcp://HOST:PORT` (or `ssl://`, `ws://`, `wss://`), which reconnects only after an ERROR, or in
 * ActiveMQ's syntax `failover:(tcp://HOST:PORT,tcp://HOST:PORT)?option=value`.
 * @returns The client, once it is connected. With `failover:` it tries without a limit, unless
 * `startupMaxReconnectAttempts` or `options.signal` sets one.
 * @throws {@link StompClientError} (as rejection)
 *
 * @example
 * ```ts
 * const client = await connect('failover:(tcp://a:61613,tcp://b:61613)');
 * await client.send('/queue/orders', 'hello');
 * await client.close();
 * ```
 */
export async function connect(uri: string, options: ConnectOptions = {}): Promise<StompClient> {
  checkConnectOptions(options);
  const runtime = new NodeRuntime(options.tls ?? {}, /^\s*failover:/.test(uri));
  return openWithTracing(options, (given) => new JobClient(uri, given, runtime).openFirst());
}
