import { assert } from '@lockstep/kernel';

import { packEntries } from './packed-entries.ts';
import type { PackedEntries } from './packed-entries.ts';
import type { Entry } from './types.ts';

/**
 * Entries are packed in groups of this size. The same number of newest entries stays unpacked, because these are read
 * soon, for delivery.
 */
const packedGroupSize = 512;
/** An array is shortened when more than this many slots at its front are empty. */
const emptySlotsMax = 1024;
/** An array of entries that has grown beyond this in a burst gives its memory back. */
const keptSlotsMax = 8 * emptySlotsMax;

/**
 * The newest entries in memory. Older ones are packed once the state machine has applied them. The cost of every
 * operation depends only on the entries that it touches.
 */
export class LogTail {
  /** Oldest first; empty before `#packedHead`. */
  #packed: (PackedEntries | undefined)[] = [];
  #packedHead = 0;
  /**
   * The entries after the packed ones, from `#head` up to `#end`. The array keeps its length. Each time that it grew
   * again, its old memory would keep the entries of that moment alive until a full garbage collection.
   */
  #slots: (Entry | undefined)[] = [];
  #head = 0;
  #end = 0;
  /** Index of the first entry in `#slots`, or of the next one to be appended. */
  #slotsIndex: number;
  /** Record bytes in memory. */
  bytes = 0;

  constructor(firstIndex: number) {
    this.#slotsIndex = firstIndex;
  }

  /** Index of the oldest entry in memory, or of the next one to be appended. */
  get firstIndex(): number {
    return this.#packed[this.#packedHead]?.firstIndex ?? this.#slotsIndex;
  }

