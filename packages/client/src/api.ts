import type { StompClientError } from './connection/client-error.ts';

/** The body of a message. A string is sent as UTF-8. Bytes must not change until the message has been sent. */
export type MessageContent = string | Uint8Array;

type HeaderValue = string | number | boolean;

/** Headers as an object, or as a `Map` or list of names and values. Values are converted to text. */
export type HeaderValues =
  | Readonly<Record<string, HeaderValue>>
  | Iterable<readonly [name: string, value: HeaderValue]>;

/** Certificates and key as PEM. */
export interface ClientTlsOptions {
  /** The trusted authorities. Default: those of Node.js. */
  readonly ca?: string | Uint8Array;
  /** The certificate of this client, if the broker demands one. */
  readonly cert?: string | Uint8Array;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array;
}

export interface ConnectOptions {
  /** Login for all addresses whose part of the URI has none. */
  readonly login?: string;
  /**
   * A function is called for each attempt to connect. If the function returns a JWT, the client calls it again before
   * the token expires, and gives Lockstep the new token without a reconnect.
   */
  readonly passcode?: string | (() => string | Promise<string>);
  /** The virtual host. Default: the host of the address. RabbitMQ needs `/` unless configured otherwise. */
  readonly host?: string;
  /** Further headers of CONNECT, such as `client-id`. */
  readonly headers?: HeaderValues;
  /** For `ssl://` and `wss://` in Node.js. */
  readonly tls?: ClientTlsOptions;
  /** Interval of heart-beats in both directions, in milliseconds; 0 or `Infinity`: none. Default 10,000. */
  readonly heartBeatMs?: number;
  /**
   * Timeout of each connection attempt, and again for its CONNECTED, in milliseconds; `Infinity`: none. Default 3,000.
   */
  readonly connectTimeoutMs?: number;
  /** The module `@opentelemetry/api`. The client then makes spans, and passes the trace on in the headers of messages. */
  readonly openTelemetry?: Readonly<Record<'trace' | 'context' | 'propagation' | 'ROOT_CONTEXT', object>>;
  /** Ends the attempts to connect. Has no effect once `connect` has resolved. */
  readonly signal?: AbortSignal;
  /**
   * Called after each successful connection, with `HOST:PORT`. An error of this callback or the following ones becomes
   * an uncaught exception, and does not affect the client.
   */
  readonly onConnected?: (broker: string) => void;
  /**
   * Called after each lost connection, and after each failed attempt to connect to any of the brokers. The client goes
   * on trying.
   */
  readonly onDisconnected?: (error: StompClientError) => void;
  /** Called once, when the client has closed for good. `error` is null after `close`. */
  readonly onClosed?: (error: StompClientError | null) => void;
}

export interface KeyOptions {
  /** The queue knows the message by this text while it waits, is delayed or is with a consumer. Up to 255 bytes. */
  readonly key?: string;
  /**
   * What happens to a message that has the key already. `keep` (default): the old message stays, and the new message is
   * not stored. `replace`: the new message is stored, and the old message is not delivered any more.
   */
  readonly ifExists?: 'keep' | 'replace';
}

export interface SendOptions extends KeyOptions {
  readonly headers?: HeaderValues;
  /**
   * Lockstep stores only the first of several messages with the same id. Default: a new id for each call, which
   * protects the repetitions after a fail-over. Give an id of your own if the program itself repeats sends. `null`: no
   * id. Lockstep then confirms messages without waiting for disks: those to topics, and with `persistent:false`.
   */
  readonly duplicateId?: string | null;
  /** Ends the wait. A message that is already on its way may still be stored. */
  readonly signal?: AbortSignal;
  /**
   * `false`: resolve when the network has accepted the message. It may then be lost without an error. Default `true`.
   * A message with a `key` always has a receipt.
   */
  readonly receipt?: boolean;
  /** Lockstep stores the message at once, and delivers it after this number of milliseconds. A negative one counts as 0. */
  readonly delayMs?: number;
}

/** A message for `sendAll`. */
export interface MessageToSend<Body = MessageContent> extends KeyOptions {
  readonly body: Body;
  readonly headers?: HeaderValues;
  /** See `SendOptions.duplicateId`. */
  readonly duplicateId?: string | null;
  /** See `SendOptions.delayMs`. */
  readonly delayMs?: number;
}

