import { alignedDelay } from '@lockstep/kernel';
import type { Clock, Timer } from '@lockstep/kernel';

/**
 * `idle`: a leader alone, without unfinished writes. `following`: the leader is heard. `leading`: a majority is heard,
 * so only heartbeats are due. `alert`: everything else.
 */
export type TickPace = 'idle' | 'following' | 'leading' | 'alert';

const idleTicks = 10;
/**
 * The longest time between two ticks of a follower that hears its leader. Each heartbeat also advances the follower's
 * time, so it needs its own ticks only to notice that heartbeats are missing.
 */
const followingMsMax = 400;

export interface TickSettings {
  readonly tickMs: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/** Calls `tick` periodically, but seldom while all is well, because each call wakes the process. */
export class TickTimer {
  readonly #clock: Clock;
  readonly #delays: Readonly<Record<TickPace, number>>;
  readonly #tick: () => void;
  #timer: Timer | null = null;
  #delayMs = 0;
  #isStopped = false;

  constructor(clock: Clock, { tickMs, heartbeatMs, electionMs }: TickSettings, tick: () => void) {
    this.#clock = clock;
    const leading = Math.max(tickMs, heartbeatMs);
    const following = Math.max(leading, Math.min(electionMs - leading, followingMsMax));
    this.#delays = { idle: tickMs * idleTicks, following, leading, alert: tickMs };
    this.#tick = tick;
  }

  /** Time from the last `schedule` to its tick. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** Sets the time of the next tick. */
  schedule(pace: TickPace): void {
    if (this.#isStopped) return;
    this.#timer?.cancel();
    const delayMs = this.#delays[pace];
    const nowMs = this.#clock.monotonicMs();
    if (pace === 'alert') this.#delayMs = delayMs;
    // `alignedDelay` may wait longer than `delayMs`. A follower must not, because an election may be due by then.
    else if (pace === 'following') this.#delayMs = delayMs - (nowMs % delayMs);
    else this.#delayMs = alignedDelay(nowMs, delayMs);
    this.#timer = this.#clock.setTimer(this.#delayMs, this.#tick);
  }

  /** Something depends on time again, such as an election, so the next tick must come soon. */
  hasten(): void {
    if (this.#delayMs > this.#delays.alert) this.schedule('alert');
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }
}
