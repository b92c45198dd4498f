import { Buffer } from 'node:buffer';
import { assert } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import type { RecordDamage, IoPace, StorageOptions } from '../../storage-types.ts';
import { createAtomically } from '../files.ts';
import type { RecordFault } from '../record.ts';
import { segmentSequence } from '../segment-format.ts';
import type { ByteSource } from './byte-source.ts';
import { FilePool } from './file-pool.ts';
import { mergeRecords, RecordCursor } from './record-cursor.ts';
import { openRecordFiles, recordsDirectory, serialOf } from './open-records.ts';
import { RecordFileIndex, RecordFile } from './record-file.ts';
import { encodeSidecar, sidecarEnding } from './sidecar-format.ts';
import type { SlotTable } from './slot-table.ts';
import { StoreOutput } from './store-output.ts';

const openFilesMax = 64;
const noPace: IoPace = () => Promise.resolve();

/** A store file grows to about `segmentBytes`. */
type RecordStoreOptions = Pick<StorageOptions, 'disk' | 'log' | 'segmentBytes' | 'checksInvariants'>;

interface RewriteResult {
  /** Number of records in the new files. */
  readonly kept: number;
  readonly bytes: number;
  /** Wanted records without an intact copy in any file. For `rewrite`: if there are any, nothing was changed. */
  readonly damaged: readonly number[];
}

/** A file from which records are copied. */
export interface RecordSourceFile {
  readonly source: ByteSource;
  readonly table: SlotTable;
}

/**
 * The committed records below the log, in retired segments and store files. A file never changes; a rewrite creates new
 * files and then removes the old ones. A crash may leave both, which hold the same records.
 */
export class RecordStore {
  readonly fileIndex: RecordFileIndex = new RecordFileIndex();
  readonly #disk: Disk;
  readonly #fileBytes: number;
  readonly #pool: FilePool;
  readonly #checksInvariants: boolean;
  #serial = 0;

  private constructor({ disk, segmentBytes, checksInvariants = false }: RecordStoreOptions) {
    this.#disk = disk;
    this.#fileBytes = segmentBytes;
    this.#checksInvariants = checksInvariants;
    this.#pool = new FilePool(disk, openFilesMax);
  }

  /** @throws NewerFormatError, DiskError */
  static async open(options: RecordStoreOptions): Promise<RecordStore> {
    const store = new RecordStore(options);
    const files = await openRecordFiles(options.disk, options.log, store.#pool);
    store.fileIndex.replace([], files);
    for (const { path } of files) store.#serial = Math.max(store.#serial, serialOf(path));
    return store;
  }

  /**
   * Moves a segment file from the log to the record store. Every record in it must be committed, and none replaced. The
   * caller removes the segment from the log inside `entered`, so that there is no moment at which neither holds it.
   */
  async adoptSegment(id: number, path: string, table: SlotTable, bytes: number, entered: () => void): Promise<void> {
    const name = path.slice(path.lastIndexOf('/') + 1);
    const retired = `${recordsDirectory}/${name}`;
    const sequence = segmentSequence(name);
    assert(sequence !== null && table.deltas === null, 'a segment without gaps retires');
    await createAtomically(this.#disk, `${retired}${sidecarEnding}`, [encodeSidecar(sequence, table)]);
    await this.#disk.rename(path, retired);
    await this.#disk.syncDirectory(recordsDirectory);
    await this.#disk.syncDirectory(path.slice(0, path.lastIndexOf('/')));
    this.fileIndex.add(new RecordFile(id, retired, 'segment', table, bytes, this.#pool));
    entered();
  }

  /** See `Storage.addRecordBatches`. */
  async addRecordBatches(batches: readonly Uint8Array[]): Promise<void> {
    if (batches.length === 0) return;
    await this.#withOutput(async (output) => {
      for (const { buffer, byteOffset, byteLength } of batches) {
        await output.addBatch(Buffer.from(buffer, byteOffset, byteLength));
      }
      this.fileIndex.replace([], await output.finish());
    });
  }

  /**
   * Copies the wanted intact records of these files to new store files. The old files stay. The copies are durable when
   * it resolves.
   */
  async copy(sources: readonly RecordSourceFile[], wanted: (position: number) => boolean): Promise<RewriteResult> {
    return this.#withOutput(async (output) => {
      const { damaged, kept } = await this.#merge(sources, wanted, noPace, output);
      const made = await output.finish();
      this.fileIndex.replace([], made);
      return { kept, bytes: bytesOf(made), damaged };
    });
  }

