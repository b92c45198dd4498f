import type { Clock, Connection, Timer } from '@lockstep/kernel';
import type { ReadingWatch } from './reading-watch.ts';
import type { FlowOptions } from './stomp-connection-options.ts';

/**
 * Closes a connection after its last frame (STOMP 1.2, Connection Lingering), unless the client does so first. A closed
 * socket answers any input, even a heart-beat, with a reset, which discards the output in the operating system. So the
 * connection stays open while the client may still be reading, and for at most `lingerMsMax` while the client is still
 * sending.
 */
export class Lingering {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #flow: FlowOptions;
  readonly #reading: ReadingWatch;
  #discardedBytes = 0;
  #discardedAtMs = -Infinity;
  #awaitsReading = true;
  #timer: Timer | null = null;

  constructor(connection: Connection, clock: Clock, flow: FlowOptions, reading: ReadingWatch) {
    this.#connection = connection;
    this.#clock = clock;
    this.#flow = flow;
    this.#reading = reading;
  }

  get hasRecentInput(): boolean {
    return this.#clock.monotonicMs() - this.#discardedAtMs < this.#flow.lingerMs;
  }

  /** Discards input after the last accepted frame. */
  discard(bytes: number): void {
    this.#discardedBytes += bytes;
    this.#discardedAtMs = this.#clock.monotonicMs();
    if (this.#discardedBytes > this.#flow.lingerBytes) this.#connection.pause();
  }

  begin(): void {
    this.#reading.restart();
    this.#wait(this.#clock.monotonicMs() + this.#flow.lingerMsMax);
  }

  /** Gives the client no extra time for reading. */
  shorten(): void {
    this.#awaitsReading = false;
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #wait(untilMs: number): void {
    const discarded = this.#discardedBytes;
    const { lingerMs } = this.#flow;
    const leftMs = untilMs - this.#clock.monotonicMs();
    this.#timer = this.#clock.setTimer(leftMs > 0 ? Math.min(lingerMs, leftMs) : lingerMs, () => {
      const isSending = this.#discardedBytes > discarded && this.#clock.monotonicMs() < untilMs;
      if (isSending || (this.#awaitsReading && this.#reading.mayBeReading())) return this.#wait(untilMs);
      this.#reading.logClose();
      this.#connection.destroy();
    });
  }
}
