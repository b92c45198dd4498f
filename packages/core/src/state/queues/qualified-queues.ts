import { aliasTargetOf } from '@lockstep/kernel';
import type { Queue } from './queue.ts';

/** The queues `/queue/A::Q` that have messages, by `/queue/Q`. It is derived from the queues, and not stored. */
export class QualifiedQueues {
  /** Each `/queue/Q` for which such a queue has been added. `BareSubscriptions` reads and clears the set. */
  readonly added: Set<string> = new Set();
  /** The queues with messages whose name has the form `/queue/A::A`. */
  readonly aliases: Set<string> = new Set();
  readonly #names = new Map<string, Set<string>>();

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  of(unqualified: string): ReadonlySet<string> | undefined {
    return this.#names.get(unqualified);
  }

  add({ name, unqualifiedName }: Queue): void {
    if (unqualifiedName === null) return;
    this.#names.getOrInsertComputed(unqualifiedName, () => new Set()).add(name);
    this.added.add(unqualifiedName);
    if (aliasTargetOf(name) !== null) this.aliases.add(name);
  }

  delete({ name, unqualifiedName }: Queue): void {
    if (unqualifiedName === null) return;
    this.aliases.delete(name);
    const names = this.#names.get(unqualifiedName);
    if (names?.delete(name) !== true || names.size > 0) return;
    this.#names.delete(unqualifiedName);
    this.added.delete(unqualifiedName);
  }
}
