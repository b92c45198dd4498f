import { partitionPoint } from '@lockstep/kernel';

import type { RecordDamage } from '../../storage-types.ts';
import { unlessUnreadable } from '../files.ts';
import type { RecordFault } from '../record.ts';
import type { ByteSource, RecordSpan } from './byte-source.ts';
import type { FilePool } from './file-pool.ts';
import type { SlotTable } from './slot-table.ts';

/** A file of the record store. Its content never changes. */
export class RecordFile implements ByteSource {
  readonly id: number;
  readonly path: string;
  /**
   * `segment`: a retired segment with everything that was ever written to it. `store`: a file that was written for its
   * records.
   */
  readonly kind: 'segment' | 'store';
  readonly table: SlotTable;
  /** Size of the file without its sidecar. */
  readonly bytes: number;
  /** Describes the damage of each record that was found damaged in this file, by position. */
  readonly damaged: Map<number, string> = new Map();
  readonly #pool: FilePool;

  constructor(id: number, path: string, kind: 'segment' | 'store', table: SlotTable, bytes: number, pool: FilePool) {
    this.id = id;
    this.path = path;
    this.kind = kind;
    this.table = table;
    this.bytes = bytes;
    this.#pool = pool;
  }

  get firstPosition(): number {
    return this.table.first;
  }

  get lastPosition(): number {
    return this.table.last;
  }

  get count(): number {
    return this.table.count;
  }

  get damagedCount(): number {
    return this.damaged.size;
  }

  get stableEnd(): number {
    return this.bytes;
  }

  /** Null when the file does not list the record. */
  markDamaged(position: number, fault: RecordFault): RecordDamage | null {
    if (this.table.slotOf(position) < 0) return null;
    this.damaged.set(position, fault);
    return this.damageOf(position);
  }

  /** Null when the record was not found damaged. */
  damageOf(position: number): RecordDamage | null {
    const detail = this.damaged.get(position);
    if (detail === undefined) return null;
    return { position, file: this.path, offset: this.table.offsets[this.table.slotOf(position)]!, detail };
  }

  /** Null when the file does not list the record. */
  spanOf(position: number): RecordSpan | null {
    const slot = this.table.slotOf(position);
    if (slot < 0) return null;
    const { offsets } = this.table;
    return { source: this, offset: offsets[slot]!, limit: offsets[slot + 1]! };
  }

  /** An unreadable or missing file counts as truncated. */
  read(into: Uint8Array, position: number): Promise<number> {
    return unlessUnreadable(this.#pool.read(this.path, into, position), 0, ['EIO', 'ENOENT']);
  }
}

/**
 * An index of the record store's files, which may overlap: all copies of the record at one position are the same, so
 * any will do. In memory only; the files' names are authoritative.
 */
export class RecordFileIndex {
  /** Sorted by first position. */
  #files: RecordFile[] = [];
  /** For each file, the highest last position among it and all files before it. */
  #lasts: number[] = [];

  get files(): readonly RecordFile[] {
    return this.#files;
  }

  add(file: RecordFile): void {
    if (file.count > 0) this.replace([], [file]);
  }

  /** Replaces files in one step, so that a lookup finds either the old or the new ones. */
  replace(old: readonly RecordFile[], files: readonly RecordFile[]): void {
    const remaining = this.#files.filter((file) => !old.includes(file));
    this.#files = [...remaining, ...files].sort((a, b) => a.firstPosition - b.firstPosition || a.id - b.id);
    let last = 0;
    this.#lasts = this.#files.map((file) => (last = Math.max(last, file.lastPosition)));
  }

  /** Returns a file that holds the record and in which it is not known to be damaged. */
  find(position: number): RecordFile | null {
    for (let i = this.#lastStartingAt(position); i >= 0 && this.#lasts[i]! >= position; i--) {
      const file = this.#files[i]!;
      if (file.table.slotOf(position) >= 0 && !file.damaged.has(position)) return file;
    }
    return null;
  }

  /** The damage of one of the record's copies; null when no copy is known to be damaged. */
  damageOf(position: number): RecordDamage | null {
    for (const file of this.#files) if (file.damaged.has(position)) return file.damageOf(position);
    return null;
  }

  locate(position: number): RecordSpan | null {
    return this.find(position)?.spanOf(position) ?? null;
  }

  /** Index of the last file that starts at or before this position; -1 when there is none. */
  #lastStartingAt(position: number): number {
    return partitionPoint(this.#files, (file) => file.firstPosition <= position) - 1;
  }
}
