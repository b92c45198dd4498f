import { DiskError } from '@lockstep/kernel';

/** A file with records. Its identity stays the same when the file is renamed. */
export interface ByteSource {
  /** Unique to this file within the process. */
  readonly id: number;
  readonly path: string;
  /** Bytes before this offset never change again. */
  readonly stableEnd: number;
  /** Like `DiskFile.read`; calls may overlap. A read that started before the file was removed still succeeds. */
  read(into: Uint8Array, position: number): Promise<number>;
}

/** Location of a record, which ends at or before `limit`. */
export interface RecordSpan<Source extends ByteSource = ByteSource> {
  readonly source: Source;
  readonly offset: number;
  readonly limit: number;
}

let lastSourceId = 0;

export function nextSourceId(): number {
  lastSourceId += 1;
  return lastSourceId;
}

/** Like `ByteSource.read`, but after any failure of the disk the file counts as truncated. */
export function readOrTruncate(source: ByteSource, into: Uint8Array, position: number): Promise<number> {
  return source.read(into, position).catch((error: unknown) => {
    if (error instanceof DiskError) return 0;
    throw error;
  });
}
