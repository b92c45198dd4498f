import type { ReconnectDelay } from './reconnect-timer.ts';

const shortPauseMsMin = 20;
/** A shorter pause must raise the lane's rate by this factor. Otherwise it only causes more refusals. */
const gainMin = 1.2;
/** More than a shortening undoes, so that chance does not lead to ever shorter pauses. */
const lengthening = 2.5;
/** A short pause grows by this factor after a refused retry, so that it is back at the usual length after three. */
const shortBackoff = 4;
/** A lane that gains nothing from a short pause tries one ever more rarely, at last after this many cycles. */
const restCyclesMax = 32;
/** Such a lane tries again at once if its rate grows by this factor. */
const recoveryGain = 1.5;

/**
 * Chooses the pauses of a *lane*: the messages of one destination on a link. When the receiver refuses one for lack of
 * room, the lane pauses. It then sends one message as a *retry*, and after that ever more, up to the next refusal. That
 * is a *cycle*. The link does not learn when a full queue gets room, so it tries out how short a pause may be.
 *
 * For example, a queue holds 100 messages, and its consumer takes 400 a second:
 *
 *   pause   stored   rate   next pause
 *   1000    100      100    half, as the lane has not tried a shorter one
 *   500     100      200    half, as the rate has risen
 *   250     100      400    half
 *   125     50       400    longer, as the consumer now sets the rate
 *   312     100      320    half
 *
 * A lane whose retries are all refused never has a short pause.
 */
export class LanePace {
  /**
   * The first pause, and the limit up to which it doubles while retries are refused. A *short* pause is below the
   * first.
   */
  readonly #usual: ReconnectDelay;
  #cycleStartMs = 0;
  /** The messages of this cycle that were sent and not refused. */
  #stored = 0;
  /** The rate of the last cycle, in messages per millisecond, if it has shortened the pause; otherwise 0. */
  #rateToBeat = 0;
  /** After a short pause has failed: how many cycles keep the usual one, how many are left, and the rate before. */
  #rest = { cycles: 1, left: 0, rate: 0 };

  constructor(usual: ReconnectDelay) {
    this.#usual = usual;
  }

  noteSent(): void {
    this.#stored++;
  }

  noteRefused(): void {
    this.#stored--;
  }

  /**
   * Ends a cycle, and returns the next pause. Call it when all its transfers have their answers. `lastMs`: the last
   * pause; 0: there was none. `refusedMs`: the time of the cycle's first refusal.
   */
  nextPause(lastMs: number, wasRetryRefused: boolean, refusedMs: number): number {
    const { ms, msMax } = this.#usual;
    const rate = this.#stored / Math.max(1, refusedMs - this.#cycleStartMs);
    const rateToBeat = this.#rateToBeat;
    this.#cycleStartMs = refusedMs;
    this.#stored = 0;
    this.#rateToBeat = 0;
    // These three cases have the usual pauses: the first refusal, a queue that stays full, and its first room.
    if (lastMs === 0) return ms;
    if (lastMs >= ms && wasRetryRefused) return Math.max(ms, Math.min(2 * lastMs, msMax));
    if (lastMs > ms) return ms;
    // The last pause was too short, or its shortening has gained nothing.
    if (wasRetryRefused) return this.#lengthen(shortBackoff * lastMs, rateToBeat);
    if (rate < gainMin * rateToBeat) return this.#lengthen(lengthening * lastMs, rateToBeat);
    // The lane tries half the pause, unless it rests from a failed attempt.
    if (rateToBeat > 0) this.#rest.cycles = 1;
    if (this.#rest.left-- > 0 && rate < recoveryGain * this.#rest.rate) return ms;
    this.#rest.left = 0;
    this.#rateToBeat = rate;
    return Math.max(lastMs / 2, Math.min(shortPauseMsMin, ms));
  }

  /** Returns the longer pause. If that reaches the usual one, the lane rests before it tries a short one again. */
  #lengthen(pauseMs: number, rate: number): number {
    if (pauseMs < this.#usual.ms) return pauseMs;
    const cycles = Math.min(4 * this.#rest.cycles, restCyclesMax);
    this.#rest = { cycles, left: cycles, rate: rate || Infinity };
    return this.#usual.ms;
  }
}
