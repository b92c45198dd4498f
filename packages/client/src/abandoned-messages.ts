import type { ClientClock } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';

const PATIENCE_MS = 10_000;

/**
 * The messages of refused transactions. A broker that closes the connection delivers them again, and programs rely on
 * that. Over a connection that stays open, they would remain unacknowledged for ever.
 */
export class AbandonedMessages {
  readonly #clock: ClientClock;
  #messages: readonly IncomingMessage[] = [];
  #timer: ReturnType<ClientClock['setTimer']> | null = null;

  constructor(clock: ClientClock) {
    this.#clock = clock;
  }

  /** Calls `giveBack` unless the program settles the messages, or tries again, in time. */
  add(messages: readonly IncomingMessage[], giveBack: () => void): void {
    const all = [...new Set([...this.#messages, ...messages])].filter(isUnsettled);
    this.clear();
    this.#messages = all;
    this.#timer = this.#clock.setTimer(PATIENCE_MS, () => {
      this.clear();
      if (all.some(isUnsettled)) giveBack();
    });
  }

  clear(): void {
    this.#timer?.cancel();
    this.#messages = [];
  }
}

function isUnsettled(message: IncomingMessage): boolean {
  return !message.isSettled;
}
