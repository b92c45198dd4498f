import { DestinationPattern } from '@lockstep/core';

/** Progress of a queue, or of all queues of a pattern, that a link drains. */
export interface DrainedQueue {
  /** The name or pattern in the configuration. */
  readonly queue: string;
  readonly messages: number;
  /** When the last message was stored here, by the caller's clock, in milliseconds; null: none was. */
  readonly lastMs: number | null;
}

/**
 * Counts the messages that a link has drained from the remote broker. It outlives connections, but not the mastership.
 */
export class DrainProgress {
  readonly #counts = new Map<string, { readonly pattern: DestinationPattern; messages: number; lastMs: number }>();

  /** Sets the drained queues. Names that stay keep their counts. */
  setDrains(drains: readonly string[]): void {
    for (const name of this.#counts.keys()) if (!drains.includes(name)) this.#counts.delete(name);
    for (const name of drains) {
      const pattern = DestinationPattern.parse(name);
      if (pattern !== undefined && !this.#counts.has(name)) this.#counts.set(name, { pattern, messages: 0, lastMs: 0 });
    }
  }

  /** Counts a message that was stored here. */
  countStored(destination: string, nowMs: number): void {
    for (const count of this.#counts.values()) {
      if (!count.pattern.covers(destination)) continue;
      count.messages++;
      count.lastMs = nowMs;
      return;
    }
  }

  get queues(): readonly DrainedQueue[] {
    return [...this.#counts].map(([queue, { messages, lastMs }]) => {
      return { queue, messages, lastMs: messages === 0 ? null : lastMs };
    });
  }
}
