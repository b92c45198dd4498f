/** The whole client for browsers. It has the exports and the types of `index.ts`. */
import { JobClient } from './jobs/job-client.ts';
import { runtimeForPage } from './runtime/browser-runtime.ts';
import { openWithTracing } from './tracing/traced-client.ts';
import type { ConnectOptions } from './api/connecting.ts';
import type { StompClient } from './api/stomp-client.ts';

export { levelOfUser } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError, UnrecoverableError } from './connection/client-error.ts';
export { connectWithJobs as connect };

async function connectWithJobs(uri: string, options: ConnectOptions = {}): Promise<StompClient> {
  const runtime = runtimeForPage(uri, options);
  return openWithTracing(options, (given) => new JobClient(uri, given, runtime).openFirst());
}
