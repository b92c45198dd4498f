import { abortable } from './abort.ts';
import { IN_DOUBT, NOT_SENT, StompClientError, withAdvice } from './connection/client-error.ts';
import { KEY_HEADER, lacksKeys } from './message-keys.ts';
import { hasHeader } from './outgoing-message.ts';
import { SendWindows } from './send-windows.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { OutgoingFrame, ProgramConnection } from './connection/client-connection.ts';
import type { ReceivedFrame } from './connection/client-parser.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';

/** Frames that are written together. The receipt of the last one confirms the request. */
export interface ClientRequest {
  readonly frames: readonly OutgoingFrame[];
  /** Whether the frames mean the same over another connection. */
  readonly isRepeatable: boolean;
  /**
   * Returns the frames for a repetition, which are as many as `frames`. They are written instead of `frames` if the
   * broker may already have received the request.
   */
  readonly repetition?: () => readonly OutgoingFrame[];
  /** Sees the RECEIPT before the frames that follow it. */
  readonly onReceipt?: (receipt: ReceivedFrame) => void;
}

class QueuedRequest {
  /** The receipt of the last frame. The frames before it have the numbers before it. */
  readonly id: number;
  readonly frames: readonly OutgoingFrame[];
  readonly isRepeatable: boolean;
  readonly repetition: ClientRequest['repetition'];
  readonly onReceipt: ClientRequest['onReceipt'];
  readonly done: Promise<void>;
  resolve!: () => void;
  reject!: (error: StompClientError) => void;
  /** Written over the current connection. */
  isWritten = false;
  /** Written over any connection, so that the broker may have received it. */
  isInDoubt = false;
  /** Written over several connections. */
  isRepeated = false;
  /** The program has aborted it. */
  isWithdrawn = false;
  /** Since when it has been without a connection. */
  waitsSinceMs = 0;

  constructor(id: number, { frames, isRepeatable, repetition, onReceipt }: ClientRequest) {
    this.id = id;
    this.frames = frames;
    this.isRepeatable = isRepeatable;
    this.repetition = repetition;
    this.onReceipt = onReceipt;
    this.done = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }
}

/** Adds a request, and resolves when its receipt arrives. */
export type SubmitRequest = (request: ClientRequest, signal?: AbortSignal) => Promise<void>;

/**
 * The requests of a client that await a receipt, in order. It repeats them over the next connection.
 *
 * Lockstep can refuse a frame and go on. Any other ERROR ends the connection, and some brokers do not say which frame
 * it is about. The requests are then repeated one at a time, until an ERROR arrives while only one request is written.
 * Without this *search*, the client would repeat the refused request for ever.
 */
export class RequestQueue {
  readonly #clock: ClientClock;
  readonly #timeoutMs: number;
  #requests = new Map<number, QueuedRequest>();
  #connection: ProgramConnection | null = null;
  /** Null unless the broker lets frames pass a SEND that waits. */
  #windows: SendWindows<QueuedRequest> | null = null;
  #lastId = 0;
  #isSearching = false;
  /** While searching: the last request that may be the refused one. */
  #lastSuspect: number | null = null;
  #timer: ClientTimer | null = null;

