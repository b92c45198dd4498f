import type { Queue } from './queue.ts';

/** Collects the names of changed queues for one kind of periodic work. */
export interface QueueFollower {
  /** False: it collects nothing any more. */
  readonly isOpen: boolean;
  /** Returns the queues that have changed since the last call, or since it began. The set belongs to the caller. */
  take(): Set<string>;
  close(): void;
}

/**
 * Tells the master's periodic work which queues have changed, so that it need not look at the others. A queue changes when
 * it is created, dropped, paused or resumed, and when it gains or loses a message, a consumer or a declaration. Not part
 * of the replicated state.
 */
export class QueueChanges {
  readonly #names = new Map<QueueFollower, Set<string>>();
  /** Rises whenever a follower starts with an empty set of names: in `follow`, and after each `take`. */
  #round = 1;

  /** Like `noteName`, and costs a single comparison if the queue has changed shortly before. */
  note(queue: Queue): void {
    if (queue.changedInRound === this.#round) return;
    queue.changedInRound = this.#round;
    this.noteName(queue.name);
  }

  noteName(queue: string): void {
    if (this.#names.size > 0) for (const names of this.#names.values()) names.add(queue);
  }

  /** The caller must call `take` regularly, or close the follower. */
  follow(): QueueFollower {
    const all = this.#names;
    const begin = (): void => {
      this.#round++;
      all.set(follower, new Set());
    };
    const follower: QueueFollower = {
      get isOpen() {
        return all.has(follower);
      },
      take() {
        const names = all.get(follower);
        if (names !== undefined) begin();
        return names ?? new Set();
      },
      close: () => void all.delete(follower),
    };
    begin();
    return follower;
  }

  /** The mastership has ended. */
  closeAll(): void {
    this.#names.clear();
  }
}
