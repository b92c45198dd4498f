import { checkNotAborted, onAbort } from './abort.ts';
import { checkDestination, checkMs, checkOptions } from './check-arguments.ts';
import { HandlerError, StompClientError, withAdvice } from './connection/client-error.ts';
import { REPEATED_REQUEST } from './incoming-message.ts';
import { hasHeader, frameWithBody, toHeaderList } from './outgoing-message.ts';
import { REPLY_ERROR } from './responder.ts';
import type { ReceivedMessage } from './api/receiving.ts';
import type { RequestOptions } from './api/sending.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';
import type { ClientClock } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { SubmitRequest } from './request-queue.ts';

interface OpenRequest {
  /** Returns the SEND, whose `expiration` is the time left until the request times out. */
  readonly frame: () => OutgoingFrame;
  /** Withdraws the SEND if it has no receipt yet. */
  readonly sending: AbortController;
  readonly end: (result: ReceivedMessage | Error) => void;
  /** The broker has confirmed the SEND. Until then, the `RequestQueue` repeats the SEND after a fail-over. */
  isConfirmed: boolean;
}

/** The queue for replies, and the id of its subscription. */
// oxlint-disable-next-line lockstep/no-destination-literals -- all brokers know this name, and the client has no `kernel`
export const REPLIES = '/temp-queue/lockstep-client-replies';
const defaultTimeoutMs = 30_000;
const MAY_HAVE_RUN = 'The handler may have run, or may still run.';

/**
 * The calls of `request` that wait for their replies. A temporary queue ends with its connection, so the next connection
 * repeats these requests (ADR 0040).
 */
export class OpenRequests {
  readonly #clock: ClientClock;
  readonly #submit: SubmitRequest;
  readonly #open = new Map<string, OpenRequest>();
  #isSubscribed = false;

  constructor(clock: ClientClock, submit: SubmitRequest) {
    this.#clock = clock;
    this.#submit = submit;
  }

  /** `id` is unique among all clients. */
  request(
    id: string,
    destination: string,
    body: unknown,
    options: RequestOptions,
    broker: BrokerAbilities,
  ): Promise<ReceivedMessage> {
    return new Promise((resolve, reject) => {
      const { timeoutMs = defaultTimeoutMs, signal } = checkRequest(destination, options);
      const own: HeaderList[number][] = [
        ['destination', destination],
        ['reply-to', REPLIES],
        ['correlation-id', id],
      ];
      const { command, headers, body: bytes } = frameWithBody(own, body, toRequestHeaders(options));
      const dueMs = this.#clock.monotonicMs() + timeoutMs;
      // The broker drops a request whose caller no longer waits. RabbitMQ knows the lifetime by this name, too.
      const lifetime = (): string => String(Math.max(1, Math.ceil(dueMs - this.#clock.monotonicMs())));
      const timer = this.#clock.setTimer(timeoutMs, () => {
        const message = `no reply from ${destination} within ${timeoutMs} ms`;
        open.end(new StompClientError('timeout', message, undefined, `Check that a responder runs. ${MAY_HAVE_RUN}`));
      });
      const stopListening = onAbort(signal, () =>
        open.end(new StompClientError('aborted', 'the call was aborted', signal!.reason, MAY_HAVE_RUN)),
      );
      const open: OpenRequest = {
        frame: () => ({ command, headers: [...headers, ['expiration', lifetime()]], body: bytes }),
        sending: new AbortController(),
        isConfirmed: false,
        end: (result) => {
          if (!this.#open.delete(id)) return;
          timer.cancel();
          stopListening();
          if (!open.isConfirmed) open.sending.abort();
          if (result instanceof Error) reject(result);
          else resolve(result);
        },
      };
      this.#open.set(id, open);
      this.#subscribe(broker, this.#submit);
      this.#send(open, this.#submit);
    });
  }

  /** The first reply to a request counts. */
  deliver(reply: IncomingMessage): void {
    const open = this.#open.get(reply.header('correlation-id') ?? '');
    open?.end(reply.header(REPLY_ERROR) === 'true' ? toHandlerError(reply) : reply);
  }

  /** Asks again over a new connection. */
  renew(broker: BrokerAbilities, add: SubmitRequest): void {
    this.#isSubscribed = false;
    if (this.#open.size > 0) this.#subscribe(broker, add);
    for (const open of this.#open.values()) if (open.isConfirmed) this.#send(open, add);
  }

  rejectAll(error: StompClientError): void {
    const failure = mayHaveRun(error);
    for (const open of this.#open.values()) open.end(failure);
  }

  #subscribe(broker: BrokerAbilities, submit: SubmitRequest): void {
    if (this.#isSubscribed || broker.subscribesToReplies) return;
    this.#isSubscribed = true;
    const headers: HeaderList = [
      ['id', REPLIES],
      ['destination', REPLIES],
    ];
    submit({ frames: [{ command: 'SUBSCRIBE', headers }], isRepeatable: false }).catch((error: StompClientError) => {
      if (error.code === 'refused') this.rejectAll(error);
    });
  }

  #send(open: OpenRequest, submit: SubmitRequest): void {
    const isRepetition = open.isConfirmed;
    open.isConfirmed = false;
    const onReceipt = (): void => void (open.isConfirmed = true);
    const repetition = (): OutgoingFrame[] => [markRepeated(open.frame())];
    const frames = isRepetition ? repetition() : [open.frame()];
    submit({ frames, isRepeatable: true, repetition, onReceipt }, open.sending.signal).catch(
      (error: StompClientError) => open.end(isRepetition ? mayHaveRun(error) : error),
    );
  }
}

function markRepeated(frame: OutgoingFrame): OutgoingFrame {
  return { ...frame, headers: [[REPEATED_REQUEST, 'true'], ...frame.headers] };
}

function mayHaveRun(error: StompClientError): StompClientError {
  return withAdvice(error, MAY_HAVE_RUN);
}

function checkRequest(destination: string, options: RequestOptions): RequestOptions {
  checkDestination('request', destination);
  checkOptions('request', options);
  checkMs('request', 'timeoutMs', options.timeoutMs ?? defaultTimeoutMs, 1);
  checkNotAborted(options.signal);
  return options;
}

/**
 * Returns the program's headers for a request, and refuses those that would keep the reply away. For example, a
 * duplicate id would make the broker drop the repetition of a request.
 */
function toRequestHeaders(options: RequestOptions): HeaderList {
  const headers = toHeaderList(options.headers);
  const taken = ['reply-to', 'correlation-id', 'duplicate-id', '_AMQ_DUPL_ID'].find((name) => hasHeader(headers, name));
  if (taken === undefined) return headers;
  throw new StompClientError('misuse', `request: leave out the header '${taken}', which would keep the reply away`);
}

function toHandlerError(reply: IncomingMessage): HandlerError {
  try {
    const { message, code } = reply.json() as { readonly message: string; readonly code?: string | number };
    return new HandlerError(message, code);
  } catch {
    return new HandlerError(reply.text());
  }
}
