import { StompClientError } from '../connection/client-error.ts';
import { setInputTimer } from '../connection/streams.ts';
import type { ClientClock, ClientTimer } from '../connection/streams.ts';
import type { FailoverClient } from '../failover-client.ts';

/** Shorter pauses happen on busy machines, and no gateway forgets a connection so soon. */
const pauseMsMin = 10_000;
const answerMs = 1000;
const tickMsMin = 50;
/** The frame that tests the connection. It has no effect at the broker, and never waits for a queue. */
const QUESTION = { command: 'UNSUBSCRIBE', headers: [['id', 'lockstep-client-wakes']] } as const;

/**
 * Tests the connection after the process was frozen for so long that the broker may have closed the connection. A
 * gateway that has forgotten the connection sends no reset, and the heart-beats would reveal the loss only after two
 * more intervals. A blocked event loop has the same effect as a freeze, and `explain` names it in the error.
 */
export class WakeCheck {
  readonly #client: FailoverClient;
  readonly #clock: ClientClock;
  readonly #heartBeatMs: number;
  readonly #tickMs: number;
  #tick: ClientTimer | null = null;
  #tickDueMs = 0;
  #answerTimer: ClientTimer | null = null;
  /** The last time that the event loop was blocked for longer than the interval of the heart-beats. */
  #block = { ms: 0, endMs: -Infinity };

  constructor(client: FailoverClient, clock: ClientClock, heartBeatMs: number) {
    this.#client = client;
    this.#clock = clock;
    this.#heartBeatMs = heartBeatMs;
    this.#tickMs = Math.max(heartBeatMs / 4, tickMsMin);
    this.#watch();
  }

  /** The connection has ended. */
  stop(): void {
    this.#tick?.cancel();
    this.#answerTimer?.cancel();
  }

  /** Adds the likely cause to the error of a connection that was lost right after the event loop was blocked. */
  explain(error: StompClientError): StompClientError {
    this.#noteLateness();
    const { ms, endMs } = this.#block;
    const isRecent = this.#clock.monotonicMs() - endMs <= this.#heartBeatMs + answerMs;
    if (error.code !== 'lost' || !isRecent) return error;
    const message = `${error.message}; the event loop was blocked for at least ${Math.floor(ms)} ms, and sent no heart-beats`;
    const advice = `Move long computations to worker threads, lower the concurrency of handlers that compute, or raise heartBeatMs (${this.#heartBeatMs}) above that time.`;
    return new StompClientError('lost', message, error.cause, advice);
  }

  #watch(): void {
    this.#tickDueMs = this.#clock.monotonicMs() + this.#tickMs;
    this.#tick = this.#clock.setTimer(this.#tickMs, () => {
      const pausedMs = this.#noteLateness() + this.#tickMs;
      this.#watch();
      if (pausedMs > Math.max(2 * this.#heartBeatMs, pauseMsMin) && this.#answerTimer === null) this.#ask();
    });
  }

  /** Returns for how long the next tick is overdue. */
  #noteLateness(): number {
    const endMs = this.#clock.monotonicMs();
    const ms = endMs - this.#tickDueMs;
    if (ms >= this.#heartBeatMs) this.#block = { ms, endMs };
    return ms;
  }

  #ask(): void {
    this.#awaitAnswer();
    const onAnswer = (): void => {
      this.#answerTimer?.cancel();
      this.#answerTimer = null;
    };
    this.#client.enqueue({ frames: [QUESTION], isRepeatable: false }).then(onAnswer, onAnswer);
    // A handler may use up the time for the answer before this turn ends.
    this.#client.flush();
  }

  #awaitAnswer(): void {
    const startMs = this.#clock.monotonicMs();
    this.#answerTimer = setInputTimer(this.#clock, answerMs, () => {
      // The process was frozen again, perhaps before the question could leave its machine.
      if (this.#clock.monotonicMs() - startMs > 1.25 * answerMs) return this.#awaitAnswer();
      this.#client.dropConnection(new StompClientError('lost', 'the connection was lost while the process was frozen'));
    });
  }
}
