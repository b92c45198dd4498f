import type { Buffer } from 'node:buffer';
import type { Disk } from '@lockstep/kernel';
import { temporaryEnding } from '../files.ts';
import { recordIndexAt, recordLengthAt } from '../record.ts';
import { nextSourceId } from './byte-source.ts';
import type { FilePool } from './file-pool.ts';
import { recordsDirectory } from './open-records.ts';
import { RecordFile } from './record-file.ts';
import { storeDistanceMax, storeName } from './store-format.ts';
import { StoreWriter } from './store-writer.ts';

/** Writes records in the order of their positions to store files of bounded length. */
export class StoreOutput {
  readonly #disk: Disk;
  readonly #fileBytes: number;
  readonly #pool: FilePool;
  readonly #nextSerial: () => number;
  readonly #finished: RecordFile[] = [];
  #writer: StoreWriter | null = null;
  #temporary = '';
  #serial = 0;
  #first = 0;

  constructor(disk: Disk, fileBytes: number, pool: FilePool, nextSerial: () => number) {
    this.#disk = disk;
    this.#fileBytes = fileBytes;
    this.#pool = pool;
    this.#nextSerial = nextSerial;
  }

  /** Null when the record was taken synchronously. */
  add(position: number, record: Uint8Array): Promise<void> | null {
    const writer = this.#writer;
    const mustWait = writer === null || writer.needsFlush || writer.bytes + record.length > this.#fileBytes;
    if (mustWait || position - this.#first >= storeDistanceMax) return this.#addAfterFlush(position, record);
    writer.add(position, record);
    return null;
  }

  async #addAfterFlush(position: number, record: Uint8Array): Promise<void> {
    const writer = await this.#prepareWriter(position, record.length);
    writer.add(position, record);
  }

  /** Adds concatenated records in ascending order. The bytes must not change before `finish`. */
  async addBatch(records: Buffer): Promise<void> {
    for (let offset = 0; offset < records.length;) {
      const writer = await this.#prepareWriter(recordIndexAt(records, offset), recordLengthAt(records, offset));
      offset = writer.addBatch(records, offset, this.#fileBytes, this.#first + storeDistanceMax);
    }
  }

  async #prepareWriter(position: number, bytes: number): Promise<StoreWriter> {
    let writer = this.#writer;
    const isTooFar = position - this.#first >= storeDistanceMax;
    if (writer !== null && (isTooFar || writer.bytes + bytes > this.#fileBytes)) {
      await this.#endFile(writer);
      writer = null;
    }
    if (writer === null) {
      this.#serial = this.#nextSerial();
      this.#first = position;
      this.#temporary = `${recordsDirectory}/${this.#serial}.store${temporaryEnding}`;
      writer = await StoreWriter.create(this.#disk, this.#temporary);
      this.#writer = writer;
    }
    if (writer.needsFlush) await writer.flush();
    return writer;
  }

  /** Finishes the last file. When it resolves, all files are on disk under their final names. */
  async finish(): Promise<readonly RecordFile[]> {
    if (this.#writer !== null) await this.#endFile(this.#writer);
    if (this.#finished.length > 0) await this.#disk.syncDirectory(recordsDirectory);
    return this.#finished;
  }

  /**
   * Removes all files that were written. Ignores errors of its own, because the caller reports the first one and the
   * next start removes temporary files.
   */
  async discard(): Promise<void> {
    try {
      await this.#writer?.abort();
      if (this.#writer !== null) await this.#disk.remove(this.#temporary);
      for (const { path } of this.#finished) await this.#disk.remove(path);
    } catch {
      // A store file that stays is harmless: other files hold the same records.
    }
  }

  async #endFile(writer: StoreWriter): Promise<void> {
    const { table, bytes } = await writer.finish();
    this.#writer = null;
    const path = `${recordsDirectory}/${storeName({ first: table.first, last: table.last, serial: this.#serial })}`;
    await this.#disk.rename(this.#temporary, path);
    this.#finished.push(new RecordFile(nextSourceId(), path, 'store', table, bytes, this.#pool));
  }
}
