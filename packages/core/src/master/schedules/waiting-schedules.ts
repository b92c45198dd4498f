import { Fifo } from '../../model/fifo.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';

interface WaitingSchedule {
  readonly position: number;
  readonly size: number;
  readonly consumer: DispatchConsumer;
}

/** Limits of one round: the lines whose first schedule is tried, and the schedules that run. */
const triedMax = 256;
/**
 * The size of the schedules that one round tries. Their records must fit in the cache of `Schedules` until the next
 * round.
 */
const triedBytesMax = 8 * 1024 * 1024;

/**
 * Due schedules that the limits have refused, in a line for each destination. `Schedules` gets due schedules as a
 * consumer with a prefetch window. That window is widened for each waiting schedule, so that the schedules for other
 * destinations are still delivered.
 */
export class WaitingSchedules {
  /** The line that was tried last comes last. */
  readonly #lines = new Map<string, Fifo<WaitingSchedule>>();
  #size = 0;
  /** When this many schedules wait, the lines are searched for schedules that have been deleted. */
  #checkAt = triedMax;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  has(line: string): boolean {
    return this.#lines.has(line);
  }

  add(line: string, schedule: WaitingSchedule): void {
    if (!this.#lines.has(line)) this.#lines.set(line, new Fifo());
    this.#lines.get(line)!.push(schedule);
    this.#count(schedule, 1);
    if (this.#size >= this.#checkAt) this.#dropDeleted();
  }

  /**
   * Runs the first schedules of each line until `run` returns false. Returns how many have run. `isReading`: the
   * schedule's record is on its way from the disk.
   */
  retry(run: (position: number) => boolean, isReading: (position: number) => boolean): number {
    let lines = Math.min(triedMax, this.#lines.size);
    let done = 0;
    let bytes = 0;
    const mayTry = ({ size }: WaitingSchedule): boolean =>
      done < triedMax && (bytes === 0 || bytes + size <= triedBytesMax);
    for (const [name, line] of this.#lines) {
      if (lines-- === 0 || !mayTry(line.peek()!)) break;
      const first = line.peek()!;
      for (let schedule = line.peek(); schedule !== undefined && mayTry(schedule); schedule = line.peek(), done++) {
        bytes += schedule.size;
        if (!run(schedule.position)) break;
        this.#count(line.shift()!, -1);
      }
      // A line whose first record is being read keeps its place. If the line went behind all others, the cache could
      // drop the record before the line is tried again.
      if (line.peek() === first && isReading(first.position)) continue;
      this.#lines.delete(name);
      if (line.size > 0) this.#lines.set(name, line);
    }
    return done;
  }

  /**
   * Removes the schedules that clients have deleted. They would stay for ever behind a schedule that never gets room.
   */
  #dropDeleted(): void {
    for (const [name, line] of this.#lines) {
      for (let left = line.size; left > 0; left--) {
        const schedule = line.shift()!;
        if (schedule.consumer.dispatch.queue.list.find(schedule.position)) line.push(schedule);
        else this.#count(schedule, -1);
      }
      if (line.size === 0) this.#lines.delete(name);
    }
    this.#checkAt = Math.max(triedMax, 2 * this.#size);
  }

  #count({ size, consumer }: WaitingSchedule, sign: 1 | -1): void {
    this.#size += sign;
    consumer.window.widen(sign, sign * size);
    consumer.dispatch.line.start(consumer);
  }
}
