import { DrainProgress } from './drain-progress.ts';
import { RemoteDurableSubscriptions } from './remote-durable-subscriptions.ts';

/** Ten times the usual number of messages in transfer. */
const idsMax = 10_000;

/** A set that forgets its oldest members. */
export class RecentIds {
  readonly #ids = new Set<string>();

  has(id: string): boolean {
    return this.#ids.has(id);
  }

  add(id: string): void {
    this.#ids.add(id);
    if (this.#ids.size <= idsMax) return;
    const [earliest] = this.#ids;
    this.#ids.delete(earliest!);
  }

  /** Returns false if the id is unknown. */
  delete(id: string): boolean {
    return this.#ids.delete(id);
  }
}

/** What the bridges of a link pass on to each other, in the memory of the master's process. */
export class BridgeMemory {
  /** ActiveMQ's messages that are stored here. It delivers them again if their acknowledgement was lost. */
  readonly stored: RecentIds = new RecentIds();
  /** Messages that the remote broker has confirmed when the link could not be told any more. */
  readonly confirmed: RecentIds = new RecentIds();
  /** The sessions of the link's connections. ActiveMQ reports their subscriptions like those of any client. */
  readonly sessions: RecentIds = new RecentIds();
  readonly durables: RemoteDurableSubscriptions = new RemoteDurableSubscriptions();
  readonly drained: DrainProgress = new DrainProgress();
  /** Queues that are not fetched until they have room for a message of this size. */
  readonly full: Map<string, number> = new Map();
  /** The reduced prefetch of destinations whose last subscription ended with messages that had to go back. */
  readonly prefetch: Map<string, number> = new Map();
  /** Queues that are not fetched until an operator pauses or changes the link, each with the cause. */
  readonly stopped: Map<string, string> = new Map();
}
