const minuteMs = 60_000;
const minutesOfDay = 1440;
/**
 * Search limit. An impossible date (30 February) has no match within it, while a 29 February falls on each day of the
 * week at least once.
 */
const daysMax = 41 * 366;

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const weekdays = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

/** Returns the numbers that a field allows; null: it is invalid. `names` stand for the numbers from `first` on. */
function parseField(text: string, first: number, last: number, names: readonly string[] = []): Set<number> | null {
  const allowed = new Set<number>();
  const numberOf = (word: string): number => {
    const at = names.indexOf(word.toLowerCase());
    return at === -1 ? Number(word) : first + at;
  };
  for (const item of text.split(',')) {
    const match = /^(?:(\*)|(\d{1,2}|[a-z]{3})(?:-(\d{1,2}|[a-z]{3}))?)(?:\/(\d{1,2}))?$/i.exec(item);
    if (match === null) return null;
    const [, all, from = '', to, step] = match;
    const begin = all === undefined ? numberOf(from) : first;
    // `5/10` means every tenth number from 5 on.
    const end = to !== undefined ? numberOf(to) : all !== undefined || step !== undefined ? last : begin;
    const by = step === undefined ? 1 : Number(step);
    if (!(begin >= first && begin <= end && end <= last && by > 0)) return null;
    for (let one = begin; one <= end; one += by) allowed.add(one);
  }
  return allowed;
}

/**
 * The times of a crontab's five fields: minute, hour, day of the month, month, day of the week. In UTC: see `TimeZone`.
 */
export class Cron {
  readonly #minutes: ReadonlySet<number>;
  readonly #hours: ReadonlySet<number>;
  readonly #days: ReadonlySet<number>;
  readonly #months: ReadonlySet<number>;
  readonly #weekdays: ReadonlySet<number>;
  /** If both day fields are restricted, a day has to match only one of them, as in other implementations. */
  readonly #eitherDay: boolean;

  private constructor(fields: readonly ReadonlySet<number>[], eitherDay: boolean) {
    const [minutes, hours, days, allowedMonths, allowedWeekdays] = fields;
    this.#minutes = minutes!;
    this.#hours = hours!;
    this.#days = days!;
    this.#months = allowedMonths!;
    this.#weekdays = allowedWeekdays!;
    this.#eitherDay = eitherDay;
  }

  /** Null: the text is invalid or describes no existing time. */
  static parse(text: string): Cron | null {
    const words = text.trim().split(/\s+/);
    const [minute, hour, day, month, weekday] = words;
    if (weekday === undefined || words.length > 5) return null;
    const allowedWeekdays = parseField(weekday, 0, 7, weekdays);
    const fields = [
      parseField(minute!, 0, 59),
      parseField(hour!, 0, 23),
      parseField(day!, 1, 31),
      parseField(month!, 1, 12, months),
      allowedWeekdays === null ? null : new Set([...allowedWeekdays].map((one) => one % 7)),
    ];
    const known = fields.filter((field) => field !== null);
    if (known.length < fields.length) return null;
    const cron = new Cron(known, !day!.startsWith('*') && !weekday.startsWith('*'));
    return cron.after(0) === null ? null : cron;
  }

  get hasEveryHour(): boolean {
    return this.#hours.size === 24;
  }

  /** Returns the first matching time after `timeMs`, in milliseconds since the epoch. */
  after(timeMs: number): number | null {
    const from = Math.floor(timeMs / minuteMs) + 1;
    const firstDay = Math.floor(from / minutesOfDay);
    let minute = from - firstDay * minutesOfDay;
    for (let day = firstDay; day < firstDay + daysMax; day++, minute = 0) {
      if (!this.#allowsDay(day)) continue;
      for (; minute < minutesOfDay; minute++) {
        const hour = Math.floor(minute / 60);
        if (!this.#hours.has(hour)) minute = hour * 60 + 59;
        else if (this.#minutes.has(minute % 60)) return (day * minutesOfDay + minute) * minuteMs;
      }
    }
    return null;
  }

  /** Returns the last matching time up to `timeMs`. */
  upTo(timeMs: number): number | null {
    for (let backMs = minuteMs; backMs <= daysMax * minutesOfDay * minuteMs; backMs *= 2) {
      let last = this.after(timeMs - backMs);
      if (last === null || last > timeMs) continue;
      for (let next = this.after(last); next !== null && next <= timeMs; next = this.after(next)) last = next;
      return last;
    }
    return null;
  }

  /** `day`: days since the epoch, which was a Thursday. */
  #allowsDay(day: number): boolean {
    const { month, dayOfMonth } = dateOf(day);
    if (!this.#months.has(month)) return false;
    const byMonth = this.#days.has(dayOfMonth);
    const byWeek = this.#weekdays.has((((day + 4) % 7) + 7) % 7);
    return this.#eitherDay ? byMonth || byWeek : byMonth && byWeek;
  }
}

/**
 * Returns the Gregorian date of a day since the epoch. Years begin in March here, so that a leap day is the last day of
 * a year.
 */
function dateOf(day: number): { readonly month: number; readonly dayOfMonth: number } {
  const sinceEra = day + 719_468;
  const dayOfEra = sinceEra - Math.floor(sinceEra / 146_097) * 146_097;
  const leapDays = Math.floor(dayOfEra / 1460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096);
  const year = Math.floor((dayOfEra - leapDays) / 365);
  const dayOfYear = dayOfEra - (365 * year + Math.floor(year / 4) - Math.floor(year / 100));
  const fromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const dayOfMonth = dayOfYear - Math.floor((153 * fromMarch + 2) / 5) + 1;
  return { month: fromMarch < 10 ? fromMarch + 3 : fromMarch - 9, dayOfMonth };
}

/** True if the text has the five fields of a crontab and describes an existing time. */
export function isCron(text: string): boolean {
  return Cron.parse(text) !== null;
}
