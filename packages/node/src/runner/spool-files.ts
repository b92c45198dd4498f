import { crc32 } from 'node:zlib';
import type { SpoolPort } from '@lockstep/core';
import type { Clock, Disk, DiskFile, Logger } from '@lockstep/kernel';

const directory = 'spool';
/** After a failed write, the spool stays empty for this long. The disk is probably full. */
const failurePauseMs = 10_000;

export interface SpoolFilesParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly disk: Disk;
  /** `limits.topicSpoolBytes`. */
  readonly bytesMax: number;
  /** See `SpoolPort.memoryBytes`. */
  readonly memoryBytes: number;
  /**
   * How much the disk may fill before stored messages meet a limit; null: unknown. A new object after each measurement.
   */
  readonly freeRoom: () => { readonly bytes: number } | null;
  readonly isOpenTo: (destination: string) => boolean;
  /** Requests a turn. */
  readonly wake: () => void;
}

interface WrittenFile {
  readonly blocks: readonly { readonly offset: number; readonly length: number; readonly checksum: number }[];
  readonly bytes: number;
  /** Resolves when the write has ended. */
  readonly written: Promise<unknown>;
}

/** Keeps the spool of slow topic subscribers in the folder `spool` of the data directory. Nothing is synced. */
export class SpoolFiles implements SpoolPort {
  readonly memoryBytes: number;
  readonly #parts: SpoolFilesParts;
  readonly #files = new Map<number, WrittenFile>();
  readonly #running = new Set<Promise<unknown>>();
  /** The size of the files whose writes have ended. */
  #storedBytes = 0;
  /** The last measurement of the disk, and the size of the spool that it allows. */
  #measured: { readonly room: object | null; readonly bytes: number } = { room: null, bytes: Infinity };
  #failedAtMs = -Infinity;
  #hasDirectory = false;

  constructor(parts: SpoolFilesParts) {
    this.#parts = parts;
    this.memoryBytes = parts.memoryBytes;
  }

  /** Removes the files of an earlier process. Call it before the first write. */
  async clear(): Promise<void> {
    const { disk } = this.#parts;
    for (const name of await disk.list(directory)) await disk.remove(`${directory}/${name}`);
  }

  /** Resolves when no operation is running. */
  async settled(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  /** The spool takes at most half of the room that it shares with new stored messages, so it shrinks as they grow. */
  capacityBytes(): number {
    const { clock, bytesMax, freeRoom } = this.#parts;
    if (bytesMax === 0 || clock.monotonicMs() - this.#failedAtMs < failurePauseMs) return 0;
    const room = freeRoom();
    if (room !== this.#measured.room)
      this.#measured = { room, bytes: room === null ? Infinity : Math.max(0, room.bytes + this.#storedBytes) / 2 };
    return Math.min(bytesMax, this.#measured.bytes);
  }

  isOpenTo(destination: string): boolean {
    return this.#parts.isOpenTo(destination);
  }

  write(file: number, chunks: readonly Uint8Array[], done: (isWritten: boolean) => void): void {
    let bytes = 0;
    const blocks = chunks.map((chunk) => {
      const offset = bytes;
      bytes += chunk.length;
      return { offset, length: chunk.length, checksum: crc32(chunk) };
    });
    const written = this.#run('write', this.#create(file, chunks), (isWritten) => {
      this.#storedBytes += bytes;
      if (isWritten === null) this.#failedAtMs = this.#parts.clock.monotonicMs();
      done(isWritten !== null);
    });
    this.#files.set(file, { blocks, bytes, written });
  }

  read(file: number, index: number, done: (block: Uint8Array | null) => void): void {
    const { offset, length, checksum } = this.#files.get(file)!.blocks[index]!;
    const reading = this.#withFile(file, 'read', async (opened) => {
      const block = new Uint8Array(length);
      await opened.read(block, offset);
      if (crc32(block) !== checksum) throw new Error(`${pathOf(file)} is damaged`);
      return block;
    });
    // The file may have been removed meanwhile, because its last reader has left.
    const wanted = reading.catch((error: unknown) => (this.#files.has(file) ? Promise.reject(error) : null));
    void this.#run('read', wanted, done);
  }

  remove(file: number): void {
    const { bytes, written } = this.#files.get(file)!;
    this.#files.delete(file);
    const removing = written.then(() => this.#parts.disk.remove(pathOf(file)));
    void this.#run('remove', removing, () => (this.#storedBytes -= bytes));
  }

  async #create(file: number, chunks: readonly Uint8Array[]): Promise<true> {
    if (!this.#hasDirectory) await this.#parts.disk.makeDirectory(directory);
    this.#hasDirectory = true;
    await this.#withFile(file, 'create', (opened) => opened.write(chunks, 0));
    return true;
  }

  async #withFile<T>(file: number, mode: 'read' | 'create', use: (opened: DiskFile) => Promise<T>): Promise<T> {
    const opened = await this.#parts.disk.open(pathOf(file), mode);
    try {
      return await use(opened);
    } finally {
      await opened.close();
    }
  }

  /** A failure costs only the subscribers concerned their connections, so it is logged, and `done` gets null. */
  #run<T>(verb: string, operation: Promise<T | null>, done: (result: T | null) => void): Promise<void> {
    const { logger, wake } = this.#parts;
    const finish = async (): Promise<void> => {
      let result: T | null = null;
      try {
        result = await operation;
      } catch (error) {
        logger.warn(`cannot ${verb} a file with messages for slow subscribers`, { error: String(error) });
        // Somebody may have deleted the folder.
        this.#hasDirectory = false;
      }
      this.#running.delete(running);
      done(result);
      wake();
    };
    const running = finish();
    this.#running.add(running);
    return running;
  }
}

function pathOf(file: number): string {
  return `${directory}/${file}`;
}
