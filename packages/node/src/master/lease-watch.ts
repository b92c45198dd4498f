import { alignedDelay } from '@lockstep/kernel';
import type { Clock, Timer } from '@lockstep/kernel';

/** The master sends its time every second, so a shorter silence is normal. */
const usualSilenceMs = 2000;
/** The part of the lease that a node relies on. The rest is for the transit of the master's last message. */
const silenceShare = 0.9;
/**
 * If the process is suspended for more than this part of the lease, the lease may have expired. After a shorter
 * suspension, the node has time to read its sockets before the lease ends.
 */
const suspensionShare = 0.5;
const checkIntervalMsMax = 2000;

/**
 * The node's side of its lease (`NodeLeases` is the master's). A node usually loses its connection to the master long
 * before the lease expires. But the node does not notice the loss if its process is suspended, or if the close of the
 * channel does not reach it. The node's sockets and buffers then hold deliveries of messages that other consumers may
 * have got since.
 */
export class LeaseWatch {
  readonly #clock: Clock;
  readonly #leaseMs: number;
  readonly #onCheck: (intervalMs: number) => void;
  #timer: Timer | null = null;
  /** When the process was last seen running, by the monotonic clock. */
  #ranAtMs = 0;
  /** When the last message came from a master on another node; null: none has accepted this node. */
  #heardAtMs: number | null = null;
  /**
   * The master was silent, or this process was suspended, for so long that the lease may have expired. Messages that
   * arrive afterwards may have been sent before that gap, so only a new connection clears this flag.
   */
  #hadGap = false;

  /** `onCheck` is called periodically while the connection is open, so that other checks need no timer of their own. */
  constructor(clock: Clock, leaseMs: number, onCheck: (intervalMs: number) => void = () => {}) {
    this.#onCheck = onCheck;
    this.#clock = clock;
    this.#leaseMs = leaseMs;
  }

  /** A connection to the master has opened. */
  start(): void {
    this.stop();
    this.#ranAtMs = this.#clock.monotonicMs();
    this.#scheduleCheck();
  }

  /** The connection to the master is lost. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = this.#heardAtMs = null;
    this.#hadGap = false;
  }

  /**
   * A message has come from a master on another node. `isAcceptance`: with this message, the master accepts the node's
   * attachment.
   */
  noteMessage(isAcceptance: boolean): void {
    if (this.#heardAtMs === null && !isAcceptance) return;
    const nowMs = this.#clock.monotonicMs();
    const silentMs = nowMs - (this.#heardAtMs ?? nowMs);
    if (silentMs > Math.max(usualSilenceMs, silenceShare * this.#leaseMs)) this.#hadGap = true;
    this.#heardAtMs = nowMs;
  }

  /** Returns true if the lease may have expired since the connection opened. */
  mayHaveExpired(): boolean {
    if (this.#timer === null) return false;
    const nowMs = this.#noteRunning();
    return this.#hadGap || nowMs - (this.#heardAtMs ?? nowMs) > silenceShare * this.#leaseMs;
  }

  /** Returns the present time. */
  #noteRunning(): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#ranAtMs > suspensionShare * this.#leaseMs) this.#hadGap = true;
    return (this.#ranAtMs = nowMs);
  }

  #scheduleCheck(): void {
    const intervalMs = Math.min(this.#leaseMs / 5, checkIntervalMsMax);
    // An aligned delay is up to one and a half intervals long.
    const delayMs = alignedDelay(this.#ranAtMs, intervalMs);
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#noteRunning();
      this.#scheduleCheck();
      this.#onCheck(intervalMs);
    });
  }
}
