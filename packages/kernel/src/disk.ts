/**
 * File access. All paths are relative to the port's root (a node's data directory) and use `/`.
 *
 * Durability: a file's bytes are durable after `sync()` of the file; the creation, renaming or removal of a name is
 * durable after `syncDirectory()` of its directory. Any other write may survive a crash completely, partly (sector by
 * sector, in any order) or not at all.
 */
export interface Disk {
  /** Names (not paths) in a directory, unordered; empty if the directory does not exist. */
  list(directory: string): Promise<readonly string[]>;
  /** Creates the directory and its parents. Does nothing if it exists. */
  makeDirectory(directory: string): Promise<void>;
  /**
   * `read`: read an existing file. `update`: read and write an existing file. `create`: read and write a new file;
   * fails if it exists.
   */
  open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile>;
  /** Atomic. Replaces an existing file at `to`. */
  rename(from: string, to: string): Promise<void>;
  /** Does nothing if the file does not exist. */
  remove(path: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** Space of the whole file system that holds the root, including other users' files. */
  space(): Promise<DiskSpace>;
  /** A hint that clients have more to send: the next syncs should not block the event loop, however short they are. */
  avoidBlocking?(): void;
}

/** Bytes. */
export interface DiskSpace {
  /** Capacity available to this process's user; Infinity if there is no limit, or it is unknown. */
  readonly totalBytes: number;
  readonly freeBytes: number;
}

/** An open file. Positions and lengths are bytes. Only reads may overlap with each other. */
export interface DiskFile {
  size(): Promise<number>;
  /** Reads from `position` until `into` is full or the file ends. Returns the number of bytes read (0 at the end). */
  read(into: Uint8Array, position: number): Promise<number>;
  /**
   * Writes all chunks consecutively from `position` on and extends the file as needed. The caller must not change the
   * chunks until the promise settles.
   */
  write(chunks: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Like `write` and then `sync` in one step. Absent if that is no faster. The file's name must not change while it is
   * used.
   */
  writeSynced?(chunks: readonly Uint8Array[], position: number): Promise<void>;
  truncate(length: number): Promise<void>;
  /** Resolves when the data, and the metadata needed to read it, are on stable storage (fdatasync). */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * The error of every rejected disk operation. `code` is the system's error code (`ENOENT`, `EEXIST`, `ENOSPC`, `EIO`,
 * …).
 */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: string;
  readonly path: string;
  constructor(code: string, operation: string, path: string, cause?: unknown) {
    super(`${operation} ${path}: ${code}`, { cause });
    this.code = code;
    this.path = path;
  }
}

/** Disk full, quota exceeded, or the process's file size limit reached. */
const outOfSpaceCodes: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG']);

/**
 * The disk works but is out of space, so a failed operation can be retried once space is free. A failed `sync` must
 * never be retried.
 */
export function isOutOfSpace(error: unknown): boolean {
  return error instanceof Error && 'code' in error && outOfSpaceCodes.has(error.code as string);
}
