import { AbandonedMessages } from './abandoned-messages.ts';
import { abortable, checkNotAborted } from './abort.ts';
import { BrokerAbilities } from './broker-abilities.ts';
import { BrokerConnector } from './broker-connector.ts';
import { checkDestination, checkKnownOptions, checkOptions } from './check-arguments.ts';
import { ClientSubscriptions } from './client-subscriptions.ts';
import { ClientWorkers } from './client-workers.ts';
import { parseBrokerUri } from './connection/broker-uri.ts';
import { toClientError } from './connection/client-connection.ts';
import { IN_DOUBT, StompClientError } from './connection/client-error.ts';
import { describeEndpoint } from './connection/streams.ts';
import { defaultConnectTimeoutMs, toConnectionOptions } from './connection-options.ts';
import { IncomingMessage } from './incoming-message.ts';
import { ALIAS_HEADER, headersOfKey } from './message-keys.ts';
import { messageFrame, NO_HEADERS } from './outgoing-message.ts';
import { pullMessage } from './pull-message.ts';
import { readCounts } from './queue-counts.ts';
import { RequestQueue } from './request-queue.ts';
import { REPLIES, OpenRequests } from './open-requests.ts';
import { sendAll } from './send-all.ts';
import { TokenRenewal, withTokenCheck } from './token-renewal.ts';
import { PendingTransaction, staleMessageError } from './transaction.ts';
import type { CloseOptions, ConnectOptions } from './api/connecting.ts';
import type { JobCalls, QueueCounts } from './api/jobs.ts';
import type {
  ClientSubscription,
  PullOptions,
  ReadOptions,
  ReceivedMessage,
  SubscribeOptions,
} from './api/receiving.ts';
import type { MessageContent, RequestOptions, SendAllOptions, SendOptions } from './api/sending.ts';
import type { ClientTransaction, StompClient } from './api/stomp-client.ts';
import type { ClientWorker, Job, MessageHandler, RespondOptions, WorkOptions } from './api/workers.ts';
import type { HeaderList, OutgoingFrame, ProgramConnection } from './connection/client-connection.ts';
import type { ReceivedFrame } from './connection/client-parser.ts';
import type { ClientWorkersPorts, JobHandler } from './client-workers.ts';
import type { ClientRuntime } from './connection-options.ts';
import type { MessageSettler } from './incoming-message.ts';
import type { KeyReceipt } from './message-keys.ts';
import type { AcknowledgedBy, MessageStream } from './message-stream.ts';
import type { ClientRequest } from './request-queue.ts';
import type { TransactionStep } from './transaction.ts';

/** `close` waits for a silent broker as long as a connection attempt does, but no longer than this. */
const closeTimeoutMsMax = 30_000;

type AttemptOf = ClientWorkersPorts['attemptOf'];

const NO_OPTIONS = {};
const REPLY_SOURCE = { id: REPLIES, isReader: false };

/**
 * A STOMP client that reconnects: see `StompClient`. This class has the code that every web page loads, and `JobClient`
 * adds the calls for jobs and schedules.
 */
export abstract class FailoverClient implements Omit<StompClient, keyof JobCalls | 'queue'>, MessageSettler {
  /** The broker of the current connection, or of the last one. */
  broker: BrokerAbilities = new BrokerAbilities({ connectedHeader: () => '' });
  readonly #options: ConnectOptions;
  readonly #getToken: ReturnType<typeof withTokenCheck> | null;
  readonly #runtime: ClientRuntime;
  readonly #connector: BrokerConnector;
  readonly #requests: RequestQueue;
  readonly #subscriptions: ClientSubscriptions;
  readonly #openRequests: OpenRequests;
  readonly #workers: ClientWorkers;
  readonly #abandoned: AbandonedMessages;
  readonly #id: string;
  #tokenRenewal: TokenRenewal | null = null;
  #connection: ProgramConnection | null = null;
  /** Counts the connections. */
  #epoch = 0;
  #lastId = 0;
  /** The number of the last connection that has been given a DISCONNECT. */
  #endedEpoch = 0;
  #isClosing = false;
  #disconnected: Promise<void> | null = null;
  /** Resolves when the sockets of the closed client are gone. */
  #released: Promise<void> | null = null;
  #isClosed = false;
  /** Why the client has closed; null after `close`. */
  #closeCause: StompClientError | null = null;

