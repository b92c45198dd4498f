import type { OwningLink } from '../../../state/links/replicated-link-state.ts';
import type { Timers } from '../../../time/timers.ts';

/**
 * How long the consumers at an unreachable broker keep their message groups, and their place as a queue's exclusive
 * consumer. It is enough for a fail-over.
 */
export const linkPatienceMs = 10_000;

/**
 * The queues from which a new master delivers nothing until their links are up again. Under the previous master, a
 * message group of such a queue, or its exclusive consumer, was behind a link. A consumer there may still hold
 * messages, which later ones must not overtake.
 *
 * For example, a worker at Lyon had the group `a` of /queue/jobs. The new master delivers nothing from that queue until
 * the link to Lyon is up and has its group back, or until `linkPatienceMs` has passed.
 */
export class AwaitedLinks {
  /** The links that were awaited in vain, and are still down. `QueueBinder` logs that, and then empties the set. */
  readonly missing: Set<string> = new Set();
  /** The keys of the message groups, by queue and then link. A queue waits exactly while it has an entry. */
  readonly #byQueue = new Map<string, Map<string, number[]>>();
  readonly #resume: (queue: string) => void;

  /** `resume` is called for a queue when it has stopped waiting for links. */
  constructor(owners: Iterable<OwningLink>, timers: Timers, resume: (queue: string) => void) {
    this.#resume = resume;
    for (const { queue, group, link } of owners) {
      const byLink = this.#byQueue.get(queue) ?? new Map<string, number[]>();
      const groups = byLink.get(link) ?? [];
      // The group 0 means that the queue's exclusive consumer is behind the link. The queue waits for that link too,
      // but there is no group to restore.
      if (group !== 0) groups.push(group);
      this.#byQueue.set(queue, byLink.set(link, groups));
    }
    if (this.#byQueue.size === 0) return;
    timers.after(linkPatienceMs, () => {
      const queues = [...this.#byQueue.keys()];
      for (const byLink of this.#byQueue.values()) for (const link of byLink.keys()) this.missing.add(link);
      this.#byQueue.clear();
      for (const queue of queues) resume(queue);
    });
  }

  holds(queue: string): boolean {
    return this.#byQueue.size > 0 && this.#byQueue.has(queue);
  }

  /**
   * Call it when the link is up, and it is known which queues the consumers behind it want. For each queue that waits
   * for the link, `restore` gets the groups that the link owned under the previous master, before the queue resumes.
   */
  release(link: string, restore: (queue: string, groups: readonly number[]) => void): void {
    this.missing.delete(link);
    for (const [queue, byLink] of this.#byQueue) {
      const groups = byLink.get(link);
      if (groups === undefined) continue;
      restore(queue, groups);
      byLink.delete(link);
      if (byLink.size > 0) continue;
      this.#byQueue.delete(queue);
      this.#resume(queue);
    }
  }
}
