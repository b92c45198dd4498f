import type { Clock, Logger, LogFields, Timer } from '@lockstep/kernel';

const periodMs = 60_000;
/**
 * Number of lines of a kind that are written before further ones in a period are only counted. Clients can cause lines
 * as fast as they connect, unlike nodes and links.
 */
const clientLines = 1;
const nodeLines = 5;
/** Maximum number of distinct kinds. Beyond it, all kinds of a level count as one, so that memory stays bounded. */
const kindsMax = 1000;
/** Maximum number of distinct causes of a message, because clients control the text of some causes. */
const causesMax = 10;

type Level = 'info' | 'warn' | 'error';

interface Repeats {
  readonly level: Level;
  written: number;
  folded: number;
  /** Message of the last folded line. */
  message: string;
  fields: LogFields | undefined;
}

/**
 * Writes the first lines of a kind immediately. Further ones are folded into one line per period: the last of them,
 * with their count (`folded`). Lines are of the same kind if they have the same level, message and cause (the field
 * `refusal`, `reason` or `why`), ignoring numbers and destinations. Lines of level `debug` pass unchanged.
 */
export class RepeatFolder implements Logger {
  readonly #log: Logger;
  readonly #clock: Clock;
  /**
   * The kinds, ordered by their last folded line. If a state changes back and forth, such as a link that goes down and
   * up, the line that is written last at the end of the period thus shows the current state.
   */
  readonly #kinds = new Map<string, Repeats>();
  readonly #causes = new Map<string, Set<string>>();
  #timer: Timer | null = null;
  #periodBeganMs = 0;

  constructor(log: Logger, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  debug(message: string, fields?: LogFields): void {
    this.#log.debug(message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#write('info', message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#write('warn', message, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#write('error', message, fields);
  }

  /** Writes the lines that are still folded. Must be called before the process ends. */
  finish(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#endPeriod();
  }

  #write(level: Level, message: string, fields: LogFields | undefined): void {
    const key = this.#kindOf(level, message, fields);
    const repeats = this.#kinds.get(key) ?? { level, written: 0, folded: 0, message, fields };
    if (repeats.written < (fields?.['client'] === undefined ? nodeLines : clientLines)) {
      repeats.written++;
      this.#log[level](message, fields);
    } else {
      repeats.folded++;
      repeats.message = message;
      repeats.fields = fields;
      this.#kinds.delete(key);
    }
    this.#kinds.set(key, repeats);
    if (this.#timer === null) this.#beginPeriod();
  }

  #kindOf(level: Level, message: string, fields: LogFields | undefined): string {
    const kind = `${level} ${removeVariableParts(message)}`;
    const cause = fields?.['refusal'] ?? fields?.['reason'] ?? fields?.['why'];
    let key = kind;
    if (typeof cause === 'string') {
      const causes = this.#causes.get(kind) ?? new Set();
      const normalizedCause = removeVariableParts(cause);
      if (causes.size < causesMax) causes.add(normalizedCause);
      if (causes.has(normalizedCause)) key = `${kind}: ${normalizedCause}`;
      if (this.#causes.size < kindsMax) this.#causes.set(kind, causes);
    }
    return this.#kinds.has(key) || this.#kinds.size < kindsMax ? key : level;
  }

  #beginPeriod(): void {
    this.#periodBeganMs = this.#clock.monotonicMs();
    this.#timer = this.#clock.setTimer(periodMs, () => {
      this.#timer = null;
      this.#endPeriod();
      if (this.#kinds.size > 0) this.#beginPeriod();
    });
  }

  /** Removes kinds without folded lines, so that their next line is written immediately. */
  #endPeriod(): void {
    const foldedOverSeconds = Math.round((this.#clock.monotonicMs() - this.#periodBeganMs) / 1000);
    this.#causes.clear();
    for (const [key, repeats] of this.#kinds) {
      const { level, folded, message, fields } = repeats;
      if (folded === 0) this.#kinds.delete(key);
      else this.#log[level](message, { ...fields, folded, foldedOverSeconds });
      repeats.folded = 0;
    }
  }
}

function removeVariableParts(text: string): string {
  return text.replace(/\/\S+/g, '/').replace(/\d+/g, '#');
}
