import type { Clock } from '@lockstep/kernel';

import { formatDuration } from '../explain/wording.ts';
import type { TimeDifference } from '../links/link-clocks.ts';
import type { AlarmCondition } from './types.ts';

/** Changes below this are the small steps by which NTP adjusts a clock. */
const jumpMs = 1000;
/** How long the alarm `clock-jump` lasts after a jump. */
const alarmMs = 600_000;
/**
 * Allowed difference between the broker's time and a node's clock. The broker's time moves towards the master's clock
 * by a tenth of the elapsed time.
 */
const differenceMaxMs = 60_000;
/** Allowed difference between the times of linked brokers. Requests often have lifetimes of a few seconds. */
const linkedDifferenceMaxMs = 5000;

/**
 * Reports a large difference between the node's clock and the broker's time. `aheadMs` is positive if the broker's time
 * is ahead.
 */
export function clockDifferenceAlarms(aheadMs: number): readonly AlarmCondition[] {
  if (Math.abs(aheadMs) < differenceMaxMs) return [];
  const difference = `${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  return [
    {
      code: 'clock-differs',
      severity: 'warning',
      about: null,
      reason: `the broker's time is ${difference} this machine's clock`,
      remedy:
        "correct this machine's clock with NTP; if it is right, correct the broker's time with `lockstep clocks set`",
    },
  ];
}

/** Reports the linked brokers whose times differ from this one's. */
export function linkedClockAlarms(differences: readonly TimeDifference[]): readonly AlarmCondition[] {
  return differences
    .filter(({ aheadMs }) => Math.abs(aheadMs) >= linkedDifferenceMaxMs)
    .map(({ link, broker, aheadMs }) => ({
      code: 'clock-differs',
      severity: 'warning',
      about: link,
      reason: `the time of broker ${broker} is ${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} this broker's, so messages with \`expires\` expire too early or too late after link ${link}`,
      remedy:
        'compare `lockstep clocks` at both brokers; correct the wrong clocks with NTP, and then run `lockstep clocks set` there',
    }));
}

/** Detects jumps of the machine's clock. */
export class ClockAlarms {
  readonly #clock: Clock;
  /** Difference between the wall clock and the monotonic clock at the last check. */
  #offsetMs: number;
  #jump: { readonly byMs: number; readonly atMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  check(): readonly AlarmCondition[] {
    const now = this.#clock.monotonicMs();
    const offsetMs = this.#clock.wallMs() - now;
    const byMs = offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    if (Math.abs(byMs) >= jumpMs) this.#jump = { byMs, atMs: now };
    if (this.#jump === null || now - this.#jump.atMs > alarmMs) return [];
    const { byMs: jumpByMs } = this.#jump;
    return [
      {
        code: 'clock-jump',
        severity: 'warning',
        about: null,
        reason: `this machine's clock was set ${jumpByMs > 0 ? 'forwards' : 'back'} by ${formatDuration(Math.abs(jumpByMs))}`,
        remedy: "expiry and schedules depend on the master's clock: let NTP adjust it in small steps",
      },
    ];
  }
}
