import { Fifo } from '../model/fifo.ts';
import type { DispatchConsumer } from './dispatch/queue-dispatch.ts';

interface WaitingJob {
  readonly position: number;
  readonly size: number;
  readonly consumer: DispatchConsumer;
}

/** Lines whose first job is tried in one round, and jobs that run in it. */
const triedMax = 256;

/**
 * Due jobs that the limits have refused, in a line for each destination. They take no place in the window of their
 * consumer, so that jobs for other destinations still come.
 */
export class WaitingJobs {
  /** The line that was tried last comes last. */
  readonly #lines = new Map<string, Fifo<WaitingJob>>();
  #size = 0;
  /** The size at which deleted jobs are looked for. */
  #checkAt = triedMax;

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  has(line: string): boolean {
    return this.#lines.has(line);
  }

  add(line: string, job: WaitingJob): void {
    if (!this.#lines.has(line)) this.#lines.set(line, new Fifo());
    this.#lines.get(line)!.push(job);
    this.#count(job, 1);
    if (this.#size >= this.#checkAt) this.#dropDeleted();
  }

  /** Runs the first jobs of each line until `run` returns false. Returns how many have run. */
  retry(run: (position: number) => boolean): number {
    let [lines, done] = [Math.min(triedMax, this.#lines.size), 0];
    for (const [name, line] of this.#lines) {
      if (lines-- === 0 || done === triedMax) break;
      for (; line.size > 0 && done < triedMax && run(line.peek()!.position); done++) this.#count(line.shift()!, -1);
      this.#lines.delete(name);
      if (line.size > 0) this.#lines.set(name, line);
    }
    return done;
  }

  /** Clients can delete jobs behind one that waits for ever. */
  #dropDeleted(): void {
    for (const [name, line] of this.#lines) {
      for (let left = line.size; left > 0; left--) {
        const job = line.shift()!;
        if (job.consumer.queue.queue.list.find(job.position)) line.push(job);
        else this.#count(job, -1);
      }
      if (line.size === 0) this.#lines.delete(name);
    }
    this.#checkAt = Math.max(triedMax, 2 * this.#size);
  }

  #count({ size, consumer }: WaitingJob, sign: 1 | -1): void {
    this.#size += sign;
    consumer.window.widen(sign, sign * size);
    consumer.queue.setServed(consumer, true);
  }
}
