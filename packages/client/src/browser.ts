/** The small client for browsers. It has the exports and the types of `index.ts`, and refuses the calls of `jobs`. */
import { StompClientError, UnrecoverableError } from './connection/client-error.ts';
import { FailoverClient } from './failover-client.ts';
import { messageOfError } from './outgoing-message.ts';
import { runtimeForPage } from './runtime/browser-runtime.ts';
import type { ConnectOptions } from './api/connecting.ts';
import type { StompClient } from './api/stomp-client.ts';
import type { WorkOptions } from './api/workers.ts';
import type { JobAttempt, JobHandler } from './client-workers.ts';

export { levelOfUser } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError, UnrecoverableError } from './connection/client-error.ts';
export { connectInBrowser as connect };

function refuse(): never {
  throw new StompClientError('misuse', 'a page needs connect of lockstep/client/jobs for this');
}

class PageClient extends FailoverClient implements StompClient {
  readonly queue = refuse;
  readonly submit = refuse;
  readonly job = refuse;
  readonly schedule = refuse;
  readonly unschedule = refuse;
  readonly runOf = refuse;

  protected noteChange(): void {}

  protected attemptOf(handler: JobHandler, options: WorkOptions): JobAttempt {
    if (options.timeoutMs !== undefined || options.storedError !== undefined) refuse();
    return async (job, worker) => {
      try {
        await handler(job);
        return 'done';
      } catch (thrown) {
        worker.noteFailure(job, thrown);
        return {
          requeue: options.attempts !== 1 && !(thrown instanceof UnrecoverableError),
          error: messageOfError(thrown),
        };
      }
    };
  }
}

async function connectInBrowser(uri: string, options: ConnectOptions = {}): Promise<StompClient> {
  if (options?.openTelemetry) refuse();
  return new PageClient(uri, options, runtimeForPage(uri, options)).openFirst();
}
