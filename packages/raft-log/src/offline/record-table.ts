const firstCapacity = 1024;

/** Locations of records, one row of 28 bytes each, in the order in which they were found. */
export class RecordTable {
  #indices = new Float64Array(firstCapacity);
  #terms = new Float64Array(firstCapacity);
  #files = new Uint32Array(firstCapacity);
  #offsets = new Uint32Array(firstCapacity);
  #lengths = new Uint32Array(firstCapacity);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  push(index: number, term: number, file: number, offset: number, length: number): void {
    const row = this.#count++;
    if (row === this.#indices.length) this.#grow();
    this.#indices[row] = index;
    this.#terms[row] = term;
    this.#files[row] = file;
    this.#offsets[row] = offset;
    this.#lengths[row] = length;
  }

  index(row: number): number {
    return this.#indices[row]!;
  }

  term(row: number): number {
    return this.#terms[row]!;
  }

  file(row: number): number {
    return this.#files[row]!;
  }

  offset(row: number): number {
    return this.#offsets[row]!;
  }

  length(row: number): number {
    return this.#lengths[row]!;
  }

  #grow(): void {
    const capacity = this.#count * 2;
    const grown = <T extends Float64Array | Uint32Array>(into: T, from: T): T => {
      into.set(from);
      return into;
    };
    this.#indices = grown(new Float64Array(capacity), this.#indices);
    this.#terms = grown(new Float64Array(capacity), this.#terms);
    this.#files = grown(new Uint32Array(capacity), this.#files);
    this.#offsets = grown(new Uint32Array(capacity), this.#offsets);
    this.#lengths = grown(new Uint32Array(capacity), this.#lengths);
  }
}

const none = 0xffff_ffff;

/**
 * Selects the records that make up the log above an index: for each index the one that was written last, unless a later
 * write voided it.
 */
export class LogRows {
  readonly #rows: Uint32Array;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly #voidings: ReadonlyMap<number, number>;

  /**
   * Rows before `fromRow` belong to files that are no longer part of the log. `voidings` maps a row to an index: a
   * damaged record before that row may have voided the entries from that index on.
   */
  constructor(table: RecordTable, above: number, fromRow: number, voidings: ReadonlyMap<number, number>) {
    this.#voidings = voidings;
    this.firstIndex = above + 1;
    this.lastIndex = table.count === fromRow ? above : Math.max(above, table.index(table.count - 1));
    this.#rows = new Uint32Array(this.lastIndex - above).fill(none);
    // Iterate backwards: a written entry voids all earlier ones at its index and above.
    for (let row = table.count - 1, lowest = Infinity; row >= fromRow; row--) {
      const index = table.index(row);
      if (index < lowest) {
        lowest = index;
        if (index > above) this.#rows[index - this.firstIndex] = row;
      }
      lowest = Math.min(lowest, voidings.get(row) ?? Infinity);
    }
  }

  /** Null when the entry is lost or not in the log. */
  row(index: number): number | null {
    const row = this.#rows[index - this.firstIndex];
    return row === undefined || row === none ? null : row;
  }

  /** Lowest index that a damaged record before this row may have voided; null when there is no such record. */
  voidedBefore(row: number): number | null {
    return this.#voidings.get(row) ?? null;
  }

  /** Runs of missing entries. */
  *holes(): Iterable<{ readonly from: number; readonly to: number }> {
    for (let index = this.firstIndex; index <= this.lastIndex; index++) {
      if (this.row(index) !== null) continue;
      const from = index;
      while (index < this.lastIndex && this.row(index + 1) === null) index++;
      yield { from, to: index };
    }
  }
}
