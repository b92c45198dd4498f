/** The whole client for browsers. It has the exports and the types of `index.ts`. */
import { JobClient } from './jobs/job-client.ts';
import { runtimeForPage } from './runtime/browser-runtime.ts';
import type { ConnectOptions, StompClient } from './api.ts';

export { levelOfUser } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError } from './connection/client-error.ts';
export { connectWithJobs as connect };

async function connectWithJobs(uri: string, options: ConnectOptions = {}): Promise<StompClient> {
  return new JobClient(uri, options, runtimeForPage(uri, options)).openFirst();
}
