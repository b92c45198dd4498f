import { Buffer } from 'node:buffer';
import { unlessUnreadable } from '../files.ts';
import { decodeExpectedRecord, refuseUnknownRecord } from '../record.ts';
import type { RecordFault } from '../record.ts';
import type { ByteSource } from './byte-source.ts';
import type { SlotTable } from './slot-table.ts';
import type { IoPace } from '../../storage-types.ts';

const windowBytes = 256 * 1024;

/** Iterates over the wanted records of one file in order. Reads in large windows and bypasses the cache. */
export class RecordCursor {
  readonly #source: ByteSource;
  readonly #table: SlotTable;
  readonly #wanted: (position: number) => boolean;
  #slot = 0;
  #window: Buffer = Buffer.alloc(0);
  #windowOffset = 0;
  #loaded = -1;

  constructor(source: ByteSource, table: SlotTable, wanted: (position: number) => boolean) {
    this.#source = source;
    this.#table = table;
    this.#wanted = wanted;
    this.#skipUnwanted();
  }

  /** Position of the current record; null at the end. */
  get position(): number | null {
    return this.#slot < this.#table.count ? this.#table.positionOf(this.#slot) : null;
  }

  /**
   * The current record as a view. Null when `load` must be called first; a `RecordFault` when it is damaged.
   * @throws NewerFormatError
   */
  get record(): Uint8Array | RecordFault | null {
    const { offsets } = this.#table;
    const offset = offsets[this.#slot]!;
    const limit = offsets[this.#slot + 1]!;
    const windowEnd = this.#windowOffset + this.#window.length;
    if (this.#loaded !== this.#slot && (offset < this.#windowOffset || limit > windowEnd)) return null;
    const end = Math.min(limit, windowEnd);
    const start = Math.min(offset, end) - this.#windowOffset;
    const entry = decodeExpectedRecord(this.position!, this.#window, start, end - this.#windowOffset);
    if (typeof entry !== 'string') return entry.record;
    refuseUnknownRecord(this.#source.path, this.#window, start, end - this.#windowOffset);
    return entry;
  }

  /** Reads the window that starts at the current record. Returns the number of bytes read. */
  async load(): Promise<number> {
    const { offsets, count } = this.#table;
    const offset = offsets[this.#slot]!;
    const end = Math.max(offsets[this.#slot + 1]!, Math.min(offsets[count]!, offset + windowBytes));
    const memory = Buffer.allocUnsafeSlow(end - offset);
    const length = offsets[this.#slot + 1]! - offset;
    let bytesRead = await this.#read(memory, offset);
    // An unreadable sector makes the whole read fail, so read the current record by itself.
    if (bytesRead < length && length < memory.length) bytesRead = await this.#read(memory.subarray(0, length), offset);
    this.#window = memory.subarray(0, bytesRead);
    this.#windowOffset = offset;
    this.#loaded = this.#slot;
    return this.#window.length;
  }

  /** Unreadable bytes count as truncated. */
  #read(into: Uint8Array, position: number): Promise<number> {
    return unlessUnreadable(this.#source.read(into, position), 0);
  }

  advance(): void {
    this.#slot++;
    this.#skipUnwanted();
  }

  #skipUnwanted(): void {
    while (this.#slot < this.#table.count && !this.#wanted(this.#table.positionOf(this.#slot))) this.#slot++;
  }
}

export interface MergeSink {
  /** Called with ascending positions. Null when the record was taken synchronously. */
  add(position: number, record: Uint8Array): Promise<void> | null;
  /** Called when no cursor has an intact copy of the record. */
  onDamaged(position: number, fault: RecordFault): void;
}

/** Merges the records of all cursors by position. Passes each record on once, from an intact copy if there is one. */
export async function mergeRecords(cursors: readonly RecordCursor[], sink: MergeSink, pace: IoPace): Promise<void> {
  for (;;) {
    const position = findLowestPosition(cursors);
    if (position === null) return;
    let isAdded = false;
    let fault = '';
    for (const cursor of cursors) {
      if (cursor.position !== position) continue;
      if (!isAdded) {
        if (cursor.record === null) await pace(await cursor.load());
        const record = cursor.record!;
        if (typeof record === 'string') fault = record;
        else {
          const adding = sink.add(position, record);
          if (adding !== null) await adding;
          isAdded = true;
        }
      }
      cursor.advance();
    }
    if (!isAdded) sink.onDamaged(position, fault);
  }
}

function findLowestPosition(cursors: readonly RecordCursor[]): number | null {
  let lowest: number | null = null;
  for (const { position } of cursors) {
    if (position !== null && (lowest === null || position < lowest)) lowest = position;
  }
  return lowest;
}
