const pauseMs = 60_000;
/**
 * If a message is not refused again within this time after its pause, it is forgotten: it has left its queue, or the
 * neighbour does not want it any more.
 */
const staleMs = 10_000;

/** The messages of a topic or queue that are too large to reach a broker. */
export interface OversizedMessages {
  readonly destination: string;
  readonly broker: string;
  readonly messages: number;
  /** The size of the largest of these messages, with its headers. */
  readonly bytesMax: number;
}

interface RefusedMessage {
  readonly queue: string;
  readonly position: number;
  /** The neighbour that has refused the message. */
  readonly broker: string;
  readonly size: number;
}

function keyOf(queue: string, position: number, broker: string): string {
  return `${position}\n${queue}\n${broker}`;
}

/**
 * Messages that stay in their queues because a neighbour keeps refusing them for their size, and that can't become dead
 * letters. Without a pause, such a message would cross the link again and again. It is tried once a minute instead, in
 * case the neighbour's limit was raised. A message is known by its queue and its log position.
 */
export class RefusedMessages {
  readonly #now: () => number;
  /** The message that was refused last comes last. */
  readonly #all = new Map<string, RefusedMessage & { readonly retryMs: number }>();

  constructor(now: () => number) {
    this.#now = now;
  }

  add(message: RefusedMessage): void {
    const key = keyOf(message.queue, message.position, message.broker);
    this.#all.delete(key);
    this.#forgetStale();
    this.#all.set(key, { ...message, retryMs: this.#now() + pauseMs });
  }

  /** Returns when the message may go to that neighbour again; null: now. */
  findRetryMs(queue: string, position: number, broker: string): number | null {
    const known = this.#all.size === 0 ? undefined : this.#all.get(keyOf(queue, position, broker));
    return known !== undefined && known.retryMs > this.#now() ? known.retryMs : null;
  }

  list(): readonly OversizedMessages[] {
    this.#forgetStale();
    const totals = new Map<string, OversizedMessages>();
    for (const { queue, broker, size } of this.#all.values()) {
      const key = `${queue}\n${broker}`;
      const { messages = 0, bytesMax = 0 } = totals.get(key) ?? {};
      totals.set(key, { destination: queue, broker, messages: messages + 1, bytesMax: Math.max(bytesMax, size) });
    }
    return [...totals.values()];
  }

  #forgetStale(): void {
    const nowMs = this.#now();
    for (const [key, { retryMs }] of this.#all) {
      const isStale = nowMs >= retryMs + staleMs;
      // The refusal lies in the future, so the broker's time was set back.
      const isFromFuture = nowMs < retryMs - pauseMs;
      if (!isStale && !isFromFuture) return;
      this.#all.delete(key);
    }
  }
}
