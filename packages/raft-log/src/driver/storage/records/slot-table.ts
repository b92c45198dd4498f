import { assert } from '@lockstep/kernel';

/**
 * Maps the positions of a file's records to their offsets, in ascending order. A slot is a record's number in the file.
 * Takes four bytes per record if the positions are consecutive, else eight. A record ends at or before the offset of
 * the next one; its own header gives the exact length.
 */
export class SlotTable {
  readonly first: number;
  readonly count: number;
  /** Distance of each position from `first`; null when the positions are consecutive. */
  readonly deltas: Uint32Array | null;
  /** Offset of each record, followed by the end of the last one. */
  readonly offsets: Uint32Array;

  constructor(first: number, deltas: Uint32Array | null, offsets: Uint32Array) {
    this.first = first;
    this.count = offsets.length - 1;
    this.deltas = deltas;
    this.offsets = offsets;
  }

  /** Valid only if the table is not empty, like `first`. */
  get last(): number {
    return this.positionOf(this.count - 1);
  }

  positionOf(slot: number): number {
    return this.first + (this.deltas === null ? slot : this.deltas[slot]!);
  }

  /** -1 when the file does not hold the record. */
  slotOf(position: number): number {
    const slot = this.slotFrom(position);
    return slot < this.count && this.positionOf(slot) === position ? slot : -1;
  }

  /** Slot of the first record at or above `position`; `count` when there is none. */
  slotFrom(position: number): number {
    const wanted = position - this.first;
    if (wanted <= 0) return 0;
    const { deltas } = this;
    if (deltas === null) return Math.min(wanted, this.count);
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (deltas[middle]! < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Builds a table while records are written or found. Positions and offsets must ascend. */
export class SlotTableBuilder {
  #first = 0;
  #count = 0;
  #dense = true;
  #deltas: Uint32Array = new Uint32Array(256);
  #offsets: Uint32Array = new Uint32Array(256);
  #last = 0;

  get count(): number {
    return this.#count;
  }

  /** 0 when the table is empty. */
  get last(): number {
    return this.#last;
  }

  add(position: number, offset: number): void {
    if (this.#count === 0) this.#first = position;
    else assert(position > this.#last, 'records are added in the order of their positions');
    const delta = position - this.#first;
    assert(delta < 0x1_0000_0000 && offset < 0x1_0000_0000, 'positions and offsets in a record file fit into 32 bits');
    if (this.#count === this.#deltas.length) {
      this.#deltas = grown(this.#deltas);
      this.#offsets = grown(this.#offsets);
    }
    this.#dense &&= delta === this.#count;
    this.#deltas[this.#count] = delta;
    this.#offsets[this.#count] = offset;
    this.#last = position;
    this.#count++;
  }

  build(end: number): SlotTable {
    const offsets = new Uint32Array(this.#count + 1);
    offsets.set(this.#offsets.subarray(0, this.#count));
    offsets[this.#count] = end;
    return new SlotTable(this.#first, this.#dense ? null : this.#deltas.slice(0, this.#count), offsets);
  }
}

/** A copy of twice the length. */
export function grown(table: Uint32Array): Uint32Array {
  const larger = new Uint32Array(table.length * 2);
  larger.set(table);
  return larger;
}
