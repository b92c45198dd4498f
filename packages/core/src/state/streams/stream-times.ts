import { partitionPoint } from '@lockstep/kernel';

/**
 * A message begins a new range if its timestamp is more than this many seconds behind that of the last range. This
 * happens when old messages are imported, or a clock is set back.
 */
const lagSecondsMax = 60;

/**
 * Maps times to log positions, for all streams together. It divides the log into ranges, at first one for each second
 * with messages, and knows the latest timestamp in each. Part of the replicated state.
 */
export class StreamTimes {
  /** The first position of each range, rising. The first range begins at 0. */
  #positions: number[] = [];
  /** The latest timestamp of each range, in whole seconds since the epoch. */
  #seconds: number[] = [];
  readonly #rangesMax: number;
  readonly #precision: number;

  /**
   * The table is thinned when it has `rangesMax` ranges. Neighbouring ranges are then joined, as long as the time that
   * a range spans is at most `precision` times its age.
   */
  constructor(rangesMax: number = 32_768, precision: number = 1 / 1024) {
    this.#rangesMax = rangesMax;
    this.#precision = precision;
  }

  get isEmpty(): boolean {
    return this.#seconds.length === 0;
  }

  /** Notes a message. Its position is above all earlier ones. */
  note(position: number, timestampMs: number): void {
    const second = Math.floor(timestampMs / 1000);
    const last = this.#seconds[this.#seconds.length - 1];
    if (last !== undefined && second <= last && second >= last - lagSecondsMax) return;
    this.restore(last === undefined ? 0 : position, second);
    if (this.#seconds.length >= this.#rangesMax) this.#thin(second);
  }

  /** Adds a range of a snapshot. */
  restore(position: number, second: number): void {
    this.#positions.push(position);
    this.#seconds.push(second);
  }

  capture(): readonly [positions: readonly number[], seconds: readonly number[]] {
    return [this.#positions.slice(), this.#seconds.slice()];
  }

  /** Returns a position below which all messages are older than that second; Infinity: all are. */
  positionAt(second: number): number {
    return this.#positions[this.#seconds.findIndex((latest) => latest >= second)] ?? Infinity;
  }

  /** Returns the approximate time of the message, in milliseconds since the epoch; null: it is unknown. */
  timeOf(position: number): number | null {
    const second = this.#seconds[this.#rangeOf(position)];
    return second === undefined ? null : second * 1000;
  }

  /** Returns the first position from `from` on whose message may be newer than `limitMs`; Infinity: none is. */
  firstNewer(from: number, limitMs: number, nowMs: number): number {
    const seconds = this.#seconds;
    if (seconds.length === 0) return from;
    let newer = from;
    for (let i = this.#rangeOf(from); i < seconds.length; i++) {
      const endMs = (seconds[i]! + 1) * 1000;
      if (endMs <= limitMs) newer = this.#positions[i + 1] ?? Infinity;
      // A range that a wrong clock has put into the future is as old as the next one.
      else if (endMs <= nowMs + lagSecondsMax * 1000) break;
    }
    return newer;
  }

  /** Returns the earliest time at which `firstNewer` can pass the message, for a limit of that age. */
  agesAtMs(position: number, ageMs: number, nowMs: number): number {
    const endMs = ((this.#seconds[this.#rangeOf(position)] ?? Infinity) + 1) * 1000;
    // A range that a wrong clock has put into the future is as old as the next range, which may not exist yet.
    return endMs <= nowMs + lagSecondsMax * 1000 ? endMs + ageMs : nowMs + Math.min(ageMs, lagSecondsMax * 1000);
  }

  #rangeOf(position: number): number {
    return Math.max(0, partitionPoint(this.#positions, (first) => first <= position) - 1);
  }

  /**
   * Joins ranges. If the timestamps go back and forth, few neighbours are close enough in time. The allowed span then
   * doubles until a quarter of the table is free.
   */
  #thin(nowSecond: number): void {
    for (let fraction = this.#precision; this.#seconds.length > this.#rangesMax * 0.75; fraction *= 2) {
      const [positions, seconds] = [this.#positions, this.#seconds];
      [this.#positions, this.#seconds] = [[], []];
      let earliest = -Infinity;
      for (const [i, second] of seconds.entries()) {
        const last = this.#seconds.length - 1;
        const latest = Math.max(second, this.#seconds[last] ?? 0);
        earliest = Math.min(earliest, second);
        if (latest - earliest <= (Math.abs(nowSecond - latest) + 1) * fraction) this.#seconds[last] = latest;
        else this.restore(positions[i]!, (earliest = second));
      }
    }
  }
}
