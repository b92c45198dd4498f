import { allocateZeros } from '../memory.ts';
import type { SimRandom } from '../random.ts';
import { SparseBytes } from './sparse-bytes.ts';

/** The unit that a disk writes atomically. */
export const sectorBytes = 512;

type UnsyncedChange =
  | { readonly order: number; readonly type: 'write'; readonly position: number; readonly bytes: Uint8Array }
  | { readonly order: number; readonly type: 'truncate'; readonly length: number };

/** A write in progress. Its caller does not change the chunks in the meantime. */
export interface PendingWrite {
  readonly chunks: readonly Uint8Array[];
  readonly position: number;
}

/** Concatenates the chunks into new memory. */
export function joinChunks(chunks: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  const joined = allocateZeros(length);
  let at = 0;
  for (const chunk of chunks) {
    joined.set(chunk, at);
    at += chunk.length;
  }
  return joined;
}

/** Writes each sector of `bytes` with the probability `survival`. */
function writeSomeSectors(
  content: SparseBytes,
  bytes: Uint8Array,
  position: number,
  survival: number,
  random: SimRandom,
): void {
  let done = 0;
  while (done < bytes.length) {
    const room = sectorBytes - ((position + done) % sectorBytes);
    const end = Math.min(bytes.length, done + room);
    if (random.chance(survival)) content.write(bytes.subarray(done, end), position + done);
    done = end;
  }
}

/** The content of a file, independent of its name: `current` is what readers see; a part of it is durable. */
export class FileNode {
  readonly type = 'file';
  current: SparseBytes = new SparseBytes();
  readonly writesInProgress: Set<PendingWrite> = new Set();
  #durable = new SparseBytes();
  #unsynced: UnsyncedChange[] = [];
  /** The original values of damaged bytes, by offset. */
  readonly #originalBytes = new Map<number, number>();
  #lastOrder = 0;

  /** The number of the last change, for `syncUpTo`. */
  get lastChange(): number {
    return this.#lastOrder;
  }

  get unsyncedChanges(): number {
    return this.#unsynced.length;
  }

  /** The number of damaged bytes that have been neither overwritten nor truncated. */
  get rottenBytes(): number {
    return this.#originalBytes.size;
  }

  write(bytes: Uint8Array, position: number): void {
    for (const offset of this.#originalBytes.keys())
      if (offset >= position && offset < position + bytes.length) this.#originalBytes.delete(offset);
    this.current.write(bytes, position);
    this.#unsynced.push({ order: ++this.#lastOrder, type: 'write', position, bytes });
  }

  truncate(length: number): void {
    for (const offset of this.#originalBytes.keys()) if (offset >= length) this.#originalBytes.delete(offset);
    this.current.truncate(length);
    this.#unsynced.push({ order: ++this.#lastOrder, type: 'truncate', length });
  }

  /** Makes all changes up to that number durable. Changes made during the sync are not covered. */
  syncUpTo(change: number): void {
    const later: UnsyncedChange[] = [];
    for (const op of this.#unsynced) {
      if (op.order > change) later.push(op);
      else if (op.type === 'truncate') this.#durable.truncate(op.length);
      else this.#durable.write(op.bytes, op.position);
    }
    this.#unsynced = later;
  }

  /** Behaves like Linux: pages that could not be written count as clean, so a later sync succeeds without them. */
  failSync(random: SimRandom): void {
    this.#writeSurvivors(this.#durable, random.fraction(), random);
    this.#unsynced = [];
  }

  /** Flips bits of a stored byte, as a failing disk does. The damage affects all readers and survives a crash. */
  rot(offset: number, mask: number): void {
    const byte = new Uint8Array(1);
    if (this.current.read(byte, offset) === 1 && !this.#originalBytes.has(offset))
      this.#originalBytes.set(offset, byte[0]!);
    for (const content of [this.current, this.#durable]) {
      if (offset >= content.length) continue;
      content.read(byte, offset);
      byte[0] = (byte[0] ?? 0) ^ mask;
      content.write(byte, offset);
    }
  }

  /** The file after a crash: everything durable, and each unsynced sector with the probability `survival`. */
  survivor(survival: number, random: SimRandom): FileNode {
    const copy = new FileNode();
    copy.#durable = this.#durable.clone();
    this.#writeSurvivors(copy.#durable, survival, random);
    for (const { chunks, position } of this.writesInProgress) {
      writeSomeSectors(copy.#durable, joinChunks(chunks), position, survival, random);
    }
    copy.current = copy.#durable.clone();
    for (const [offset, byte] of this.#originalBytes)
      if (copy.#byteAt(offset) !== byte) copy.#originalBytes.set(offset, byte);
    return copy;
  }

  #byteAt(offset: number): number {
    const byte = new Uint8Array(1);
    return this.current.read(byte, offset) === 1 ? byte[0]! : -1;
  }

  #writeSurvivors(content: SparseBytes, survival: number, random: SimRandom): void {
    for (const op of this.#unsynced) {
      if (op.type === 'write') writeSomeSectors(content, op.bytes, op.position, survival, random);
      else if (random.chance(survival)) content.truncate(op.length);
    }
    // The new length may become durable before the data. The gap then contains zeros.
    const longer = this.current.length > content.length;
    if (longer && this.#unsynced.length > 0 && random.chance(survival)) content.truncate(this.current.length);
  }
}
