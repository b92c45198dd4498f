import { StompClientError } from '../connection/client-error.ts';
import { readOffset } from '../incoming-message.ts';
import { JSON_TYPE, NO_HEADERS } from '../outgoing-message.ts';
import { subscriptionLimitOf } from './state-subscriptions.ts';
import type { ClientSubscription } from '../api/receiving.ts';
import type { BrokerAbilities } from '../broker-abilities.ts';
import type { HeaderList } from '../connection/client-connection.ts';
import type { ReceivedFrame } from '../connection/client-parser.ts';
import type { ClientRuntime } from '../connection-options.ts';
import type { FailoverClient } from '../failover-client.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { MessageStream } from '../message-stream.ts';
import type { StateSubscriptions } from './state-subscriptions.ts';

/** A policy can override these limits. */
const DECLARATION: HeaderList = [
  ['x-queue-type', 'stream'],
  ['x-max-age', '7D'],
  ['x-max-length-bytes', String(128 * 1024 * 1024)],
];
/**
 * The id of a new job contains the offset of the stream's end. `findEnd` reuses that offset for this long before it
 * asks the broker again.
 */
const endAgeMs = 1000;
/** If a reader gets nothing for this long, the stream may be empty. */
const quietMs = 250;

/**
 * Returns a function that calls `run`, but never twice at a time. All calls that arrive while `run` is busy share one
 * further call of `run`. So each caller gets a result whose work began after its own call.
 */
export function shareRuns<T>(run: () => Promise<T>): () => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  let next: Promise<T> | null = null;
  const start = (): Promise<T> => ((next = null), run());
  return () => (next ??= last = last.then(start, start)) as Promise<T>;
}

/** The stream with the states of a queue's jobs. */
export class StateStream {
  readonly name: string;
  readonly client: FailoverClient;
  readonly runtime: ClientRuntime;
  readonly subscriptions: StateSubscriptions;
  /** The offset of the newest message. An empty stream gives the offset that `next` has. */
  readonly findLast: () => Promise<number> = shareRuns(() => this.find('last'));
  /**
   * The headers that declare the stream. A SEND needs them too: if the stream was deleted, the SEND would otherwise
   * create an ordinary queue.
   */
  #declaration = DECLARATION;
  #end: { readonly offset: Promise<number>; readonly atMs: number; readonly broker: BrokerAbilities } | null = null;

  constructor(queue: string, client: FailoverClient, runtime: ClientRuntime, subscriptions: StateSubscriptions) {
    this.name = `${queue}.job-states`;
    this.client = client;
    this.runtime = runtime;
    this.subscriptions = subscriptions;
  }