  /** `timeoutMs`: how long a request may be without a connection; -1: no limit. */
  constructor(clock: ClientClock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** Whether a SEND without a receipt would come between requests that are repeated one at a time, or overtake one. */
  holdsBack(destination: string): boolean {
    return this.#isSearching || this.#windows?.holdsBack(destination) === true;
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
    const queued = this.#add(request);
    if (this.#connection === null) this.#startTimer();
    else if (this.#isSearching) this.#advance();
    else this.#dispatch(queued);
    return signal === undefined ? queued.done : this.#untilAborted(queued, signal);
  }

  /** A new connection: writes first what `renew` adds, then all earlier requests again. */
  resume(connection: ProgramConnection, broker: BrokerAbilities, renew: (add: SubmitRequest) => void): void {
    this.#timer?.cancel();
    const earlier = this.#requests;
    this.#requests = new Map();
    renew((request, signal) => this.#untilAborted(this.#add(request), signal));
    for (const [id, request] of earlier) {
      // A broker that knows no keys would deliver even a `removeKey` or a `hasKey` as a message.
      const isMisread = !broker.isLockstep && request.frames.some(({ headers }) => hasHeader(headers, KEY_HEADER));
      if (isMisread) request.reject(failureOf(request, lacksKeys('send', broker)));
      else this.#requests.set(id, request);
    }
    this.#connection = connection;
    if (broker.continuesAfterRefusal)
      this.#windows = new SendWindows(this.#clock, (request) => write(connection, request));
    this.#lastSuspect = this.#isSearching ? ([...this.#requests.keys()].at(-1) ?? null) : null;
    if (this.#lastSuspect === null) this.#isSearching = false;
    this.#advance();
  }

  /** The connection is lost: rejects the requests that another connection can't repeat. */
  suspend(error: StompClientError): void {
    this.#connection = null;
    this.#windows?.stop();
    this.#windows = null;
    const nowMs = this.#clock.monotonicMs();
    for (const request of [...this.#requests.values()]) {
      request.isWritten = false;
      request.waitsSinceMs = nowMs;
      if (!request.isRepeatable || request.isWithdrawn) this.#take(request.id)?.reject(failureOf(request, error));
    }
    this.#startTimer();
  }

  /**
   * A RECEIPT has arrived, or an ERROR that leaves the connection open. Answers to the first frames of a transaction
   * are ignored, because the answer to its COMMIT repeats a refusal.
   */
  answer(frame: ReceivedFrame, refusal: StompClientError | null): void {
    const wasSearching = this.#isSearching;
    const request = this.#take(Number(frame.header('receipt-id')));
    if (request === undefined) return;
    this.#windows?.markAnswered(request);
    if (refusal === null) {
      request.onReceipt?.(frame);
      request.resolve();
    } else request.reject(refusalOf(request, refusal));
    if (wasSearching) this.#advance();
  }

  /** An ERROR has arrived, after which the connection ends. `receipt`: the `receipt-id` that it names. */
  refuse(receipt: string | undefined, error: StompClientError): void {
    const written = [...this.#requests.values()].filter(({ isWritten }) => isWritten);
    const named = written.find(({ id, frames }) => Number(receipt) <= id && Number(receipt) > id - frames.length);
    if (named !== undefined) return this.#take(named.id)?.reject(error);
    // The broker ends a session whose token has expired, as when the SEND with the new token has waited behind blocked
    // frames. No request has caused this ERROR, so no search begins.
    if (error.errorCode === 'login-expired') return;
    if (this.#isSearching && written.length === 1) this.#take(written[0]!.id)?.reject(error);
    this.#isSearching = this.#requests.size > 0;
  }

  rejectAll(error: StompClientError): void {
    this.#windows?.stop();
    this.#timer?.cancel();
    for (const request of [...this.#requests.values()]) this.#take(request.id)?.reject(failureOf(request, error));
  }

  #add(request: ClientRequest): QueuedRequest {
    this.#lastId += request.frames.length;
    const queued = new QueuedRequest(this.#lastId, request);
    if (this.#timeoutMs >= 0) queued.waitsSinceMs = this.#clock.monotonicMs();
    this.#requests.set(queued.id, queued);
    return queued;
  }

  #untilAborted(request: QueuedRequest, signal: AbortSignal | undefined): Promise<void> {
    return abortable(request.done, signal, (reason) => {
      this.#withdraw(request);
      return failureOf(request, new StompClientError('aborted', 'the call was aborted', reason));
    });
  }

  #take(id: number): QueuedRequest | undefined {
    const request = this.#requests.get(id);
    this.#requests.delete(id);
    if (request !== undefined && id === this.#lastSuspect) {
      this.#lastSuspect = null;
      this.#isSearching = false;
    }
    return request;
  }

  /** Writes what may be written now: while searching the first request alone, otherwise all. */
  #advance(): void {
    if (this.#connection === null) return;
    for (const request of this.#requests.values()) {
      if (!request.isWritten) this.#dispatch(request);
      if (this.#isSearching) return;
    }
  }

  #dispatch(request: QueuedRequest): void {
    if (this.#windows === null) write(this.#connection!, request);
    else this.#windows.add(request);
  }

  #withdraw(request: QueuedRequest): void {
    request.isWithdrawn = true;
    // A written request keeps its place in its window until the broker answers.
    if (this.#windows !== null && request.isWritten) return;
    const wasSearching = this.#isSearching;
    this.#take(request.id);
    if (wasSearching) this.#advance();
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
  if (isInDoubt) return withAdvice(error, IN_DOUBT);
  return error.code === 'lost' ? withAdvice(error, NOT_SENT) : error;
}

/**
 * Returns the error for a refused request. If the request was repeated, the queue may be too full for the repetition
 * although it has stored the first copy.
 */
function refusalOf({ isRepeated }: QueuedRequest, refusal: StompClientError): StompClientError {
  if (!isRepeated || !refusal.isTemporary) return refusal;
  return withAdvice(refusal, IN_DOUBT);
}

function write(connection: ProgramConnection, request: QueuedRequest): void {
  request.isWritten = true;
  request.isRepeated = request.isInDoubt;
  request.isInDoubt = true;
  const frames = request.isRepeated && request.repetition !== undefined ? request.repetition() : request.frames;
  // Every frame has a receipt of its own, by which an ERROR can name it.
  let receipt = request.id - frames.length;
  for (const frame of frames) connection.writeWithReceipt(frame.command, ++receipt, frame.headers, frame.body);
}
