import type { ClientClock } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';

const patienceMs = 10_000;

/**
 * Watches the messages whose ACK or NACK was in a transaction that the broker has refused. A broker that closes the
 * connection after a refusal delivers these messages again, and programs rely on that. If the connection stays open,
 * the messages would remain unacknowledged for ever, so the client gives them back after a while.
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

  /**
   * Calls `giveBack` after `patienceMs`, unless the program has settled the messages by then, or has put them into
   * another transaction.
   */
  add(messages: readonly IncomingMessage[], giveBack: () => void): void {
    for (const message of messages) this.#messages.add(message);
    if (!this.#prune()) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(patienceMs, () => {
      if (this.#prune()) giveBack();
      this.clear();
    });
  }

  /**
   * Stops watching messages that the program has put into another transaction. The COMMIT of that transaction can wait
   * long for a full queue.
   */
  remove(messages: readonly IncomingMessage[]): void {
    for (const message of messages) this.#messages.delete(message);
  }

  /** False if the message is settled, if a worker will settle it, or if its subscription has ended. */
  needsReturn(message: IncomingMessage): boolean {
    return !message.isSettled && this.#isInProgram(message);
  }

  clear(): void {
    this.#timer?.cancel();
    this.#messages.clear();
  }

  /** Forgets the messages that are settled, or whose subscription has ended. Returns whether any messages are left. */
  #prune(): boolean {
    for (const message of this.#messages) {
      if (!this.needsReturn(message)) this.#messages.delete(message);
    }
    return this.#messages.size > 0;
  }
}
