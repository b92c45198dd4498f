import { idleTransaction } from '../session/frame-error.ts';
import type { Clock, Timer } from '@lockstep/kernel';
import type { Session } from '../session/session.ts';
import type { FlowOptions } from './stomp-connection-options.ts';

/** Checks per maximum idle time of a transaction, which therefore ends late by at most this fraction. */
const CHECKS_PER_AGE = 4;

/** Limits how long a session waits: for the end of a transaction, for output before an UNSUBSCRIBE, and for its end. */
export class SessionDeadlines {
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #flow: FlowOptions;
  /** Runs only while transactions are open. */
  #transactionTimer: Timer | null = null;
  /** Runs only while an UNSUBSCRIBE waits for output. */
  #unsubscribeTimer: Timer | null = null;
  #finishTimer: Timer | null = null;

  constructor(session: Session, clock: Clock, flow: FlowOptions) {
    this.#session = session;
    this.#clock = clock;
    this.#flow = flow;
  }

  /**
   * Ends the session if a transaction stays idle, because the messages acknowledged in it would stay locked forever.
   * `isReading`: while the client's frames are not read, idleness is not its fault.
   */
  watchTransactions(isReading: () => boolean): void {
    const { transactions, limits } = this.#session.context;
    const ageMs = limits.transactionAgeMs;
    if (this.#transactionTimer !== null || ageMs === 0 || transactions.size === 0) return;
    this.#transactionTimer = this.#clock.setTimer(ageMs / CHECKS_PER_AGE, () => {
      this.#transactionTimer = null;
      const idle = isReading() ? transactions.findIdle(CHECKS_PER_AGE) : null;
      if (idle === null) this.watchTransactions(isReading);
      else this.#session.fail(idleTransaction(idle.id, ageMs));
    });
  }

  limitUnsubscribeWait(): void {
    this.#unsubscribeTimer?.cancel();
    this.#unsubscribeTimer = this.#clock.setTimer(this.#flow.finishOutputMs, () => {
      this.#unsubscribeTimer = null;
      // A session that ends has a limit of its own.
      if (this.#session.isConnected) this.#session.subscribing.submitUnsubscribes('all');
    });
  }

  /** The client has taken some output, so an UNSUBSCRIBE that still waits gets the whole time again. */
  renewUnsubscribeWait(): void {
    if (this.#unsubscribeTimer !== null && this.#session.subscribing.hasWaitingUnsubscribes)
      this.limitUnsubscribeWait();
  }

  /** Starts the time in which a finishing session must be over, or starts it again. */
  limitFinishing(): void {
    const { finishMs, finishOutputMs } = this.#flow;
    const delayMs = this.#session.subscribing.awaitsOutput ? finishOutputMs : finishMs;
    this.#finishTimer?.cancel();
    this.#finishTimer = this.#clock.setTimer(delayMs, () => this.#session.finishNow());
  }

  cancel(): void {
    this.#transactionTimer?.cancel();
    this.#unsubscribeTimer?.cancel();
    this.#finishTimer?.cancel();
  }
}
