import { createHash, randomUUID } from 'node:crypto';
import { futimesSync, readFileSync } from 'node:fs';
import { link, open, readdir, readFile, rename, rm, unlink } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { DiskError, isOutOfSpace } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';

import { freeDiskSpace } from './free-disk-space.ts';
import { describeThisProcess, findLiveHolder, flock, formatHolder, leaseMs, readLock } from './lock-holder.ts';
import type { LiveHolder, OnLockWait } from './lock-holder.ts';
import type { NodeDisk } from './node-disk.ts';
import { isRunning } from './running-processes.ts';

const LOCK_NAME = 'lock';
const renewEveryMs = leaseMs / 5;

/** Another process, or another component of this one, uses the data directory. */
export class DataLockedError extends Error {
  override readonly name = 'DataLockedError';
  readonly path: string;
  readonly pid: number;
  constructor(path: string, { pid, text }: LiveHolder) {
    super(`${path} is in use by ${text}`);
    this.path = path;
    this.pid = pid;
  }
}

/** Another process has taken the directory, because it believed this process to be dead. */
export class DataLockLostError extends DiskError {
  constructor(directory: string) {
    super('ELOCKED', 'lock', directory);
    this.message = `another process has taken over ${directory}`;
  }
}

/** The lock of a data directory. It renews itself, which shows other machines that its holder is alive. */
export class DataLock {
  readonly #directory: string;
  readonly #path: string;
  readonly #file: FileHandle;
  readonly #content: string;
  readonly #timer: NodeJS.Timeout;
  /** By the wall clock, because the monotonic one stands still while a machine sleeps. */
  #renewedMs = 0;
  #state: 'held' | 'lost' | 'released' = 'held';

  constructor(directory: string, file: FileHandle, content: string) {
    this.#directory = directory;
    this.#path = join(directory, LOCK_NAME);
    this.#file = file;
    this.#content = content;
    // If a renewal fails, `#requireHeld` renews the lock before the next change to the disk.
    this.#timer = setInterval(() => void this.#renew().catch(() => {}), renewEveryMs).unref();
  }

