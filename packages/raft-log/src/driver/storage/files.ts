import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { decodeTextStrictly, DiskError, encodeText } from '@lockstep/kernel';
import type { Disk, DiskFile } from '@lockstep/kernel';
import { CorruptionError } from '../storage-types.ts';

/** The part of a disk that a read-only inspection needs. */
export type ReadableDisk = Pick<Disk, 'list'> & { open(path: string, mode: 'read'): ReturnType<Disk['open']> };

/** Suffix of unfinished files. The next start removes those that a crash left. */
export const temporaryEnding = '.tmp';

/** Opens a file for reading, and closes it when `read` has ended. */
export async function withFile<T>(disk: ReadableDisk, path: string, read: (file: DiskFile) => Promise<T>): Promise<T> {
  const file = await disk.open(path, 'read');
  try {
    return await read(file);
  } finally {
    await file.close();
  }
}

/** Returns fewer bytes at the end of the file. */
export async function readPart(file: Pick<DiskFile, 'read'>, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length);
  return bytes.subarray(0, await file.read(bytes, position));
}

export async function readAll(file: Pick<DiskFile, 'size' | 'read'>): Promise<Buffer> {
  return readPart(file, 0, await file.size());
}

export function readFile(disk: ReadableDisk, path: string): Promise<Buffer> {
  return withFile(disk, path, readAll);
}

/** Resolves with `fallback` when the disk fails with one of these codes. By default: it cannot read a sector. */
export function unlessUnreadable<T, F>(
  reading: Promise<T>,
  fallback: F,
  codes: readonly string[] = ['EIO'],
): Promise<T | F> {
  return reading.catch((error: unknown) => {
    if (error instanceof DiskError && codes.includes(error.code)) return fallback;
    throw error;
  });
}

/** Turns an unreadable sector into damage, and rethrows any error that is neither. */
export function asDamage(path: string, error: unknown): CorruptionError {
  if (error instanceof CorruptionError) return error;
  if (error instanceof DiskError && error.code === 'EIO')
    return new CorruptionError(path, 0, 'the disk cannot read it');
  throw error;
}

const blockBytes = 256 * 1024;
const sectorBytes = 4096;
/**
 * Fill byte for unreadable sectors. It forms no valid write header and differs from the zeros of an unwritten sector.
 */
const unreadableFill = 0xff;

/** The same file, but unreadable sectors count as overwritten. Reads must stay within its size. */
export function salvaging(file: DiskFile): Pick<DiskFile, 'size' | 'read'> {
  const read = async (into: Uint8Array, position: number, unit = blockBytes): Promise<number> => {
    if ((await unlessUnreadable(file.read(into, position), null)) === into.length) return into.length;
    if (unit === 0) return into.fill(unreadableFill).length;
    for (let at = 0, end; at < into.length; at = end) {
      end = at + unit - ((position + at) % unit);
      await read(into.subarray(at, end), position + at, unit === blockBytes ? sectorBytes : 0);
    }
    return into.length;
  };
  return { size: () => file.size(), read };
}

/** Creates or replaces the file at `path`. A crash leaves either all of these bytes there or the previous state. */
export async function createAtomically(disk: Disk, path: string, chunks: readonly Uint8Array[]): Promise<void> {
  const temporary = `${path}${temporaryEnding}`;
  await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    await file.write(chunks, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, path);
  await disk.syncDirectory(directoryOf(path));
}

/** Copies a file atomically; unreadable sectors count as overwritten. */
export async function copyFile(disk: Disk, from: string, to: string): Promise<void> {
  await createAtomically(disk, to, [await withFile(disk, from, (file) => readAll(salvaging(file)))]);
}

function checksumOf(value: object): string {
  return crc32(JSON.stringify(value)).toString(16).padStart(8, '0');
}

/** Stores `{"crc32": …, KEY: value}` atomically. The checksum covers the value as `JSON.stringify` writes it. */
export function writeCheckedJson(disk: Disk, path: string, key: string, value: object): Promise<void> {
  const text = JSON.stringify({ crc32: checksumOf(value), [key]: value }, null, 2);
  return createAtomically(disk, path, [encodeText(`${text}\n`)]);
}

/** Returns the value that `writeCheckedJson` has stored in these bytes; null when they are damaged. */
export function parseCheckedJson(bytes: Uint8Array, key: string): object | null {
  try {
    const { crc32: checksum, [key]: value } = JSON.parse(decodeTextStrictly(bytes) ?? '') as Record<string, unknown>;
    return typeof value === 'object' && value !== null && checksumOf(value) === checksum ? value : null;
  } catch {
    return null;
  }
}

/** `.` stands for the data directory itself. */
export function directoryOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '.' : path.slice(0, slash);
}

export async function removeTemporaries(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (name.endsWith(temporaryEnding)) await disk.remove(directory === '.' ? name : `${directory}/${name}`);
  }
}
