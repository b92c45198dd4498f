import { entryKind } from './types.ts';
import type { Entry } from './types.ts';

/** Shorter sequences are not packed, because the table would cost more than it saves. */
const packedLengthMin = 16;
/** For larger records, the objects matter less than the copying. */
const copiedBytesMax = 4096;

/**
 * Consecutive entries that are rarely read. As objects, the entries of a full tail would be most of the garbage
 * collector's work. So commands with adjacent records are stored as one piece of memory and a table.
 */
export interface PackedEntries {
  readonly firstIndex: number;
  readonly count: number;
  /** Total size of the records. */
  readonly bytes: number;
  /** `place`: counts from 0. */
  at(place: number): Entry;
  /** The entries before `place`. */
  takeBefore(place: number): PackedEntries;
}

/** Packs consecutive entries, at least one, into few pieces. */
export function packEntries(entries: readonly Entry[]): readonly PackedEntries[] {
  const pieces: PackedEntries[] = [];
  let looseFrom = 0;
  for (let from = 0; from < entries.length;) {
    const to = findSequenceEnd(entries, from);
    if (to - from >= packedLengthMin) {
      packLoose(entries, looseFrom, from, pieces);
      pieces.push(CommandSequence.of(entries, from, to));
      looseFrom = to;
    }
    from = to;
  }
  packLoose(entries, looseFrom, entries.length, pieces);
  return pieces;
}

/**
 * Packs entries whose records are not adjacent. Small ones are copied: a follower that gets them one by one has an
 * object and a piece of memory for each, which take more than the record itself.
 */
function packLoose(entries: readonly Entry[], from: number, to: number, pieces: PackedEntries[]): void {
  let unpackedFrom = from;
  for (let start = from; start < to;) {
    const { term } = entries[start]!;
    let end = start;
    while (end < to && isSmallCommand(entries[end]!, term)) end++;
    if (end - start >= packedLengthMin) {
      if (unpackedFrom < start) pieces.push(new UnpackedEntries(entries.slice(unpackedFrom, start)));
      pieces.push(CommandSequence.of(copyRecords(entries.slice(start, end)), 0, end - start));
      unpackedFrom = end;
    }
    start = Math.max(end, start + 1);
  }
  if (unpackedFrom < to) pieces.push(new UnpackedEntries(entries.slice(unpackedFrom, to)));
}

function isSmallCommand({ kind, term, record }: Entry, inTerm: number): boolean {
  return kind === entryKind.command && term === inTerm && record.length <= copiedBytesMax;
}

/** The same entries, with adjacent records. */
function copyRecords(entries: readonly Entry[]): readonly Entry[] {
  const memory = new Uint8Array(entries.reduce((sum, { record }) => sum + record.length, 0));
  let offset = 0;
  return entries.map((entry) => {
    memory.set(entry.record, offset);
    const record = memory.subarray(offset, offset + entry.record.length);
    offset += record.length;
    return { ...entry, record };
  });
}

/** End of the sequence that can be packed together with the entry at `from`, exclusive. */
function findSequenceEnd(entries: readonly Entry[], from: number): number {
  const { record, term, kind } = entries[from]!;
  let to = from + 1;
  if (kind !== entryKind.command) return to;
  const { buffer } = record;
  let end = record.byteOffset + record.length;
  for (; to < entries.length; to++) {
    const next = entries[to]!;
    const follows = next.record.buffer === buffer && next.record.byteOffset === end;
    if (!follows || next.kind !== kind || next.term !== term) break;
    end += next.record.length;
  }
  return to;
}

class UnpackedEntries implements PackedEntries {
  readonly #entries: readonly Entry[];
  readonly bytes: number;

  constructor(entries: readonly Entry[]) {
    this.#entries = entries;
    this.bytes = entries.reduce((sum, { record }) => sum + record.length, 0);
  }

  get firstIndex(): number {
    return this.#entries[0]!.index;
  }

  get count(): number {
    return this.#entries.length;
  }

  at(place: number): Entry {
    return this.#entries[place]!;
  }

  takeBefore(place: number): PackedEntries {
    return new UnpackedEntries(this.#entries.slice(0, place));
  }
}

/** Commands of one term whose records are adjacent in memory. */
class CommandSequence implements PackedEntries {
  readonly firstIndex: number;
  readonly #term: number;
  readonly #memory: Uint8Array;
  /** End of each record in `#memory`. */
  readonly #ends: Uint32Array;

  private constructor(firstIndex: number, term: number, memory: Uint8Array, ends: Uint32Array) {
    this.firstIndex = firstIndex;
    this.#term = term;
    this.#memory = memory;
    this.#ends = ends;
  }

  static of(entries: readonly Entry[], from: number, to: number): CommandSequence {
    const { index, term, record } = entries[from]!;
    const ends = new Uint32Array(to - from);
    let end = 0;
    for (let i = from; i < to; i++) {
      end += entries[i]!.record.length;
      ends[i - from] = end;
    }
    return new CommandSequence(index, term, new Uint8Array(record.buffer, record.byteOffset, end), ends);
  }

  get count(): number {
    return this.#ends.length;
  }

  get bytes(): number {
    return this.#memory.length;
  }

  at(place: number): Entry {
    const start = place === 0 ? 0 : this.#ends[place - 1]!;
    const record = this.#memory.subarray(start, this.#ends[place]);
    return { index: this.firstIndex + place, term: this.#term, kind: entryKind.command, record };
  }

  takeBefore(place: number): PackedEntries {
    const ends = this.#ends.slice(0, place);
    return new CommandSequence(this.firstIndex, this.#term, this.#memory.subarray(0, ends[place - 1]), ends);
  }
}
