import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';

import { abortable } from './abort.ts';
import { IN_DOUBT, NOT_SENT, StompClientError } from './connection/client-error.ts';
import type { ClientConnection, HeaderList } from './connection/client-connection.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';

export interface OutgoingFrame {
  readonly command: ClientCommand;
  readonly headers: HeaderList;
  readonly body?: Uint8Array | undefined;
}

/** Frames that are written together. The receipt of the last one confirms the request. */
export interface ClientRequest {
  readonly frames: readonly OutgoingFrame[];
  /** Whether the frames mean the same over another connection. */
  readonly isRepeatable: boolean;
  /** Sees the RECEIPT before the frames that follow it. */
  readonly onReceipt?: (receipt: Frame) => void;
}

interface QueuedRequest extends ClientRequest {
  readonly id: string;
  readonly resolve: () => void;
  readonly reject: (error: StompClientError) => void;
  /** Written over the current connection. */
  isWritten: boolean;
  /** Written over any connection, so that the broker may have received it. */
  isInDoubt: boolean;
  /** Since when it has been without a connection. */
  waitsSinceMs: number;
}

/** Separates the number of a request from that of a frame in `receipt`. */
const FRAME_MARK = '/';

/**
 * The requests of a client that await a receipt, in order. It repeats them over the next connection.
 *
 * An ERROR ends the connection, and some brokers do not say which frame it is about. The requests are then repeated one
 * at a time, until the refused one is alone with its ERROR. Otherwise the client would repeat that one for ever.
 */
export class RequestQueue {
  readonly #clock: ClientClock;
  readonly #timeoutMs: number;
  #requests = new Map<string, QueuedRequest>();
  #connection: ClientConnection | null = null;
  #lastId = 0;
  #isSearching = false;
  /** While searching: the last request that may be the refused one. */
  #lastSuspect: string | null = null;
  #timer: ClientTimer | null = null;

