import type { Clock, Connection, Timer } from '@lockstep/kernel';
import type { FlowOptions } from './stomp-connection-options.ts';

/**
 * Closes a connection after its last frame (STOMP 1.2, Connection Lingering). A reset could overtake the frame, so the
 * connection stays open while the client is still sending, up to a limit.
 */
export class Lingering {
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #flow: FlowOptions;
  #discardedBytes = 0;
  #timer: Timer | null = null;

  constructor(connection: Connection, clock: Clock, flow: FlowOptions) {
    this.#connection = connection;
    this.#clock = clock;
    this.#flow = flow;
  }

  /** Discards input after the last accepted frame. */
  discard(chunk: Uint8Array): void {
    this.#discardedBytes += chunk.length;
    if (this.#discardedBytes > this.#flow.lingerBytes) this.#connection.pause();
  }

  begin(): void {
    this.#wait(this.#clock.monotonicMs() + this.#flow.lingerMsMax);
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #wait(untilMs: number): void {
    const discarded = this.#discardedBytes;
    const delayMs = Math.min(this.#flow.lingerMs, untilMs - this.#clock.monotonicMs());
    this.#timer = this.#clock.setTimer(delayMs, () => {
      if (this.#discardedBytes > discarded && this.#clock.monotonicMs() < untilMs) this.#wait(untilMs);
      else this.#connection.destroy();
    });
  }
}
