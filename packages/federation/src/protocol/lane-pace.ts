import type { ReconnectDelay } from './reconnect-timer.ts';

/** A pause is *short* if it is below the usual pause, which is `ReconnectDelay.ms`. This is the shortest one. */
const shortPauseMsMin = 20;
/** Halving the pause must raise the lane's rate by this factor. Otherwise it only causes more refusals. */
const gainMin = 1.2;
/**
 * A pause grows by this factor if its halving has gained nothing. The factor is above 2, so that chance does not lead
 * to ever shorter pauses.
 */
const lengthening = 2.5;
/** A short pause grows by this factor after a refused retry: 20, 80, 320 ms, and then the usual pause. */
const shortBackoff = 4;
/**
 * A lane whose short pause has grown back to the usual one *rests*: it tries no shorter pause for some cycles. Its
 * successive rests last 4, 16 and then 32 cycles.
 */
const restGrowth = 4;
const restCyclesMax = 32;
/** A lane ends its rest at once if its rate grows by this factor. */
const recoveryGain = 1.5;
/** There is no earlier rate to compare with. */
const noRate = 0;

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
  /** The usual pause (`ms`), and the limit (`msMax`) up to which it doubles while retries are refused. */
  readonly #usual: ReconnectDelay;
  #cycleStartMs = 0;
  /** The messages of this cycle that were sent and not refused. */
  #stored = 0;
  /**
   * If this cycle's pause is a halved one, the rate of the cycle before, in messages per millisecond. Else `noRate`.
   */
  #rateToBeat = noRate;
  /** The length of the last rest, and how much of it is left. */
  #restCycles = 1;
  #restCyclesLeft = 0;
  /** The rate that ends the present rest early. */
  #recoveredRate = Infinity;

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
   * pause; null: there was none. `refusedMs`: the time of the cycle's first refusal.
   */
  nextPause(lastMs: number | null, wasRetryRefused: boolean, refusedMs: number): number {
    const { ms, msMax } = this.#usual;
    const rate = this.#stored / Math.max(1, refusedMs - this.#cycleStartMs);
    const rateToBeat = this.#rateToBeat;
    this.#cycleStartMs = refusedMs;
    this.#stored = 0;
    this.#rateToBeat = noRate;

    if (lastMs === null) return ms;
    if (wasRetryRefused) {
      const wasShort = lastMs < ms;
      if (wasShort) return this.#lengthen(shortBackoff * lastMs, rateToBeat);
      // The queue is still full after a usual or longer pause, so the pause doubles.
      return Math.max(ms, Math.min(2 * lastMs, msMax));
    }
    // The retry was stored after a long pause, so the queue has room again.
    if (lastMs > ms) return ms;
    const hasGainedNothing = rate < gainMin * rateToBeat;
    if (hasGainedNothing) return this.#lengthen(lengthening * lastMs, rateToBeat);
    // A halving has paid off, so the next rest is a short one again.
    if (rateToBeat > noRate) this.#restCycles = 1;
    return this.#halveUnlessResting(lastMs, rate);
  }

  #halveUnlessResting(lastMs: number, rate: number): number {
    const { ms } = this.#usual;
    if (this.#restCyclesLeft > 0 && rate < this.#recoveredRate) {
      this.#restCyclesLeft--;
      return ms;
    }
    this.#restCyclesLeft = 0;
    this.#rateToBeat = rate;
    return Math.max(lastMs / 2, Math.min(shortPauseMsMin, ms));
  }

  /** Returns `pauseMs` if that is still short. Otherwise the lane begins a rest, and this returns the usual pause. */
  #lengthen(pauseMs: number, rateToBeat: number): number {
    if (pauseMs < this.#usual.ms) return pauseMs;
    this.#restCycles = Math.min(restGrowth * this.#restCycles, restCyclesMax);
    this.#restCyclesLeft = this.#restCycles;
    // Without an earlier rate to compare with, the rest lasts for all its cycles.
    this.#recoveredRate = rateToBeat === noRate ? Infinity : recoveryGain * rateToBeat;
    return this.#usual.ms;
  }
}
