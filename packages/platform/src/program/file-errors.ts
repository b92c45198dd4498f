import { resolve } from 'node:path';

import { DiskError, isOutOfSpace } from '@lockstep/kernel';

/**
 * Explains an error of the file system, and names a remedy. Returns null for other errors. `directory` is the data
 * directory, to which a `DiskError` refers.
 */
export function fileErrorText(error: unknown, directory: string | null = null): string | null {
  if (!(error instanceof Error)) return null;
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  if (code === undefined || path === undefined) return null;
  if (!(error instanceof DiskError) && syscall === undefined) return null;
  const place = directory === null ? path : resolve(directory, path);
  if (isOutOfSpace(error)) return `${place} cannot be written: its disk or quota is full; free some space`;
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return `this user has no permission for ${place}: use the user that runs the node, or give it the files with \`chown -R\``;
    case 'EROFS':
      return `${place} cannot be written: its file system is read-only; mount it for writing`;
    case 'EISDIR':
      return `${place} is a directory, but must be a file: move it away`;
    case 'ENOTDIR':
      // A part of the path is a file instead of a directory. Only a `DiskError` names that file. An error of Node.js
      // names a longer path, for which this text would be wrong.
      return error instanceof DiskError ? `${place} is a file, but must be a directory: move it away` : null;
    case 'EIO':
      return `${place} cannot be read or written: its disk reports an error; see the kernel log`;
    default:
      return null;
  }
}
