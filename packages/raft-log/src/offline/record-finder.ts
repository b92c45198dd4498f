import { Buffer } from 'node:buffer';
import { assert } from '@lockstep/kernel';
import type { DiskFile } from '@lockstep/kernel';
import { decodeRecord, recordHeaderBytes } from '../driver/storage/record.ts';
import type { Entry } from '../node/index.ts';
import { LogRows } from './record-table.ts';
import type { Survey } from './survey.ts';
import type { RecordStoreFile } from './survey-records.ts';
import { readFile, withFile, readPart } from '../driver/storage/files.ts';
import type { ReadableDisk } from '../driver/storage/files.ts';

/** Finds intact records by position in the log, in segments that are no longer part of it, and in the record store. */
export class RecordFinder {
  readonly #disk: ReadableDisk;
  readonly #survey: Survey;
  readonly #reader: SurveyedRecordReader;
  readonly #rows: LogRows;
  readonly #stored: readonly RecordStoreFile[];
  /** Content of the record store file that was used last. */
  #open: { readonly file: RecordStoreFile; readonly bytes: Buffer } | null = null;

  constructor(disk: ReadableDisk, survey: Survey) {
    const { records } = survey;
    this.#disk = disk;
    this.#survey = survey;
    this.#stored = survey.stored.filter(({ table }) => table.count > 0);
    this.#reader = new SurveyedRecordReader(disk, survey);
    let lowest = Infinity;
    for (let row = 0; row < records.count; row++) lowest = Math.min(lowest, records.index(row));
    this.#rows = new LogRows(records, lowest === Infinity ? 0 : lowest - 1, 0, new Map());
  }

  /** Returns the length of the record, or more if damaged data follows it; 0: no file holds an intact copy. */
  bytesOf(position: number): number {
    const row = this.#rowOf(position);
    if (row !== null) return this.#survey.records.length(row);
    const table = this.#storeFileOf(position)?.table;
    if (table === undefined) return 0;
    const slot = table.slotOf(position);
    return (table.offsets[slot + 1] ?? Infinity) - table.offsets[slot]!;
  }

  /** Null when no file holds an intact copy. */
  async read(position: number): Promise<Entry | null> {
    const row = this.#rowOf(position);
    if (row !== null) return this.#reader.read(row);
    const file = this.#storeFileOf(position);
    if (file === undefined) return null;
    if (this.#open?.file !== file) this.#open = { file, bytes: await readFile(this.#disk, file.path) };
    const { bytes } = this.#open;
    const entry = decodeRecord(bytes, file.table.offsets[file.table.slotOf(position)]!, bytes.length);
    assert(typeof entry !== 'string', 'an intact record stays intact, because nothing else uses the directory');
    return entry;
  }

  async close(): Promise<void> {
    await this.#reader.close();
    this.#open = null;
  }

  #rowOf(position: number): number | null {
    const { log } = this.#survey;
    // Records that the snapshot covers are committed, so any copy is valid.
    return position >= log.firstIndex ? log.row(position) : this.#rows.row(position);
  }

  #storeFileOf(position: number): RecordStoreFile | undefined {
    if (this.#open !== null && this.#open.file.table.slotOf(position) >= 0) return this.#open.file;
    return this.#stored.find(({ table }) => table.slotOf(position) >= 0);
  }
}

const readAheadBytes = 256 * 1024;

/** Reads records that a survey found intact. One read returns several adjacent records. */
export class SurveyedRecordReader {
  readonly #disk: ReadableDisk;
  readonly #survey: Survey;
  #file: DiskFile | null = null;
  #fileNumber = -1;
  #chunk: Buffer = Buffer.alloc(0);
  #chunkFrom = 0;

  constructor(disk: ReadableDisk, survey: Survey) {
    this.#disk = disk;
    this.#survey = survey;
  }

  /** Reads the record of a row. The caller owns its bytes. */
  async read(row: number): Promise<Entry> {
    const { records } = this.#survey;
    const offset = records.offset(row);
    const length = records.length(row);
    await this.#open(records.file(row));
    if (offset < this.#chunkFrom || offset + length > this.#chunkFrom + this.#chunk.length) {
      this.#chunk = await readPart(this.#file!, offset, Math.max(length, readAheadBytes));
      this.#chunkFrom = offset;
    }
    const entry = decodeRecord(this.#chunk, offset - this.#chunkFrom, this.#chunk.length);
    assert(typeof entry !== 'string', 'an intact record stays intact, because nothing else uses the directory');
    return entry;
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
    this.#fileNumber = -1;
  }

  async #open(number: number): Promise<void> {
    if (this.#fileNumber === number) return;
    await this.close();
    this.#file = await this.#disk.open(this.#survey.paths[number]!, 'read');
    this.#fileNumber = number;
    this.#chunk = Buffer.alloc(0);
  }
}

/** Returns the presumed payload of a damaged record that starts at `offset`; null when it is too short to have one. */
export async function readSuspectPayload(
  disk: ReadableDisk,
  path: string,
  offset: number,
  bytes: number,
): Promise<Uint8Array | null> {
  if (bytes <= recordHeaderBytes) return null;
  const record = await withFile(disk, path, (file) => readPart(file, offset, Math.min(bytes, readAheadBytes)));
  return record.subarray(recordHeaderBytes);
}
