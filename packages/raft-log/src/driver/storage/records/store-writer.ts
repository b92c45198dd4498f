import type { Buffer } from 'node:buffer';
import type { Disk, DiskFile } from '@lockstep/kernel';
import { pieceBlockBytes, Pieces } from '../pieces.ts';
import { recordIndexAt, recordLengthAt } from '../record.ts';
import { SlotTableBuilder } from './slot-table.ts';
import type { SlotTable } from './slot-table.ts';
import { encodeStoreHeader, encodeStoreTable } from './store-format.ts';

/** Sync in portions: one large sync would delay the journal's syncs. */
const unsyncedBytesMax = 4 * 1024 * 1024;

/** Writes one store file under a temporary name. */
export class StoreWriter {
  readonly #file: DiskFile;
  readonly #slots = new SlotTableBuilder();
  #end = 0;
  #written = 0;
  #unsynced = 0;
  readonly #pieces = new Pieces(pieceBlockBytes / 4);

  private constructor(file: DiskFile) {
    this.#file = file;
    this.#append(encodeStoreHeader());
  }

  static async create(disk: Disk, temporary: string): Promise<StoreWriter> {
    await disk.remove(temporary);
    return new StoreWriter(await disk.open(temporary, 'create'));
  }

  /** Length of the file so far, without the table that `finish` adds. */
  get bytes(): number {
    return this.#end;
  }

  /** Whether the caller must call `flush` before it adds more. */
  get needsFlush(): boolean {
    return this.#end - this.#written >= pieceBlockBytes;
  }

  /** Adds a record; positions must ascend. The bytes of a large record must not change before the next `flush`. */
  add(position: number, record: Uint8Array): void {
    this.#slots.add(position, this.#end);
    this.#append(record);
  }

  /**
   * Adds as many of these records, from `offset` on, as fit into a file of `fileBytes`, at least one. Positions must
   * ascend; it stops at the first one that is not below `positionEnd`. The bytes must not change before the next
   * `flush`. Returns the offset at which it stopped.
   */
  addBatch(records: Buffer, offset: number, fileBytes: number, positionEnd: number): number {
    const base = this.#end - offset;
    let end = offset;
    while (end < records.length) {
      const position = recordIndexAt(records, end);
      const after = end + recordLengthAt(records, end);
      if (end > offset && (base + after > fileBytes || position >= positionEnd)) break;
      this.#slots.add(position, base + end);
      end = after;
    }
    this.#append(records.subarray(offset, end));
    return end;
  }

  #append(bytes: Uint8Array): void {
    this.#end += bytes.length;
    this.#pieces.add(bytes);
  }

  async flush(): Promise<void> {
    const bytes = this.#end - this.#written;
    await this.#file.write(this.#pieces.take(), this.#written);
    this.#written += bytes;
    this.#unsynced += bytes;
    if (this.#unsynced < unsyncedBytesMax) return;
    await this.#file.sync();
    this.#unsynced = 0;
  }

  /** Writes the table, syncs and closes the file. */
  async finish(): Promise<{ readonly table: SlotTable; readonly bytes: number }> {
    const table = this.#slots.build(this.#end);
    this.#append(encodeStoreTable(table));
    await this.flush();
    await this.#file.sync();
    await this.#file.close();
    return { table, bytes: this.#end };
  }

  /** Closes the unfinished file. */
  async abort(): Promise<void> {
    await this.#file.close();
  }
}