export interface SendAllOptions {
  /** Maximum number of messages without a receipt. Default 256. */
  readonly window?: number;
  /** Stops the sending. Messages that are already on their way may still be stored. */
  readonly signal?: AbortSignal;
}

/** Where a reader continues: see `ReceivedMessage.resumeFrom`. It is plain data, which a program can store as JSON. */
export interface StreamPlace {
  readonly offset: number;
  /** Identifies the broker to which the offset belongs; null: the broker has reported no origin. */
  readonly origin: string | null;
}

export interface SubscribeOptions {
  /**
   * - `client-individual` (default): each message is acknowledged with `message.ack()`
   * - `client`: an acknowledgement covers all earlier messages of the subscription, too
   * - `auto`: a message counts as processed when the broker has sent it, so it is lost if the program fails
   */
  readonly ack?: 'auto' | 'client' | 'client-individual';
  /**
   * Maximum number of unacknowledged messages. `null`: the default of the broker. Default 100. Without effect with
   * `auto`.
   */
  readonly prefetch?: number | null;
  /**
   * Reads a stream, or the retained messages of topics, from there: see `ReadOptions.from`. After a
   * fail-over, a reader continues behind the last message that the program has got. The program must
   * acknowledge the messages to get more than `prefetch` of them; `StompClient.read` does that for it.
   */
  readonly from?: 'first' | 'last' | 'next' | number | Date | StreamPlace;
  /** Further headers of SUBSCRIBE, such as `selector`, or the `id` that names a durable subscription. */
  readonly headers?: HeaderValues;
  /**
   * Ends the iteration, without an error. The program can still acknowledge the messages that it has taken. The client
   * unsubscribes when it has done so, and at the latest 30 seconds after the end of the loop.
   */
  readonly signal?: AbortSignal;
}

export interface PullOptions extends Pick<SubscribeOptions, 'headers'> {
  /** How long the broker waits for a message, in milliseconds; `Infinity`: for ever. Default 0. */
  readonly waitMs?: number;
  /** Ends the wait. The call then rejects with the code `aborted`. */
  readonly signal?: AbortSignal;
}

export interface ReadOptions extends Pick<SubscribeOptions, 'headers'> {
  /** A message's `resumeFrom`, an offset, a time, or one of the words. Default `next`: only new messages. */
  readonly from?: 'first' | 'last' | 'next' | number | Date | StreamPlace;
  /** Maximum number of messages that wait in the client for the program. Default 100. */
  readonly prefetch?: number;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal;
}

/** Handles a job or a request whose `json()` has the type `Data`. */
export type MessageHandler<Data = unknown, Result = unknown> = (
  message: ReceivedMessage<Data>,
) => Result | Promise<Result>;

/** The message that a handler of `work` gets. */
export interface Job<Data = unknown> extends ReceivedMessage<Data> {
  /**
   * Aborts when the handler should stop. The `code` of its `reason` is `cancelled`, `timeout`, `lost` or `closed`. The
   * job then counts as unfinished, even if the handler returns.
   */
  readonly signal: AbortSignal;
  /**
   * Shows a value to the job's handles, as JSON. Of values that follow each other quickly, about one a second is
   * stored, and always the last one. The call has no effect for a job that was added with `send`.
   */
  progress(value: unknown): void;
  /**
   * Returns the job to its queue for this number of milliseconds, without using an attempt. The handler should then
   * return. Resolves like `ack`.
   */
  postpone(delayMs: number): Promise<boolean>;
}

export interface RespondOptions<Data = unknown> extends Pick<SubscribeOptions, 'headers'> {
  /** Maximum number of handlers that run at a time, one for each message group. Default: 1 for `work`, 100 for `respond`. */
  readonly concurrency?: number;
  /** Maximum number of unacknowledged messages. More than `concurrency`, the default, makes short jobs faster. */
  readonly prefetch?: number;
  /** Stops the worker, like `stop`. */
  readonly signal?: AbortSignal;
  /**
   * For logs: called with whatever the handler throws, if the broker refuses a reply or the state of a job, and if an
   * acknowledgement is refused or `lost`.
   */
  // oxlint-disable-next-line typescript/no-explicit-any -- as in the `catch` of a promise: usually an Error, but any value can be thrown
  readonly onError?: (error: any, message: ReceivedMessage<Data>) => void;
}