  /**
   * Makes the disk reject all changes with `DataLockLostError` once the lock belongs to another process, which can
   * happen while this one is suspended. `space` rejects too, so that an idle node notices the loss.
   */
  protect(disk: NodeDisk): Disk {
    return disk.guardWith(this.#requireHeld);
  }

  readonly #requireHeld = (): void => {
    const nowMs = Date.now();
    if (this.#state === 'held' && Math.abs(nowMs - this.#renewedMs) >= leaseMs / 2) {
      try {
        futimesSync(this.#file.fd, nowMs / 1000, nowMs / 1000);
      } catch {
        // A network file system refuses the renewal when the file has been replaced. `#verify` then finds other
        // content.
      }
      this.#verify(nowMs);
    }
    if (this.#state === 'lost') throw new DataLockLostError(this.#directory);
  };

  /** Releases the directory. Further calls have no effect. */
  async release(): Promise<void> {
    if (this.#state === 'released') return;
    this.#state = 'released';
    clearInterval(this.#timer);
    const isOwn = (await readFile(this.#path, 'utf8').catch(() => null)) === this.#content;
    try {
      if (isOwn) await unlink(this.#path);
    } finally {
      await this.#file.close();
    }
  }

  async #renew(): Promise<void> {
    const nowMs = Date.now();
    await this.#file.utimes(nowMs / 1000, nowMs / 1000);
    // `#verify` reads synchronously, because a read by a worker thread would wake the process four times.
    this.#verify(nowMs);
  }

  #verify(renewedMs: number): void {
    try {
      this.#recordRenewal(renewedMs, readFileSync(this.#path, 'utf8'));
    } catch (error) {
      // EACCES means that another user's lock has replaced this one. Other errors are not a sign of a successor.
      this.#recordRenewal(renewedMs, (error as NodeJS.ErrnoException).code === 'EACCES' ? '' : this.#content);
    }
  }

  #recordRenewal(atMs: number, content: string): void {
    if (content === this.#content) this.#renewedMs = atMs;
    else if (this.#state === 'held') this.#state = 'lost';
  }
}

/**
 * Hard-links `ownFile` to `path`, unless a live process holds that lock. A dead process's lock is replaced only under a
 * second lock, which is named after its content and acquired in the same way. So the dead lock cannot change between
 * the check and the replacement, and only one of several contenders gets it.
 */
async function acquire(path: string, ownFile: string, directory: string, onWait: OnLockWait): Promise<void> {
  for (;;) {
    try {
      await link(ownFile, path);
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    const found = await readLock(path);
    if (found === null) continue;
    const holder = await findLiveHolder(path, found, onWait);
    if (holder !== null) throw new DataLockedError(directory, holder);
    const replacementLock = `${path}.${createHash('sha256').update(found.content).digest('hex').slice(0, 16)}`;
    await acquire(replacementLock, ownFile, directory, onWait);
    const now = await readLock(path);
    if (now?.content === found.content && now.renewedMs === found.renewedMs) {
      // Replaces the dead lock and releases the second lock in one atomic step.
      await rename(replacementLock, path);
      return;
    }
    await unlink(replacementLock);
  }
}

/**
 * Read-only.
 * @throws DataLockedError if a live process holds the directory; UnreadableLockError
 */
export async function requireUnlocked(directory: string, onWait: OnLockWait): Promise<void> {
  const path = join(directory, LOCK_NAME);
  const found = await readLock(path);
  const holder = found === null ? null : await findLiveHolder(path, found, onWait);
  if (holder !== null) throw new DataLockedError(directory, holder);
}

/** Names of temporary lock files: `lock.PID-STARTED.UUID`, or `lock.UUID` in earlier versions. */
const TEMPORARY_NAME = /^lock\.(?:(\d+)-(\d*)\.)?[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Removes temporary files of starts that failed or were killed. The caller holds the lock, so any concurrent start will
 * be refused.
 */
async function removeLeftovers(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const match = TEMPORARY_NAME.exec(name);
    if (match === null) continue;
    const [, pid, started = ''] = match;
    if (pid === undefined || !(await isRunning(Number(pid), started))) await rm(join(directory, name), { force: true });
  }
}

/** Writes a lock file that all users may read, so that a node can judge the lock that root has left. */
async function writeLock(path: string, describe: (hasFlock: boolean) => string): Promise<[FileHandle, string]> {
  const file = await open(path, 'w');
  try {
    await file.chmod(0o644).catch(() => {});
    const content = describe((await flock(file.fd, 'exclusive')) === 'locked');
    await file.writeFile(content);
    // On a network file system, other machines must be able to read the content although this process keeps the file
    // open.
    await file.datasync();
    return [file, content];
  } catch (error) {
    await file.close();
    throw error;
  }
}

/**
 * Locks the existing directory for this process, against processes of all containers and machines. The lock of a dead
 * process (SIGKILL, power failure) is replaced: at once on the same machine, otherwise after `leaseMs`.
 * @throws DataLockedError that names the directory and the process that holds it; UnreadableLockError; DiskError if the
 * directory cannot be written
 */
export async function lockDataDirectory(directory: string, onWait: OnLockWait = () => {}): Promise<DataLock> {
  const path = join(directory, LOCK_NAME);
  const unique = randomUUID();
  const self = await describeThisProcess();
  // The file is written under a temporary name first, so that no process reads an incomplete lock.
  const ownFile = `${path}.${self.pid}-${self.started}.${unique}`;
  const write = (): ReturnType<typeof writeLock> =>
    writeLock(ownFile, (hasFlock) => formatHolder({ ...self, unique, hasFlock }));
  let file: FileHandle | null = null;
  try {
    let content: string;
    [file, content] = await write().catch(async (error: unknown) => {
      if (!isOutOfSpace(error)) throw error;
      // The disk is full. Freeing the node's reserved space makes room for the lock, but only if no process uses the
      // directory.
      await requireUnlocked(directory, onWait);
      if (!(await freeDiskSpace(directory))) throw error;
      return write();
    });
    await acquire(path, ownFile, directory, onWait);
    await removeLeftovers(directory);
    return new DataLock(directory, file, content);
  } catch (error) {
    await file?.close();
    const { code } = error as NodeJS.ErrnoException;
    // A contender in another container has won, and has taken this process's temporary file for a leftover.
    if (code === 'ENOENT') await requireUnlocked(directory, onWait);
    throw code === undefined ? error : new DiskError(code, 'lock', directory, error);
  } finally {
    await rm(ownFile, { force: true });
  }
}
