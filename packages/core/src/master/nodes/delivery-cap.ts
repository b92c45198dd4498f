import type { WindowFreeze } from '../../model/prefetch-window.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { Timers } from '../../time/timers.ts';

/**
 * The cap counts as reached from this share on. Without this margin, the master would have to add up the windows of a
 * node just below the cap after every few deliveries.
 */
const reachedShare = 7 / 8;
/** While the cap is reached, the windows are added up again at this interval. */
const recountMs = 100;

/**
 * Freezes the windows of one node's consumers while they hold too many messages together, or while the node asks for a
 * freeze. The node's own request would come too late for a burst: the master decides much faster than the node
 * delivers, and cannot take messages back from a worker that hangs.
 *
 * This class does not see settlements. It adds up the windows whenever the deliveries since the last count may have
 * reached the cap.
 */
export class DeliveryCap implements WindowFreeze {
  isOn = false;
  readonly #max: number;
  readonly #consumers: ReadonlyMap<unknown, DispatchConsumer>;
  readonly #timers: Timers;
  #isRequested = false;
  #deliveriesUntilCount = 0;
  /** Null unless the cap is reached. */
  #cancelRecount: (() => void) | null = null;

  /** `max`: see `BrokerOptions.deliveriesMax`. */
  constructor(max: number, consumers: ReadonlyMap<unknown, DispatchConsumer>, timers: Timers) {
    this.#max = max;
    this.#consumers = consumers;
    this.#timers = timers;
  }

  noteDelivery(): void {
    if (--this.#deliveriesUntilCount < 0 && !this.isOn) this.#count();
  }

  /** The node has attached, or has reported whether it is short of memory. */
  setRequested(isRequested: boolean): void {
    this.#isRequested = isRequested;
    this.#count();
  }

  /** The node has detached, and gets no deliveries until the next `setRequested`. */
  stop(): void {
    this.#cancelRecount?.();
    this.#cancelRecount = null;
  }

  #count(): void {
    this.stop();
    let held = 0;
    for (const { window } of this.#consumers.values()) held += window.messages;
    this.#deliveriesUntilCount = this.#max - held;
    const isReached = held >= reachedShare * this.#max;
    if (isReached) this.#cancelRecount = this.#timers.after(recountMs, () => this.#count());
    const wasOn = this.isOn;
    this.isOn = isReached || this.#isRequested;
    if (!wasOn || this.isOn) return;
    for (const consumer of this.#consumers.values()) consumer.dispatch.line.handleCapacity(consumer);
  }
}