export interface WorkOptions<Data = unknown> extends RespondOptions<Data> {
  /** A job that has failed this often becomes a dead letter. Default: `maxDeliveries` of the queue's policy, which is 6. */
  readonly attempts?: number;
  /** Milliseconds before the second attempt. Each further delay is twice as long, up to the queue's `redeliveryDelayMax`. Default 1,000. */
  readonly retryDelayMs?: number;
  /** After this number of milliseconds, `job.signal` aborts and the attempt fails at once. Default: no limit. */
  readonly timeoutMs?: number;
}

export interface CloseOptions {
  /** How long running jobs may take, in milliseconds. Then their signals abort, and they return to their queues. Default 30,000. */
  readonly timeoutMs?: number;
}

/** The result of `work` and `respond`. It outlives fail-overs. */
export interface ClientWorker {
  /**
   * Resolves when the worker has stopped. Rejects if the broker ends its subscription, or if the client gives up. Unless
   * the program handles that, Node.js ends the process.
   */
  readonly done: Promise<void>;
  /**
   * Returns the jobs that have not started, and resolves when the running ones have ended and are acknowledged. Never
   * rejects. A handler must not await it.
   */
  stop(): Promise<void>;
  /** Calls `stop`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface RequestOptions {
  /** How long the call waits for the reply, in milliseconds, also through a fail-over. Default 30,000. */
  readonly timeoutMs?: number;
  readonly headers?: HeaderValues;
  /** Ends the wait. The handler may still run. */
  readonly signal?: AbortSignal;
}

export interface NackOptions {
  /**
   * `true` (default): the broker delivers the message again. `false`: it becomes a dead letter. ActiveMQ makes it a
   * dead letter in both cases.
   */
  readonly requeue?: boolean;
  /** Lockstep delivers the message again after this number of milliseconds. */
  readonly delayMs?: number;
  /** An error or a text. If the message becomes a dead letter, Lockstep shows it as `dead-letter-error`. */
  readonly error?: unknown;
  /** Further headers of NACK, such as Lockstep's `action`. */
  readonly headers?: HeaderValues;
}

/** A message from the broker. `Data` is the type of `json()`, which the client does not check. */
export interface ReceivedMessage<Data = unknown> {
  readonly id: string;
  readonly destination: string;
  /** All headers. Of repeated ones, the first counts (STOMP 1.2, Repeated Header Entries). */
  readonly headers: ReadonlyMap<string, string>;
  /**
   * A view of received bytes. Copy the body if the program keeps it for long, since the view also keeps the bytes of
   * neighbouring messages in memory.
   */
  readonly body: Uint8Array;
  /** Whether the broker may have delivered the message before, or the caller of `request` has sent it again. */
  readonly redelivered: boolean;
  /** 1, plus the number of failed deliveries that Lockstep has counted. */
  readonly attempt: number;
  /** The key that the message has in its queue; null: it has none. */
  readonly key: string | null;
  /** The place of the message in its stream; null if it is not from one. */
  readonly offset: number | null;
  /**
   * Pass this value as the option `from` to continue behind this message. If the broker has been set up anew meanwhile,
   * the reader then gets `gap`, which it would not get with `offset + 1`. Null if the message is not from a stream.
   */
  readonly resumeFrom: StreamPlace | null;
  /**
   * Whether the reader of a stream, or the subscriber of a topic, may have missed messages before this one. A subscriber
   * that is not durable also gets it after each new connection.
   */
  readonly gap: boolean;
  /** The body as UTF-8. Use it for a body or a reply that was a string. */
  text(): string;
  /**
   * The value of a body in JSON. A string is sent as it is, not as JSON, so read it with `text()`: this call throws for
   * `'Berlin'`, and gives a number for `'10115'`. @throws SyntaxError
   */
  json(): Data;
  /**
   * Acknowledges the message. Resolves to true when the broker has confirmed it, and to false if the connection that
   * delivered it or the subscription is gone: the broker then delivers the message again, unless it had already
   * received the acknowledgement. Rejects only if the broker refuses the acknowledgement. The first call of `ack` or
   * `nack` counts.
   */
  ack(): Promise<boolean>;
  /** Rejects the message. Resolves like `ack`. */
  nack(options?: NackOptions): Promise<boolean>;
}

