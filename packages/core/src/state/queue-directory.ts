import type { Epochs } from './message-list.ts';
import { Queue } from './queue.ts';
import { TrafficTime } from './queue-traffic.ts';

/**
 * From this number of queue objects on, empty ones are removed; below, they are kept for their next message. Not part
 * of the replicated state.
 */
const idleQueuesMin = 4096;

/** Is notified of created and removed queues, on the master alone. */
export interface QueueWatcher {
  changed(queue: string, event: 'created' | 'destroyed'): void;
}

/** The queue objects of a state, by name. */
export class QueueDirectory {
  readonly #epochs: Epochs;
  readonly #onCreated: (queue: Queue) => void;
  readonly #byName = new Map<string, Queue>();
  #dropIdleAt = idleQueuesMin;
  readonly trafficTime: TrafficTime = new TrafficTime();
  watcher: QueueWatcher | null = null;

  constructor(epochs: Epochs, onCreated: (queue: Queue) => void) {
    this.#onCreated = onCreated;
    this.#epochs = epochs;
  }

  /** All queue objects, including empty ones. */
  get all(): ReadonlyMap<string, Queue> {
    return this.#byName;
  }

  /** Returns the queue with that name and creates it if necessary. */
  queue(name: string): Queue {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    if (this.#byName.size >= this.#dropIdleAt) this.#dropIdle();
    const queue = new Queue(name, this.#epochs, this.trafficTime);
    this.#byName.set(name, queue);
    this.#onCreated(queue);
    this.watcher?.changed(name, 'created');
    return queue;
  }

  /** Removes the queue object unless it is still in use. */
  drop(queue: Queue): void {
    if (this.#dropIfIdle(queue)) this.watcher?.changed(queue.name, 'destroyed');
  }

  #dropIfIdle({ name, list, listener, paused }: Queue): boolean {
    return list.length === 0 && listener === null && !paused && this.#byName.delete(name);
  }

  #dropIdle(): void {
    for (const queue of this.#byName.values()) this.#dropIfIdle(queue);
    this.#dropIdleAt = Math.max(idleQueuesMin, this.#byName.size * 2);
  }
}
