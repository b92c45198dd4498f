/** Maximum correction of the broker's clock towards the master's wall clock, as a part of the elapsed time. */
const slew = 0.1;
/**
 * The maximum rate at which a slave that is ahead slows down to meet the master's time. It is twice `slew`, because the
 * master may itself be slowing down.
 */
const followingSlew = 0.2;
/**
 * If the broker's time is ahead by more than this, it came from a wrong clock, and is set back at once instead of
 * slowly.
 */
const aheadMaxMs = 600_000;
/**
 * A new master's time is at most this far behind the last master's, unless the time was set or follows a cold start.
 */
const lagMaxMs = 2000;
/** 2026-01-01. An earlier wall clock was never set. */
const clockMinMs = 1_767_225_600_000;
/** Two clocks that differ by less than this agree. */
const toleranceMs = 2000;
/** A slave's time is rarely further behind its master's, since the difference is the latency between them. */
const latencyMaxMs = 100;
/** A time without a master counts as an outage from this length on. A fail-over takes less. */
const outageMinMs = 60_000;

export interface BrokerClocks {
  /** Milliseconds since the epoch; may jump. */
  readonly wallMs: () => number;
  /** Milliseconds since an arbitrary start; never decreases. */
  readonly monotonicMs: () => number;
}

/** The gap between a mastership and the previous one. */
export interface MastershipGap {
  /** Milliseconds by which the time was set back; 0: it was not. */
  readonly wentBackMs: number;
  /**
   * Maximum time without a master in milliseconds, during which no client could do anything; 0: it was only a
   * fail-over.
   */
  readonly outageMs: number;
}

/** The other voters' clocks, minus the monotonic clock. */
interface OtherClocks {
  readonly earliestMs: number;
  /** Together with this node, a majority shows at least `atLeastMs`, and a majority shows at most `atMostMs`. */
  readonly atLeastMs: number;
  readonly atMostMs: number;
  /** A majority without this node shows at least this. `-Infinity`: too few clocks are known. */
  readonly outvotingMs: number;
}

/**
 * The logical broker's time in milliseconds since the epoch, used for timestamps, expiry and schedules. The master's
 * time follows its monotonic clock, with a slow correction towards its wall clock; the other nodes follow the master's
 * messages. So a new master whose clock is a day ahead expires no messages. Only after a cold start, when the length of
 * the outage is unknown, the wall clock is used directly. The time decreases only through `setToWallClock`, and at a
 * cold start if it was more than ten minutes ahead, which corrects an earlier wrong clock. The other nodes follow such
 * a decrease at once. If a slave knows that its time is ahead of its master's, it subtracts the difference when it
 * becomes master.
 *
 * The master's wall clock counts only as far as a majority of the voters confirms it. Suppose that a, b and c show
 * 14:00, 12:00 and 12:01. After a cold start, each begins at 12:01, or at 12:00 if c is down, and a does not drift to
 * 14:00.
 */
export class BrokerTime {
  readonly #clocks: BrokerClocks;
  #leads = false;
  /** True once a master has reported the time to this process, or the process was the master. */
  #isKnown = false;
  #nowMs = 0;
  #readAtMs: number;
  /** Milliseconds by which this node's time is ahead of the master's. */
  #aheadOfMasterMs = 0;
  /** The part of `#aheadOfMasterMs` that is certain: a report that has arrived late cannot explain it. */
  #sureLeadMs = 0;
  /**
   * The lowest time that the master's next report can contain, however late it arrives, if the times of both nodes
   * agree.
   */
  #expectedMs = -Infinity;
  /** The last time at which a master is known to have existed, by the monotonic clock. */
  #ledAtMs = 0;
  /** Null: no other voter's clock is known. */
  #others: OtherClocks | null = null;

  constructor(clocks: BrokerClocks) {
    this.#clocks = clocks;
    this.#readAtMs = clocks.monotonicMs();
  }

