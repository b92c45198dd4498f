import { execFile } from 'node:child_process';
import { constants, fdatasyncSync, writevSync } from 'node:fs';
import type { StatsFs } from 'node:fs';
import { mkdir, open, readdir, rename, statfs, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { DiskError } from '@lockstep/kernel';
import type { Disk, DiskFile, DiskSpace } from '@lockstep/kernel';

import { readFully } from './read-fully.ts';
import type { ReadSome } from './read-fully.ts';
import { InlineIoPolicy } from './inline-io-policy.ts';
import { writeFully } from './write-fully.ts';
import type { WriteSome } from './write-fully.ts';

const FLAGS = { read: 'r', update: 'r+', create: 'wx+' } as const;
/** Windows, and some shared folders and network file systems, can't sync a directory. */
const NO_DIRECTORY_SYNC: ReadonlySet<string> = new Set(['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP']);
const NO_STATFS: ReadonlySet<string> = new Set(['ENOSYS', 'ENOTSUP']);
const UNKNOWN_SPACE: DiskSpace = { totalBytes: Infinity, freeBytes: Infinity };
const USUAL_BLOCK_BYTES = 4096;

function codeOf(error: unknown): string {
  const code = (error as NodeJS.ErrnoException | null)?.code;
  return typeof code === 'string' ? code : 'EIO';
}

async function withDiskErrors<T>(operation: string, path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof DiskError ? error : new DiskError(codeOf(error), operation, path, error);
  }
}

/**
 * Linux counts blocks in `frsize`, which not every version of Node.js reports. `bsize` is the best size of a transfer,
 * and is much larger in the shared folders of virtual machines.
 */
function findBlockBytes(directory: string, bsize: number): Promise<number> {
  if (process.platform !== 'linux' || bsize <= USUAL_BLOCK_BYTES) return Promise.resolve(bsize);
  return new Promise<number>((resolve) => {
    execFile('stat', ['-f', '-c', '%S', '--', directory], (_, output) => resolve(Number(output) || bsize));
  }).catch(() => bsize);
}

/** Called after each sync with its duration. */
export type OnSynced = (tookMs: number) => void;

/** A directory of the local file system. */
export class NodeDisk implements Disk {
  readonly #root: string;
  readonly #onSynced: OnSynced;
  readonly #shortWork = new InlineIoPolicy();
  #blockBytes: Promise<number> | null = null;

  /** `root` must exist. */
  constructor(root: string, onSynced: OnSynced = () => {}) {
    this.#root = root;
    this.#onSynced = onSynced;
  }

  avoidBlocking(): void {
    this.#shortWork.avoidBlocking();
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
      await mkdir(this.#resolve(directory), { recursive: true });
    });
  }

  open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile> {
    return withDiskErrors('open', path, async () => {
      const handle = await open(this.#resolve(path), FLAGS[mode], 0o600);
      const reopen = (): Promise<FileHandle> => open(this.#resolve(path), constants.O_RDWR | constants.O_DSYNC);
      return new NodeFile(handle, path, reopen, this.#shortWork, this.#onSynced);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return withDiskErrors('rename', from, async () => {
      try {
        await rename(this.#resolve(from), this.#resolve(to));
      } catch (error) {
        // A directory has the new name.
        throw codeOf(error) === 'EISDIR' ? new DiskError('EISDIR', 'rename', to, error) : error;
      }
    });
  }

  remove(path: string): Promise<void> {
    return withDiskErrors('remove', path, async () => {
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
      const found: (StatsFs & { readonly frsize?: number }) | null = await statfs(this.#root).catch(
        (error: unknown) => {
          if (NO_STATFS.has(codeOf(error))) return null;
          throw error;
        },
      );
      if (found === null || found.blocks === 0) return UNKNOWN_SPACE;
      const { bsize, frsize, blocks, bfree, bavail } = found;
      const blockBytes = frsize || (await (this.#blockBytes ??= findBlockBytes(this.#root, bsize)));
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
   * Writes through it are on disk when they return, so one job of a worker thread does both. Null until it is needed.
   */
  #synced: FileHandle | null = null;
  readonly #writev: WriteSome;
  readonly #shortWork: InlineIoPolicy;
  readonly #onSynced: OnSynced;
  /** Bytes written since the last `sync`. */
  #writtenBytes = 0;

  /** `reopen` opens the same file for synchronous writes. */
  constructor(
    handle: FileHandle,
    path: string,
    reopen: () => Promise<FileHandle>,
    shortWork: InlineIoPolicy,
    onSynced: OnSynced,
  ) {
    // On macOS, `O_DSYNC` does not flush the drive's cache, which `sync` does. Windows has no such flag.
    if (process.platform === 'linux') this.writeSynced = (chunks, position) => this.#writeSynced(chunks, position);
    this.#reopen = reopen;
    this.#onSynced = onSynced;
    this.#shortWork = shortWork;
    this.#handle = handle;
    this.#path = path;
    this.#writev = async (chunks, position) => {
      let bytes = 0;
      for (const chunk of chunks) bytes += chunk.length;
      this.#writtenBytes += bytes;
      if (this.#isOpen && shortWork.isShort(bytes)) return writevSync(handle.fd, chunks, position);
      return (await handle.writev(chunks, position)).bytesWritten;
    };
  }

  /** A closed file has no descriptor; the call on its handle then reports the error. */
  get #isOpen(): boolean {
    return this.#handle.fd >= 0;
  }

  size(): Promise<number> {
    return withDiskErrors('size', this.#path, async () => (await this.#handle.stat()).size);
  }

  read(into: Uint8Array, position: number): Promise<number> {
    const readSome: ReadSome = async (...place) => (await this.#handle.read(...place)).bytesRead;
    return withDiskErrors('read', this.#path, () => readFully(readSome, into, position));
  }

  write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    return withDiskErrors('write', this.#path, () => writeFully(this.#writev, chunks, position));
  }

  async #writeSynced(chunks: readonly Uint8Array[], position: number): Promise<void> {
    let bytes = this.#writtenBytes;
    for (const chunk of chunks) bytes += chunk.length;
    // Short work is done on the event loop, and unsynced bytes of earlier writes need a sync of their own.
    if (this.#writtenBytes > 0 || !this.#isOpen || this.#shortWork.isShort(bytes)) {
      await this.write(chunks, position);
      return this.sync();
    }
    return withDiskErrors('write', this.#path, async () => {
      const synced = (this.#synced ??= await this.#reopen());
      const fromMs = performance.now();
      const write: WriteSome = async (left, at) => (await synced.writev(left, at)).bytesWritten;
      await writeFully(write, chunks, position);
      this.#reportSync(bytes, performance.now() - fromMs);
    });
  }

  truncate(length: number): Promise<void> {
    return withDiskErrors('truncate', this.#path, () => this.#handle.truncate(length));
  }

  sync(): Promise<void> {
    return withDiskErrors('sync', this.#path, async () => {
      const bytes = this.#writtenBytes;
      this.#writtenBytes = 0;
      const fromMs = performance.now();
      if (this.#isOpen && this.#shortWork.isShort(bytes)) fdatasyncSync(this.#handle.fd);
      else await this.#handle.datasync();
      this.#reportSync(bytes, performance.now() - fromMs);
    });
  }

  #reportSync(bytes: number, tookMs: number): void {
    this.#shortWork.recordSync(bytes, tookMs);
    this.#onSynced(tookMs);
  }

  close(): Promise<void> {
    return withDiskErrors('close', this.#path, async () => {
      const synced = this.#synced;
      this.#synced = null;
      await synced?.close();
      await this.#handle.close();
    });
  }
}
