import type { Frame } from '@lockstep/stomp-server/codec';

import { abortable, checkNotAborted } from './abort.ts';
import { checkBody, checkDestination, checkOptions } from './check-arguments.ts';
import { BrokerConnector } from './broker-connector.ts';
import { parseBrokerUri } from './connection/broker-uri.ts';
import { toClientError } from './connection/client-connection.ts';
import { IN_DOUBT, StompClientError } from './connection/client-error.ts';
import { describeEndpoint } from './connection/streams.ts';
import { IncomingMessage, toHeaderList } from './incoming-message.ts';
import { RequestQueue } from './request-queue.ts';
import { sendAll } from './send-all.ts';
import { ClientSubscriptions } from './client-subscriptions.ts';
import { PendingTransaction } from './transaction.ts';
import type * as api from './api.ts';
import type { ClientConnection, ClientConnectionOptions, HeaderList } from './connection/client-connection.ts';
import type { MessageSettler } from './incoming-message.ts';
import type { ClientRequest, OutgoingFrame } from './request-queue.ts';
import type { TransactionStep } from './transaction.ts';

/** Time, chance and the network. */
export interface ClientRuntime extends Pick<ClientConnectionOptions, 'clock' | 'network' | 'dial'> {
  /** A uniform integer in [0, bound). */
  readonly randomBelow: (bound: number) => number;
  /** A text that no other client has, for `duplicate-id`. */
  readonly createId: () => string;
  /** Destroys every socket of this client, also those that still connect, and resolves when they are closed. */
  readonly close: () => Promise<void>;
}

const CONNECT_TIMEOUT_MS = 3000;
/** `close` waits for a silent broker as long as a connection attempt does, but no longer than this. */
const CLOSE_TIMEOUT_MS_MAX = 30_000;
/** Longer intervals have more digits than brokers read, and mean the same as no heart-beats. */
const HEART_BEAT_MS_MAX = 10 ** 14;

const utf8 = new TextEncoder();

/** A STOMP client that reconnects. See `StompClient` for what it promises. */
export class FailoverClient implements api.StompClient, MessageSettler {
  readonly #options: api.ConnectOptions;
  readonly #runtime: ClientRuntime;
  readonly #connector: BrokerConnector;
  readonly #requests: RequestQueue;
  readonly #subscriptions: ClientSubscriptions;
  readonly #id: string;
  #connection: ClientConnection | null = null;
  /** Counts the connections. */
  #epoch = 0;
  #lastId = 0;
  #isPaused = false;
  #isClosing = false;
  #disconnected: Promise<void> | null = null;
  /** Resolves when the sockets of the closed client are gone. */
  #released: Promise<void> | null = null;
  #isClosed = false;
  /** Why the client has closed; null after `close`. */
  #closeCause: StompClientError | null = null;

