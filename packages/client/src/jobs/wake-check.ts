import { StompClientError } from '../connection/client-error.ts';
import type { ClientClock, ClientTimer } from '../connection/streams.ts';
import type { FailoverClient } from '../failover-client.ts';

/** Shorter pauses happen on busy machines, and no gateway forgets a connection so soon. */
const pauseMsMin = 10_000;
const answerMs = 1000;
/** The frame that tests the connection. It has no effect at the broker, and never waits for a queue. */
const QUESTION = { command: 'UNSUBSCRIBE', headers: [['id', 'lockstep-client-wakes']] } as const;

/**
 * Tests the connection after the process was frozen for so long that the broker may have closed the connection. A
 * gateway that has forgotten the connection sends no reset, and the heart-beats would reveal the loss only after two
 * more intervals.
 */
export class WakeCheck {
  readonly #client: FailoverClient;
  readonly #clock: ClientClock;
  readonly #pauseMs: number;
  #timer: ClientTimer | null = null;

  constructor(client: FailoverClient, clock: ClientClock, heartBeatMs: number) {
    this.#client = client;
    this.#clock = clock;
    this.#pauseMs = Math.max(2 * heartBeatMs, pauseMsMin);
    this.#watch();
  }

  /** The connection has ended. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #watch(): void {
    this.#after(this.#pauseMs / 8, (tookMs) => (tookMs > this.#pauseMs ? this.#ask() : this.#watch()));
  }

  #ask(): void {
    this.#awaitAnswer();
    const onAnswer = (): void => void (this.#timer !== null && this.#watch());
    this.#client.enqueue({ frames: [QUESTION], isRepeatable: false }).then(onAnswer, onAnswer);
  }

  #awaitAnswer(): void {
    this.#after(answerMs, (tookMs) => {
      // The process was frozen again, so the answer may have arrived and still be unread.
      if (tookMs > 1.25 * answerMs) return this.#awaitAnswer();
      this.#client.dropConnection(new StompClientError('lost', 'the connection was lost while the process was frozen'));
    });
  }

  #after(delayMs: number, callback: (tookMs: number) => void): void {
    const startMs = this.#clock.monotonicMs();
    this.#timer?.cancel();
    this.#timer = this.#clock.setTimer(delayMs, () => callback(this.#clock.monotonicMs() - startMs));
  }
}
