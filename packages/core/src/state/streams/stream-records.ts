import { isRetainedQueue, isTopic, partitionPoint, retainedQueueName, topicOfRetained } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { Declaration } from '../../model/declarations.ts';
import { DestinationPattern } from '../../model/destinations/destination-pattern.ts';
import { NameMap } from '../../model/destinations/name-map.ts';

// Both limits are part of the format: all replicas must agree.
const endedMax = 10_000;
const holesMax = 1000;

/** The place of a hole that may be in any stream, because the log has lost an entry or its end. */
export const anyStream = '';

/** What the state knows about one stream, apart from its messages. */
export interface StreamRecord {
  /** The position of the command that has begun the stream. It is Infinity until `StreamRecords.begin` sets it. */
  since: number;
  /**
   * The declaration with the stream's limits. Null: the stream retains the messages of a topic, and has only the limits
   * of that topic's policy.
   */
  declaration: Declaration<'stream'> | null;
  /** The stream may lack any message up to this position; 0: it has removed none, apart from its holes. */
  removedThrough: number;
}

/** A position at which messages are missing although older ones are there. */
export interface StreamHole {
  /** One stream, a name or pattern of topics, or empty for all streams. */
  readonly place: string;
  readonly position: number;
}

/**
 * The state keeps only `endedMax` ended streams and `holesMax` holes. What it forgets beyond these limits is summed up
 * in these positions, which apply to many streams at once; 0: nothing was forgotten.
 */
export interface SharedMarks {
  /** The highest `removedThrough` of the ended streams that are forgotten. */
  forgotten: number;
  /** `lost`: the last forgotten hole in all streams. `lapsed`: the last forgotten hole in topics. */
  lost: number;
  lapsed: number;
}

/**
 * The record of each stream, and the only place that knows which messages a stream lacks (ADR 0036). The command that
 * begins a stream, ends it or removes a message also writes the record. Beyond `endedMax` and `holesMax`, the position
 * of a loss becomes less exact (`SharedMarks`), so more readers get a gap than necessary. No loss is forgotten
 * altogether. Part of the replicated state.
 */
export class StreamRecords {
  readonly shared: SharedMarks = { forgotten: 0, lost: 0, lapsed: 0 };
  /** The names of the records with a `declaration`. */
  readonly declared: Set<string> = new Set();
  readonly #records = new Map<string, StreamRecord>();
  /** The records with a `removedThrough`, in the same order on all replicas. */
  readonly #shortened = new NameMap<StreamRecord>();
  /** What remains of a record after its stream: `removedThrough`. Oldest first. */
  readonly #ended = new NameMap<number>();
  /** The holes of all records, ordered by position, because a reader asks for those between two messages. */
  #holes: StreamHole[] = [];
  readonly #onRemoved: (queue: string) => void;

  /** `onRemoved`: the result of `removedThrough` for this stream may have risen. */
  constructor(onRemoved: (queue: string) => void) {
    this.#onRemoved = onRemoved;
  }

  get(queue: string): Readonly<StreamRecord> | undefined {
    return this.#records.get(queue);
  }

  /** In no particular order. */
  names(): Iterable<string> {
    return this.#records.keys();
  }

