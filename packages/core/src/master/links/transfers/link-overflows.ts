import { RecentMap } from '@lockstep/kernel';

/**
 * A queue that has missed topic messages from links because it was full. `broker` is the neighbour that sent the last
 * of these messages.
 */
export interface LinkOverflow {
  readonly queue: string;
  readonly broker: string;
  readonly messages: number;
}

/** A queue stays in the list for this long after it has last missed a message. */
const reportedMs = 600_000;
const queuesMax = 100;

/** Counts the topic messages from links that full queues have missed. No producer learns of such a loss. */
export class LinkOverflows {
  readonly #now: () => number;
  /** By queue. The queue that has missed a message most recently comes last. */
  readonly #all = new RecentMap<string, LinkOverflow & { readonly lastMs: number }>(queuesMax);

  constructor(now: () => number) {
    this.#now = now;
  }

  /** `broker`: the neighbour that has sent the message. */
  count(queue: string, broker: string): void {
    const lastMs = this.#now();
    const known = this.#all.get(queue);
    const earlier = known !== undefined && lastMs - known.lastMs < reportedMs ? known.messages : 0;
    this.#all.setNewest(queue, { queue, broker, messages: earlier + 1, lastMs });
  }

  list(): readonly LinkOverflow[] {
    return [...this.#all.values()].filter(({ lastMs }) => this.#now() - lastMs < reportedMs);
  }
}