  get #nextIndex(): number {
    return this.#slotsIndex + this.#end - this.#head;
  }

  push(entry: Entry): void {
    this.#slots[this.#end++] = entry;
    this.bytes += entry.record.length;
  }

  /** Removes `index` and everything after it. */
  truncateFrom(index: number): void {
    if (index <= this.firstIndex) {
      this.reset(index);
      return;
    }
    while (this.#nextIndex > index && this.#end > this.#head) {
      this.bytes -= this.#slots[--this.#end]!.record.length;
      this.#slots[this.#end] = undefined;
    }
    if (index < this.#slotsIndex) this.#truncatePacked(index);
  }

  #truncatePacked(index: number): void {
    while (this.#packed.at(-1)!.firstIndex >= index) this.bytes -= this.#packed.pop()!.bytes;
    const last = this.#packed.pop()!;
    const rest = last.takeBefore(index - last.firstIndex);
    this.bytes += rest.bytes - last.bytes;
    this.#packed.push(rest);
    this.#slotsIndex = index;
  }

  reset(firstIndex: number): void {
    this.#packed = [];
    this.#packedHead = 0;
    this.#slots = [];
    this.#head = 0;
    this.#end = 0;
    this.bytes = 0;
    this.#slotsIndex = firstIndex;
  }

  /** Packs entries up to `limitIndex`, which must be on disk and applied, once there are enough. */
  pack(limitIndex: number): void {
    while (limitIndex - this.#slotsIndex >= 2 * packedGroupSize) {
      const end = this.#head + packedGroupSize;
      for (const piece of packEntries(this.#slots.slice(this.#head, end) as Entry[])) this.#packed.push(piece);
      this.#slots.fill(undefined, this.#head, end);
      this.#head = end;
      this.#slotsIndex += packedGroupSize;
      this.#cutSlots();
    }
  }

  /**
   * Releases the oldest entries up to `limitIndex` while more than `bytesMax` is held. Packed entries are released in
   * whole pieces.
   */
  shrink(limitIndex: number, bytesMax: number): void {
    for (let oldest = this.#packed[this.#packedHead]; oldest !== undefined; oldest = this.#packed[this.#packedHead]) {
      if (this.bytes <= bytesMax || oldest.firstIndex + oldest.count - 1 > limitIndex) return;
      this.bytes -= oldest.bytes;
      this.#packed[this.#packedHead] = undefined;
      this.#packedHead += 1;
      this.#cutPacked();
    }
    while (this.bytes > bytesMax && this.#slotsIndex <= limitIndex && this.#head < this.#end) {
      this.bytes -= this.#slots[this.#head]!.record.length;
      this.#slots[this.#head] = undefined;
      this.#head += 1;
      this.#slotsIndex += 1;
    }
    this.#cutSlots();
  }

  #cutPacked(): void {
    if (this.#packedHead <= emptySlotsMax || this.#packedHead * 2 <= this.#packed.length) return;
    this.#packed = this.#packed.slice(this.#packedHead);
    this.#packedHead = 0;
  }

  #cutSlots(): void {
    if (this.#head <= emptySlotsMax || this.#head * 2 <= this.#end) return;
    const count = this.#end - this.#head;
    for (let at = 0; at < count; at++) this.#slots[at] = this.#slots[this.#head + at];
    this.#slots.fill(undefined, this.#head, this.#end);
    if (this.#slots.length > keptSlotsMax) this.#slots.length = count;
    this.#end = count;
    this.#head = 0;
  }

  get(index: number): Entry | null {
    if (index >= this.#slotsIndex) return this.#slots[this.#head + index - this.#slotsIndex] ?? null;
    if (index < this.firstIndex) return null;
    const piece = this.#pieceOf(index);
    return piece.at(index - piece.firstIndex);
  }

  /** The packed piece that contains the entry. */
  #pieceOf(index: number): PackedEntries {
    let low = this.#packedHead;
    let high = this.#packed.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#packed[middle]!.firstIndex <= index) low = middle;
      else high = middle - 1;
    }
    return this.#packed[low]!;
  }

  /** Entries `from` to `to`, both included, as far as they exist; null: `from` is not in memory. */
  slice(from: number, to: number): readonly Entry[] | null {
    if (from < this.firstIndex || from >= this.#nextIndex) return null;
    if (from >= this.#slotsIndex) {
      const start = this.#head + from - this.#slotsIndex;
      return this.#slots.slice(start, Math.min(this.#end, start + to - from + 1)) as Entry[];
    }
    const entries: Entry[] = [];
    for (let index = from; index <= to && index < this.#nextIndex; index += 1) entries.push(this.get(index)!);
    return entries;
  }

  /** Like `slice` to the end, limited to `bytesMax` of records and `countMax` entries, but at least one entry. */
  sliceWithin(from: number, bytesMax: number, countMax: number): readonly Entry[] | null {
    if (from < this.firstIndex || from >= this.#nextIndex) return null;
    const entries = [this.get(from)!];
    let bytes = entries[0]!.record.length;
    const end = Math.min(this.#nextIndex, from + countMax);
    for (let index = from + 1; index < end; index += 1) {
      const entry = this.get(index)!;
      bytes += entry.record.length;
      if (bytes > bytesMax) break;
      entries.push(entry);
    }
    return entries;
  }

  /** `lastIndex`: the end of the log. */
  checkInvariants(lastIndex: number): void {
    let next = this.firstIndex;
    let bytes = 0;
    for (let at = this.#packedHead; at < this.#packed.length; at++) {
      const piece = this.#packed[at]!;
      assert(piece.firstIndex === next, 'packed entries are consecutive');
      next += piece.count;
      bytes += piece.bytes;
    }
    for (let at = this.#head; at < this.#end; at++) {
      const entry = this.#slots[at]!;
      assert(entry.index === next++, 'the entries in memory are consecutive');
      bytes += entry.record.length;
    }
    assert(next === lastIndex + 1 && next === this.#nextIndex, 'the entries in memory reach the end of the log');
    assert(bytes === this.bytes, 'the bytes in memory are counted');
  }

  /** Record bytes of the entries `from` to `to` that are in memory. */
  bytesBetween(from: number, to: number): number {
    let bytes = 0;
    const last = Math.min(to, this.#nextIndex - 1);
    for (let index = Math.max(from, this.firstIndex); index <= last; index += 1)
      bytes += this.get(index)!.record.length;
    return bytes;
  }
}