  private constructor(uri: string, options: api.ConnectOptions, runtime: ClientRuntime) {
    const parsed = parseBrokerUri(uri);
    this.#options = options;
    this.#runtime = runtime;
    this.#id = runtime.createId();
    this.#requests = new RequestQueue(runtime.clock, parsed.timeoutMs);
    this.#subscriptions = new ClientSubscriptions(
      runtime.clock,
      (request) => this.#submit(request),
      () => this.#controlFlow(),
    );
    this.#connector = new BrokerConnector(parsed, {
      connection: connectionOptions(options, runtime),
      randomBelow: (bound) => runtime.randomBelow(bound),
      onFailedAttempt: (error) => this.#notify(() => options.onDisconnected?.(error)),
    });
  }

  /** Resolves when connected. */
  static async open(uri: string, options: api.ConnectOptions, runtime: ClientRuntime): Promise<FailoverClient> {
    const client = new FailoverClient(uri, options, runtime);
    checkNotAborted(options.signal);
    try {
      const connecting = client.#connector.connect();
      client.#use(await abortable(connecting, options.signal, (reason) => client.#connector.abort(reason)));
    } catch (error) {
      await runtime.close();
      throw error;
    }
    return client;
  }

  get isConnected(): boolean {
    return this.#connection !== null;
  }

  async send(destination: string, body: api.MessageContent, options: api.SendOptions = {}): Promise<void> {
    checkOptions('send', options);
    checkNotAborted(options.signal);
    const frame = this.#messageFrame(destination, body, options);
    const connection = this.#connection;
    if (options.receipt !== false || connection === null || this.#requests.isSearching) {
      return this.#submit({ frames: [frame], isRepeatable: true }, options.signal);
    }
    connection.write(frame.command, frame.headers, frame.body);
    return abortable(
      connection.waitForDrain(),
      options.signal,
      (reason) => new StompClientError('aborted', 'the call was aborted', reason, IN_DOUBT),
    );
  }

  sendAll(
    destination: string,
    messages: Parameters<api.StompClient['sendAll']>[1],
    options: api.SendAllOptions = {},
  ): Promise<number> {
    return sendAll((body, each) => this.send(destination, body, each), messages, options);
  }

  subscribe(destination: string, options: api.SubscribeOptions = {}): Promise<api.ClientSubscription> {
    return this.#subscriptions.add(this.#nextId('sub'), destination, options);
  }

  begin(): api.ClientTransaction {
    return new PendingTransaction({
      frameFor: (destination, body, options) => this.#messageFrame(destination, body, options),
      commit: (steps) => this.#commit(steps),
    });
  }

  async close(): Promise<void> {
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

  async settle(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): Promise<boolean> {
    const frame = this.#settleFrame(message, command, headers);
    if (frame === null) return false;
    try {
      await this.#submit({ frames: [frame], isRepeatable: false });
      this.#markSettled(message);
      return true;
    } catch (error) {
      if (error instanceof StompClientError && error.code !== 'refused') return false;
      throw error;
    }
  }

  async #disconnect(): Promise<void> {
    this.#isClosing = true;
    const timeoutMs = Math.min(this.#options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS, CLOSE_TIMEOUT_MS_MAX);
    const timer = this.#runtime.clock.setTimer(timeoutMs, () => this.#finish(null));
    await ignoreFailure(this.#submit({ frames: [{ command: 'DISCONNECT', headers: [] }], isRepeatable: false }));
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

  #submit(request: ClientRequest, signal?: AbortSignal): Promise<void> {
    if (this.#isClosed) return Promise.reject(this.#closedError());
    const done = this.#requests.submit(request, signal);
    this.#controlFlow();
    return done;
  }

  async #commit(steps: readonly TransactionStep[]): Promise<void> {
    const transaction: HeaderList = [['transaction', this.#nextId('tx')]];
    const frames: OutgoingFrame[] = [{ command: 'BEGIN', headers: transaction }];
    let isRepeatable = true;
    for (const step of steps) {
      const isSettlement = 'message' in step;
      const frame = isSettlement ? this.#settleFrame(step.message, step.command, step.headers) : step;
      if (frame === null) throw staleMessage();
      if (isSettlement) isRepeatable = false;
      frames.push({ ...frame, headers: [...transaction, ...frame.headers] });
    }
    frames.push({ command: 'COMMIT', headers: transaction });
    await this.#submit({ frames, isRepeatable });
    for (const step of steps) if ('message' in step) this.#markSettled(step.message);
  }

  #markSettled(message: IncomingMessage): void {
    // The connection may have broken right after the receipt.
    if (this.#connection !== null) this.#subscriptions.markSettled(message);
  }

  #messageFrame(destination: string, body: api.MessageContent, options: api.SendOptions): OutgoingFrame {
    checkDestination('send', destination);
    checkBody(body);
    const bytes = typeof body === 'string' ? utf8.encode(body) : body;
    const given = options.headers === undefined ? [] : toHeaderList(options.headers);
    const headers: (readonly [string, string])[] = [['destination', destination]];
    const has = (name: string): boolean => given.some(([givenName]) => givenName === name);
    // ActiveMQ takes a message without this header for text. The program may have copied it from another message.
    if (typeof body !== 'string' || bytes.includes(0) || has('content-length'))
      headers.push(['content-length', String(bytes.length)]);
    // ActiveMQ and RabbitMQ forget other messages when they restart.
    if (!has('persistent')) headers.push(['persistent', 'true']);
    const { duplicateId = `${this.#id}-${++this.#lastId}` } = options;
    if (duplicateId !== null && !has('duplicate-id')) {
      headers.push(['duplicate-id', duplicateId]);
    }
    headers.push(...given);
    return { command: 'SEND', headers, body: bytes };
  }

  /** Null if the broker delivers the message again anyway. */
  #settleFrame(message: IncomingMessage, command: 'ACK' | 'NACK', headers: HeaderList): OutgoingFrame | null {
    if (message.epoch !== this.#epoch || this.#connection === null) return null;
    if (!this.#subscriptions.has(message.subscription)) return null;
    const names: HeaderList =
      this.#connection.version === '1.2'
        ? [['id', message.ackId]]
        : [
            ['message-id', message.id],
            ['subscription', message.subscription],
          ];
    return { command, headers: [...names, ...headers] };
  }

  #nextId(kind: string): string {
    return `${kind}-${++this.#lastId}`;
  }

  #use(connection: ClientConnection): void {
    if (this.#isClosed) return connection.destroy();
    this.#connection = connection;
    this.#isPaused = false;
    this.#epoch++;
    this.#requests.resume(connection, (add) => this.#subscriptions.renew(add));
    this.#notify(() => this.#options.onConnected?.(describeEndpoint(connection.broker.address)));
    // Last, because it reports at once if the connection is lost already.
    connection.listen({
      frame: (frame) => this.#handleFrame(frame),
      closed: (error) => this.#handleLoss(error),
    });
  }

  #handleFrame(frame: Frame): void {
    if (frame.command === 'RECEIPT') this.#requests.confirm(frame);
    else if (frame.command === 'MESSAGE') {
      const subscription = frame.header('subscription') ?? '';
      this.#subscriptions.deliver(new IncomingMessage(frame, subscription, this.#epoch, this));
    } else {
      const error = toClientError(frame);
      if (error.code === 'refused') this.#requests.refuse(frame.header('receipt-id'), error);
      this.#connection?.destroy();
      this.#handleLoss(error);
    }
    this.#controlFlow();
  }

  /** Stops reading while the program is slow, unless it waits for something that is still to be read. */
  #controlFlow(): void {
    const mustRead = this.#requests.size > 0 || this.#isClosing;
    const isPaused = !mustRead && this.#subscriptions.isFull;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#connection?.pause();
    else this.#connection?.resume();
  }

  #handleLoss(error: StompClientError): void {
    if (this.#isClosed || this.#connection === null) return;
    this.#connection = null;
    this.#requests.suspend(error.code === 'lost' ? error : new StompClientError('lost', error.message, error));
    this.#subscriptions.handleLoss();
    this.#notify(() => this.#options.onDisconnected?.(error));
    if (this.#isClosing || this.#isClosed) return;
    // An ERROR is about one frame. It is no reason to give up the others.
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
    this.#subscriptions.finishAll(error);
    const connection = this.#connection;
    this.#connection = null;
    // A broker that hangs, or has stopped reading, would never close its side.
    connection?.end();
    connection?.destroy();
    this.#released = this.#runtime.close();
    this.#notify(() => this.#options.onClosed?.(error));
  }

  #closedError(): StompClientError {
    const cause = this.#closeCause;
    if (cause === null) return new StompClientError('closed', 'the client has been closed');
    return new StompClientError('closed', `the client has closed: ${cause.message}`, cause);
  }
}

function connectionOptions(options: api.ConnectOptions, runtime: ClientRuntime): ClientConnectionOptions {
  const { clock, network, dial } = runtime;
  const heartBeatMs = Math.ceil(options.heartBeatMs ?? 10_000);
  return {
    clock,
    network,
    ...(dial === undefined ? {} : { dial }),
    login: options.login ?? null,
    passcode: options.passcode ?? null,
    ...(options.host === undefined ? {} : { host: options.host }),
    headers: toHeaderList(options.headers ?? {}),
    heartBeatMs: heartBeatMs > HEART_BEAT_MS_MAX ? 0 : heartBeatMs,
    connectTimeoutMs: options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS,
  };
}

function staleMessage(): StompClientError {
  const advice = 'The transaction had no effect. The broker delivers the message again.';
  return new StompClientError(
    'lost',
    'the connection that delivered an acknowledged message is closed',
    undefined,
    advice,
  );
}

async function ignoreFailure(work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof StompClientError)) throw error;
  }
}
