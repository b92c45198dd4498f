import { readFile } from 'node:fs/promises';

export function readOrEmpty(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

/** In kernel ticks since boot; empty: unknown; null: the process has ended. */
export async function readStartTime(pid: number | string): Promise<string | null> {
  const stat = await readOrEmpty(`/proc/${pid}/stat`);
  // The name in parentheses may contain any character. The state follows it, and 19 fields later the start time.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  // A zombie has ended; its parent has not collected its exit status yet.
  return fields[0] === 'Z' || fields[0] === 'X' ? null : (fields[19] ?? '');
}

/** Also compares the start time, because process ids are reused. */
export async function isRunning(pid: number, started: string): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM: the process exists, but belongs to another user.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  return (await readStartTime(pid)) === started;
}
