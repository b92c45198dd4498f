// The handlers and options of `work` and `respond`.
import type { ReceivedMessage, SubscribeOptions } from './receiving.ts';

/** Handles a job or a request whose `json()` has the type `Data`. */
export type MessageHandler<Data = unknown, Result = unknown> = (
  message: ReceivedMessage<Data>,
) => Result | Promise<Result>;

/** The message that a handler of `work` gets. */
export interface Job<Data = unknown> extends ReceivedMessage<Data> {
  /** The id of the job's handle; null: the job was added with `send`. `id` is that of the message. */
  readonly handleId: string | null;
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
  readonly concurrency?: number | undefined;
  /** Maximum number of unacknowledged messages. More than `concurrency`, the default, makes short jobs faster. */
  readonly prefetch?: number | undefined;
  /** Stops the worker, like `stop`. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with whatever the handler throws, if the broker refuses a reply or the state of a job, and if an
   * acknowledgement is refused or `lost`. `work` also reports a message of a plain topic that is `dropped`. A failed job with a key has been rejected by then, so after its last attempt
   * the key is free. The worker does not wait for a promise that the callback returns.
   */
  // oxlint-disable-next-line typescript/no-explicit-any -- as in the `catch` of a promise: usually an Error, but any value can be thrown
  readonly onError?: ((error: any, message: ReceivedMessage<Data>) => void) | undefined;
}

export interface WorkOptions<Data = unknown> extends RespondOptions<Data> {
  /** A job that has failed this often becomes a dead letter. Default: `maxDeliveries` of the queue's policy, which is 6. */
  readonly attempts?: number | undefined;
  /** Milliseconds before the second attempt. Each further delay is twice as long, up to the queue's `redeliveryDelayMax`. Default 1,000. */
  readonly retryDelayMs?: number | undefined;
  /** After this number of milliseconds, `job.signal` aborts and the attempt fails at once. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /**
   * What the dead letter and the handle keep of an error that the handler throws. `message` is the default of
   * `client.work`. `details`, the default of a `JobQueue`, adds the name, the code and up to three causes. `stack` also
   * adds the stack. A dead letter keeps 960 bytes, so long texts are shortened.
   */
  readonly storedError?: 'message' | 'details' | 'stack' | undefined;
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
