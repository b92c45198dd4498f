import { hasWildcard } from '@lockstep/core';
import type { NameChanges } from '@lockstep/core';
import type { Clock, Timer } from '@lockstep/kernel';

type Names = ReadonlySet<string>;

const namesPerTurn = 1000;
const pauseMsMin = 1000;
/** The pause between two readings is at least so many times as long as the last one has taken. */
const pauseFactor = 20;

/**
 * Follows the names of all queues, or of all topics, by reading their list again and again. All followers share the
 * readings, and without a follower there are none.
 */
export class FollowedNames {
  readonly #clock: Clock;
  readonly #list: () => AsyncIterable<readonly { readonly name: string }[]>;
  /** The reading that begins at the end of the pause, and that followers wait for. */
  #next: { readonly names: Promise<Names>; readonly begin: () => void; readonly timer: Timer } | null = null;
  /** The reading that has begun last. The next one waits for it. */
  #running: Promise<unknown> = Promise.resolve();
  #pauseMs = pauseMsMin;
  #isClosed = false;

  constructor(clock: Clock, list: () => AsyncIterable<readonly { readonly name: string }[]>) {
    this.#clock = clock;
    this.#list = list;
  }

  /** See `ManagementSource.followNames`. The first reading begins after the call. */
  async *follow(): AsyncGenerator<NameChanges, void> {
    let known: Names = new Set();
    for (let isFirst = true; !this.#isClosed; isFirst = false) {
      const names = await this.#nextReading(isFirst);
      yield* this.#findMissing(known, names, false);
      yield* this.#findMissing(names, known, true);
      yield { changes: [], isComplete: true };
      known = names;
    }
  }

  /** Cancels the timer. */
  close(): void {
    this.#isClosed = true;
    this.#next?.timer.cancel();
  }

  #nextReading(isUrgent: boolean): Promise<Names> {
    if (this.#next === null) {
      const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
      const names = begun.then(() => this.#readAfterRunning());
      this.#next = { names, begin, timer: this.#clock.setTimer(this.#pauseMs, begin) };
    }
    if (isUrgent) this.#next.begin();
    return this.#next.names;
  }

  async #readAfterRunning(): Promise<Names> {
    await this.#running;
    this.#next!.timer.cancel();
    this.#next = null;
    const reading = this.#read();
    this.#running = reading.then(() => null);
    return reading;
  }

  async #read(): Promise<Names> {
    const startMs = this.#clock.monotonicMs();
    const names = new Set<string>();
    for await (const page of this.#list()) {
      for (const { name } of page) if (!hasWildcard(name)) names.add(name);
      await this.#nextTurn();
    }
    this.#pauseMs = Math.max(pauseMsMin, pauseFactor * (this.#clock.monotonicMs() - startMs));
    return names;
  }

  /** Yields the `names` that `others` lacks. */
  async *#findMissing(names: Names, others: Names, exists: boolean): AsyncGenerator<NameChanges, void> {
    let changes: [string, boolean][] = [];
    let seen = 0;
    for (const name of names) {
      if (!others.has(name)) changes.push([name, exists]);
      if (++seen % namesPerTurn !== 0 && seen < names.size) continue;
      if (changes.length > 0) yield { changes, isComplete: false };
      changes = [];
      await this.#nextTurn();
    }
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.atNextTurn(resolve));
  }
}