/**
 * The messages of a subscription. It outlives fail-overs. Leaving a `for await` loop unsubscribes. The iteration throws
 * if the broker ends the subscription, or if the client gives up.
 */
export interface ClientSubscription<Data = unknown> extends AsyncIterable<ReceivedMessage<Data>> {
  readonly destination: string;
  /** The next message, for programs that do without a loop. */
  next(): Promise<IteratorResult<ReceivedMessage<Data>, undefined>>;
  /** Like `unsubscribe`. A `for await` loop calls it when it is left. */
  return(): Promise<IteratorResult<ReceivedMessage<Data>, undefined>>;
  [Symbol.asyncIterator](): ClientSubscription<Data>;
  /**
   * Ends the iteration. The broker delivers messages that were not acknowledged to other consumers; RabbitMQ does so
   * when the client closes.
   */
  unsubscribe(): Promise<void>;
}

/**
 * Messages and acknowledgements that take effect together or not at all. They stay in the client until `commit`, so a
 * transaction that is never committed costs the broker nothing.
 */
export interface ClientTransaction {
  send(
    destination: string,
    body: MessageContent | object,
    options?: Pick<SendOptions, 'headers' | 'duplicateId' | 'delayMs' | keyof KeyOptions>,
  ): void;
  ack(message: ReceivedMessage): void;
  /** ActiveMQ refuses it in a transaction. */
  nack(message: ReceivedMessage, options?: NackOptions): void;
  /**
   * Resolves when the broker has confirmed the transaction. After a fail-over the client repeats a transaction that
   * only sends. One that acknowledges messages rejects with `lost`, because the broker delivers them again.
   */
  commit(): Promise<void>;
  /** Discards the transaction. Its messages stay unacknowledged. */
  abort(): void;
}

export type SubmitOptions = Pick<SendOptions, 'headers' | 'delayMs' | 'signal' | keyof KeyOptions>;

export interface QueueCounts {
  /** Messages that no consumer has, including delayed ones. */
  readonly waiting: number;
  /** The part of `waiting` that is not due yet, including jobs that wait for a retry. */
  readonly delayed: number;
  /** Messages that consumers have and have not acknowledged, including those in their prefetch. */
  readonly running: number;
  readonly consumers: number;
  /** All messages that have entered the queue, and those that have left it for any reason. */
  readonly entered: number;
  readonly left: number;
  /** The part of `left` that consumers or linked brokers have taken. */
  readonly done: number;
}

/** What was last recorded of a job. It is plain data, which a program can pass on as JSON. */
export interface JobStatus<Result = unknown> {
  /** `waiting` includes delays. `unknown`: the id is wrong, or the broker has removed the job or its records. */
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'unknown';
  /** The number of the last attempt that has started; 0: none has. */
  readonly attempt: number;
  /** What that attempt has last given to `job.progress`. */
  readonly progress?: unknown;
  /** With `done`: what the handler has returned, after its way through JSON. */
  readonly result?: Result;
  /** Why the job or its last attempt has failed. The client's own codes are `cancelled` and `timeout`. */
  readonly error?: { readonly message: string; readonly code?: string | number };
}

/** A job of `submit`. A handle takes no resources between its calls. */
export interface JobHandle<Result = unknown> {
  /** For `client.job`, in any process. It is safe in a URL, and hard to guess. */
  readonly id: string;
  /** Includes everything that was recorded before the call. */
  status(): Promise<JobStatus<Result>>;
  /**
   * Gives the present status and later ones, and ends after `done`, `failed` or `unknown`. A slow loop skips some.
   * `signal` ends the iteration, without an error.
   */
  watch(options?: { readonly signal?: AbortSignal }): AsyncGenerator<JobStatus<Result>, void>;
  /**
   * Waits until the job is done. Rejects with a `HandlerError` if it has failed for good, or with one whose `code` is
   * `unknown` if the broker has removed it, as at its expiry. `signal` ends only the wait.
   */
  result(options?: { readonly signal?: AbortSignal }): Promise<Result>;
  /**
   * Makes the job fail with the code `cancelled`: no attempt starts afterwards, and the signal of a running one aborts.
   * The job also leaves its queue, if the user may read and write that queue. Resolves to false if the job has ended
   * otherwise, unless an operator has moved its dead letter back to the queue.
   */
  cancel(): Promise<boolean>;
}

