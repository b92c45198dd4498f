// The options for sending messages and requests.

/** The body of a message. A string is sent as UTF-8. Bytes must not change until the message has been sent. */
export type MessageContent = string | Uint8Array;

type HeaderValue = string | number | boolean;

/** Headers as an object, or as a `Map` or list of names and values. Values are converted to text. */
export type HeaderValues =
  | Readonly<Record<string, HeaderValue>>
  | Iterable<readonly [name: string, value: HeaderValue]>;

export interface KeyOptions {
  /** The queue knows the message by this text while it waits, is delayed or is with a consumer. Up to 255 bytes. */
  readonly key?: string | undefined;
  /**
   * What happens to a message that has the key already. `keep` (default): the old message stays, and the new message is
   * not stored. `replace`: the new message is stored, and the old message is not delivered any more.
   */
  readonly ifExists?: 'keep' | 'replace' | undefined;
}

export interface SendOptions extends KeyOptions {
  readonly headers?: HeaderValues | undefined;
  /**
   * Lockstep stores only the first of several messages with the same id. Default: a new id for each call, which
   * protects the repetitions after a fail-over. Give an id of your own if the program itself repeats sends. `null`: no
   * id. Lockstep then confirms messages without waiting for disks: those to topics, and with `persistent:false`.
   */
  readonly duplicateId?: string | null | undefined;
  /** Ends the wait. A message that is already on its way may still be stored. */
  readonly signal?: AbortSignal | undefined;
  /**
   * `false`: resolve when the network has accepted the message. It may then be lost without an error. Default `true`.
   * A message with a `key` always has a receipt.
   */
  readonly receipt?: boolean | undefined;
  /** Lockstep stores the message at once, and delivers it after this number of milliseconds. A negative one counts as 0. */
  readonly delayMs?: number | undefined;
}

/** A message for `sendAll`. */
export interface MessageToSend<Body = MessageContent> extends KeyOptions {
  readonly body: Body;
  readonly headers?: HeaderValues | undefined;
  /** See `SendOptions.duplicateId`. */
  readonly duplicateId?: string | null | undefined;
  /** See `SendOptions.delayMs`. */
  readonly delayMs?: number | undefined;
}

export interface SendAllOptions {
  /** Maximum number of messages without a receipt. Default 256. */
  readonly window?: number | undefined;
  /** Stops the sending. Messages that are already on their way may still be stored. */
  readonly signal?: AbortSignal | undefined;
}

export interface RequestOptions {
  /** How long the call waits for the reply, in milliseconds, also through a fail-over. Default 30,000. */
  readonly timeoutMs?: number | undefined;
  readonly headers?: HeaderValues | undefined;
  /** Ends the wait. The handler may still run. */
  readonly signal?: AbortSignal | undefined;
}
