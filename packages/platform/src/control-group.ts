/** What Linux reports about the control group of this process. */
import { readFileSync } from 'node:fs';

/** Returns the text of a file; empty if it cannot be read. */
export type ReadFile = (path: string) => string;

export function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

/** Returns the folders of the process's group (cgroup v2) and of those above it, its own last. */
export function controlGroupFolders(read: ReadFile): readonly string[] {
  const steps = (/^0::(.*?)\/?$/m.exec(read('/proc/self/cgroup'))?.[1] ?? '').split('/');
  return steps.map((_, i) => `/sys/fs/cgroup${steps.slice(0, i + 1).join('/')}`);
}

/** Returns the memory that the kernel holds in the sockets of the process's own group; 0: it is not reported. */
export function socketBytesOfGroup(read: ReadFile = readIfPresent): number {
  const folder = controlGroupFolders(read).at(-1)!;
  // The root group of a machine counts all its sockets, and lacks these files.
  if (read(`${folder}/memory.max`) === '' && read(`${folder}/memory.current`) === '') return 0;
  return Number(/^sock (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1] ?? 0);
}