/** With a `key`, each run has that key, so at most one run waits in the queue. */
export type ScheduleOptions = KeyOptions & {
  /** The queue or topic that gets a message at each run. */
  readonly destination: string;
  /** The body of these messages. Default: an empty one. */
  readonly body?: MessageContent | object;
  readonly headers?: HeaderValues;
  /** Ends the wait. The schedule may still be stored. */
  readonly signal?: AbortSignal;
} & (
    | {
        /** The five fields of a crontab, such as `0 9 * * mon-fri`. */
        readonly cron: string;
        /** Such as `Europe/Berlin`. Default: UTC. */
        readonly timeZone?: string;
        readonly periodMs?: never;
      }
    | {
        /** Runs fall on the multiples of this number of milliseconds since 1970. */
        readonly periodMs: number;
        readonly cron?: never;
        readonly timeZone?: never;
      }
  );

/** The calls that need Lockstep. For these, a page imports `connect` from `lockstep/client/jobs`. */
export interface JobCalls {
  /**
   * Adds a job to a queue, like `send`, and resolves to its handle. If the queue keeps an earlier job with the same
   * `key`, the call resolves to the handle of that earlier job.
   *
   * @example
   * ```ts
   * const handle = await client.submit<{ pages: number }>('/queue/reports', { months: 6 });
   * const { pages } = await handle.result();
   * ```
   */
  submit<Result = unknown>(
    queue: string,
    body: MessageContent | object,
    options?: SubmitOptions,
  ): Promise<JobHandle<Result>>;
  /** Returns the handle of a job that any client has submitted to that queue. */
  job<Result = unknown>(queue: string, id: string): JobHandle<Result>;
  /**
   * Creates the schedule with this name at its destination, or replaces it. That neither skips nor doubles a run, so
   * every instance of a service can call it at each start.
   *
   * @example
   * ```ts
   * await client.schedule('morning', { destination: '/queue/digests', cron: '0 9 * * *', timeZone: 'Europe/Berlin' });
   * ```
   */
  schedule(name: string, options: ScheduleOptions): Promise<void>;
  /** Removes the schedule with this name from its destination, if there is one. */
  unschedule(name: string, options: Pick<ScheduleOptions, 'destination' | 'signal'>): Promise<void>;
}

/**
 * A connection to a STOMP broker that survives fail-over: the client reconnects, renews its subscriptions, and repeats
 * requests without a receipt. All methods reject with {@link StompClientError}.
 */
