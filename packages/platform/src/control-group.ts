/** What Linux reports about the control group of this process. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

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
function controlGroupFolders(read: ReadFile): readonly string[] {
  return foldersDownTo('/sys/fs/cgroup', /^0::(.*?)\/?$/m.exec(read('/proc/self/cgroup'))?.[1] ?? '');
}

function foldersDownTo(root: string, group: string): readonly string[] {
  const steps = group.split('/');
  return steps.map((_, i) => root + steps.slice(0, i + 1).join('/'));
}

/** Returns the memory that Node.js takes the process to have. It sizes its heap by this figure. */
export function memoryKnownToRuntime(): number {
  // Zero, or a value above the machine's memory, means that the process has no limit.
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/**
 * Returns the memory of the machine, or the lowest limit of the process's group and of those above it, such as a
 * systemd slice. Node.js reads only the process's own group. With cgroup v1, Node.js also mistakes the soft limit for a
 * limit, although it is a reservation that the process may exceed.
 */
export function usableMemory(read: ReadFile = readIfPresent): number {
  const lowestOf = (paths: readonly string[]): number =>
    Math.min(...paths.map((path) => Number(read(path)) || Infinity));
  const groupV1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*?)\/?$/m.exec(read('/proc/self/cgroup'))?.[1];
  if (groupV1 === undefined) {
    const files = controlGroupFolders(read).flatMap((folder) => [`${folder}/memory.max`, `${folder}/memory.high`]);
    return Math.min(memoryKnownToRuntime(), lowestOf(files));
  }
  // A container sees its own group as the root, where the folders of `groupV1` do not exist. So all folders from the
  // root down are read.
  const folders = foldersDownTo('/sys/fs/cgroup/memory', groupV1);
  return Math.min(totalmem(), lowestOf(folders.map((folder) => `${folder}/memory.limit_in_bytes`)));
}

/** Returns the memory that the kernel holds in the sockets of the process's own group; 0: it is not reported. */
export function socketBytesOfGroup(read: ReadFile = readIfPresent): number {
  const folder = controlGroupFolders(read).at(-1)!;
  // The root group would report the sockets of the whole machine. It is recognized by its lack of these two files.
  if (read(`${folder}/memory.max`) === '' && read(`${folder}/memory.current`) === '') return 0;
  return Number(/^sock (\d+)$/m.exec(read(`${folder}/memory.stat`))?.[1] ?? 0);
}
