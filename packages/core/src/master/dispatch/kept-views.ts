import type { Cancel, Timers } from '../../time/timers.ts';
import type { SelectorView, SelectorViews } from './selector-views.ts';

/** A search through a shorter queue costs less than a pull's round trip. */
export const keptViewsLengthMin = 1024;
const keptMs = 60_000;
/** Each view costs a little for each new message, and some clients have another selector for each pull. */
const viewsMax = 8;

/**
 * Keeps the views of pulling consumers that have left a long queue. Many clients subscribe anew for each pull. A new
 * view would pass over all delayed messages each time, and over all that its selector rejects.
 */
export class KeptViews {
  readonly #views: SelectorViews;
  readonly #timers: Timers;
  readonly #onExpired: () => void;
  /** The least recently used view comes first. Each counts as a consumer of its view. */
  readonly #kept = new Map<SelectorView, Cancel>();

  constructor(views: SelectorViews, timers: Timers, onExpired: () => void) {
    this.#views = views;
    this.#timers = timers;
    this.#onExpired = onExpired;
  }

  get size(): number {
    return this.#kept.size;
  }

  /** Call it before the consumer leaves the view. */
  keep(view: SelectorView): void {
    this.#views.join(view.selector);
    this.#release(view);
    if (this.#kept.size === viewsMax) this.#release(this.#kept.keys().next().value!);
    const expire = (): void => {
      this.#release(view);
      this.#onExpired();
    };
    this.#kept.set(view, this.#timers.after(keptMs, expire));
  }

  clear(): void {
    for (const view of this.#kept.keys()) this.#release(view);
  }

  #release(view: SelectorView): void {
    const cancel = this.#kept.get(view);
    if (cancel === undefined) return;
    cancel();
    this.#kept.delete(view);
    this.#views.leave(view);
  }
}