  constructor(uri: string, options: ConnectOptions, runtime: ClientRuntime) {
    const parsed = parseBrokerUri(uri);
    const { passcode } = options;
    this.#options = options;
    this.#getToken = typeof passcode === 'function' ? withTokenCheck(passcode) : null;
    this.#runtime = runtime;
    this.#id = runtime.createId();
    this.#abandoned = new AbandonedMessages(
      runtime.clock,
      ({ source }) => this.#subscriptions.get(source.id)?.hasWorker === false,
    );
    this.#requests = new RequestQueue(runtime.clock, parsed.timeoutMs);
    this.#subscriptions = new ClientSubscriptions(
      runtime.clock,
      (request) => this.enqueue(request),
      (messages) => this.#acknowledgeNow(messages),
      () => this.broker,
    );
    this.#openRequests = new OpenRequests(runtime.clock, (request, signal) => this.enqueue(request, signal));
    this.#workers = new ClientWorkers({
      clock: runtime.clock,
      subscribe: (call, destination, given) => this.#subscribe(call, destination, given, 'worker'),
      send: (frame) => this.enqueue({ frames: [frame], isRepeatable: true }),
      hasKey: (queue, key) => this.hasKey(queue, key),
      flush: () => this.flush(),
      notify: (callback) => this.#notify(callback),
      attemptOf: (...given) => this.attemptOf(...given),
    });
    this.#connector = new BrokerConnector(parsed, {
      connection: { ...toConnectionOptions(options, runtime), ...(this.#getToken && { passcode: this.#getToken }) },
      randomBelow: (bound) => runtime.randomBelow(bound),
      unreachableDelayMs: runtime.unreachableDelayMs,
      onFailedAttempt: (error) => this.#notify(() => options.onDisconnected?.(error)),
    });
  }

  abstract runOf(job: IncomingMessage): Pick<Job, 'signal' | 'progress'>;
  protected abstract attemptOf(...given: Parameters<AttemptOf>): ReturnType<AttemptOf>;
  /** Called when `isConnected` has changed, before any frame is repeated, and when `close` waits no longer for jobs. */
  protected abstract noteChange(isClosing: boolean): void;

  /** Returns the error that the program gets for a lost connection. */
  protected explainLoss(error: StompClientError): StompClientError {
    return error;
  }

  /** Resolves when connected. */
  async openFirst(): Promise<this> {
    const { signal } = this.#options;
    checkNotAborted(signal);
    try {
      this.#use(await abortable(this.#connector.connect(), signal, (reason) => this.#connector.abort(reason)));
    } catch (error) {
      await this.#runtime.close();
      throw error;
    }
    return this;
  }

  get isConnected(): boolean {
    return this.#connection !== null;
  }

  send(
    destination: string,
    body: MessageContent | object,
    options: SendOptions & { readonly key: string },
  ): Promise<'stored' | 'kept'>;
  send(destination: string, body: MessageContent | object, options?: SendOptions): Promise<void>;
  send(destination: string, body: MessageContent | object, options: SendOptions = NO_OPTIONS): Promise<unknown> {
    // Not `async`, which would cost each message two more promises.
    let frame: OutgoingFrame;
    try {
      if (options !== NO_OPTIONS) checkOptions('send', options);
      checkNotAborted(options.signal);
      frame = this.#messageFrame(destination, body, options);
    } catch (error) {
      return Promise.reject(error as Error);
    }
    if (options.key !== undefined) return this.enqueueKeyed(frame, options.signal).then(({ result }) => result);
    const connection = this.#connection;
    if (options.receipt !== false || connection === null || this.#requests.holdsBack(destination)) {
      return this.enqueue({ frames: [frame], isRepeatable: true }, options.signal);
    }
    const sizeRefusal = this.broker.findSizeRefusal(frame);
    if (sizeRefusal !== null) return Promise.reject(sizeRefusal);
    connection.write(frame.command, frame.headers, frame.body);
    return abortable(
      connection.waitForDrain(),
      options.signal,
      (reason) => new StompClientError('aborted', 'the call was aborted', reason, IN_DOUBT),
    );
  }

  sendAll(
    destination: string,
    messages: Parameters<StompClient['sendAll']>[1],
    options: SendAllOptions = {},
  ): Promise<number> {
    return sendAll((body, each) => this.send(destination, body, each), messages, options);
  }

  async subscribe<Data>(destination: string, options: SubscribeOptions = {}): Promise<ClientSubscription<Data>> {
    checkOptions('subscribe', options);
    const ack = options.ack ?? 'client-individual';
    return (await this.#subscribe('subscribe', destination, options, ack)) as ClientSubscription<Data>;
  }

  pull<Data>(destination: string, options: PullOptions = {}): Promise<ReceivedMessage<Data> | null> {
    const message = pullMessage(options, this.broker, this.#runtime.clock, (given) =>
      this.#subscribe('pull', destination, given, 'client-individual'),
    );
    return message as Promise<ReceivedMessage<Data> | null>;
  }

  async read<Data>(destination: string, options: ReadOptions = {}): Promise<ClientSubscription<Data>> {
    checkOptions('read', options);
    // A broker without streams would ignore the offset, and remove the messages from a queue.
    if (!this.broker.hasStreams) throw this.broker.lacks('read', 'read a stream', 'Use subscribe.');
    const reading = { ...options, from: options.from ?? 'next' };
    return (await this.#subscribe('read', destination, reading, 'subscription')) as ClientSubscription<Data>;
  }

  work<Data>(
    destination: string,
    handler: (job: Job<Data>) => unknown,
    options: WorkOptions<Data> = {},
  ): Promise<ClientWorker> {
    return this.#workers.work(destination, handler as JobHandler, options as WorkOptions, this.broker);
  }

  respond<Data>(
    destination: string,
    handler: MessageHandler<Data>,
    options: RespondOptions<Data> = {},
  ): Promise<ClientWorker> {
    return this.#workers.respond(destination, handler as MessageHandler, options as RespondOptions);
  }

  request<Reply>(
    destination: string,
    body: MessageContent | object,
    options: RequestOptions = {},
  ): Promise<ReceivedMessage<Reply>> {
    const reply = this.#openRequests.request(this.#nextId(this.#id), destination, body, options, this.broker);
    return reply as Promise<ReceivedMessage<Reply>>;
  }

  async hasKey(queue: string, key: string, options: Pick<SendOptions, 'signal'> = {}): Promise<boolean> {
    return (await this.requestKey('hasKey', queue, key, options)) === 'present';
  }

  async removeKey(queue: string, key: string, options: Pick<SendOptions, 'signal'> = {}): Promise<boolean> {
    return (await this.requestKey('removeKey', queue, key, options)) === 'removed';
  }

  async requestKey(
    call: 'hasKey' | 'removeKey',
    queue: string,
    key: string,
    options: Pick<SendOptions, 'signal'>,
  ): Promise<KeyReceipt['result']> {
    checkDestination(call, queue);
    checkKnownOptions(call, options, { signal: true });
    checkNotAborted(options.signal);
    const headers = headersOfKey(call, key, call === 'hasKey' ? 'ask' : 'remove', this.broker);
    const { result } = await this.enqueueKeyed(this.#messageFrame(queue, '', { headers }), options.signal);
    return result;
  }

  counts(queue: string, options: RequestOptions = {}): Promise<QueueCounts> {
    return readCounts(this, queue, options);
  }

  begin(): ClientTransaction {
    return new PendingTransaction({
      frameFor: (destination, body, options) => this.#messageFrame(destination, body, options),
      commit: (steps) => this.commit(steps),
    });
  }

  async close(options?: CloseOptions): Promise<void> {
    const stopping = this.#workers.stopAll(options?.timeoutMs ?? closeTimeoutMsMax);
    if (stopping !== null) await stopping;
    this.noteChange(true);
    if (this.#connection !== null) {
      this.#disconnected ??= this.#disconnect();
      await this.#disconnected;
    }
    this.#finish(null);
    await this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean> {
    const stream = message.source as MessageStream;
    if (command === 'NACK' && stream.topicRetries && stream.isUnstored(message))
      return this.#rejectInTopic(message, headers, stream);
    const frame = this.#settleFrame(message, command, headers);
    if (frame === null) return Promise.resolve(false);
    this.#subscriptions.get(message.source.id)?.dropCopiesOf(message);
    return this.enqueue({ frames: [frame], isRepeatable: false }).then(
      () => {
        this.#markSettled(message);
        return true;
      },
      (error: StompClientError) => {
        if (error.code !== 'refused') return false;
        message.markRefused();
        throw error;
      },
    );
  }

  async reject(message: IncomingMessage, headers: HeaderList): Promise<boolean> {
    const frame = this.#settleFrame(message, 'NACK', headers);
    if (frame === null) return false;
    return this.enqueue({ frames: [frame], isRepeatable: false }).then(
      () => true,
      (error: StompClientError) => (error.code === 'refused' ? Promise.reject(error) : false),
    );
  }

  async #rejectInTopic(message: IncomingMessage, headers: HeaderList, stream: MessageStream): Promise<boolean> {
    const send = (given: HeaderList): Promise<boolean> => this.reject(message, given);
    try {
      // `onError` may stop the worker, which must find the message marked as rejected.
      await Promise.resolve();
      const isConfirmed = await stream.topicRetries!.reject(message, headers, stream.hasEnded, send);
      if (isConfirmed && !message.isStale) this.#markSettled(message);
      return isConfirmed;
    } catch (error) {
      message.markRefused();
      throw error;
    }
  }

  /** Sends the frames that would wait for the end of this turn of the event loop. */
  flush(): void {
    this.#connection?.flush();
  }

  /** Makes room in a prefetch window. Nothing waits for this ACK, so it asks for no receipt. */
  makeRoom(message: IncomingMessage): void {
    const frame = this.#settleFrame(message, 'ACK', NO_HEADERS);
    if (frame !== null) this.#connection!.write(frame.command, frame.headers);
  }

  /** The messages are from one connection. The broker ignores an ACK that follows a DISCONNECT. */
  #acknowledgeNow(messages: readonly IncomingMessage[]): boolean {
    if (messages[0]!.epoch === this.#endedEpoch || !this.#isHeld(messages[0]!)) return false;
    for (const message of messages) this.makeRoom(message);
    this.flush();
    return true;
  }

  #sendDisconnect(): Promise<void> {
    this.#endedEpoch = this.#epoch;
    return ignoreFailure(this.enqueue({ frames: [{ command: 'DISCONNECT', headers: [] }], isRepeatable: false }));
  }

  #subscribe(
    call: string,
    destination: string,
    options: SubscribeOptions,
    ack: AcknowledgedBy,
  ): Promise<MessageStream> {
    return this.#subscriptions.add(call, this.#nextId('sub'), destination, options, ack);
  }

  async #disconnect(): Promise<void> {
    this.#isClosing = true;
    const timeoutMs = Math.min(this.#options.connectTimeoutMs ?? defaultConnectTimeoutMs, closeTimeoutMsMax);
    const timer = this.#runtime.clock.setTimer(timeoutMs, () => this.#finish(null));
    await this.#sendDisconnect();
    timer.cancel();
  }

  /** Runs a callback of the program. Its error becomes an uncaught exception, outside the work of the client. */
  #notify(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.#runtime.clock.atTurnEnd(() => {
        throw error;
      });
    }
  }

  /** Resolves when the receipt arrives. The caller has checked the signal. */
  enqueue(request: ClientRequest, signal?: AbortSignal): Promise<void> {
    if (this.#isClosed) return Promise.reject(this.#closedError());
    for (const frame of request.frames) {
      const sizeRefusal = this.broker.findSizeRefusal(frame);
      if (sizeRefusal !== null) return Promise.reject(sizeRefusal);
    }
    return this.#requests.submit(request, signal);
  }

  /** Like `enqueue`, for a SEND with a key. */
  protected async enqueueKeyed(frame: OutgoingFrame, signal?: AbortSignal): Promise<KeyReceipt> {
    let receipt!: ReceivedFrame;
    await this.enqueue({ frames: [frame], isRepeatable: true, onReceipt: (given) => (receipt = given) }, signal);
    // The RECEIPT for a schedule has no result.
    const result = (receipt.header('lockstep-key-result') ?? 'stored') as KeyReceipt['result'];
    return { result, alias: receipt.header(ALIAS_HEADER) };
  }

  protected async commit(steps: readonly TransactionStep[]): Promise<void> {
    const transaction: HeaderList = [['transaction', this.#nextId('tx')]];
    const frames: OutgoingFrame[] = [{ command: 'BEGIN', headers: transaction }];
    const messages: IncomingMessage[] = [];
    for (const step of steps) {
      const isSettlement = 'message' in step;
      const frame = isSettlement ? this.#settleFrame(step.message, step.command, step.headers) : step;
      if (frame === null) {
        this.#offerAgain(steps);
        throw staleMessageError();
      }
      if (isSettlement) messages.push(step.message);
      frames.push({ command: frame.command, headers: transaction.concat(frame.headers), body: frame.body });
    }
    frames.push({ command: 'COMMIT', headers: transaction });
    const epoch = this.#epoch;
    this.#abandoned.remove(messages);
    await this.enqueue({ frames, isRepeatable: messages.length === 0 }).catch((error: StompClientError) => {
      if (messages.length > 0 && this.isCurrent(epoch))
        this.#abandoned.add(messages, () => void this.#reconnect(error));
      throw error;
    });
    for (const step of steps) {
      if (!('message' in step)) continue;
      step.message.markCommitted(step.command);
      this.#markSettled(step.message);
    }
  }

  /**
   * A transaction that has lasted through a fail-over cannot be committed. The broker delivers its earlier messages
   * again by itself. The program gets the later ones again from the client: if they went back to the broker, those in
   * the subscription's buffer would overtake them.
   */
  #offerAgain(steps: readonly TransactionStep[]): void {
    const messages = new Set(steps.flatMap((step) => ('message' in step ? [step.message] : [])));
    const held = [...messages].filter((message) => this.#isHeld(message) && this.#abandoned.needsReturn(message));
    this.#abandoned.remove(held);
    for (const id of new Set(held.map(({ source }) => source.id)))
      this.#subscriptions.get(id)!.offerAgain(held.filter(({ source }) => source.id === id));
  }

  isCurrent(epoch: number): boolean {
    return epoch === this.#epoch && this.#connection !== null;
  }

  /**
   * Gives all unacknowledged messages back to the broker, by replacing the connection. After a DISCONNECT, the broker
   * counts no failed delivery.
   */
  async #reconnect(cause: StompClientError): Promise<void> {
    const epoch = this.#epoch;
    await this.#sendDisconnect();
    if (this.isCurrent(epoch)) this.dropConnection(cause);
  }

  dropConnection(cause: StompClientError): void {
    this.#connection?.destroy();
    this.#handleLoss(cause);
  }

  #markSettled(message: IncomingMessage): void {
    // The connection may have broken right after the receipt.
    const stream = this.#subscriptions.get(message.source.id);
    if (this.#connection !== null && stream === message.source) stream.markSettled(message);
  }

  #messageFrame(destination: string, body: unknown, options: SendOptions): OutgoingFrame {
    return messageFrame(destination, body, options, this.#nextId(this.#id), this.broker);
  }

  #isHeld({ epoch, source, isOfferedAgain }: IncomingMessage): boolean {
    // A later subscription may have the same id.
    return !isOfferedAgain && this.isCurrent(epoch) && this.#subscriptions.get(source.id) === source;
  }

  /** Null if the message's connection or subscription has ended. The broker then delivers the message again anyway. */
  #settleFrame(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): OutgoingFrame | null {
    if (!this.#isHeld(message)) return null;
    const names: HeaderList =
      this.#connection!.version === '1.2'
        ? [['id', message.ackId]]
        : [
            ['message-id', message.id],
            ['subscription', message.source.id],
          ];
    return { command, headers: headers.length === 0 ? names : [...names, ...headers] };
  }

  #nextId(kind: string): string {
    return `${kind}-${++this.#lastId}`;
  }

  #use(connection: ProgramConnection): void {
    if (this.#isClosed) return connection.destroy();
    this.#connection = connection;
    this.#epoch++;
    this.broker = new BrokerAbilities(connection);
    this.noteChange(false);
    this.#requests.resume(connection, this.broker, (add) => {
      this.#subscriptions.renew(add);
      this.#openRequests.renew(this.broker, add);
    });
    this.#renewTokens(connection);
    this.#notify(() => this.#options.onConnected?.(describeEndpoint(connection.broker.address)));
    // This call comes last, because `listen` reports at once if the connection is lost already.
    connection.listen({
      frame: (frame) => this.#handleFrame(frame),
      closed: (error) => this.#handleLoss(error),
    });
  }

  #renewTokens({ token }: ProgramConnection): void {
    if (token === null || this.#getToken === null || !this.broker.isLockstep) return;
    this.#tokenRenewal = new TokenRenewal(token, {
      clock: this.#runtime.clock,
      wallMs: () => this.#runtime.wallMs(),
      getToken: this.#getToken,
      send: (frame) => this.enqueue({ frames: [frame], isRepeatable: false }),
    });
  }

  #handleFrame(frame: ReceivedFrame): void {
    if (frame.command === 'RECEIPT') this.#requests.answer(frame, null);
    else if (frame.command === 'MESSAGE') this.#deliver(frame);
    else if (this.broker.continuesAfterRefusal && frame.header('refused') !== undefined) {
      this.#requests.answer(frame, toClientError(frame));
    } else this.#handleLastError(frame);
  }

  /** The broker closes the connection after this ERROR. */
  #handleLastError(frame: ReceivedFrame): void {
    const error = toClientError(frame);
    // The heart-beats have stopped. The broker has refused no frame, so the connection counts as lost.
    if (error.errorCode === 'timed-out')
      return this.dropConnection(new StompClientError('lost', error.message, undefined, undefined, false, error));
    this.#requests.refuse(frame.header('receipt-id'), error);
    this.dropConnection(error);
  }

  #deliver(frame: ReceivedFrame): void {
    const id = frame.header('subscription') ?? '';
    const stream = this.#subscriptions.get(id);
    if (stream !== undefined) stream.push(new IncomingMessage(frame, stream, this.#epoch, this));
    else if (id === REPLIES) this.#openRequests.deliver(new IncomingMessage(frame, REPLY_SOURCE, this.#epoch, this));
  }

  #handleLoss(cause: StompClientError): void {
    if (this.#isClosed || this.#connection === null) return;
    const error = this.explainLoss(cause);
    this.#connection = null;
    this.#tokenRenewal?.stop();
    this.#abandoned.clear();
    this.#requests.suspend(error.code === 'lost' ? error : new StompClientError('lost', error.message, error));
    this.#subscriptions.handleLoss();
    this.noteChange(false);
    this.#notify(() => this.#options.onDisconnected?.(error));
    if (this.#isClosing || this.#isClosed) return;
    // An ERROR is about one frame, and is not a reason to give up the other requests. So even a client without
    // fail-over reconnects after an ERROR.
    if (!this.#connector.reconnects && error.code !== 'refused') return this.#finish(error);
    this.#connector.connect().then(
      (connection) => this.#use(connection),
      (failure: unknown) => this.#finish(failure instanceof StompClientError ? failure : error),
    );
  }

  #finish(error: StompClientError | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#closeCause = error;
    this.#connector.stop();
    this.#requests.rejectAll(error ?? this.#closedError());
    this.#openRequests.rejectAll(error ?? this.#closedError());
    this.#subscriptions.finishAll(error);
    this.#workers.handleClose();
    this.#abandoned.clear();
    this.#tokenRenewal?.stop();
    const connection = this.#connection;
    this.#connection = null;
    // A broker that hangs, or has stopped reading, would never close its side.
    connection?.end();
    connection?.destroy();
    this.#released = this.#runtime.close();
    this.noteChange(true);
    this.#notify(() => this.#options.onClosed?.(error));
  }

  #closedError(): StompClientError {
    const cause = this.#closeCause;
    if (cause === null) return new StompClientError('closed', 'the client has been closed');
    return new StompClientError('closed', `the client has closed: ${cause.message}`, cause);
  }
}

async function ignoreFailure(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof StompClientError)) throw error;
  }
}