  begin(queue: string, since: number, declaration: Declaration<'stream'> | null): void {
    Object.assign(this.#recordOf(queue), { since, declaration });
    if (declaration !== null) this.declared.add(queue);
  }

  /** The stream is deleted, or has become an ordinary queue. */
  end(queue: string): void {
    const lastHole = this.#holes.findLast(({ place }) => place === queue);
    if (lastHole !== undefined) {
      this.#holes = this.#holes.filter(({ place }) => place !== queue);
      this.#blur(lastHole);
    }
    const through = this.#shortened.has(queue) ? this.knownRemovedThrough(queue) : 0;
    for (const names of [this.#records, this.#shortened, this.declared]) names.delete(queue);
    if (through > 0) this.noteEnded(queue, through);
  }

  noteEnded(queue: string, removedThrough: number): void {
    this.#ended.delete(queue);
    this.#ended.set(queue, removedThrough);
    if (this.#ended.size <= endedMax) return;
    const [oldest, position] = this.#ended.entries().next().value!;
    this.#ended.delete(oldest);
    this.shared.forgotten = Math.max(this.shared.forgotten, position);
  }

  hasEnded(queue: string): boolean {
    return this.#ended.size > 0 && this.#ended.has(queue);
  }

  /**
   * Notes that a message has left a former stream (`hasEnded`). If the queue becomes a stream again, its readers must
   * get a gap for that message.
   */
  noteConsumed(queue: string, position: number): void {
    if (position > this.#ended.get(queue)!) this.#ended.set(queue, position);
  }

  /** Readers that have not passed the position miss a message. */
  noteRemoved(queue: string, position: number): void {
    const record = this.#recordOf(queue);
    if (record.removedThrough === 0) this.#shortened.set(queue, record);
    record.removedThrough = Math.max(record.removedThrough, position);
    this.#onRemoved(queue);
  }

  /** Readers that cross the position miss a message. See `StreamHole` for the place. */
  noteHole(place: string, position: number): void {
    const holes = this.#holes;
    holes.splice(this.#indexFrom(position + 1), 0, { place, position });
    if (holes.length <= holesMax) return;
    const oldest = holes.findIndex((hole) => hole.place !== anyStream);
    this.#blur(holes.splice(Math.max(0, oldest), 1)[0]!);
  }

  /**
   * Adds a hole in all streams. If the last hole is in all streams too, and lies at `previous`, the new hole replaces
   * it. The caller must therefore make sure that no message lies between the two positions.
   */
  noteLoss(position: number, previous: number): void {
    const last = this.#holes.at(-1);
    if (last?.place === anyStream && last.position === previous) this.#holes.pop();
    this.noteHole(anyStream, position);
  }

  /** True if one of these topics may have lost its retention at some time. */
  hasLapsed(topics: string): boolean {
    return this.shared.lapsed > 0 || this.#holes.some(({ place }) => isTopic(place) && overlap(place, topics));
  }

  /** True if the stream has removed no message, and has no hole of its own. */
  isComplete(queue: string): boolean {
    return this.knownRemovedThrough(queue) === 0 && !this.#holes.some(({ place }) => place === queue);
  }

  /** The highest position at which the stream, or an earlier one of its name, has removed a message, apart from holes. */
  knownRemovedThrough(queue: string): number {
    return Math.max(this.#records.get(queue)?.removedThrough ?? 0, this.#ended.get(queue) ?? 0);
  }

  /** Like `knownRemovedThrough`, but also allows for an ended stream of that name that was forgotten (`endedMax`). */
  removedThrough(queue: string): number {
    const known = this.knownRemovedThrough(queue);
    // A topic's stream begins empty, so any message that it has removed is newer than those of a forgotten stream of
    // its name. A declared stream may have begun with the older messages of its queue, so its removals prove nothing.
    const mayBeForgotten = known === 0 || (!isRetainedQueue(queue) && !this.#ended.has(queue));
    const since = this.#records.get(queue)?.since ?? Infinity;
    return mayBeForgotten ? Math.max(known, Math.min(this.shared.forgotten, since)) : known;
  }

  /** Like `removedThrough`, for all topics of a pattern. */
  *removedThroughAny(topics: string): Steps<number> {
    const pattern = DestinationPattern.parse(topics);
    let through = 0;
    for (const names of [this.#shortened, this.#ended]) {
      for (const queue of names.candidates(retainedQueueName(topics))) {
        const topic = queue === null ? null : topicOfRetained(queue);
        if (topic !== null && pattern?.covers(topic)) through = Math.max(through, this.knownRemovedThrough(queue!));
        yield 2;
      }
    }
    // A stream may have been forgotten during the search.
    return Math.max(through, this.shared.forgotten);
  }

  /** True if one of the queues, topics or patterns has a hole from `from` up to but not including `to`. */
  hasHoleBetween(from: number, to: number, sources: readonly string[]): boolean {
    if (this.shared.lost > 0 && from <= this.shared.lost) return true;
    const holes = this.#holes;
    for (let i = this.#indexFrom(from); i < holes.length && holes[i]!.position < to; i++) {
      const place = topicOfRetained(holes[i]!.place) ?? holes[i]!.place;
      const concerns = (source: string): boolean => source === place || (isTopic(place) && overlap(place, source));
      if (place === anyStream || sources.some(concerns)) return true;
    }
    return false;
  }

  /** Copies what a snapshot needs besides `shared` and the declarations. */
  capture(): Record<'removed' | 'ended', Iterable<readonly [string, number]>> & { holes: readonly StreamHole[] } {
    // There may be too many to make an object for each in one turn.
    const queues = [...this.#shortened.keys()];
    const positions = [...this.#shortened.values()].map(({ removedThrough }) => removedThrough);
    const removed = (function* (): Generator<readonly [string, number], void> {
      for (const [i, queue] of queues.entries()) yield [queue, positions[i]!];
    })();
    return { removed, ended: [...this.#ended], holes: [...this.#holes] };
  }

  #recordOf(queue: string): StreamRecord {
    let record = this.#records.get(queue);
    if (record === undefined)
      this.#records.set(queue, (record = { since: Infinity, declaration: null, removedThrough: 0 }));
    return record;
  }

  /**
   * Replaces a hole that is dropped from `#holes` by a less exact note: any message up to its position may be missing.
   */
  #blur({ place, position }: StreamHole): void {
    if (place === anyStream) this.shared.lost = position;
    else if (isTopic(place)) this.shared.lapsed = position;
    else this.noteRemoved(place, Math.max(position, this.removedThrough(place)));
  }

  #indexFrom(position: number): number {
    return partitionPoint(this.#holes, (hole) => hole.position < position);
  }
}

function overlap(topics: string, others: string): boolean {
  return DestinationPattern.parse(topics)?.overlaps(others) ?? topics === others;
}
