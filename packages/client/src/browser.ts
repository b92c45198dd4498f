/** The client for browsers. It has the exports and the types of `index.ts`. */
import { checkConnectOptions } from './check-arguments.ts';
import { parseBrokerUri } from './connection/broker-uri.ts';
import { StompClientError } from './connection/client-error.ts';
import { FailoverClient } from './failover-client.ts';
import { BrowserRuntime } from './runtime/browser-runtime.ts';
import type { ConnectOptions, StompClient } from './api.ts';

export { levelOfUser } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError } from './connection/client-error.ts';
export { connectInBrowser as connect };

async function connectInBrowser(uri: string, options: ConnectOptions = {}): Promise<StompClient> {
  checkConnectOptions(options);
  if (options.tls !== undefined) {
    throw new StompClientError('misuse', 'connect: leave out tls, because a browser manages certificates itself');
  }
  const other = parseBrokerUri(uri).brokers.find(({ transport }) => !transport.startsWith('ws'));
  if (other !== undefined) {
    const advice = 'Write ws:// or wss://, with the WebSocket port of the broker.';
    throw new StompClientError('bad-uri', `a browser cannot connect to ${other.transport}://`, undefined, advice);
  }
  return FailoverClient.open(uri, options, new BrowserRuntime());
}
