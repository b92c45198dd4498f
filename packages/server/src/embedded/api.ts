/** A queue, as the master sees it. */
export interface QueueSummary {
  /** `/queue/NAME`. */
  readonly name: string;
  /** Messages in the queue, including unacknowledged ones. */
  readonly messages: number;
  /** Messages that consumers have received and not acknowledged. */
  readonly unacknowledged: number;
  readonly consumers: number;
  /** Size of headers and bodies. */
  readonly bytes: number;
}

/** A message that waits in a queue, or that a consumer has not acknowledged. */
export interface QueuedMessage {
  readonly id: string;
  /** The headers with which consumers receive it. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** Whether a consumer has received it and not acknowledged it. */
  readonly isUnacknowledged: boolean;
  /** The body as UTF-8. */
  text(): string;
  /** The value of a body in JSON. @throws SyntaxError */
  json(): unknown;
}

/** Selects a virtual host. Default: `/`. */
export interface VirtualHostOptions {
  readonly host?: string;
}

/** A broker in this process: the only node of a logical broker, or one member of a cluster. */
export interface EmbeddedBroker {
  /** Address for STOMP clients, such as `tcp://127.0.0.1:49152`. */
  readonly url: string;
  /** Addresses of all listeners. By default the second one is for WebSocket: `ws://…`. */
  readonly urls: readonly string[];
  /** Address of the admin API and the console, or null without the option `admin`. */
  readonly adminUrl: string | null;
  /** Absolute path of the data directory. */
  readonly data: string;
  /**
   * Resolves when the broker has a master, and this node serves clients. `createBroker` has waited for that already,
   * unless there are other members. A client that connects before the node is ready waits until it is. A standby member
   * is ready after a takeover.
   * @throws BrokerError with the obstacle when `signal` aborts, the broker closes, or a takeover has replaced this node
   */
  ready(signal?: AbortSignal): Promise<void>;
  /** Lists all queues of a virtual host by name. */
  queues(options?: VirtualHostOptions): Promise<readonly QueueSummary[]>;
  /** Returns a queue by its name, with or without `/queue/`. A queue that does not exist is empty. */
  queue(name: string, options?: VirtualHostOptions): Promise<QueueSummary>;
  /**
   * Returns the messages of a queue in their order, without removing them. `limit`: the maximum number, by default all.
   */
  messages(
    queue: string,
    options?: VirtualHostOptions & { readonly limit?: number },
  ): Promise<readonly QueuedMessage[]>;
  /** Deletes the messages of a queue that no consumer holds. Returns their number. */
  purge(queue: string, options?: VirtualHostOptions): Promise<number>;
  /**
   * On a standby member: does what `lockstep takeover` does with these options. Without `yes`, nothing changes.
   * @throws BrokerError with the reason for a refusal
   */
  takeover(options?: {
    readonly yes?: boolean;
    readonly planned?: boolean;
    readonly without?: readonly string[];
  }): Promise<{
    /** Id of the new master. */
    readonly leader: string;
    /** The last log entry that the new master has. */
    readonly position: number;
    /** The new master has everything that was confirmed until this time, in milliseconds since 1970; null: unknown. */
    readonly reachedMs: number | null;
    /**
     * The number of messages up to `position` whose contents the new master has not received or has lost, even if they
     * were confirmed before `reachedMs`; null: unknown.
     */
    readonly lacking: number | null;
  }>;
  /**
   * Calls `listener` when the broker had to close because of a fault, such as a broken disk. Without a listener, the
   * error is thrown as an uncaught exception.
   */
  onFailure(listener: (error: Error) => void): void;
  /** Disconnects all clients, closes all ports, and deletes the data directory if it is temporary. */
  close(): Promise<void>;
  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** The broker cannot do what was asked. The message names the option or the obstacle, and the remedy. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError';
}
