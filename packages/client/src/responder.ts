import { isTemporaryError } from './connection/client-error.ts';
import { describeError, isContent, JSON_TYPE, messageOfError, NO_HEADERS, frameWithBody } from './outgoing-message.ts';
import type { MessageHandler } from './api/workers.ts';
import type { StompClientError } from './connection/client-error.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { HandlerOutcome, JobRunner, JobWorker } from './job-worker.ts';

export interface ResponderPorts {
  readonly send: (frame: OutgoingFrame) => Promise<void>;
  readonly report: JobRunner['report'];
}

/** Marks a reply whose body is `{ "message": …, "code": … }` of an error. */
export const REPLY_ERROR = 'reply-error';

/** Runs the handler of `respond`. A request is acknowledged only when the broker has its reply. */
export class Responder implements JobRunner {
  readonly report: JobRunner['report'];
  readonly #handler: MessageHandler;
  readonly #ports: ResponderPorts;

  constructor(handler: MessageHandler, ports: ResponderPorts) {
    this.#handler = handler;
    this.#ports = ports;
    this.report = ports.report;
  }

  async run(request: IncomingMessage, worker: JobWorker): Promise<HandlerOutcome> {
    const expectsReply = Boolean(request.header('reply-to'));
    let reply: OutgoingFrame;
    try {
      const result = await this.#handler(request);
      if (!expectsReply) return 'done';
      reply = resultReply(request, result);
    } catch (error) {
      if (!expectsReply) {
        worker.noteFailure(request, error);
        return { requeue: false, error: messageOfError(error) };
      }
      this.report(error, request);
      reply = errorReply(request, error);
    }
    // The handler has called `nack` itself, so this attempt sends no reply. If the request is delivered again, a later
    // attempt answers it.
    if (request.isRejected) return 'done';
    try {
      return await this.#send(reply, worker);
    } catch (error) {
      if ((error as StompClientError).code !== 'refused') return 'left';
      this.report(error, request);
      // The reply was refused, for example because it is too large. A short reply with that error may still reach the
      // caller.
      await this.#ports.send(errorReply(request, error)).catch(() => {});
      return { requeue: false, error };
    }
  }

  /**
   * Sends the reply, and repeats it after a temporary refusal, as for a full reply queue. The request gets no NACK
   * meanwhile, because that would count as a failed delivery.
   */
  async #send(reply: OutgoingFrame, worker: JobWorker): Promise<HandlerOutcome> {
    for (;;) {
      try {
        await this.#ports.send(reply);
        return 'done';
      } catch (error) {
        if (!isTemporaryError(error)) throw error;
      }
      if (worker.isStopping) return 'left';
      await worker.pause();
    }
  }
}

function resultReply(request: IncomingMessage, result: unknown): OutgoingFrame {
  // `send` checks and encodes ordinary objects itself. It takes neither primitive values nor objects that stand for a
  // primitive value, such as a Date.
  if (isContent(result) || (typeof result === 'object' && result !== null && !('toJSON' in result))) {
    return replyTo(request, result, NO_HEADERS);
  }
  return replyTo(request, JSON.stringify(result) ?? 'null', [JSON_TYPE]);
}

function errorReply(request: IncomingMessage, error: unknown): OutgoingFrame {
  return replyTo(request, describeError(error), [[REPLY_ERROR, 'true']]);
}

function replyTo(request: IncomingMessage, body: unknown, headers: HeaderList): OutgoingFrame {
  const own: HeaderList[number][] = [['destination', request.header('reply-to')!]];
  const id = request.header('correlation-id');
  if (id !== undefined) own.push(['correlation-id', id]);
  return frameWithBody(own, body, headers);
}
