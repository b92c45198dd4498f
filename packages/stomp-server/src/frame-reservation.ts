import { BudgetShare } from '@lockstep/kernel';
import type { Clock, InputBudget, Timer } from '@lockstep/kernel';

/** Reservations fill only this part of the budget, so that frames which cannot wait still find room. */
const reservedShare = 3 / 4;
/** A frame is small up to this part of the budget. It overtakes larger frames, and may fill `reservedShareForSmall`. */
const smallShare = 1 / 64;
const reservedShareForSmall = 7 / 8;
/**
 * A frame keeps its reservation while it grows by this much in `stallMs`, so that a client cannot hold the budget by
 * sending a few bytes.
 */
const progressBytes = 64 * 1024;
const stallMs = 5000;
/**
 * How often `ReservationLine` checks its frames: while some wait, and while they only hold reservations. It must poll,
 * because other threads give back their parts of the budget without notice.
 */
const checkMs = { withWaiting: 10, withHolders: 1000 } as const;

/** The connection whose frame is arriving. */
export interface ReservationOwner {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /**
   * How long the frame may wait. The result must be 0 while the connection holds any of the budget, or two connections
   * could wait for each other.
   */
  waitMsMax(): number;
  /** Whether the node has stopped reading from the connection. */
  isPaused(): boolean;
  /**
   * The connection can be read again. This method is never called from inside one of the owner's calls to the
   * reservation.
   */
  onWaitEnded(): void;
}

/**
 * The part of the budget for the frame that a connection is receiving. Many large frames that arrive together would each
 * get a part of what they need, and some would fail. So a frame whose size is known reserves it all first, or waits.
 *
 * A frame without a reservation is charged as it grows, and fails when the budget is exhausted. That also applies to a
 * frame that has waited for its reservation in vain, or has lost the reservation by stalling.
 */
export class FrameReservation extends BudgetShare {
  readonly owner: ReservationOwner;
  readonly #budget: InputBudget;
  #state: 'undecided' | 'waiting' | 'reserved' | 'unreserved' = 'undecided';
  /** The size of the whole frame. */
  #wantedBytes = 0;
  /** The size that the last `resize` asked for. */
  #usedBytes = 0;
  /** When the wait began, or when the frame last made progress, and its `#usedBytes` then. */
  #sinceMs = 0;
  #sinceBytes = 0;

  constructor(budget: InputBudget, owner: ReservationOwner) {
    super(budget);
    this.#budget = budget;
    this.owner = owner;
  }

  get isWaiting(): boolean {
    return this.#state === 'waiting';
  }

  get isSmall(): boolean {
    return this.#wantedBytes <= smallShare * this.#budget.max;
  }

  /** False: stop reading until `onWaitEnded`. Further calls for the same frame only repeat the answer. */
  reserve(bytes: number): boolean {
    if (this.#state !== 'undecided') return !this.isWaiting;
    this.#state = 'unreserved';
    if (this.bytes > 0 || bytes > this.#budget.max || this.owner.waitMsMax() === 0) return true;
    this.#state = 'waiting';
    this.#wantedBytes = bytes;
    this.#restartClock();
    lineOf(this.#budget).add(this);
    return !this.isWaiting;
  }

  override resize(bytes: number): boolean {
    this.#usedBytes = bytes;
    return super.resize(this.#state === 'reserved' ? Math.max(bytes, this.#wantedBytes) : bytes);
  }

  /** The frame is complete or lost. */
  override release(): void {
    if (this.#state === 'waiting' || this.#state === 'reserved') lineOf(this.#budget).remove(this);
    this.#state = 'undecided';
    super.release();
  }

  /** Called by `ReservationLine`. Takes the reservation, unless the used budget would then exceed `ceilingBytes`. */
  take(ceilingBytes: number): boolean {
    if (this.#budget.used + this.#wantedBytes > ceilingBytes || !super.resize(this.#wantedBytes)) return false;
    this.#state = 'reserved';
    this.#restartClock();
    return true;
  }

  /**
   * Called by `ReservationLine`. If the frame has waited too long or has stalled, it goes on without a reservation, and
   * the result is true.
   */
  giveUpIfLate(nowMs: number): boolean {
    if (!this.isWaiting && (this.#usedBytes >= this.#sinceBytes + progressBytes || this.owner.isPaused()))
      this.#restartClock();
    if (nowMs - this.#sinceMs < (this.isWaiting ? this.owner.waitMsMax() : stallMs)) return false;
    this.#state = 'unreserved';
    super.resize(this.#usedBytes);
    return true;
  }

  #restartClock(): void {
    this.#sinceMs = this.owner.clock.monotonicMs();
    this.#sinceBytes = this.#usedBytes;
  }
}

/** Each thread has its own `InputBudget` object, and so its own line. */
const lines = new WeakMap<InputBudget, ReservationLine>();

function lineOf(budget: InputBudget): ReservationLine {
  const line = lines.get(budget) ?? new ReservationLine(budget.max);
  lines.set(budget, line);
  return line;
}

/** The frames of one thread that hold reservations, and those that wait for them in order of arrival. */
class ReservationLine {
  readonly #bytesMax: number;
  readonly #waiting = new Set<FrameReservation>();
  readonly #holders = new Set<FrameReservation>();
  #timer: Timer | null = null;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(frame: FrameReservation): void {
    if (!this.#grant(frame, this.#waiting.size === 0)) this.#waiting.add(frame);
    // Small frames are frequent, so they start no timer. They are checked for stalling only while the timer runs for
    // other frames.
    else if (frame.isSmall) return;
    const isFirstWaiting = frame.isWaiting && this.#waiting.size === 1;
    if (this.#timer === null || isFirstWaiting) this.#checkLater(frame.owner.clock);
  }

  remove(frame: FrameReservation): void {
    this.#waiting.delete(frame);
    this.#holders.delete(frame);
    if (this.#waiting.size + this.#holders.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #grant(frame: FrameReservation, isFirst: boolean): boolean {
    if (!frame.take(this.#ceilingFor(frame, isFirst))) return false;
    this.#holders.add(frame);
    return true;
  }

  #ceilingFor(frame: FrameReservation, isFirst: boolean): number {
    // If no frame holds a reservation, the used budget belongs to open transactions and to frames of blocked producers.
    // These may keep it for long, so waiting would not help, and any frame that fits goes ahead.
    if (this.#holders.size === 0) return this.#bytesMax;
    if (frame.isSmall) return reservedShareForSmall * this.#bytesMax;
    return isFirst ? reservedShare * this.#bytesMax : 0;
  }

  #checkLater(clock: ReservationOwner['clock']): void {
    this.#timer?.cancel();
    const delayMs = this.#waiting.size > 0 ? checkMs.withWaiting : checkMs.withHolders;
    this.#timer = clock.setTimer(delayMs, () => this.#check(clock));
  }

  #check(clock: ReservationOwner['clock']): void {
    const nowMs = clock.monotonicMs();
    for (const frame of this.#holders) if (frame.giveUpIfLate(nowMs)) this.#holders.delete(frame);
    const ended: FrameReservation[] = [];
    let isFirst = true;
    for (const frame of this.#waiting) {
      if (this.#grant(frame, isFirst) || frame.giveUpIfLate(nowMs)) ended.push(frame);
      else isFirst = false;
    }
    for (const frame of ended) this.#waiting.delete(frame);
    this.#timer = null;
    if (this.#waiting.size + this.#holders.size > 0) this.#checkLater(clock);
    for (const { owner } of ended) owner.onWaitEnded();
  }
}
