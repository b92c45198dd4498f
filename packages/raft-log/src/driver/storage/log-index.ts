import { assert } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import type { RecordSpan } from './records/byte-source.ts';
import { FilePool } from './records/file-pool.ts';
import type { Segment } from './segment.ts';
import type { RecordSourceFile } from './records/record-store.ts';

/**
 * The entry before the log's first: the last one that the newest snapshot covers; index 0 and term 0 without a
 * snapshot.
 */
export interface LogBase {
  readonly index: number;
  readonly term: number;
}

/**
 * Consecutive entries that were found before damage. They are no longer part of the log, which starts after the damage.
 */
export interface LogBeforeDamage {
  readonly sources: readonly RecordSourceFile[];
  /** Runs of equal terms, oldest first. */
  readonly terms: readonly LogBase[];
  readonly lastIndex: number;
}

/**
 * This many of the newest segments keep their files open. Older segments open their files to be read, through a pool of
 * the same size.
 */
const openSegmentsMax = 8;

/** Index, location and term of each entry in the journal. In memory only. */
export class LogIndex {
  /** Oldest first; the last one receives the writes. */
  readonly segments: Segment[] = [];
  readonly #terms = new TermRuns();
  #lastIndex = 0;
  #pool: FilePool | null = null;

  /** Makes the segment the active one, and closes the file of an older one, so that few files are open. */
  async addSegment(segment: Segment, disk: Disk): Promise<void> {
    this.segments.push(segment);
    await this.segments.at(-1 - openSegmentsMax)?.releaseFile((this.#pool ??= new FilePool(disk, openSegmentsMax)));
  }

  /** Restarts the log after this entry. The caller clears the segments. */
  restartAfter(previousIndex: number, previousTerm: number): void {
    this.#terms.begin(previousIndex, previousTerm);
    this.#lastIndex = previousIndex;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** `lastIndex + 1` when the log is empty. */
  get firstIndex(): number {
    return this.segments.find((segment) => segment.count > 0)?.firstIndex ?? this.#lastIndex + 1;
  }

  get active(): Segment {
    const segment = this.segments.at(-1);
    assert(segment !== undefined, 'a journal has a segment');
    return segment;
  }

  /** Adds an entry of the active segment. It replaces the entry with the same index and all later ones. */
  push(index: number, term: number, offset: number, length: number): void {
    assert(index <= this.#lastIndex + 1, 'the log has no holes');
    if (index <= this.#lastIndex) for (const segment of this.segments) segment.truncateFrom(index);
    this.segments[this.segments.length - 1]!.push(index, offset, length);
    this.#terms.push(index, term);
    this.#lastIndex = index;
  }

  /** Null when the term is unknown. `index` must not exceed `lastIndex`. */
  termAt(index: number): number | null {
    return this.#terms.termAt(index);
  }

  /** Runs of equal terms from the first entry to the last. */
  terms(): { index: number; term: number }[] {
    return this.firstIndex > this.#lastIndex ? [] : this.#terms.from(this.firstIndex);
  }

  locate(index: number): RecordSpan<Segment> | null {
    for (let i = this.segments.length - 1; i >= 0; i--) {
      const span = this.segments[i]!.locate(index);
      if (span !== null) return span;
    }
    return null;
  }

  /** Total size of the records of entries above `index`, up to `last`. */
  recordBytes(index: number, last: number): number {
    return this.segments.reduce((sum, segment) => sum + segment.recordBytes(index, last), 0);
  }

  /**
   * The oldest segments that never held an entry above `index`, as long as the remaining ones have `retainBytes` or
   * more. Only the oldest may go, so that the sequence has no gap. A segment also stays if its entries above `index`
   * have been replaced, because a crash may undo the write that replaced them.
   */
  findRemovableSegments(index: number, retainBytes: number): Segment[] {
    let remainingBytes = this.segments.reduce((sum, segment) => sum + segment.end, 0);
    const removable: Segment[] = [];
    for (const segment of this.segments.slice(0, -1)) {
      if (segment.highestIndex > index) break;
      remainingBytes -= segment.end;
      if (remainingBytes < retainBytes) break;
      removable.push(segment);
    }
    return removable;
  }

  /**
   * Drops all entries and returns them as a `LogBeforeDamage`. The segments stay. The caller must call `restartAfter`
   * next.
   */
  detachEntries(): LogBeforeDamage {
    const sources = this.segments.filter(({ count }) => count > 0);
    const detached = {
      sources: sources.map((segment) => ({ source: segment, table: segment.table() })),
      terms: this.terms(),
      lastIndex: this.#lastIndex,
    };
    for (const segment of this.segments) segment.dropEntries();
    return detached;
  }

  /** Removes the oldest segment from the index. */
  removeOldest(segment: Segment): void {
    assert(
      this.segments[0] === segment && this.segments.length > 1,
      'only the oldest segment is removed, and never the last one',
    );
    this.segments.shift();
    this.#terms.forgetBelow(this.firstIndex - 1);
  }

  /** Segments before the first entry may be left from damage below the snapshot, and have gaps between them. */
  checkInvariants(): void {
    let next = this.firstIndex;
    let previous: Segment | null = null;
    for (const segment of this.segments) {
      const isSynced = segment.syncedTo === segment.end;
      assert(isSynced || (segment === this.active && segment.syncedTo < segment.end), 'older segments are on disk');
      assert(previous === null || segment.sequence === previous.sequence + 1, 'no segment of the log is missing');
      assert(segment.count === 0 || segment.firstIndex === next, 'each segment continues the one before it');
      next += segment.count;
      if (next > this.firstIndex) previous = segment;
    }
    assert(next === this.#lastIndex + 1, 'the segments hold all entries of the log');
  }
}

/** The terms of consecutive entries, stored as runs of equal terms. */
class TermRuns {
  #runs: LogBase[] = [];

  /** Drops everything and starts with one entry. */
  begin(index: number, term: number): void {
    this.#runs = [{ index, term }];
  }

  /** Adds the next entry, or one that replaces the entry at its index and all later ones. */
  push(index: number, term: number): void {
    let last = this.#runs[this.#runs.length - 1];
    while (last !== undefined && last.index >= index) {
      this.#runs.pop();
      last = this.#runs.at(-1);
    }
    if (last === undefined || last.term !== term) this.#runs.push({ index, term });
  }

  /** Null when the entry is before the first known one. The caller must ensure that it is not after the last. */
  termAt(index: number): number | null {
    return this.#runs.findLast((run) => run.index <= index)?.term ?? null;
  }

  /** Drops terms of entries before `index`. */
  forgetBelow(index: number): void {
    const first = this.#runs.findLastIndex((run) => run.index <= index);
    if (first > 0) this.#runs.splice(0, first);
  }

  /** The runs from `index` on, the first cut to start there. */
  from(index: number): LogBase[] {
    const first = Math.max(
      0,
      this.#runs.findLastIndex((run) => run.index <= index),
    );
    return this.#runs.slice(first).map((run) => (run.index < index ? { index, term: run.term } : run));
  }
}
