import { constants, fdatasyncSync, writevSync } from 'node:fs';
import { mkdir, open, readdir, rename, statfs, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { DiskError } from '@lockstep/kernel';
import type { Disk, DiskFile, DiskSpace } from '@lockstep/kernel';

import { InlineIoPolicy } from './inline-io-policy.ts';

const FLAGS = { read: 'r', update: 'r+', create: 'wx+' } as const;
/** Windows, and some shared folders and network file systems, can't sync a directory. */
const NO_DIRECTORY_SYNC: ReadonlySet<string> = new Set(['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP']);
const NO_STATFS: ReadonlySet<string> = new Set(['ENOSYS', 'ENOTSUP']);
const UNKNOWN_SPACE: DiskSpace = { totalBytes: Infinity, freeBytes: Infinity };
/** IOV_MAX on Linux: `writev` refuses a longer vector. */
export const chunksPerWrite = 1024;
/** Maximum size of a single read: Node.js aborts the process for a read of 2 GiB. */
const readBytesMax = 1024 ** 3;

/**
 * Closes the handles of files that their users have dropped after an error. If the garbage collector closed them,
 * Node.js would end the process.
 */
const droppedFiles = new FinalizationRegistry<FileHandle>((handle) => void handle.close().catch(() => {}));

function codeOf(error: unknown): string {
  const code = (error as NodeJS.ErrnoException | null)?.code;
  return typeof code === 'string' ? code : 'EIO';
}

function asDiskError(error: unknown, operation: string, path: string): DiskError {
  return error instanceof DiskError ? error : new DiskError(codeOf(error), operation, path, error);
}

async function withDiskErrors<T>(operation: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw asDiskError(error, operation, path);
  }
}

/** What the files of a disk share. */
interface DiskHooks {
  readonly shortWork: InlineIoPolicy;
  /** Called after each sync with its duration. */
  readonly onSynced: (tookMs: number) => void;
  /** See `NodeDisk.guardWith`. */
  requireAccess: () => void;
}

/** A directory of the local file system. */
export class NodeDisk implements Disk {
  readonly #root: string;
  readonly #hooks: DiskHooks;

  /** `root` must exist. `onSynced` is called after each sync with its duration. */
  constructor(root: string, onSynced: (tookMs: number) => void = () => {}) {
    this.#root = root;
    this.#hooks = { shortWork: new InlineIoPolicy(), onSynced, requireAccess: () => {} };
  }

  /** From now on, each change and `space` first call `requireAccess`, which throws a DiskError to refuse them. */
  guardWith(requireAccess: () => void): this {
    this.#hooks.requireAccess = requireAccess;
    return this;
  }

  avoidBlocking(): void {
    this.#hooks.shortWork.avoidBlocking();
  }

