// The calls of a client. The other files of this folder have their options and results.
import type { CloseOptions } from './connecting.ts';
import type { JobCalls, QueueCounts } from './jobs.ts';
import type { QueueCalls } from './queues.ts';
import type {
  ClientSubscription,
  NackOptions,
  PullOptions,
  ReadOptions,
  ReceivedMessage,
  SubscribeOptions,
} from './receiving.ts';
import type {
  KeyOptions,
  MessageContent,
  MessageToSend,
  RequestOptions,
  SendAllOptions,
  SendOptions,
} from './sending.ts';
import type { ClientWorker, Job, MessageHandler, RespondOptions, WorkOptions } from './workers.ts';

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
  /** Calls `abort`, for `using`. That has no effect after `commit`. */
  [Symbol.dispose](): void;
  /** The same, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A connection to a STOMP broker that survives fail-over: the client reconnects, renews its subscriptions, and repeats
 * requests without a receipt. All methods reject with {@link StompClientError}.
 */
export interface StompClient extends JobCalls, QueueCalls {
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
