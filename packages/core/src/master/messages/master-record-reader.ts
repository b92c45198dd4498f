import type { LogPosition } from '@lockstep/kernel';
import { RecordCache } from './record-cache.ts';
import type { RecordPort } from '../../model/record-port.ts';

/** Limit of records that were read and not yet taken. */
const cacheBytesMax = 16 * 1024 * 1024;

/** A result of `take`: the record is not in memory, and must be requested first. */
export const recordNotRead = null;
/** A result of `take`: the attempt to read the record has failed. */
export const recordUnreadable: undefined = undefined;

/** Reads individual log records that are needed soon and only once. */
export class MasterRecordReader {
  readonly #port: RecordPort;
  readonly #requested = new Set<LogPosition>();
  readonly #cache = new RecordCache(cacheBytesMax);

  constructor(port: RecordPort) {
    this.#port = port;
  }

  /** Returns the record and drops it from the cache, or returns `recordNotRead` or `recordUnreadable`. */
  take(position: LogPosition): Uint8Array | null | undefined {
    const found = this.#port.payload(position) ?? this.#cache.get(position);
    this.#cache.delete(position);
    // The cache has no entry for a record that was not read, and null for an unreadable one.
    return found === undefined ? recordNotRead : (found ?? recordUnreadable);
  }

  /** Requests records. A turn follows once they have been read. */
  request(positions: readonly LogPosition[]): void {
    const missing = positions.filter((position) => !this.#requested.has(position) && !this.#cache.has(position));
    if (missing.length === 0) return;
    for (const position of missing) this.#requested.add(position);
    this.#port.read(missing);
  }

  /**
   * Takes in records that were read: see `MasterEvents.handleRecords`. The call also brings the records that other
   * parts of the master have requested, and these are ignored.
   */
  read(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    const received: [number, Uint8Array | null][] = [];
    for (const [i, position] of positions.entries())
      if (this.#requested.delete(position)) received.push([position, records[i]!]);
    this.#cache.add(received);
  }
}
