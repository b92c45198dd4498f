import { isOutOfSpace } from '@lockstep/kernel';
import type { Disk, DiskFile, DiskSpace, Logger } from '@lockstep/kernel';

export const reserveFileName = 'reserve';
const temporaryName = 'reserve.tmp';
const pieceBytes = 1024 * 1024;

/**
 * A disk with a space reserve, which is a file of noise. The first write that finds the disk full deletes that file and
 * is repeated. So there is still space to settle messages and to take the snapshots that free more space. Only when the
 * reserve is used up do callers see a full disk.
 *
 * A write that failed for lack of space has written some of its bytes and nothing else, so it may be repeated. A sync
 * is never repeated.
 */
export class ReservedDisk implements Disk {
  readonly reserveBytes: number;
  readonly #disk: Disk;
  readonly #log: Logger;
  #isAllocated: boolean;
  #isCompressible = false;
  #fileBytes: number;
  #releasing: Promise<void> | null = null;
  #allocating: Promise<boolean> | null = null;
  /** Counts releases of the reserve. An allocation in progress aborts when it changes. */
  #releaseCount = 0;
  #onReleased: () => void = () => {};

  private constructor(disk: Disk, log: Logger, bytes: number, isAllocated: boolean) {
    this.#disk = disk;
    this.#log = log;
    this.reserveBytes = this.#fileBytes = bytes;
    this.#isAllocated = isAllocated;
  }

  /** Opens the disk and adopts a reserve that an earlier run of the node allocated. */
  static async open(disk: Disk, log: Logger, bytes: number): Promise<ReservedDisk> {
    const reserved = new ReservedDisk(disk, log, bytes, (await disk.list('.')).includes(reserveFileName));
    // An unreadable reserve still takes its space.
    const found = reserved.#isAllocated ? await inspectReserve(disk).catch(() => null) : null;
    reserved.#isCompressible = found?.beginsWithZeros ?? false;
    reserved.#fileBytes = found?.bytes ?? bytes;
    return reserved;
  }

  /**
   * Whether the reserve consists of zeros, as versions up to 0.4.0 wrote it. On a compressing file system, such a file
   * reserves no space.
   */
  get isCompressible(): boolean {
    return this.#isCompressible;
  }

  /** Whether the reserve is allocated. */
  get isAllocated(): boolean {
    return this.#isAllocated;
  }

  /** The space that a release frees. A reserve from the time before the disk was enlarged is below `reserveBytes`. */
  get heldBytes(): number {
    return this.#isAllocated ? this.#fileBytes : 0;
  }

  /** Sets the listener that is called when the reserve has just been released. */
  onReleased(listener: () => void): void {
    this.#onReleased = listener;
  }

  /**
   * Allocates the reserve by writing its file in pieces. A compressible reserve is removed first. Returns false when
   * there is not enough space for the file, or when another write has found the disk full meanwhile.
   */
  async allocate(pace: (bytes: number) => Promise<void>): Promise<boolean> {
    this.#allocating = this.#allocate(pace).finally(() => (this.#allocating = null));
    return this.#allocating;
  }

  async #allocate(pace: (bytes: number) => Promise<void>): Promise<boolean> {
    const releaseCount = this.#releaseCount;
    try {
      if (this.#isCompressible) {
        this.#isCompressible = this.#isAllocated = false;
        await this.#disk.remove(reserveFileName);
      }
      await this.#disk.remove(temporaryName);
      const file = await this.#disk.open(temporaryName, 'create');
      try {
        for (let at = 0; at < this.reserveBytes && releaseCount === this.#releaseCount; at += pieceBytes) {
          const piece = noiseAt(at, Math.min(pieceBytes, this.reserveBytes - at));
          await file.write([piece], at);
          await pace(piece.length);
        }
        await file.sync();
      } finally {
        await file.close();
      }
      if (releaseCount !== this.#releaseCount) {
        await this.#disk.remove(temporaryName);
        return false;
      }
      await this.#disk.rename(temporaryName, reserveFileName);
      this.#isAllocated = true;
      this.#fileBytes = this.reserveBytes;
      return true;
    } catch (error) {
      await this.#disk.remove(temporaryName);
      if (isOutOfSpace(error)) return false;
      throw error;
    }
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#disk.list(directory);
  }

  makeDirectory(directory: string): Promise<void> {
    return this.#withReserve(() => this.#disk.makeDirectory(directory));
  }

  async open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile> {
    const file = await this.#withReserve(() => this.#disk.open(path, mode));
    if (mode === 'read') return file;
    const reserved: DiskFile = {
      size: () => file.size(),
      read: (into, position) => file.read(into, position),
      write: (chunks, position) => this.#withReserve(() => file.write(chunks, position)),
      truncate: (length) => this.#withReserve(() => file.truncate(length)),
      sync: () => file.sync(),
      close: () => file.close(),
    };
    if (file.writeSynced === undefined) return reserved;
    // A repeated write replaces all bytes that the failed one left unsynced.
    return { ...reserved, writeSynced: (chunks, at) => this.#withReserve(() => file.writeSynced!(chunks, at)) };
  }

  rename(from: string, to: string): Promise<void> {
    return this.#withReserve(() => this.#disk.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#disk.remove(path);
  }

  syncDirectory(directory: string): Promise<void> {
    return this.#disk.syncDirectory(directory);
  }

  space(): Promise<DiskSpace> {
    return this.#disk.space();
  }

  async #withReserve<T>(operation: () => Promise<T>): Promise<T> {
    const releaseCount = this.#releaseCount;
    try {
      return await operation();
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      const hasNoReserve = !this.#isAllocated && this.#releasing === null && this.#allocating === null;
      if (hasNoReserve && releaseCount === this.#releaseCount) throw error;
      await this.#release();
      return operation();
    }
  }

  /** Releases the reserve once, even if several writes find the disk full at the same time. */
  async #release(): Promise<void> {
    if (this.#allocating !== null) {
      this.#releaseCount += 1;
      // The space is free only after the allocation has closed and removed its file.
      await this.#allocating.catch(() => {});
      return;
    }
    if (this.#releasing === null && this.#isAllocated) {
      this.#isAllocated = false;
      this.#releaseCount += 1;
      this.#log.warn('the disk is full: released the disk space reserve', { reserveBytes: this.reserveBytes });
      this.#releasing = this.#disk.remove(reserveFileName).finally(() => (this.#releasing = null));
      this.#onReleased();
    }
    await this.#releasing;
  }
}

/** Returns bytes that a file system can neither compress nor share between blocks: a hash of each word's offset. */
function noiseAt(offset: number, length: number): Uint8Array {
  const words = new Int32Array(Math.ceil(length / 4));
  for (let i = 0; i < words.length; i++) {
    let value = Math.imul(offset / 4 + i + 1, 0x9e3779b1);
    value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
    value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
    words[i] = value ^ (value >>> 16);
  }
  return new Uint8Array(words.buffer, 0, length);
}

async function inspectReserve(disk: Disk): Promise<{ readonly bytes: number; readonly beginsWithZeros: boolean }> {
  const start = new Uint8Array(16);
  const file = await disk.open(reserveFileName, 'read');
  try {
    await file.read(start, 0);
    return { bytes: await file.size(), beginsWithZeros: start.every((byte) => byte === 0) };
  } finally {
    await file.close();
  }
}
