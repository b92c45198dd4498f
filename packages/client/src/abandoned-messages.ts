import type { ClientClock } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';

const PATIENCE_MS = 10_000;

/**
 * The messages of refused transactions. A broker that closes the connection delivers them again, and programs rely on
 * that. Over a connection that stays open, they would remain unacknowledged for ever.
 */
export class AbandonedMessages {
  readonly #clock: ClientClock;
  readonly #isInProgram: (message: IncomingMessage) => boolean;
  readonly #messages = new Set<IncomingMessage>();
  #timer: ReturnType<ClientClock['setTimer']> | null = null;

  /** `isInProgram`: whether the subscription lasts, and the program has to settle its messages. */
  constructor(clock: ClientClock, isInProgram: (message: IncomingMessage) => boolean) {
    this.#isInProgram = isInProgram;
    this.#clock = clock;
  }

  /** Calls `giveBack` unless the program settles the messages, or tries again, in time. */
  add(messages: readonly IncomingMessage[], giveBack: () => void): void {
    for (const message of messages) this.#messages.add(message);
    if (!this.#prune()) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(PATIENCE_MS, () => {
      if (this.#prune()) giveBack();
      this.clear();
    });
  }

  /** The program tries again. Its COMMIT can wait long for a full queue. */
  remove(messages: readonly IncomingMessage[]): void {
    for (const message of messages) this.#messages.delete(message);
  }

  clear(): void {
    this.#timer?.cancel();
    this.#messages.clear();
  }

  /** Forgets the messages that need no help. Returns whether any are left. */
  #prune(): boolean {
    for (const message of this.#messages) {
      if (message.isSettled || !this.#isInProgram(message)) this.#messages.delete(message);
    }
    return this.#messages.size > 0;
  }
}