  /** The headers of a SEND to the stream. */
  get headers(): HeaderList {
    return [JSON_TYPE, ...this.#declaration];
  }

  /** An offset that no later message is below. */
  findEnd(): Promise<number> {
    const [atMs, { broker }] = [this.runtime.clock.monotonicMs(), this.client];
    if (this.#end?.broker !== broker || atMs - this.#end.atMs > endAgeMs) {
      this.#end = { offset: this.find('next'), atMs, broker };
      this.#end.offset.catch(() => (this.#end = null));
    }
    return this.#end.offset;
  }

  /**
   * Returns the offset at which a reader with this `from` would start. Only the RECEIPT of a SUBSCRIBE tells that
   * offset, so the method subscribes for a moment.
   */
  find(from: 'first' | 'last' | 'next' | `timestamp=${number}`): Promise<number> {
    return this.#declaring(async (declaration) => {
      const id = ['id', this.runtime.createId()] as const;
      const asked = Object.entries({ destination: this.name, 'x-stream-offset': from, selector: 'FALSE' });
      let offset = 0;
      const onReceipt = (receipt: ReceivedFrame): void => void (offset = readOffset(receipt) ?? 0);
      const headers = [id, ...asked, ...declaration];
      await this.client.enqueue({ frames: [{ command: 'SUBSCRIBE', headers }], isRepeatable: true, onReceipt });
      this.client.enqueue({ frames: [{ command: 'UNSUBSCRIBE', headers: [id] }], isRepeatable: false }).catch(() => {});
      return offset;
    });
  }

  async read(from: 'next' | number, headers: HeaderList, events: StateReaderEvents): Promise<StateReader> {
    const { broker } = this.client;
    // After a fail-over, the broker may be one without streams, which would remove the records from a queue.
    if (!broker.hasStreams) throw broker.lacks('read', 'read a stream', 'Use subscribe.');
    this.subscriptions.readers++;
    const messages = await this.#declaring((declaration) =>
      this.client.subscribe(this.name, { from, headers: [...headers, ...declaration] }),
    ).catch((error: unknown) => {
      this.subscriptions.readers--;
      throw error;
    });
    const start = from === 'next' ? ((messages as MessageStream).nextOffset ?? 0) : from;
    return new StateReader(messages, start, this, events);
  }

  /** Resolves when the reader has had all messages up to the offset `last`, or has ended. */
  async catchUp(reader: StateReader, last: number): Promise<void> {
    while (reader.position <= last && !reader.hasEnded) {
      if (await reader.advance(quietMs)) continue;
      const end = await this.find('next');
      if ((await this.find('first')) >= end) return;
    }
  }

  /**
   * Subscribes with the headers that declare the stream, and after a lasting refusal without them. Restricted users may
   * declare nothing, and the stream may have been declared with other limits.
   */
  async #declaring<T>(subscribe: (declaration: HeaderList) => Promise<T>): Promise<T> {
    const declaration = this.#declaration;
    try {
      return await this.subscriptions.add(() => subscribe(declaration));
    } catch (error) {
      if (declaration === NO_HEADERS || !isLastingRefusal(error) || subscriptionLimitOf(error) !== null) throw error;
      const result = await this.subscriptions
        .add(() => subscribe(NO_HEADERS))
        .catch((other: unknown) => {
          // If the second refusal only says that the queue is not a stream, the first refusal is more useful: it says
          // why the declaration has failed.
          throw (other as StompClientError).errorCode === 'not-found' ? error : other;
        });
      this.#declaration = NO_HEADERS;
      return result;
    }
  }
}

export function isLastingRefusal(error: unknown): boolean {
  return error instanceof StompClientError && error.code === 'refused' && !error.isTemporary;
}

export interface StateReaderEvents {
  /** Returns false to end the reader. */
  message(message: IncomingMessage, offset: number): boolean;
  ended?(): void;
}

/** A subscription to a state stream. */
export class StateReader {
  /** The reader has had all messages below this offset. */
  position: number;
  hasEnded = false;
  readonly #messages: ClientSubscription;
  readonly #stream: StateStream;
  #advanced: Promise<boolean> | null = null;
  #wake: ((hasAdvanced: boolean) => void) | null = null;

  constructor(messages: ClientSubscription, position: number, stream: StateStream, events: StateReaderEvents) {
    this.position = position;
    this.#messages = messages;
    this.#stream = stream;
    void this.#loop(events);
  }

  /** Resolves at the next message or at the end; to false if neither comes within that time. Callers share the timer. */
  advance(withinMs: number): Promise<boolean> {
    this.#advanced ??= new Promise((resolve) => {
      const timer = this.#stream.runtime.clock.setTimer(withinMs, () => this.#wake?.(false));
      this.#wake = (hasAdvanced) => {
        timer.cancel();
        this.#advanced = this.#wake = null;
        resolve(hasAdvanced);
      };
    });
    return this.#advanced;
  }

  close(): void {
    this.#messages.unsubscribe().catch(() => {});
  }

  async #loop(events: StateReaderEvents): Promise<void> {
    try {
      for await (const received of this.#messages) {
        const message = received as IncomingMessage;
        this.#stream.client.makeRoom(message);
        const offset = message.offset!;
        this.position = offset + 1;
        if (!events.message(message, offset)) break;
        this.#wake?.(true);
      }
    } catch {
      // The error can be dropped: the callers start another reader, whose SUBSCRIBE gets the error again.
    }
    this.hasEnded = true;
    this.#stream.subscriptions.readers--;
    events.ended?.();
    this.#wake?.(true);
  }
}
