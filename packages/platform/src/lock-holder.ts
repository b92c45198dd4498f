import { spawn } from 'node:child_process';
import { lstat, open, readlink } from 'node:fs/promises';
import { hostname, uptime } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

import { isRunning, readOrEmpty, readStartTime } from './running-processes.ts';

/** A lock whose holder cannot be examined from here is free when it has not been renewed for this long. */
export const leaseMs = 10_000;
const watchEveryMs = 200;

/** The content of a lock file, one field in each line. */
interface Holder {
  readonly pid: number;
  /** Start time of the process, in kernel ticks since boot; empty if unknown. */
  readonly started: string;
  /** Identifies the running Linux kernel; empty on other systems. */
  readonly boot: string;
  readonly unique: string;
  readonly host: string;
  /** The process namespace in which `pid` is valid; empty on systems without namespaces. */
  readonly namespace: string;
  /** The holder has a lock of the kernel on the file. */
  readonly hasFlock: boolean;
}

/** A live holder. `text` names it for operators. */
export interface LiveHolder {
  readonly pid: number;
  readonly text: string;
}

/** Called with a line for operators before a wait for the lease. */
export type OnLockWait = (text: string) => void;

/** The lock file exists, and does not show whether the directory is in use. */
export class UnreadableLockError extends Error {
  override readonly name = 'UnreadableLockError';
}

/** Stands for a process namespace that is unknown, because `/proc` is missing or belongs to another namespace. */
const unknownNamespace = '?';

export async function describeThisProcess(): Promise<Omit<Holder, 'unique' | 'hasFlock'>> {
  const { pid } = process;
  const boot = (await readOrEmpty('/proc/sys/kernel/random/boot_id')).trim();
  const isShown = (await readlink('/proc/self').catch(() => '')) === String(pid);
  const linuxNamespace = isShown ? await readlink('/proc/self/ns/pid').catch(() => null) : null;
  const namespace = process.platform === 'linux' ? (linuxNamespace ?? unknownNamespace) : '';
  return { pid, started: (await readStartTime(pid)) ?? '', boot, host: hostname(), namespace };
}

export function formatHolder({ pid, started, boot, unique, host, namespace, hasFlock }: Holder): string {
  return [pid, started, boot, unique, host, namespace, hasFlock ? 'flock' : '', ''].join('\n');
}

/** Null: the lock is damaged, or lacks fields like that of a version up to 0.2. It then counts as free. */
function parseHolder(text: string): Holder | null {
  const [pid = '', started = '', boot = '', unique = '', host = '', namespace, flock] = text.split('\n');
  if (!/^[1-9]\d{0,9}$/.test(pid) || namespace === undefined) return null;
  return { pid: Number(pid), started, boot, unique, host, namespace, hasFlock: flock === 'flock' };
}

/**
 * Asks Linux for a lock on an open file. All containers of a machine see it, and it ends when the file is closed or the
 * process dies. Node.js lacks the system call, so the program `flock` makes it on the inherited descriptor.
 */
