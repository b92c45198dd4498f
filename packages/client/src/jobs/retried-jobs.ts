import { JOB_ID_HEADER } from '../incoming-message.ts';
import { isLastingRefusal, shareRuns } from './state-stream.ts';
import { subscriptionLimitOf } from './state-subscriptions.ts';
import type { FailoverClient } from '../failover-client.ts';
import type { StateSubscriptions } from './state-subscriptions.ts';

/** Keeps the selector of a search within the broker's limit. */
const idsPerSearch = 100;
/** The `message-id` of the MESSAGE that ends a browse. Unlike its header `browser:end`, no sender can imitate it. */
export const BROWSE_END_ID = '0';

/**
 * Finds failed jobs whose dead letters an operator has moved back to their queue. Such a move leaves no record, and the
 * message has lost its key, so only a look through the queue finds it. Calls at the same time share that search.
 */
export class RetriedJobs {
  readonly #queue: string;
  readonly #client: FailoverClient;
  readonly #subscriptions: StateSubscriptions;
  readonly #wanted = new Set<string>();
  readonly #searchWanted = shareRuns(async () => {
    const ids = [...this.#wanted];
    this.#wanted.clear();
    const found = new Set<string>();
    while (ids.length > 0) for (const id of await this.#search(ids.splice(0, idsPerSearch))) found.add(id);
    return found;
  });

  constructor(queue: string, client: FailoverClient, subscriptions: StateSubscriptions) {
    this.#queue = queue;
    this.#client = client;
    this.#subscriptions = subscriptions;
  }

  /** `id` must be the id of a job (`firstOffsetOf`). Resolves to false also if the user may not browse the queue. */
  async isInQueue(id: string): Promise<boolean> {
    if (!this.#client.broker.continuesAfterRefusal) return false;
    this.#wanted.add(id);
    return (await this.#searchWanted()).has(id);
  }

  async #search(ids: readonly string[]): Promise<ReadonlySet<string>> {
    // A queue can hold its own dead letters.
    const selector = `"${JOB_ID_HEADER}" IN ('${ids.join("','")}') AND "dead-letter-reason" IS NULL`;
    const options = { ack: 'auto', headers: { browser: 'true', selector } } as const;
    const found = new Set<string>();
    try {
      for await (const message of await this.#subscriptions.add(() => this.#client.subscribe(this.#queue, options))) {
        if (message.id === BROWSE_END_ID || found.add(message.headers.get(JOB_ID_HEADER)!).size === ids.length) break;
      }
    } catch (error) {
      if (!isLastingRefusal(error) || subscriptionLimitOf(error) !== null) throw error;
    }
    return found;
  }
}