  list(directory: string): Promise<readonly string[]> {
    return withDiskErrors('list', directory, async () => {
      try {
        return await readdir(this.#resolve(directory));
      } catch (error) {
        if (codeOf(error) === 'ENOENT') return [];
        throw error;
      }
    });
  }

  makeDirectory(directory: string): Promise<void> {
    return withDiskErrors('makeDirectory', directory, async () => {
      this.#hooks.requireAccess();
      await mkdir(this.#resolve(directory), { recursive: true });
    });
  }

  open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile> {
    return withDiskErrors('open', path, async () => {
      if (mode !== 'read') this.#hooks.requireAccess();
      const handle = await open(this.#resolve(path), FLAGS[mode], 0o600);
      const reopen = (): Promise<FileHandle> => open(this.#resolve(path), constants.O_RDWR | constants.O_DSYNC);
      return new NodeFile(handle, path, reopen, this.#hooks);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return withDiskErrors('rename', from, async () => {
      this.#hooks.requireAccess();
      try {
        await rename(this.#resolve(from), this.#resolve(to));
      } catch (error) {
        // EISDIR means that the target is a directory, so the error names the target.
        throw codeOf(error) === 'EISDIR' ? new DiskError('EISDIR', 'rename', to, error) : error;
      }
    });
  }

  remove(path: string): Promise<void> {
    return withDiskErrors('remove', path, async () => {
      this.#hooks.requireAccess();
      try {
        await unlink(this.#resolve(path));
      } catch (error) {
        if (codeOf(error) !== 'ENOENT') throw error;
      }
    });
  }

  syncDirectory(directory: string): Promise<void> {
    return withDiskErrors('syncDirectory', directory, async () => {
      let handle: FileHandle | null = null;
      try {
        handle = await open(this.#resolve(directory), 'r');
        await handle.sync();
      } catch (error) {
        if (error instanceof DiskError || !NO_DIRECTORY_SYNC.has(codeOf(error))) throw error;
      } finally {
        await handle?.close();
      }
    });
  }

  space(): Promise<DiskSpace> {
    return withDiskErrors('space', '.', async () => {
      this.#hooks.requireAccess();
      const found = await statfs(this.#root).catch((error: unknown) => {
        if (NO_STATFS.has(codeOf(error))) return null;
        throw error;
      });
      if (found === null || found.blocks === 0) return UNKNOWN_SPACE;
      // The counts are in units of `frsize`. `bsize` is the best size of a transfer, which is much larger in the shared
      // folders of virtual machines.
      const { frsize: blockBytes, blocks, bfree, bavail } = found;
      // Blocks reserved for the superuser do not count.
      const totalBytes = (blocks - bfree + bavail) * blockBytes;
      return totalBytes > 0 ? { totalBytes, freeBytes: bavail * blockBytes } : UNKNOWN_SPACE;
    });
  }

  #resolve(path: string): string {
    if (path.startsWith('/') || path.split('/').includes('..')) throw new DiskError('EINVAL', 'path', path);
    return join(this.#root, path);
  }
}

class NodeFile implements DiskFile {
  declare readonly writeSynced?: NonNullable<DiskFile['writeSynced']>;
  readonly #handle: FileHandle;
  readonly #path: string;
  readonly #reopen: () => Promise<FileHandle>;
  /**
   * A second handle of the file, whose writes are on disk when they return. One call then both writes and
   * syncs. Null until it is needed.
   */
  #synced: FileHandle | null = null;
  readonly #hooks: DiskHooks;
  /** Bytes written since the last `sync`. */
  #writtenBytes = 0;

  /** `reopen` opens the same file for synchronous writes. */
  constructor(handle: FileHandle, path: string, reopen: () => Promise<FileHandle>, hooks: DiskHooks) {
    // On macOS, `O_DSYNC` does not flush the drive's cache, which `sync` does. Windows has no such flag.
    if (process.platform === 'linux') this.writeSynced = this.#writeSynced.bind(this);
    this.#handle = handle;
    this.#path = path;
    this.#reopen = reopen;
    this.#hooks = hooks;
    this.#watch(handle);
  }

  #watch(handle: FileHandle): FileHandle {
    droppedFiles.register(this, handle, this);
    return handle;
  }

  /** A closed file has no descriptor; the call on its handle then reports the error. */
  #isInline(bytes: number): boolean {
    return this.#handle.fd >= 0 && this.#hooks.shortWork.isShort(bytes);
  }

  size(): Promise<number> {
    return withDiskErrors('size', this.#path, async () => (await this.#handle.stat()).size);
  }

  read(into: Uint8Array, position: number): Promise<number> {
    const readSome: ReadSome = async (...place) => (await this.#handle.read(...place)).bytesRead;
    return withDiskErrors('read', this.#path, () => readFully(readSome, into, position));
  }

  async write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    const bytes = countBytes(chunks);
    try {
      this.#hooks.requireAccess();
      this.#writtenBytes += bytes;
      // An incomplete write is repeated as a whole, which reports the error if there is one.
      if (this.#isInline(bytes) && writevSync(this.#handle.fd, chunks, position) === bytes) return;
      await writeFully(this.#handle, chunks, position);
    } catch (error) {
      throw asDiskError(error, 'write', this.#path);
    }
  }

  async #writeSynced(chunks: readonly Uint8Array[], position: number): Promise<void> {
    const bytes = countBytes(chunks);
    // A synchronous write would not cover the unsynced bytes of earlier writes.
    if (this.#writtenBytes > 0 || this.#handle.fd < 0) {
      await this.write(chunks, position);
      await this.sync();
      return;
    }
    try {
      this.#hooks.requireAccess();
      const synced = (this.#synced ??= this.#watch(await this.#reopen()));
      const fromMs = performance.now();
      const isDone = this.#isInline(bytes) && writevSync(synced.fd, chunks, position) === bytes;
      if (!isDone) await writeFully(synced, chunks, position);
      this.#reportSync(bytes, performance.now() - fromMs);
    } catch (error) {
      throw asDiskError(error, 'write', this.#path);
    }
  }

  truncate(length: number): Promise<void> {
    return withDiskErrors('truncate', this.#path, () => {
      this.#hooks.requireAccess();
      return this.#handle.truncate(length);
    });
  }

  async sync(): Promise<void> {
    const bytes = this.#writtenBytes;
    this.#writtenBytes = 0;
    const fromMs = performance.now();
    try {
      if (this.#isInline(bytes)) fdatasyncSync(this.#handle.fd);
      else await this.#handle.datasync();
    } catch (error) {
      throw asDiskError(error, 'sync', this.#path);
    }
    this.#reportSync(bytes, performance.now() - fromMs);
  }

  #reportSync(bytes: number, tookMs: number): void {
    this.#hooks.shortWork.recordSync(bytes, tookMs);
    this.#hooks.onSynced(tookMs);
  }

  close(): Promise<void> {
    return withDiskErrors('close', this.#path, async () => {
      const synced = this.#synced;
      this.#synced = null;
      await synced?.close();
      await this.#handle.close();
      droppedFiles.unregister(this);
    });
  }
}

/**
 * Reads up to `length` bytes at `position` into `into` at `offset`. Returns the number of bytes read, 0 at the end of
 * the file.
 */
type ReadSome = (into: Uint8Array, offset: number, length: number, position: number) => Promise<number>;

/** Reads from `position` until `into` is full or the file ends. Returns the number of bytes read. */
export async function readFully(readSome: ReadSome, into: Uint8Array, position: number): Promise<number> {
  let done = 0;
  while (done < into.length) {
    const count = await readSome(into, done, Math.min(into.length - done, readBytesMax), position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

type Writable = { writev(chunks: readonly Uint8Array[], position: number): Promise<{ bytesWritten: number }> };

function countBytes(chunks: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const chunk of chunks) bytes += chunk.length;
  return bytes;
}

/** Returns the chunks that remain after `written` bytes. */
function remainingChunks(chunks: readonly Uint8Array[], written: number): Uint8Array[] {
  const left: Uint8Array[] = [];
  let skip = written;
  for (const chunk of chunks) {
    if (skip >= chunk.length) {
      skip -= chunk.length;
    } else {
      left.push(skip === 0 ? chunk : chunk.subarray(skip));
      skip = 0;
    }
  }
  return left;
}

/**
 * Writes all chunks in sequence, starting at `position`, in vectors of the size that the system accepts. After a short
 * write it writes the rest, which reports the error if there is one.
 */
export async function writeFully(file: Writable, chunks: readonly Uint8Array[], position: number): Promise<void> {
  let at = position;
  for (let first = 0; first < chunks.length; first += chunksPerWrite) {
    let left = chunks.length <= chunksPerWrite ? chunks : chunks.slice(first, first + chunksPerWrite);
    let leftBytes = countBytes(left);
    while (leftBytes > 0) {
      const { bytesWritten: written } = await file.writev(left, at);
      if (written === 0) throw Object.assign(new Error('nothing was written'), { code: 'EIO' });
      at += written;
      leftBytes -= written;
      if (leftBytes > 0) left = remainingChunks(left, written);
    }
  }
}
