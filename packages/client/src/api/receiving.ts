// Subscriptions, readers and the messages that they receive.
import type { HeaderValues } from './sending.ts';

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
   * - `auto`: the client acknowledges a message when it arrives, so it is lost if the program fails. While about
   *   16 MiB wait for the loop, further messages of this subscription stay with the broker.
   */
  readonly ack?: 'auto' | 'client' | 'client-individual' | undefined;
  /**
   * Maximum number of unacknowledged messages. `null`: the default of the broker. Default 100. Without effect with
   * `auto`.
   */
  readonly prefetch?: number | null | undefined;
  /**
   * Reads a stream, or the retained messages of topics, from there: see `ReadOptions.from`. After a
   * fail-over, a reader continues behind the last message that the program has got. The program must
   * acknowledge the messages to get more than `prefetch` of them; `StompClient.read` does that for it.
   */
  readonly from?: 'first' | 'last' | 'next' | number | Date | StreamPlace | undefined;
  /** Further headers of SUBSCRIBE, such as `selector`, or the `id` that names a durable subscription. */
  readonly headers?: HeaderValues | undefined;
  /**
   * Ends the iteration, without an error. The program can still acknowledge the messages that it has taken. The client
   * unsubscribes when it has done so, and at the latest 30 seconds after the end of the loop.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface PullOptions extends Pick<SubscribeOptions, 'headers'> {
  /** How long the broker waits for a message, in milliseconds; `Infinity`: for ever. Default 0. */
  readonly waitMs?: number | undefined;
  /** Ends the wait. The call then rejects with the code `aborted`. */
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends Pick<SubscribeOptions, 'headers'> {
  /** A message's `resumeFrom`, an offset, a time, or one of the words. Default `next`: only new messages. */
  readonly from?: 'first' | 'last' | 'next' | number | Date | StreamPlace | undefined;
  /** Maximum number of messages that wait in the client for the program. Default 100. */
  readonly prefetch?: number | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
}

export interface NackOptions {
  /**
   * `true` (default): the broker delivers the message again. `false`: it becomes a dead letter. ActiveMQ makes it a
   * dead letter in both cases.
   */
  readonly requeue?: boolean | undefined;
  /** Lockstep delivers the message again after this number of milliseconds. */
  readonly delayMs?: number | undefined;
  /** An error or a text. If the message becomes a dead letter, Lockstep shows it as `dead-letter-error`. */
  readonly error?: unknown;
  /** Further headers of NACK, such as Lockstep's `action`. */
  readonly headers?: HeaderValues | undefined;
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
   * `nack` counts, apart from a `nack` with the header `action:keep`, which settles nothing.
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
  /** Calls `unsubscribe`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