  /** `timeoutMs`: how long a request may be without a connection; -1: no limit. */
  constructor(clock: ClientClock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** Whether requests are repeated one at a time, so that no frame without a receipt may come between them. */
  get isSearching(): boolean {
    return this.#isSearching;
  }

  /**
   * The caller has checked the signal. Resolves when the receipt arrives. Rejects at once with `lost` if there is no
   * connection and the request is not repeatable.
   */
  submit(request: ClientRequest, signal?: AbortSignal): Promise<void> {
    if (this.#connection === null && !request.isRepeatable) {
      const message = `${request.frames[0]?.command ?? ''}: not connected`;
      return Promise.reject(new StompClientError('lost', message, undefined, NOT_SENT));
    }
    const { queued, done } = this.#add(request);
    if (this.#connection === null) this.#startTimer();
    else if (this.#isSearching) this.#advance(this.#connection);
    else write(this.#connection, queued);
    return abortable(done, signal, (reason) => {
      this.#withdraw(queued.id);
      return failureOf(queued, new StompClientError('aborted', 'the call was aborted', reason));
    });
  }

  /** A new connection: writes first what `renew` adds, then all earlier requests again. */
  resume(connection: ClientConnection, renew: (add: (request: ClientRequest) => Promise<void>) => void): void {
    this.#timer?.cancel();
    const earlier = this.#requests;
    this.#requests = new Map();
    renew((request) => this.#add(request).done);
    for (const [id, request] of earlier) this.#requests.set(id, request);
    this.#connection = connection;
    this.#lastSuspect = this.#isSearching ? ([...this.#requests.keys()].at(-1) ?? null) : null;
    if (this.#lastSuspect === null) this.#isSearching = false;
    this.#advance(connection);
  }

  /** The connection is lost: rejects the requests that another connection can't repeat. */
  suspend(error: StompClientError): void {
    this.#connection = null;
    const nowMs = this.#clock.monotonicMs();
    for (const request of [...this.#requests.values()]) {
      request.isWritten = false;
      request.waitsSinceMs = nowMs;
      if (!request.isRepeatable) this.#take(request.id)?.reject(failureOf(request, error));
    }
    this.#startTimer();
  }

  /** A RECEIPT has arrived. */
  confirm(receipt: Frame): void {
    const wasSearching = this.#isSearching;
    const request = this.#take(receipt.header('receipt-id') ?? '');
    request?.onReceipt?.(receipt);
    request?.resolve();
    if (wasSearching && this.#connection !== null) this.#advance(this.#connection);
  }

  /** An ERROR has arrived, after which the connection ends. `receipt`: the `receipt-id` that it names. */
  refuse(receipt: string | undefined, error: StompClientError): void {
    const named = receipt === undefined ? undefined : this.#take(receipt.split(FRAME_MARK, 1)[0]!);
    if (named !== undefined) return named.reject(error);
    const written = [...this.#requests.values()].filter(({ isWritten }) => isWritten);
    if (this.#isSearching && written.length === 1) this.#take(written[0]!.id)?.reject(error);
    this.#isSearching = this.#requests.size > 0;
  }

  rejectAll(error: StompClientError): void {
    this.#timer?.cancel();
    for (const request of [...this.#requests.values()]) this.#take(request.id)?.reject(failureOf(request, error));
  }

  #add(request: ClientRequest): { readonly queued: QueuedRequest; readonly done: Promise<void> } {
    const { promise, resolve, reject } = createDeferred();
    const id = `r-${++this.#lastId}`;
    const waitsSinceMs = this.#timeoutMs < 0 ? 0 : this.#clock.monotonicMs();
    const queued = { ...request, id, resolve, reject, isWritten: false, isInDoubt: false, waitsSinceMs };
    this.#requests.set(id, queued);
    return { queued, done: promise };
  }

  #take(id: string): QueuedRequest | undefined {
    const request = this.#requests.get(id);
    this.#requests.delete(id);
    if (request !== undefined && id === this.#lastSuspect) {
      this.#lastSuspect = null;
      this.#isSearching = false;
    }
    return request;
  }

  /** Writes what may be written now: while searching the first request alone, otherwise all. */
  #advance(connection: ClientConnection): void {
    for (const request of this.#requests.values()) {
      if (!request.isWritten) write(connection, request);
      if (this.#isSearching) return;
    }
  }

  #withdraw(id: string): void {
    const wasSearching = this.#isSearching;
    this.#take(id);
    if (wasSearching && this.#connection !== null) this.#advance(this.#connection);
  }

  /** Sets the timer for the first request, which has waited longest. */
  #startTimer(): void {
    this.#timer?.cancel();
    const [first] = this.#requests.values();
    if (this.#timeoutMs < 0 || first === undefined) return;
    const restMs = first.waitsSinceMs + this.#timeoutMs - this.#clock.monotonicMs();
    this.#timer = this.#clock.setTimer(Math.max(0, restMs), () => this.#rejectOverdue());
  }

  #rejectOverdue(): void {
    const limitMs = this.#clock.monotonicMs() - this.#timeoutMs;
    const error = new StompClientError('timeout', `no connection to a broker for ${this.#timeoutMs} ms`);
    for (const request of [...this.#requests.values()]) {
      if (request.waitsSinceMs > limitMs) break;
      this.#take(request.id)?.reject(failureOf(request, error));
    }
    this.#startTimer();
  }
}

/** The error of the connection or the client as that of a request, with advice that holds for this request. */
function failureOf({ isInDoubt }: QueuedRequest, error: StompClientError): StompClientError {
  const { code, message, cause } = error;
  if (isInDoubt) return new StompClientError(code, message, cause, IN_DOUBT);
  return code === 'lost' ? new StompClientError(code, message, cause, NOT_SENT) : error;
}

function write(connection: ClientConnection, request: QueuedRequest): void {
  request.isWritten = true;
  request.isInDoubt = true;
  const last = request.frames.length - 1;
  for (const [index, { command, headers, body }] of request.frames.entries()) {
    // Every frame has a receipt of its own, by which an ERROR can name it.
    const receipt = index === last ? request.id : `${request.id}${FRAME_MARK}${index}`;
    connection.write(command, [['receipt', receipt], ...headers], body);
  }
}

interface Deferred {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: StompClientError) => void;
}

function createDeferred(): Deferred {
  let resolve: () => void = () => {};
  let reject: (error: StompClientError) => void = () => {};
  const promise = new Promise<void>((resolvePromise, rejectPromise) => {
    resolve = resolvePromise;
    reject = rejectPromise;
  });
  return { promise, resolve, reject };
}
