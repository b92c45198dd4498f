import type { Timer } from '@lockstep/kernel';

import type { CommandHead } from '../codec/layouts.ts';
import type { JmsRefusal } from '../jms-refusal.ts';
import type { JmsConsumers } from './jms-consumers.ts';
import type { JmsContext } from './jms-context.ts';
import { takenBack } from './open-transaction.ts';

/**
 * Ends a connection whose client has copies of messages that the broker has taken back, perhaps a whole prefetch of
 * them. After a rollback it would repeat each until its redelivery policy gives up, and make dead letters of the other
 * messages in the transaction. It drops them only with its connection.
 */
export class StaleCopies {
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  /** Set while the connection waits for its end. */
  #endTimer: Timer | null = null;
  #isClosed = false;

  constructor(context: JmsContext, consumers: JmsConsumers) {
    this.#context = context;
    this.#consumers = consumers;
  }

  /** `commit` has named such a copy. With `failover:`, the connection must end before the commit does. */
  endConnection(commit: CommandHead, answer: JmsRefusal = takenBack): void {
    const { client, clock, limits, isFaultTolerant } = this.#context;
    if (!isFaultTolerant) {
      client.answer(commit, answer);
      return this.#context.end(takenBack);
    }
    if (this.#isClosed) return;
    this.#endTimer ??= clock.setTimer(limits.sendWaitMs, () => this.#context.interrupt(takenBack));
    this.endIfDue();
  }

  /**
   * Must be called after each acknowledgement, and when a consumer has closed. A connection that is to end waits for
   * the redelivery delays of its other consumers. Their copies would outlast it, and each would end the next connection.
   */
  endIfDue(): void {
    if (this.#endTimer !== null && !this.#consumers.isAnyInRedeliveryDelay) this.#context.interrupt(takenBack);
  }

  close(): void {
    this.#isClosed = true;
    this.#endTimer?.cancel();
  }
}