export interface StompClient extends JobCalls {
  /** Whether there is a connection at the moment. Requests wait for the next one. */
  readonly isConnected: boolean;
  /** Sends a message with a key. `kept`: the queue has a message with that key, and has not stored this one. */
  send<Body extends MessageContent | object = MessageContent | object>(
    destination: string,
    body: Body,
    options: SendOptions & { readonly key: string },
  ): Promise<'stored' | 'kept'>;
  /**
   * Sends a message, as persistent unless its headers say otherwise. Resolves when the broker has confirmed it. A plain
   * object or an array is sent as JSON.
   *
   * @example
   * ```ts
   * await client.send('/queue/orders', { number: 1 }, { delayMs: 5000 });
   * ```
   */
  send<Body extends MessageContent | object = MessageContent | object>(
    destination: string,
    body: Body,
    options?: SendOptions,
  ): Promise<void>;
  /**
   * Sends many messages in order. Takes the next one from `messages` only while fewer than `window` have no receipt, so
   * a fast source waits for the broker. Resolves to the number of messages when all are confirmed.
   *
   * @example
   * ```ts
   * await client.sendAll('/queue/orders', [{ body: { number: 1 } }, { body: { number: 2 } }]);
   * ```
   */
  sendAll(
    destination: string,
    messages:
      | Iterable<MessageContent | MessageToSend<MessageContent | object>>
      | AsyncIterable<MessageContent | MessageToSend<MessageContent | object>>,
    options?: SendAllOptions,
  ): Promise<number>;
  /**
   * Resolves when the broker has confirmed the subscription.
   *
   * @example
   * ```ts
   * for await (const message of await client.subscribe('/topic/news')) {
   *   console.log(message.text());
   *   await message.ack();
   * }
   * ```
   */
  subscribe<Data = unknown>(destination: string, options?: SubscribeOptions): Promise<ClientSubscription<Data>>;
  /**
   * Gets one message of a queue, which the program must acknowledge. Resolves with null if the broker has none within
   * `waitMs`. It needs Lockstep 0.10 or newer.
   *
   * @example
   * ```ts
   * const message = await client.pull('/queue/reports', { waitMs: 5000 });
   * console.log(message?.text() ?? 'nothing to do');
   * await message?.ack();
   * ```
   */
  pull<Data = unknown>(destination: string, options?: PullOptions): Promise<ReceivedMessage<Data> | null>;
  /**
   * Reads a stream, or the retained messages of topics. The messages need no acknowledgement. After a fail-over, the
   * reader continues behind the last message that the program has got.
   *
   * @example
   * ```ts
   * for await (const event of await client.read('/queue/audit', { from: 'first' })) console.log(event.json());
   * ```
   */
  read<Data = unknown>(destination: string, options?: ReadOptions): Promise<ClientSubscription<Data>>;
  /**
   * Calls the handler for each message of a queue, and acknowledges the message when the handler has returned. If the
   * handler throws, the job is repeated after a delay, and finally becomes a dead letter with the error's text. A job
   * whose connection is lost runs again. Resolves when the broker has confirmed the subscription.
   *
   * @example
   * ```ts
   * await client.work<{ url: string }>(
   *   '/queue/webhooks',
   *   async (job) => {
   *     const response = await fetch(job.json().url, { method: 'POST', signal: job.signal });
   *     if (!response.ok) throw new Error(`status ${response.status}`);
   *   },
   *   { concurrency: 10, attempts: 5 },
   * );
   * ```
   */
  work<Data = unknown>(
    destination: string,
    handler: (job: Job<Data>) => unknown,
    options?: WorkOptions<Data>,
  ): Promise<ClientWorker>;
  /**
   * Sends a request, and resolves to its reply. After a lost connection the client asks again, so the handler can run
   * twice, with the same header `correlation-id`. Rejects with `HandlerError` if the handler has thrown. If the handler
   * has returned a string, read the reply with `text()`, not with `json()`.
   *
   * @example
   * ```ts
   * const reply = await client.request<{ euros: number }>('/queue/prices', { count: 2 });
   * console.log(reply.json().euros);
   * ```
   */
  request<Reply = unknown>(
    destination: string,
    body: MessageContent | object,
    options?: RequestOptions,
  ): Promise<ReceivedMessage<Reply>>;
  /**
   * Answers each request with the result of the handler: a string or bytes as they are, and any other value as JSON. The
   * caller reads a string with `text()`. If the handler throws, the caller gets the `message` and `code` of the error.
   *
   * @example
   * ```ts
   * await client.respond<{ count: number }>('/queue/prices', (request) => ({ euros: 3 * request.json().count }));
   * ```
   */
  respond<Data = unknown, Reply = unknown>(
    destination: string,
    handler: MessageHandler<Data, Reply>,
    options?: RespondOptions<Data>,
  ): Promise<ClientWorker>;
  /** Whether the queue has a message with that key which has not been replaced or removed. */
  hasKey(queue: string, key: string, options?: Pick<SendOptions, 'signal'>): Promise<boolean>;
  /**
   * Removes the message with that key, and resolves to whether there was one. A consumer that already has the message
   * can still finish it.
   */
  removeKey(queue: string, key: string, options?: Pick<SendOptions, 'signal'>): Promise<boolean>;
  /** Counts the messages and consumers of one queue. */
  counts(queue: string, options?: Pick<RequestOptions, 'timeoutMs' | 'signal'>): Promise<QueueCounts>;
  /**
   * Starts a transaction.
   *
   * @example
   * ```ts
   * const transaction = client.begin();
   * transaction.send('/queue/orders', { number: 1 });
   * transaction.send('/queue/invoices', { order: 1 });
   * await transaction.commit();
   * ```
   */
  begin(): ClientTransaction;
  /**
   * Stops the workers, and gives their running jobs `timeoutMs`. Then waits for the receipts of earlier requests if there
   * is a connection, for `connectTimeoutMs` and at most 30 seconds, and disconnects. Leaves no socket or timer. Rejects
   * only for invalid options. A handler must not await it.
   */
  close(options?: CloseOptions): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
