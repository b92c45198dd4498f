import type { Entry } from '../../node/index.ts';

/** The tail of the log that is not on disk yet. Reads take these entries from here. */
export class UnwrittenEntries {
  #entries: Entry[] = [];

  /** Infinity when there is none. */
  get firstIndex(): number {
    return this.#entries[0]?.index ?? Infinity;
  }

  /** Null when there is none. */
  get lastIndex(): number | null {
    return this.#entries.at(-1)?.index ?? null;
  }

  get(index: number): Entry | null {
    const at = index - this.firstIndex;
    // Checked first because a negative array index is a slow property lookup, and this runs for each record that is
    // read.
    return at < 0 ? null : (this.#entries[at] ?? null);
  }

  /** Adds consecutive entries. The first replaces the entry at its index and all later ones. */
  add(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    if (first.index <= (this.lastIndex ?? 0)) this.#entries.length = Math.max(0, first.index - this.firstIndex);
    for (const entry of entries) this.#entries.push(entry);
  }

  /**
   * Removes entries that the journal now holds, given in the order in which they were added. Some may have been
   * replaced meanwhile.
   */
  markWritten(entries: readonly Entry[]): void {
    let count = 0;
    for (const entry of entries) if (this.#entries[count] === entry) count++;
    if (count === this.#entries.length) this.clear();
    else this.#entries.splice(0, count);
  }

  clear(): void {
    this.#entries = [];
  }

  bytesAbove(index: number): number {
    return this.#entries.reduce((sum, entry) => (entry.index > index ? sum + entry.record.length : sum), 0);
  }
}
