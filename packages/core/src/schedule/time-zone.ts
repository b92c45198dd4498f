import type { Cron } from './cron.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** No zone sets its clocks back by more. */
const setBackMaxMs = 3 * hourMs;
/** `Intl` throws for much later times. */
const timeMaxMs = 8e15;

/** By their names in lower case. `Intl` knows about 600. */
const zones = new Map<string, TimeZone>();

/**
 * A zone of the IANA database, by the data of this process. Nodes can have different data, so applying a command must
 * not use it. A local time is written as a number: 09:00 in any zone has the number of 09:00 UTC on that date.
 */
export class TimeZone {
  readonly #format: Intl.DateTimeFormat;

  private constructor(timeZone: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  }

  /**
   * Null: this process does not know it. Offsets such as `+02:00` are not names, although some versions of `Intl` take
   * them.
   */
  static named(name: string): TimeZone | null {
    if (!/^[a-z][\w/+-]*$/i.test(name)) return null;
    const key = name.toLowerCase();
    try {
      if (!zones.has(key)) zones.set(key, new TimeZone(name));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
    return zones.get(key) ?? null;
  }

  /**
   * Like `Cron.after`, by the clocks of this zone. When summer time begins or ends, the clocks skip or repeat some
   * local times. A skipped time is due at the moment of the change, and a repeated time is due only once, the first
   * time. The exception is a crontab for every hour, which is due whenever the clocks show a matching time.
   */
  after(cron: Cron, timeMs: number): number | null {
    let firstMs = Infinity;
    // If the clocks are about to be set back, they will repeat local times that have passed, so the search begins
    // before those.
    const fromMs = timeMs + Math.min(this.#offsetAt(timeMs), this.#offsetAt(timeMs + setBackMaxMs));
    for (let localMs = cron.after(fromMs); localMs !== null; localMs = cron.after(localMs)) {
      const shown = this.#timesOf(localMs);
      const due = cron.hasEveryHour ? shown : [shown[0] ?? this.#skippedAt(localMs)];
      firstMs = Math.min(firstMs, ...due.filter((dueMs) => dueMs > timeMs));
      if (due.length > 0 && due[0]! > timeMs) return firstMs;
    }
    return null;
  }

  /** Returns the times at which the clocks show a local time, the earliest first. */
  #timesOf(localMs: number): readonly number[] {
    const offsets = new Set([this.#offsetAt(localMs - dayMs), this.#offsetAt(localMs + dayMs)]);
    return [...offsets].map((offsetMs) => localMs - offsetMs).filter((ms) => ms + this.#offsetAt(ms) === localMs);
  }

  /** Returns the time at which the clocks jump over a local time. */
  #skippedAt(localMs: number): number {
    let [beforeMs, afterMs] = [localMs - dayMs, localMs + dayMs];
    while (afterMs - beforeMs > 1) {
      const middleMs = beforeMs + Math.floor((afterMs - beforeMs) / 2);
      if (middleMs + this.#offsetAt(middleMs) < localMs) beforeMs = middleMs;
      else afterMs = middleMs;
    }
    return afterMs;
  }

  /** Returns how far the clocks are ahead of UTC, in milliseconds. */
  #offsetAt(timeMs: number): number {
    const text = this.#format.format(Math.min(timeMs, timeMaxMs));
    const [, sign, hours = 0, minutes = 0] = /GMT(?:(\D)(\d\d):(\d\d))?/.exec(text)!;
    return (sign === '+' ? 1 : -1) * (Number(hours) * hourMs + Number(minutes) * 60_000);
  }
}

/** True if this process knows the time zone. Empty stands for UTC. */
export function isTimeZone(name: string): boolean {
  return name === '' || TimeZone.named(name) !== null;
}

/**
 * True for an abbreviation that `Intl` knows, but that people also use for a different zone. For `Intl`, `BST` is
 * Dhaka, `AST` is Alaska, and `EST` has no summer time.
 */
export function isAmbiguousTimeZone(name: string): boolean {
  return /^(?:ACT|ART|AST|BST|CST|ECT|EST|IST|MIT|MST|NST|PST|SST)$/i.test(name);
}
