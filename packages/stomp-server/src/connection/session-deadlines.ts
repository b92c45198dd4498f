import { idleTransaction } from '../session/frame-error.ts';
import type { Clock, Timer } from '@lockstep/kernel';
import type { Session } from '../session/session.ts';
import type { ReadingWatch } from './reading-watch.ts';
import type { FlowOptions } from './stomp-connection-options.ts';

/**
 * The number of checks within `limits.transactionAgeMs`. With 4, an idle transaction ends at most a quarter of that
 * time late.
 */
const checksPerAge = 4;

/** Limits how long a session waits: for the end of a transaction, for a slow consumer's output, and for its end. */
export class SessionDeadlines {
  readonly #session: Session;
  readonly #clock: Clock;
  readonly #flow: FlowOptions;
  readonly #reading: ReadingWatch;
  /** Runs only while transactions are open. */
  #transactionTimer: Timer | null = null;
  /** Runs only while an UNSUBSCRIBE or the session's end waits for output. */
  #outputTimer: Timer | null = null;
  #finishTimer: Timer | null = null;

  constructor(session: Session, clock: Clock, flow: FlowOptions, reading: ReadingWatch) {
    this.#session = session;
    this.#clock = clock;
    this.#flow = flow;
    this.#reading = reading;
  }

  /**
   * Ends the session if a transaction stays idle, because the messages acknowledged in it would stay locked forever.
   * Time counts as idle only while `isReading` returns true, that is, while the node processes the client's frames as
   * they arrive.
   */
  watchTransactions(isReading: () => boolean): void {
    const { transactions, limits } = this.#session.context;
    const ageMs = limits.transactionAgeMs;
    if (this.#transactionTimer !== null || ageMs === 0 || transactions.size === 0) return;
    this.#transactionTimer = this.#clock.setTimer(ageMs / checksPerAge, () => {
      this.#transactionTimer = null;
      const idle = isReading() ? transactions.findIdle(checksPerAge) : null;
      if (idle === null) this.watchTransactions(isReading);
      else this.#session.finish(idleTransaction(idle.id, ageMs));
    });
  }

  /** Lets an UNSUBSCRIBE or the session's end wait for messages with `ack:auto`, as long as the client may be reading. */
  limitOutputWait(): void {
    this.#reading.restart();
    this.#outputTimer?.cancel();
    this.#checkOutputLater();
  }

  /** Starts the time in which a finishing session must be over, or starts it again. */
  limitFinishing(): void {
    this.#finishTimer?.cancel();
    if (this.#session.subscribing.awaitsOutput) this.limitOutputWait();
    else this.#finishTimer = this.#clock.setTimer(this.#flow.finishMs, () => this.#session.finishNow());
  }

  cancel(): void {
    this.#transactionTimer?.cancel();
    this.#outputTimer?.cancel();
    this.#finishTimer?.cancel();
  }

  #checkOutputLater(): void {
    this.#outputTimer = this.#clock.setTimer(this.#flow.outputCheckMs, () => this.#checkOutput());
  }

  #checkOutput(): void {
    const { subscribing, isFinishing } = this.#session;
    if (!(isFinishing ? subscribing.awaitsOutput : subscribing.hasWaitingUnsubscribes)) {
      if (isFinishing) this.limitFinishing();
    } else if (this.#reading.mayBeReading()) {
      this.#checkOutputLater();
      // The wait can be long, so the subscriptions without pending output end now, and their messages return.
      if (isFinishing) subscribing.unsubscribeAll((subscription) => !subscription.awaitsOutput);
    } else {
      this.#reading.logReturn();
      if (isFinishing) this.#session.finishNow();
      else subscribing.submitUnsubscribes('all');
    }
  }
}
