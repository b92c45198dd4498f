import { assert } from '@lockstep/kernel';
import type { Configuration, ConfigurationAt } from './configuration.ts';
import { Configurations } from './configuration.ts';
import { LogTail } from './log-tail.ts';
import type { Entry, RecoveredLog } from './types.ts';

/** Entries of the same term, from `index` to the next run or the end of the log. */
interface Run {
  readonly index: number;
  readonly term: number;
}

/** Entries up to `last` are on disk once `batch` is. */
interface Write {
  readonly batch: number;
  last: number;
}

/**
 * This member's log as the Raft rules see it: the term of every entry, the newest entries themselves, and which of them
 * are on disk. The log in memory is ahead of the disk; only entries up to `persistedIndex` may be acknowledged.
 */
export class RaftLog {
  readonly #runs: Run[];
  /** The newest entries, which are in memory. */
  readonly tail: Readonly<LogTail>;
  readonly configurations: Configurations;
  /** Writes that are not reported as persisted yet, oldest first. */
  readonly #writes: Write[] = [];
  #firstIndex: number;
  lastIndex: number;
  snapshotIndex: number;
  #snapshotTerm: number;
  /** The persisted part of the current log. Writes that a truncation has made obsolete do not count. */
  persistedIndex: number;
  #submittedIndex: number;
  /** Followers and the disk must receive all entries up to this index now. Later ones may wait for a later batch. */
  dueIndex: number;

  constructor(recovered: RecoveredLog, founding: Configuration, onConfiguration: (inUse: ConfigurationAt) => void) {
    this.configurations = new Configurations(
      founding,
      recovered.configurations,
      recovered.snapshotIndex,
      onConfiguration,
    );
    this.#runs = recovered.terms.map(({ index, term }) => ({ index, term }));
    this.#firstIndex = recovered.firstIndex;
    this.lastIndex = recovered.lastIndex;
    this.snapshotIndex = recovered.snapshotIndex;
    this.#snapshotTerm = recovered.snapshotTerm;
    this.persistedIndex = recovered.lastIndex;
    this.#submittedIndex = recovered.lastIndex;
    this.dueIndex = recovered.lastIndex;
    this.tail = new LogTail(recovered.lastIndex + 1);
    assert(recovered.firstIndex <= recovered.snapshotIndex + 1, 'the journal has a gap above the snapshot');
    assert(recovered.lastIndex >= recovered.snapshotIndex, 'the journal ends below the snapshot');
  }

  get lastTerm(): number {
    return this.termAt(this.lastIndex) ?? 0;
  }

