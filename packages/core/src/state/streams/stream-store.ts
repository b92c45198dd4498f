import { isRetainedQueue } from '@lockstep/kernel';

import type { Queue } from '../queues/queue.ts';
import { StreamOffsets } from './stream-offsets.ts';
import { StreamRecords } from './stream-records.ts';
import { StreamTimes } from './stream-times.ts';

/** Tells the readers of a node about changes. It must not search the queues. */
export interface StreamWatcher {
  /** The stream has a new message, or may no longer hold back its readers with a pause. */
  onGrown(queue: string): void;
  /** The stream's `removedThrough` may have risen. */
  onShrunk(queue: string): void;
  /** The queue has become a stream, or is no longer one. */
  onChanged(queue: string): void;
}

/**
 * The messages that a queue had when it became a stream, up to the position `through`. They count as sent at `timeMs`,
 * when the stream began.
 */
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
  /** True if the log has lost its end (`Replica.loseEnd`). The start of the next mastership then adds a hole. */
  isEndLost = false;
  readonly times: StreamTimes = new StreamTimes();
  /** Coarser times of all messages, also of those in queues. Only operators read them. */
  readonly messageTimes: StreamTimes = new StreamTimes(2048, 1 / 64);
  readonly records: StreamRecords = new StreamRecords((queue) => this.watcher?.onShrunk(queue));
  readonly offsets: StreamOffsets = new StreamOffsets();
  /** The rules by which the master lets topics retain messages, by virtual host: see `encodeRetention`. */
  readonly retention: Map<string, string> = new Map();
  readonly adopted: Map<string, AdoptedMessages> = new Map();
  /** The positions of the `PendingCopies` that keep their order: later messages for streams wait behind them. */
  readonly ordered: Set<number> = new Set();

  // The rest follows from the declarations and the queues, or is not replicated.
  readonly declared: ReadonlySet<string> = this.records.declared;
  readonly nonEmpty: Set<Queue> = new Set();
  watcher: StreamWatcher | null = null;
  /** Called on the master when a stream begins, ends, gets a message (`isAdded`) or loses its last one. */
  onActivity: ((queue: string, isAdded: boolean) => void) | null = null;

  /**
   * False: members may run a version that does not know `offsets`, `retention` and the holes that came with them in
   * feature level 6.
   */
  get hasOrigin(): boolean {
    return this.offsets.origin !== '';
  }

  isStream(queue: string): boolean {
    return isRetainedQueue(queue) || this.isDeclared(queue);
  }

  isDeclared(queue: string): boolean {
    return this.declared.size > 0 && this.declared.has(queue);
  }

  /**
   * True if a message with this record needs a new position to enter a stream: readers may have passed its position, or
   * an earlier message still waits for its copy.
   */
  isLate(position: number): boolean {
    return this.isEnabled && (position <= this.end || this.ordered.size > 0);
  }

  /** A message enters streams at this position. `timestampMs` null: `times` has its time already. */
  advance(position: number, timestampMs: number | null): void {
    if (!this.isEnabled) return;
    this.end = position;
    if (timestampMs !== null) this.times.note(position, timestampMs);
  }

  /** The log has a message at this position. */
  noteMessageTime(position: number, timestampMs: number): void {
    if (!this.hasOrigin) return;
    // The first range has the messages from before the upgrade, and no time.
    if (this.messageTimes.isEmpty) this.messageTimes.restore(0, 0);
    this.messageTimes.note(position, timestampMs);
  }

  /** Returns the approximate time at which the message was sent; null: it is unknown. */
  messageTimeOf(position: number): number | null {
    return this.messageTimes.timeOf(position) || null;
  }

  /** Counts messages that a stream has gained, or (negative) lost. */
  count(queue: Queue, messages: number): void {
    if (messages < 0) {
      if (queue.list.length > 0 && queue.isStream) return;
      this.nonEmpty.delete(queue);
      this.onActivity?.(queue.name, false);
      return;
    }
    if (queue.list.length === messages && messages > 0) this.nonEmpty.add(queue);
    this.watcher?.onGrown(queue.name);
    this.onActivity?.(queue.name, true);
  }

  /** See `StreamRecords.noteRemoved`. */
  noteRemoved(queue: string, position: number): void {
    if (this.isEnabled) this.records.noteRemoved(queue, position);
  }

  /** See `StreamRecords.noteHole`. */
  noteHole(place: string, position: number): void {
    if (this.isEnabled) this.records.noteHole(place, position);
  }

  /** Returns the position at which a reader starts for that second. `queue` null: it reads topics. */
  offsetAt(queue: string | null, second: number): number {
    const adopted = queue === null ? undefined : this.adopted.get(queue);
    if (adopted !== undefined && second * 1000 <= adopted.timeMs) return 0;
    // `times` does not know the messages that the stream has adopted, so they may lie in the range of a later second.
    const position = Math.max(this.times.positionAt(second), adopted === undefined ? 0 : adopted.through + 1);
    return Math.min(position, this.end + 1);
  }

  /**
   * Adds a hole in all streams, since any of them may have lost messages at that position. The new hole replaces a hole
   * at `previous`. An older hole stays, because a queue may have messages between that hole and the new one, and may
   * yet become a stream.
   */
  lose(position: number, previous: number = position - 1): void {
    if (!this.isEnabled) return;
    this.records.noteLoss(position, previous);
    this.end = position;
    this.isEndLost = false;
  }

  /** The stream is deleted, or has become an ordinary queue. */
  forget(queue: string): void {
    this.records.end(queue);
    this.adopted.delete(queue);
    this.onActivity?.(queue, false);
  }
}
