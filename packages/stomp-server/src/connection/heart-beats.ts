import type { Clock, Timer } from '@lockstep/kernel';

/** The longest timer that is set; longer intervals use several. Hosts support up to 2³¹ ms. */
const timerMsMax = 3_600_000;
/** A heart-beat is sent this long before it is due, or after half of the interval if that is later. */
const sendMarginMs = 2500;

/** The negotiated intervals in milliseconds; 0: none. */
export interface HeartBeat {
  /** The interval that CONNECTED promises to the client. */
  readonly sendMs: number;
  /** The interval that the client has promised. The connection is closed after twice that time without input. */
  readonly receiveMs: number;
}

interface HeartBeatClock extends Pick<Clock, 'monotonicMs' | 'setTimer'> {
  /** Replaces `setTimer` in the check for silence. */
  readonly setInputTimer?: Clock['setTimer'];
}

export interface HeartBeatActions {
  /** Called when nothing has been sent for half of the promised interval, or until shortly before its end. */
  sendHeartBeat(): void;
  /** Called when nothing has been received for twice the interval that the client promised. */
  onSilent(silentMs: number): void;
}

/** The heart-beats of one connection in both directions (STOMP 1.2, Heart-beating). */
export class HeartBeats {
  readonly #clock: HeartBeatClock;
  readonly #actions: HeartBeatActions;
  readonly #sendEveryMs: number;
  readonly #silenceMsMax: number;
  #sentMs: number;
  #receivedMs: number;
  #isReading = true;
  #sendTimer: Timer | null = null;
  #receiveTimer: Timer | null = null;

  constructor(agreed: HeartBeat, clock: HeartBeatClock, actions: HeartBeatActions) {
    this.#clock = clock;
    this.#actions = actions;
    this.#sendEveryMs = Math.min(Math.max(agreed.sendMs / 2, agreed.sendMs - sendMarginMs), timerMsMax);
    this.#silenceMsMax = agreed.receiveMs * 2;
    this.#sentMs = clock.monotonicMs();
    this.#receivedMs = this.#sentMs;
    if (this.#sendEveryMs > 0) this.#startSendTimer(this.#sendEveryMs);
    if (this.#silenceMsMax > 0) this.#startReceiveTimer(this.#silenceMsMax);
  }

  /** Whether the client has missed a promised heart-beat, so that it may be gone. */
  get isOverdue(): boolean {
    const promisedMs = this.#silenceMsMax / 2;
    return promisedMs > 0 && this.#isReading && this.#clock.monotonicMs() - this.#receivedMs > promisedMs * 1.25;
  }

  /** Whether the client has promised heart-beats, and has not yet been silent for too long. */
  get isExpected(): boolean {
    return this.#clock.monotonicMs() - this.#receivedMs < this.#silenceMsMax;
  }

  noteSent(): void {
    this.#sentMs = this.#clock.monotonicMs();
  }

  noteReceived(): void {
    this.#receivedMs = this.#clock.monotonicMs();
  }

  /** Pauses the check for silence while this side does not read. */
  setReading(isReading: boolean): void {
    if (isReading && !this.#isReading) this.noteReceived();
    this.#isReading = isReading;
  }

  stop(): void {
    this.#sendTimer?.cancel();
    this.#receiveTimer?.cancel();
  }

  #startSendTimer(delayMs: number): void {
    this.#sendTimer = this.#clock.setTimer(delayMs, () => {
      const quietMs = this.#clock.monotonicMs() - this.#sentMs;
      if (quietMs < this.#sendEveryMs) return this.#startSendTimer(this.#sendEveryMs - quietMs);
      this.#actions.sendHeartBeat();
      this.noteSent();
      this.#startSendTimer(this.#sendEveryMs);
    });
  }

  #startReceiveTimer(remainingMs: number): void {
    const delayMs = Math.min(remainingMs, timerMsMax);
    const dueMs = this.#clock.monotonicMs() + delayMs;
    const check = (): void => {
      const nowMs = this.#clock.monotonicMs();
      // If the timer fires much too late, the process was suspended. Input from that time has yet to be read, so that
      // time does not count as silence.
      if (!this.#isReading || nowMs - dueMs > this.#silenceMsMax / 4) this.#receivedMs = nowMs;
      const silentMs = nowMs - this.#receivedMs;
      if (silentMs < this.#silenceMsMax) return this.#startReceiveTimer(this.#silenceMsMax - silentMs);
      this.#actions.onSilent(silentMs);
    };
    this.#receiveTimer = this.#clock.setInputTimer?.(delayMs, check) ?? this.#clock.setTimer(delayMs, check);
  }
}