  now(): number {
    const { wallMs, monotonicMs } = this.#clocks;
    const readAtMs = monotonicMs();
    const passedMs = readAtMs - this.#readAtMs;
    this.#readAtMs = readAtMs;
    if (!this.#isKnown) {
      this.#nowMs = wallMs();
      return Math.floor(this.#nowMs);
    }
    if (this.#leads) {
      const slewMs = slew * passedMs;
      const behindMs = this.#confirmedWallMs(this.#nowMs + passedMs) - (this.#nowMs + passedMs);
      this.#nowMs += passedMs + Math.max(-slewMs, Math.min(slewMs, behindMs));
    } else {
      const waitMs = Math.min(this.#aheadOfMasterMs, followingSlew * passedMs);
      this.#aheadOfMasterMs -= waitMs;
      this.#sureLeadMs = Math.max(0, this.#sureLeadMs - waitMs);
      this.#nowMs += passedMs - waitMs;
    }
    return Math.floor(this.#nowMs);
  }

  /**
   * The time at which a delay begins that a client asks for now. A slave's time is behind its master's, by which the
   * delay ends, and the wall clock shows by how much. A wall clock that is ahead adds at most `latencyMaxMs` to a delay.
   */
  delayStartMs(): number {
    const nowMs = this.now();
    return Math.max(nowMs, Math.min(Math.floor(this.#clocks.wallMs()), nowMs + latencyMaxMs));
  }

  /** `timesMs`: what the wall clocks of other voters show now. `neededCount` voters form a majority with this node. */
  setOtherClocks(timesMs: readonly number[], neededCount: number): void {
    this.now();
    const offsets = timesMs.filter((ms) => ms >= clockMinMs).map((ms) => ms - this.#readAtMs);
    const sorted = offsets.toSorted((a, b) => a - b);
    const count = Math.min(neededCount, sorted.length);
    const outvotingMs = sorted.at(-neededCount - 1) ?? -Infinity;
    this.#others =
      count === 0
        ? null
        : { earliestMs: sorted[0]!, atLeastMs: sorted.at(-count)!, atMostMs: sorted[count - 1]!, outvotingMs };
  }

  /** The point on the way from `fromMs` to this node's wall clock up to which a majority agrees. */
  #confirmedWallMs(fromMs: number): number {
    const wallMs = this.#clocks.wallMs();
    const others = this.#others;
    if (others === null) return wallMs;
    if (wallMs > fromMs) return Math.min(wallMs, Math.max(fromMs, this.#readAtMs + others.atLeastMs + toleranceMs));
    return Math.max(wallMs, Math.min(fromMs, this.#readAtMs + others.atMostMs - toleranceMs));
  }

  /**
   * The time after a cold start: the earliest set clock of a majority. The time goes further back than `loggedMs` only
   * if a majority agrees, since that much time has already passed for the messages.
   */
  #coldStartMs(ownMs: number, loggedMs: number): number {
    if (this.#others === null) return ownMs;
    const isOwnSet = ownMs >= clockMinMs;
    const otherMs = Math.floor(this.#readAtMs + (isOwnSet ? this.#others.atLeastMs : this.#others.earliestMs));
    if (!isOwnSet) return Math.max(otherMs, loggedMs);
    if (ownMs > otherMs + toleranceMs) return Math.min(ownMs, Math.max(otherMs, loggedMs));
    const outvotingMs = Math.floor(this.#readAtMs + this.#others.outvotingMs);
    if (ownMs < outvotingMs - toleranceMs) return outvotingMs;
    return Math.max(ownMs, Math.min(loggedMs, Math.floor(this.#readAtMs + this.#others.atMostMs) - toleranceMs));
  }

  /** This node attaches to a master, which replies with its time. */
  expectReport(): void {
    this.#expectedMs = this.now();
  }

  /** The master has reported its time. */
  setFromMaster(timeMs: number): void {
    const ownMs = this.now();
    this.#ledAtMs = this.#readAtMs;
    const leadMs = this.#expectedMs - timeMs;
    // If the master's time went back, this node follows at once. Otherwise it would take new messages for expired.
    const wentBack = leadMs > lagMaxMs || ownMs - timeMs > aheadMaxMs;
    this.#expectedMs = timeMs;
    if (this.#isKnown && !wentBack) {
      this.#aheadOfMasterMs = Math.max(0, ownMs - timeMs);
      this.#nowMs = Math.max(this.#nowMs, timeMs);
    } else {
      this.#isKnown = true;
      this.#aheadOfMasterMs = 0;
      this.#nowMs = timeMs;
    }
    this.#sureLeadMs = Math.min(this.#aheadOfMasterMs, Math.max(this.#sureLeadMs, leadMs));
  }

  /** Starts a mastership. `openedMs`: start of the previous mastership; `loggedMs`: the latest time in the log. */
  startMastership(openedMs: number, loggedMs: number = openedMs): MastershipGap {
    // As a slave, this node may have been ahead of the last master. If it kept that lead, delays and times to live
    // would end too soon.
    const ownMs = this.now() - Math.floor(this.#sureLeadMs);
    this.#sureLeadMs = 0;
    const wasKnown = this.#isKnown;
    const nowMs = wasKnown ? ownMs : this.#coldStartMs(ownMs, loggedMs);
    this.#isKnown = true;
    this.#leads = true;
    if (!wasKnown && nowMs >= clockMinMs && loggedMs - nowMs > aheadMaxMs)
      return { wentBackMs: loggedMs - nowMs, outageMs: 0 };
    this.#nowMs = Math.max(nowMs, wasKnown ? openedMs : loggedMs);
    const silentMs = wasKnown ? this.#readAtMs - this.#ledAtMs : this.#nowMs - loggedMs;
    return { wentBackMs: 0, outageMs: silentMs < outageMinMs || loggedMs === 0 ? 0 : silentMs };
  }

  /** Milliseconds by which the time is ahead of this node's wall clock. */
  get aheadMs(): number {
    return this.now() - this.#clocks.wallMs();
  }

  /** Sets the master's time to its wall clock at once. The other nodes follow with its next message. */
  setToWallClock(): void {
    this.now();
    this.#nowMs = this.#clocks.wallMs();
  }

  /** Ends a mastership. */
  endMastership(): void {
    this.now();
    this.#ledAtMs = this.#readAtMs;
    this.#leads = false;
    this.#aheadOfMasterMs = 0;
  }
}