export function flock(fd: number, mode: 'exclusive' | 'shared'): Promise<'locked' | 'busy' | 'unavailable'> {
  if (process.platform !== 'linux') return Promise.resolve('unavailable');
  return new Promise<number | null>((resolve, reject) => {
    const env = { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? ''}` };
    const args = [mode === 'shared' ? '-s' : '-x', '-n', '3'];
    spawn('flock', args, { env, stdio: ['ignore', 'ignore', 'ignore', fd] })
      .on('error', reject)
      .on('exit', resolve);
  }).then(
    (code) => (code === 0 ? 'locked' : code === 1 ? 'busy' : 'unavailable'),
    () => 'unavailable',
  );
}

/** A lock file at one moment. */
export interface LockState {
  readonly content: string;
  /** By the clock of the holder. */
  readonly renewedMs: number;
}

/**
 * Returns null if there is no such file. Opens it each time, which makes a network file system ask its server.
 * @throws UnreadableLockError
 */
export async function readLock(path: string): Promise<LockState | null> {
  let uid: number | null = null;
  try {
    const found = await lstat(path);
    if (!found.isFile()) throw new UnreadableLockError(`${path} must be a regular file: move it away`);
    uid = found.uid;
    const file = await open(path, 'r');
    try {
      return { content: await file.readFile('utf8'), renewedMs: (await file.stat()).mtimeMs };
    } finally {
      await file.close();
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESTALE') return null;
    if (uid === null || (code !== 'EACCES' && code !== 'EPERM')) throw error;
    const remedy = "if no node runs on this directory, delete the file, and give that user's other files to this one";
    const text = `this user may not read ${path}, which belongs to ${await nameUser(uid)}: ${remedy}`;
    throw new UnreadableLockError(text, { cause: error });
  }
}

async function nameUser(uid: number): Promise<string> {
  const name = new RegExp(`^([^:\\n]+):[^:\\n]*:${uid}:`, 'm').exec(await readOrEmpty('/etc/passwd'))?.[1];
  return name === undefined ? `the user with uid ${uid}` : `${name} (uid ${uid})`;
}

async function probeFlock(path: string): ReturnType<typeof flock> {
  const file = await open(path, 'r').catch(() => null);
  if (file === null) return 'unavailable';
  try {
    return await flock(file.fd, 'shared');
  } finally {
    await file.close();
  }
}

/** Whether the holder is alive; null: only its renewals can show that. */
async function examine(path: string, holder: Holder, renewedMs: number): Promise<boolean | null> {
  const self = await describeThisProcess();
  const { pid, started, boot, host } = holder;
  const isFromEarlierBoot = renewedMs < Date.now() - Math.max(uptime() * 1000, leaseMs);
  if (boot === '' || boot !== self.boot) {
    if (host !== self.host) return null;
    if (isFromEarlierBoot) return false;
    return holder.namespace === '' && self.namespace === '' ? isRunning(pid, started) : null;
  }
  const isVisible = holder.namespace === self.namespace && self.namespace !== unknownNamespace;
  if (isVisible && (await isRunning(pid, started))) return true;
  const kernelLock = holder.hasFlock ? await probeFlock(path) : 'unavailable';
  if (kernelLock !== 'unavailable') return kernelLock === 'busy';
  return isVisible ? false : null;
}

async function nameHolder({ pid, boot, host, namespace }: Holder): Promise<string> {
  const self = await describeThisProcess();
  if (boot !== self.boot || (boot === '' && host !== self.host)) return `process ${pid} on the machine ${host}`;
  const isHere = namespace === self.namespace && namespace !== unknownNamespace;
  return isHere ? `process ${pid}` : `process ${pid} in another container of this machine (host name ${host})`;
}

/** The lock whose lease has last run out. A command that looks at a lock several times waits only once. */
let expired: LockState | null = null;

function isSame(one: LockState | null, other: LockState): boolean {
  return one?.content === other.content && one.renewedMs === other.renewedMs;
}

/**
 * Returns the holder that `found` names, or null if it is dead or has given up the lock. May take `leaseMs`. The result
 * does not depend on a comparison of the clocks of different machines.
 */
export async function findLiveHolder(path: string, found: LockState, onWait: OnLockWait): Promise<LiveHolder | null> {
  const holder = parseHolder(found.content);
  if (holder === null || isSame(expired, found)) return null;
  const live = { pid: holder.pid, text: await nameHolder(holder) };
  const isAlive = await examine(path, holder, found.renewedMs);
  if (isAlive !== null) return isAlive ? live : null;
  onWait(`${path} belongs to ${live.text}: waiting up to ${leaseMs / 1000} s to see whether that process still runs`);
  for (const endMs = performance.now() + leaseMs; performance.now() < endMs;) {
    await delay(watchEveryMs);
    const now = await readLock(path);
    if (!isSame(now, found)) return now?.content === found.content ? live : null;
  }
  expired = found;
  return null;
}
