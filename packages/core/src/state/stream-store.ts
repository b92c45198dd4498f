import { isRetainedQueue } from '@lockstep/kernel';

import type { Queue } from './queue.ts';
import { anyStream, StreamHoles } from './stream-holes.ts';
import type { StreamHole } from './stream-holes.ts';
import { StreamTimes } from './stream-times.ts';

/** Deleted streams whose removed position is kept by name. Part of the format: all replicas must agree. */
const endedMax = 10_000;

/** Tells the readers of a node about changes. It must not search the queues. */
export interface StreamWatcher {
  /** The stream has a new message, or is no longer paused. */
  onGrown(queue: string): void;
  /** The stream's `removedThrough` may have risen. */
  onShrunk(queue: string): void;
  /** The queue has become a stream, or is none any more. */
  onChanged(queue: string): void;
}

/** The messages that a queue had when it became a stream. They count as sent at that time. */
export interface AdoptedMessages {
  readonly through: number;
  readonly timeMs: number;
}

/**
 * What the replicated state knows about streams besides their messages, which are in ordinary queues. A stream is a
 * declared queue, or the queue that retains the messages of a topic.
 */
export class StreamStore {
  /** False: members may run a version without streams. Topics retain messages, but nothing else here is stored. */
  isEnabled = false;
  /** No message enters a stream at this position or below any more, so readers may pass it. */
  end = 0;
  /** The highest removed position of the deleted streams that are no longer in `ended`. */
  forgottenThrough = 0;
  /** The highest position of the losses for which `holes` has no room. */
  lostThrough = 0;
  /** The log has lost its end, and continues with the next mastership. */
  isEndLost = false;
  readonly times: StreamTimes = new StreamTimes();
  readonly holes: StreamHoles = new StreamHoles();
  /** The highest removed position of each stream that has removed a message, apart from `holes`. */
  readonly removed: Map<string, number> = new Map();
  /** The same for deleted streams, oldest first. */
  readonly ended: Map<string, number> = new Map();
  readonly adopted: Map<string, AdoptedMessages> = new Map();
  /** The positions of those `PendingCopies` that later messages must not overtake. */
  readonly ordered: Set<number> = new Set();

  // The rest follows from the declarations and the queues, or is not replicated.
  readonly declared: Set<string> = new Set();
  /** The streams that have messages. */
  readonly filled: Set<Queue> = new Set();
  watcher: StreamWatcher | null = null;
  /** Called on the master when a stream gets a message. */
  onAdded: ((queue: Queue) => void) | null = null;

  isStream(queue: string): boolean {
    return isRetainedQueue(queue) || this.isDeclared(queue);
  }

  isDeclared(queue: string): boolean {
    return this.declared.size > 0 && this.declared.has(queue);
  }

  /** True if a message with this record needs a new position, because readers may have passed it or its predecessor. */
  isLate(position: number): boolean {
    return this.isEnabled && (position <= this.end || this.ordered.size > 0);
  }

  /** A message enters streams at this position. `timestampMs` null: `times` has its time already. */
  advance(position: number, timestampMs: number | null): void {
    if (!this.isEnabled) return;
    this.end = position;
    if (timestampMs !== null) this.times.note(position, timestampMs);
  }

  /** Counts messages that a stream has gained, or (negative) lost. */
  count(queue: Queue, messages: number): void {
    if (messages < 0) {
      if (queue.list.length === 0 || !queue.isStream) this.filled.delete(queue);
      return;
    }
    if (queue.list.length === messages && messages > 0) this.filled.add(queue);
    this.watcher?.onGrown(queue.name);
    this.onAdded?.(queue);
  }

  /** Readers that have not passed the position miss a message. */
  noteRemoved(queue: string, position: number): void {
    if (!this.isEnabled) return;
    if (position > (this.removed.get(queue) ?? 0)) this.removed.set(queue, position);
    this.watcher?.onShrunk(queue);
  }

  /** The stream has removed a message, and keeps an older one. */
  noteHole(queue: string, position: number): void {
    if (this.isEnabled) this.#keepRoughly(this.holes.add(queue, position));
  }

  #keepRoughly(hole: StreamHole | null): void {
    if (hole === null) return;
    if (hole.queue === anyStream) this.lostThrough = hole.position;
    else this.noteRemoved(hole.queue, Math.max(hole.position, this.removedThrough(hole.queue)));
  }

  /**
   * Returns the highest position at which the stream, or an earlier one of its name, may have removed a message, apart
   * from `holes`.
   */
  removedThrough(queue: string): number {
    return this.removed.get(queue) ?? this.ended.get(queue) ?? this.forgottenThrough;
  }

  /** Returns the offset at which a reader starts for that second. `queue` null: it reads topics. */
  offsetAt(queue: string | null, second: number): number {
    const adopted = queue === null ? undefined : this.adopted.get(queue);
    if (adopted !== undefined && second * 1000 <= adopted.timeMs) return 0;
    return Math.min(this.times.positionAt(second), this.end + 1);
  }

  /** Any stream may have lost messages between `end` and that position. */
  lose(position: number): void {
    if (!this.isEnabled) return;
    this.#keepRoughly(this.holes.addLoss(position, this.end));
    this.end = position;
    this.isEndLost = false;
  }

  /** The stream is deleted, or has become an ordinary queue. */
  forget(queue: string): void {
    const lastHole = this.holes.take(queue);
    if (lastHole > 0) this.#keepRoughly({ queue, position: lastHole });
    const through = this.removed.get(queue);
    this.adopted.delete(queue);
    if (through === undefined) return;
    this.removed.delete(queue);
    this.ended.delete(queue);
    this.ended.set(queue, through);
    if (this.ended.size <= endedMax) return;
    const [oldest, position] = this.ended.entries().next().value!;
    this.ended.delete(oldest);
    this.forgottenThrough = Math.max(this.forgottenThrough, position);
  }
}