  /**
   * Replaces these files with files that hold only their wanted records; without wanted records, the files are deleted.
   * Calls `pace` about every 256 KiB read. Concurrent calls must not share a file. A crash leaves the old files, the
   * new ones, or both, which is harmless. When no intact copy of a wanted record exists on this disk, the record is
   * marked as damaged and nothing else changes.
   */
  async rewrite(
    ids: readonly number[],
    wanted: (position: number) => boolean,
    pace: IoPace = noPace,
  ): Promise<RewriteResult> {
    const old = this.fileIndex.files.filter(({ id }) => ids.includes(id));
    const sources = old.map((file) => ({ source: file, table: file.table }));
    const result = await this.#withOutput(async (output) => {
      const { damaged, kept } = await this.#merge(sources, wanted, pace, output);
      if (damaged.length > 0) {
        await output.discard();
        return { kept: 0, bytes: 0, damaged };
      }
      const made = await output.finish();
      this.fileIndex.replace(old, made);
      for (const { table } of old) this.checkKept(table, wanted);
      return { kept, bytes: bytesOf(made), damaged };
    });
    if (result.damaged.length === 0) await this.#removeFiles(old);
    return result;
  }

  /** With `checksInvariants`: the store has the wanted records of a file that is about to be deleted. */
  checkKept(table: SlotTable, wanted: (position: number) => boolean): void {
    if (!this.#checksInvariants) return;
    for (let slot = 0; slot < table.count; slot++) {
      const position = table.positionOf(slot);
      if (!wanted(position) || this.fileIndex.find(position) !== null) continue;
      // The store has no intact copy of this record. That is a bug unless a read has found the new copy damaged since
      // it was written.
      assert(this.fileIndex.damageOf(position) !== null, 'a file is deleted only after its live records are copied');
    }
  }

  /** `damaged` lists records without an intact copy in any file of the store, sources or not. */
  async #merge(
    sources: readonly RecordSourceFile[],
    wanted: (position: number) => boolean,
    pace: IoPace,
    output: StoreOutput,
  ): Promise<{ readonly kept: number; readonly damaged: readonly number[] }> {
    const cursors = sources.map(({ source, table }) => new RecordCursor(source, table, wanted));
    const sourceIds = new Set(sources.map(({ source }) => source.id));
    const damaged: number[] = [];
    let kept = 0;
    const add = (position: number, record: Uint8Array): Promise<void> | null => {
      kept++;
      return output.add(position, record);
    };
    const onDamaged = (position: number, fault: RecordFault): void => {
      for (const file of this.fileIndex.files) if (sourceIds.has(file.id)) file.markDamaged(position, fault);
      if (this.fileIndex.find(position) === null) damaged.push(position);
    };
    await mergeRecords(cursors, { add, onDamaged }, pace);
    return { kept, damaged };
  }

  /** Removes the written files when `work` fails, because a full disk may be the cause. */
  async #withOutput<T>(work: (output: StoreOutput) => Promise<T>): Promise<T> {
    const output = new StoreOutput(this.#disk, this.#fileBytes, this.#pool, () => ++this.#serial);
    try {
      return await work(output);
    } catch (error) {
      await output.discard();
      throw error;
    }
  }

  /**
   * Reads the wanted records of a file from the disk and bypasses the cache. Marks the damaged ones and returns them.
   */
  async check(id: number, wanted: (position: number) => boolean, pace: IoPace): Promise<readonly RecordDamage[]> {
    const file = this.fileIndex.files.find((one) => one.id === id);
    if (file === undefined) return [];
    const cursor = new RecordCursor(file, file.table, wanted);
    const damages: RecordDamage[] = [];
    for (let { position } = cursor; position !== null; { position } = cursor) {
      if (cursor.record === null) await pace(await cursor.load());
      const { record } = cursor;
      if (typeof record === 'string') {
        // The file was rewritten meanwhile, so its unreadable records are in another file.
        if (!this.fileIndex.files.includes(file)) return [];
        damages.push(file.markDamaged(position, record)!);
      }
      cursor.advance();
    }
    return damages;
  }

  /** Sorted by first position. They may overlap. */
  get files(): readonly RecordFile[] {
    return this.fileIndex.files;
  }

  /** The bytes that the wanted records take in a file, including the gaps after them. Reads nothing from disk. */
  recordBytes(id: number, wanted: (position: number) => boolean): number {
    const table = this.fileIndex.files.find((file) => file.id === id)?.table;
    let bytes = 0;
    for (let slot = 0; table !== undefined && slot < table.count; slot++) {
      if (wanted(table.positionOf(slot))) bytes += table.offsets[slot + 1]! - table.offsets[slot]!;
    }
    return bytes;
  }

  async close(): Promise<void> {
    await this.#pool.close();
  }

  async #removeFiles(files: readonly RecordFile[]): Promise<void> {
    for (const { path, kind } of files) {
      await this.#pool.closeFile(path);
      await this.#disk.remove(path);
      // Remove the sidecar after its segment. If a crash comes in between, the next start removes the sidecar that is
      // left.
      if (kind === 'segment') await this.#disk.remove(`${path}${sidecarEnding}`);
    }
    if (files.length > 0) await this.#disk.syncDirectory(recordsDirectory);
  }
}

function bytesOf(files: readonly RecordFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}
