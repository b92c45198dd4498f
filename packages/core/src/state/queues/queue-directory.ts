import { bareName } from '@lockstep/kernel';

import { NameMap } from '../../model/destinations/name-map.ts';
import type { QueueEpochs } from './queue-messages.ts';
import type { QueueChanges } from './queue-changes.ts';
import { Queue } from './queue.ts';
import { TrafficTime } from './queue-traffic.ts';
import type { CostAccount } from '../limits/cost-account.ts';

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
  readonly #epochs: QueueEpochs;
  readonly #changes: QueueChanges;
  readonly #onCreated: (queue: Queue) => void;
  readonly #byName = new NameMap<Queue>();
  readonly #scheduleQueues = new Set<Queue>();
  readonly #forwardQueues = new Map<string, readonly Queue[]>();
  readonly #costs: CostAccount;
  #dropIdleAt = idleQueuesMin;
  readonly trafficTime: TrafficTime = new TrafficTime();
  watcher: QueueWatcher | null = null;

  constructor(epochs: QueueEpochs, changes: QueueChanges, costs: CostAccount, onCreated: (queue: Queue) => void) {
    this.#changes = changes;
    this.#costs = costs;
    this.#onCreated = onCreated;
    this.#epochs = epochs;
  }

  /** All queue objects, including empty ones. */
  get all(): ReadonlyMap<string, Queue> {
    return this.#byName;
  }

  /** See `NameMap.candidates`. */
  candidates(pattern: string): Iterable<string | null> {
    return this.#byName.candidates(pattern);
  }

  /** Returns the queue with that name and creates it if necessary. */
  queue(name: string): Queue {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    if (this.#byName.size >= this.#dropIdleAt) this.#dropIdle();
    const queue = new Queue(name, this.#epochs, this.trafficTime, this.#costs);
    if (queue.isOfSchedules) this.#scheduleQueues.add(queue);
    if (queue.isForward) this.#listForward(queue, true);
    this.#byName.set(name, queue);
    this.#changes.note(queue);
    this.#onCreated(queue);
    this.watcher?.changed(name, 'created');
    return queue;
  }

  /** The queues of schedules, one for each virtual host that has had some. */
  get scheduleQueues(): ReadonlySet<Queue> {
    return this.#scheduleQueues;
  }

  /** The forward queues by their broker, which has one in each virtual host. */
  get forwardQueues(): ReadonlyMap<string, readonly Queue[]> {
    return this.#forwardQueues;
  }

  /** Returns the queue of the schedule at that position. Its list has then found the schedule. */
  findScheduleQueue(position: number): Queue | undefined {
    for (const queue of this.#scheduleQueues) if (queue.list.find(position)) return queue;
    return undefined;
  }

  /** Removes the queue object unless it is still in use. */
  drop(queue: Queue): void {
    if (this.#dropIfIdle(queue)) this.watcher?.changed(queue.name, 'destroyed');
  }

  #dropIfIdle(queue: Queue): boolean {
    const { name, list, listener, paused } = queue;
    if (list.length > 0 || listener !== null || paused || this.#scheduleQueues.has(queue)) return false;
    this.#changes.note(queue);
    if (queue.isForward) this.#listForward(queue, false);
    return this.#byName.delete(name);
  }

  #listForward(queue: Queue, exists: boolean): void {
    const broker = bareName(queue.name);
    const others = this.#forwardQueues.get(broker)?.filter((one) => one !== queue) ?? [];
    if (exists || others.length > 0) this.#forwardQueues.set(broker, exists ? [...others, queue] : others);
    else this.#forwardQueues.delete(broker);
  }

  #dropIdle(): void {
    for (const queue of this.#byName.values()) this.#dropIfIdle(queue);
    this.#dropIdleAt = Math.max(idleQueuesMin, this.#byName.size * 2);
  }
}