  /** null: the index is beyond the end of the log, or compacted. */
  termAt(index: number): number | null {
    if (index === this.snapshotIndex) return this.#snapshotTerm;
    if (index === 0) return 0;
    if (index < this.#firstIndex || index > this.lastIndex) return null;
    const last = this.#runs[this.#runs.length - 1];
    return last !== undefined && last.index <= index ? last.term : (this.#runs[this.#runOf(index)]?.term ?? null);
  }

  /**
   * Whether an append can begin at `index`: the entry is available if it exists, and the term of the previous one is
   * known.
   */
  canSendFrom(index: number): boolean {
    return index >= this.#firstIndex && this.termAt(index - 1) !== null;
  }

  /**
   * The last index up to `index` whose entry has at most that term. If there is none, the index before the first known
   * entry.
   */
  lastNotAfter(index: number, term: number): number {
    let candidate = Math.min(index, this.lastIndex);
    if (candidate < this.#firstIndex) return Math.min(candidate, this.#firstIndex - 1);
    for (let at = this.#runOf(candidate); at >= 0; at -= 1) {
      const run = this.#runs[at]!;
      if (run.term <= term) return candidate;
      candidate = run.index - 1;
    }
    return this.#firstIndex - 1;
  }

  /** Whether a log with this end is at least as complete as this member's (Raft §5.4.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /** `canWait`: the entry goes to the disk and to followers with the next one that can't wait, or after `expedite`. */
  append(entry: Entry, canWait = false): void {
    assert(entry.index === this.lastIndex + 1, 'an entry must follow the last one');
    this.lastIndex = entry.index;
    if (this.#runs.at(-1)?.term !== entry.term) this.#runs.push({ index: entry.index, term: entry.term });
    this.tail.push(entry);
    if (entry.configuration !== undefined)
      this.configurations.append({ index: entry.index, configuration: entry.configuration });
    // If a write is due anyway, it takes this entry along. The entry is then due too, even if it could wait.
    if (!canWait || this.#submittedIndex < this.dueIndex) this.dueIndex = entry.index;
  }

  /** Whether entries wait for others to share a write. */
  get isWaiting(): boolean {
    return this.dueIndex < this.lastIndex;
  }

  /** Makes all waiting entries due. */
  expedite(): void {
    this.dueIndex = this.lastIndex;
  }

  /**
   * Removes `index` and everything after it. Writes in progress then prove nothing about these indices, even if the
   * same entries return, because the truncation reaches the disk in between.
   */
  truncateFrom(index: number): void {
    assert(index > this.snapshotIndex && index <= this.lastIndex, 'only entries above the snapshot are removed');
    while (this.#runs.length > 0 && this.#runs.at(-1)!.index >= index) this.#runs.pop();
    this.tail.truncateFrom(index);
    this.configurations.truncateFrom(index);
    this.lastIndex = index - 1;
    this.dueIndex = Math.min(this.dueIndex, this.lastIndex);
    this.#invalidateWritesFrom(index);
  }

  /** Replaces the log by a snapshot. `commitIndex`: the old log matches the snapshot up to here. */
  reset(index: number, term: number, configuration: ConfigurationAt | null, commitIndex: number): void {
    assert(index > commitIndex && commitIndex >= this.snapshotIndex, 'a snapshot replaces only an older log');
    this.configurations.reset(configuration);
    this.#runs.length = 0;
    this.tail.reset(index + 1);
    this.#firstIndex = index + 1;
    this.lastIndex = index;
    this.snapshotIndex = index;
    this.#snapshotTerm = term;
    this.#invalidateWritesFrom(commitIndex + 1);
    this.#submittedIndex = this.dueIndex = index;
  }

  /**
   * Notes a durable snapshot that covers everything up to `index`. The entries that the previous snapshot covers are
   * dropped. Those between the two snapshots can still be sent to followers.
   */
  snapshotTaken(index: number): void {
    if (index <= this.snapshotIndex) return;
    const term = this.termAt(index);
    assert(term !== null, 'a snapshot beyond the log');
    this.dropBelow(this.snapshotIndex + 1);
    this.snapshotIndex = index;
    this.#snapshotTerm = term;
    this.configurations.dropBelow(index);
  }

  /** The journal has dropped the entries below `index`. */
  dropBelow(index: number): void {
    if (index <= this.#firstIndex) return;
    this.#firstIndex = Math.max(this.#firstIndex, Math.min(index, this.snapshotIndex + 1, this.tail.firstIndex));
    let dropped = 0;
    while (dropped + 1 < this.#runs.length && this.#runs[dropped + 1]!.index <= this.#firstIndex) dropped += 1;
    this.#runs.splice(0, dropped);
    if (this.#firstIndex > this.lastIndex) this.#runs.length = 0;
  }

  get hasUnwritten(): boolean {
    return this.#submittedIndex < this.dueIndex;
  }

  /** Returns the due entries that have not been written yet, as part of `batch`. */
  takeUnwritten(batch: number): readonly Entry[] {
    const entries = this.tail.slice(this.#submittedIndex + 1, this.lastIndex);
    assert(entries !== null, 'an entry left memory before it was written');
    this.#submittedIndex = this.dueIndex = this.lastIndex;
    this.#writes.push({ batch, last: this.lastIndex });
    return entries;
  }

  /** Notes that `batch` writes the snapshot at `index`. */
  noteInstall(batch: number, index: number): void {
    this.#writes.push({ batch, last: index });
  }

  /** `batch` and all earlier ones are on disk. */
  persisted(batch: number): void {
    while (this.#writes.length > 0 && this.#writes[0]!.batch <= batch) {
      const write = this.#writes.shift()!;
      if (write.last > this.persistedIndex) this.persistedIndex = write.last;
    }
    assert(this.persistedIndex <= this.#submittedIndex, 'only entries that were given to the disk are persisted');
  }

  /** The last entry that a batch has given to the disk. */
  get submittedIndex(): number {
    return this.#submittedIndex;
  }

  checkInvariants(): void {
    const { persistedIndex, submittedIndex, dueIndex, lastIndex, snapshotIndex, tail } = this;
    assert(persistedIndex <= submittedIndex && submittedIndex <= dueIndex, 'persisted ≤ submitted ≤ due');
    assert(dueIndex <= lastIndex && snapshotIndex <= lastIndex, 'due and snapshot ≤ last');
    assert(this.#firstIndex <= snapshotIndex + 1, 'the log has no gap above the snapshot');
    assert(tail.firstIndex <= Math.max(persistedIndex, snapshotIndex) + 1, 'an entry is in memory until it is on disk');
    tail.checkInvariants(lastIndex);
    this.configurations.checkInvariants(lastIndex);
    let previous: Run = { index: 0, term: 0 };
    for (const run of this.#runs) {
      assert(run.index > previous.index && run.index <= lastIndex, 'each term of the log has entries');
      assert(run.term >= previous.term, 'terms never fall within the log');
      previous = run;
    }
    assert(this.lastTerm >= this.#snapshotTerm, 'terms never fall after the snapshot');
  }

  #invalidateWritesFrom(index: number): void {
    this.persistedIndex = Math.min(this.persistedIndex, index - 1);
    this.#submittedIndex = Math.min(this.#submittedIndex, index - 1);
    for (const write of this.#writes) write.last = Math.min(write.last, index - 1);
  }

  /** Position of the run that contains `index`. */
  #runOf(index: number): number {
    let low = 0;
    let high = this.#runs.length - 1;
    if (high < 0 || this.#runs[high]!.index <= index) return high;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#runs[middle]!.index <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
