import { assert } from '@lockstep/kernel';
import type { Disk, DiskFile } from '@lockstep/kernel';
import { unlessUnreadable } from './files.ts';
import { nextSourceId } from './records/byte-source.ts';
import type { ByteSource, RecordSpan } from './records/byte-source.ts';
import { SharedFile } from './records/file-pool.ts';
import type { FilePool } from './records/file-pool.ts';
import { grown, SlotTable } from './records/slot-table.ts';

/**
 * One file of the journal and the locations of its current entries: those that no later write replaced. Their indices
 * are consecutive.
 */
export class Segment implements ByteSource {
  readonly id: number = nextSourceId();
  readonly path: string;
  readonly sequence: number;
  /** Open until `releaseFile` or `close`. */
  readonly file: DiskFile;
  /** Offset of the next write. */
  end: number;
  /** Bytes before this offset are on disk. */
  syncedTo: number;
  /** The highest index ever written here, whether it was replaced or not. */
  highestIndex = 0;
  #replaced = false;
  #first = 0;
  #count = 0;
  #offsets: Uint32Array = new Uint32Array(64);
  #lengths: Uint32Array = new Uint32Array(64);
  #readable: SharedFile;
  /** Reads the file while this segment does not keep it open. */
  #pool: FilePool | null = null;
  #isHeld = false;

  constructor(path: string, sequence: number, file: DiskFile, end: number) {
    this.path = path;
    this.sequence = sequence;
    this.file = file;
    this.#readable = new SharedFile(file);
    this.end = end;
    this.syncedTo = end;
  }

  get count(): number {
    return this.#count;
  }

  /** Valid only if `count` is not 0. */
  get firstIndex(): number {
    return this.#first;
  }

  get stableEnd(): number {
    return this.end;
  }

  /** Whether some of the entries written here have been replaced. */
  get hasReplacedEntries(): boolean {
    return this.#replaced;
  }

  /** `index` must follow the last entry, if there is one. */
  push(index: number, offset: number, length: number): void {
    if (this.#count === 0) this.#first = index;
    assert(index === this.#first + this.#count, 'the entries of a segment are consecutive');
    if (this.#count === this.#offsets.length) {
      this.#offsets = grown(this.#offsets);
      this.#lengths = grown(this.#lengths);
    }
    this.#offsets[this.#count] = offset;
    this.#lengths[this.#count] = length;
    this.#count++;
    this.highestIndex = Math.max(this.highestIndex, index);
  }

  /** Drops the entries from `index` on from the table; the file does not change. */
  truncateFrom(index: number): void {
    const count = Math.max(0, Math.min(this.#count, index - this.#first));
    if (count < this.#count) this.#replaced = true;
    this.#count = count;
  }

  /**
   * Drops all entries from the table, when recovery restarts the log after damage. They stay in the file, so they count
   * as replaced (`hasReplacedEntries`).
   */
  dropEntries(): void {
    this.#count = 0;
    this.#replaced = true;
  }

  /** Null when the entry is not in this segment. */
  locate(index: number): RecordSpan<Segment> | null {
    const slot = index - this.#first;
    if (slot < 0 || slot >= this.#count) return null;
    const offset = this.#offsets[slot]!;
    return { source: this, offset, limit: offset + this.#lengths[slot]! };
  }

  /** Locations of all current entries. */
  table(): SlotTable {
    const offsets = new Uint32Array(this.#count + 1);
    offsets.set(this.#offsets.subarray(0, this.#count));
    if (this.#count > 0) offsets[this.#count] = offsets[this.#count - 1]! + this.#lengths[this.#count - 1]!;
    return new SlotTable(this.#first, null, offsets);
  }

  /** Total size of the records of entries above `index`, up to `last`. */
  recordBytes(index: number, last: number): number {
    let bytes = 0;
    const end = Math.min(this.#count, last + 1 - this.#first);
    for (let slot = Math.max(0, index + 1 - this.#first); slot < end; slot++) bytes += this.#lengths[slot]!;
    return bytes;
  }

  /** Reads from the file, which stays open until the read ends even if the segment is closed meanwhile. */
  read(into: Uint8Array, position: number): Promise<number> {
    if (this.#pool === null) return this.#readable.read(into, position);
    // A missing file counts as truncated.
    return unlessUnreadable(this.#pool.read(this.path, into, position), 0, ['ENOENT']);
  }

  /** Closes the file, which must be complete and on disk. `pool` opens it when it is read. */
  async releaseFile(pool: FilePool): Promise<void> {
    if (this.#isHeld) return;
    this.#pool = pool;
    await this.#readable.close();
  }

  /** Keeps the file open until `close`, so that it can be read while it is renamed. */
  async holdFile(disk: Disk): Promise<void> {
    this.#isHeld = true;
    if (this.#pool === null) return;
    this.#readable = new SharedFile(await disk.open(this.path, 'read'));
    await this.#leavePool();
  }

  async #leavePool(): Promise<void> {
    const pool = this.#pool;
    this.#pool = null;
    await pool?.closeFile(this.path);
  }

  /** Closes the file after all reads in progress have ended. */
  close(): Promise<void> {
    return this.#pool === null ? this.#readable.close() : this.#leavePool();
  }
}
