import { pauseUnlessAborted } from '../abort.ts';
import { StompClientError } from '../connection/client-error.ts';
import type { ClientClock } from '../connection/streams.ts';

const defaultLimit = 1000;
/** The part of the limit that unused readers leave to other subscriptions. */
const spareShare = 0.1;
const retryMs = 100;
const retriesMax = 10;

/** Returns the limit of subscriptions that has caused the error; null: it has another cause. */
export function subscriptionLimitOf(error: unknown): number | null {
  return error instanceof StompClientError ? (error.maxSubscriptions ?? null) : null;
}

/** Keeps the readers of all state streams of a client within the broker's limit of subscriptions. */
export class StateSubscriptions {
  /** The readers that are open, or about to open. */
  readers = 0;
  readonly #clock: ClientClock;
  readonly #closeUnused: (queuesMax: number) => void;
  readonly #closed = new AbortController();
  /** The broker names its limit only in a refusal. */
  #limit = defaultLimit;
  #accepted = 0;

  /** `closeUnused` closes the readers of queues that no job and no call uses at the moment. */
  constructor(clock: ClientClock, closeUnused: (queuesMax: number) => void) {
    this.#clock = clock;
    this.#closeUnused = closeUnused;
  }

  handleClosing(): void {
    this.#closed.abort();
  }

  /**
   * Makes room for a subscription, and calls `subscribe`. If the limit is reached, repeats that until the broker has
   * accepted no other subscription for a second.
   */
  async add<T>(subscribe: () => Promise<T>): Promise<T> {
    const spare = Math.ceil(spareShare * this.#limit);
    if (this.readers > this.#limit - spare) this.#closeUnused(spare);
    for (let retries = 0; ; retries++) {
      const accepted = this.#accepted;
      try {
        const result = await subscribe();
        this.#accepted++;
        return result;
      } catch (error) {
        const limit = subscriptionLimitOf(error);
        if (limit === null || retries === retriesMax) throw error;
        this.#limit = limit;
        this.#closeUnused(Infinity);
        await pauseUnlessAborted(this.#clock, retryMs, this.#closed.signal);
        if (this.#accepted > accepted) retries = 0;
      }
    }
  }
}
