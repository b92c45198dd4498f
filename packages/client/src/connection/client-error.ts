import type { ErrorCode } from '@lockstep/stomp-server/codec';

/**
 * - `refused`: the broker answered with an ERROR frame, whose text is in `message`, or it cannot do what the call asks
 * - `lost`: the connection broke before the answer, so it is unknown whether the request took effect
 * - `unreachable`: no broker accepted a connection within the attempts that the URI allows
 * - `untrusted`: the TLS handshake failed
 * - `timeout`: there was no connection for the `timeout` of the URI, or no reply within the `timeoutMs` of a request
 * - `aborted`: the `AbortSignal` of the call has fired; its reason is in `cause`
 * - `closed`: the client has been closed, or has given up for the reason in `cause`
 * - `dropped`: a worker has given up a message of a plain topic, which has no dead letters
 * - `invalid-data`: a schema of a queue refuses a value; the schema's issues are in `cause`
 * - `bad-uri`: the URI is invalid
 * - `misuse`: the call is invalid, whatever the broker does
 */
export type StompClientErrorCode =
  | 'refused'
  | 'lost'
  | 'unreachable'
  | 'untrusted'
  | 'timeout'
  | 'aborted'
  | 'closed'
  | 'dropped'
  | 'invalid-data'
  | 'bad-uri'
  | 'misuse';

/** Advice for a request that has been sent and has no answer. */
export const IN_DOUBT =
  'The request may have taken effect. Repeat a send or a transaction with the same duplicateId, so that Lockstep stores it once.';
/** Advice for a request that has not been sent. */
export const NOT_SENT = 'The client has not sent the request, so it had no effect.';
export const UNREACHABLE =
  'Check that a broker runs, that the URI has its host and port, and that no firewall is in between.';

/** What a `WrongPortError` says about a server that has given no answer. */
export const CLOSED_EARLY = 'closed the connection before the login was complete';
const WRONG_PORT =
  'Match the scheme to the port: tcp:// (STOMP), ssl:// (STOMP over TLS), ws:// (WebSocket) or wss:// (WebSocket over TLS). `lockstep status` shows the URI for clients, and whether there is a master.';

const ADVICE: Readonly<Record<StompClientErrorCode, string>> = {
  refused: 'Correct what the message names. The broker would refuse the same request again.',
  lost: 'Check the network, and the log of the broker.',
  unreachable: UNREACHABLE,
  untrusted:
    'Name the authority that signed the certificate of the broker in `tls.ca`, and connect by a name in the certificate.',
  timeout: NOT_SENT,
  aborted: NOT_SENT,
  closed: 'Open another client with `connect`.',
  dropped: 'A topic has no dead letters. To keep such messages, work on a queue or a durable subscription.',
  'invalid-data': 'Correct the value, or the schema.',
  'bad-uri': 'Write tcp://HOST:PORT (or ssl://, ws://, wss://), or failover:(tcp://HOST:PORT,tcp://HOST:PORT).',
  misuse: 'Correct the call.',
};

/** The error of every failed operation of the client. */
export class StompClientError extends Error {
  override readonly name = 'StompClientError';
  readonly code: StompClientErrorCode;
  /** What to do about it. After an ERROR frame, this is the broker's own hint if it gave one. */
  readonly advice: string;
  /** Lockstep has refused the call for a cause that passes, such as a full queue. The same call may succeed later. */
  readonly isTemporary: boolean;
  /**
   * Why Lockstep has refused the call or ended the connection, such as `queue-full`. Other brokers give no such code.
   * Later versions may add codes.
   */
  readonly errorCode: ErrorCode | undefined;
  /** The limit that has refused a further subscription, with the `errorCode` `limit-reached`. */
  readonly maxSubscriptions: number | undefined;

  constructor(
    code: StompClientErrorCode,
    message: string,
    cause?: unknown,
    advice: string = ADVICE[code],
    isTemporary: boolean = false,
    details: Partial<Pick<StompClientError, 'errorCode' | 'maxSubscriptions'>> = {},
  ) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.advice = advice;
    this.isTemporary = isTemporary;
    this.errorCode = details.errorCode;
    this.maxSubscriptions = details.maxSubscriptions;
  }
}

/** Returns a copy of the error with other advice. */
export function withAdvice(error: StompClientError, advice: string): StompClientError {
  return new StompClientError(error.code, error.message, error.cause, advice, error.isTemporary, error);
}

/** The client waits this long before it repeats a frame of its own after a temporary refusal. */
export const refusalPauseMs = 1000;

export function isTemporaryError(error: unknown): boolean {
  return error instanceof StompClientError && error.isTemporary;
}

/** A handler of `work` throws this error, or one of a subclass, to make its job a dead letter without a further attempt. */
export class UnrecoverableError extends Error {
  override name = 'UnrecoverableError';
}

/**
 * The handler of a request or a job has thrown an error with this `message` and `code`. If a worker stores the details of
 * errors, `cause` is the `StoredError`.
 */
export class HandlerError extends Error {
  override readonly name = 'HandlerError';
  readonly code: string | number | undefined;

  constructor(message: string, code?: string | number, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }
}

/**
 * The port accepts connections, but does not answer as the scheme of the URI demands. A node without a master can cause
 * this error even at the right port.
 */
export class WrongPortError extends StompClientError {
  constructor(code: 'unreachable' | 'untrusted', message: string, cause: unknown) {
    super(code, message, cause, WRONG_PORT);
  }
}
