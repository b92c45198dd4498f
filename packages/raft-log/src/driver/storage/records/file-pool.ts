import type { Disk, DiskFile } from '@lockstep/kernel';
import { RWLock } from '@rocicorp/lock';

/**
 * `RWLock` keeps a list of all read locks until the next write lock, and a file takes the write lock only to close. So
 * that the list does not grow without limit, `SharedFile` takes the write lock after this many reads, and does nothing
 * with it.
 */
const rememberedReadsMax = 1000;

/** An open file that closes only after all reads in progress have ended. */
export class SharedFile {
  readonly #file: DiskFile | Promise<DiskFile>;
  readonly #lock = new RWLock();
  #reads = 0;

  constructor(file: DiskFile | Promise<DiskFile>) {
    this.#file = file;
  }

  /** Like `DiskFile.read`. A `close` that is called after this call waits for it. */
  read(into: Uint8Array, position: number): Promise<number> {
    this.#reads++;
    if (this.#reads % rememberedReadsMax === 0) void this.#lock.withWrite(() => {});
    return this.#lock.withRead(async () => (await this.#file).read(into, position));
  }

  close(): Promise<void> {
    return this.#lock.withWrite(async () => {
      // If opening failed, the reader has received the error.
      const file = await Promise.resolve(this.#file).catch(() => null);
      await file?.close();
    });
  }
}

/**
 * Keeps at most `openMax` files open for reading, and closes the least recently used ones. A file that is being read
 * closes only after its reads have ended, so more files may be open for a moment.
 */
export class FilePool {
  readonly #disk: Disk;
  readonly #openMax: number;
  /** In order of last use, oldest first. */
  readonly #files = new Map<string, SharedFile>();

  constructor(disk: Disk, openMax: number) {
    this.#disk = disk;
    this.#openMax = openMax;
  }

  async read(path: string, into: Uint8Array, position: number): Promise<number> {
    const file = this.#files.get(path) ?? this.#open(path);
    this.#files.delete(path);
    this.#files.set(path, file);
    try {
      return await file.read(into, position);
    } catch (error) {
      // The next read opens the file again.
      if (this.#files.get(path) === file) await this.closeFile(path);
      throw error;
    } finally {
      await this.#shrink();
    }
  }

  #open(path: string): SharedFile {
    return new SharedFile(this.#disk.open(path, 'read'));
  }

  /** Must be called before the file is removed. Waits for the reads in progress. */
  async closeFile(path: string): Promise<void> {
    const file = this.#files.get(path);
    this.#files.delete(path);
    await file?.close();
  }

  async close(): Promise<void> {
    for (const path of [...this.#files.keys()]) await this.closeFile(path);
  }

  async #shrink(): Promise<void> {
    while (this.#files.size > this.#openMax) await this.closeFile(this.#files.keys().next().value!);
  }
}
