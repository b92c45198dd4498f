import { assert } from '@lockstep/kernel';

/**
 * The positions of the live records: those that the state machine still refers to. Stored as a bitmap in pages, and
 * only pages with set bits exist: a full page costs one bit per position, and gaps between distant live records cost
 * nothing.
 */
export interface LivePositions {
  /** Number of live positions. */
  readonly size: number;
  has(position: number): boolean;
  /** Counts the positions from `from` to `to`, both included. */
  countBetween(from: number, to: number): number;
  /**
   * The first live position at or above `position`; null when there is none. Iterating in ascending order costs a
   * little for each missing page.
   */
  next(position: number): number | null;
}

const pageBits = 12;
const pagePositions = 1 << pageBits;
const pageWords = pagePositions / 32;

interface Page {
  readonly words: Uint32Array;
  count: number;
  /** The set that may change this page; other sets that share it copy it before they write. */
  owner: LiveSet;
}

export class LiveSet implements LivePositions {
  #pages = new Map<number, Page>();
  #size = 0;
  /** The last used page: records are retained, and mostly released, in ascending order. */
  #lastNumber = -1;
  #last: Page | null = null;

  get size(): number {
    return this.#size;
  }

  /** Does nothing when the position is already live. */
  retain(position: number): void {
    const page = this.#writablePage(Math.floor(position / pagePositions), true)!;
    const offset = position % pagePositions;
    const word = page.words[offset >>> 5]!;
    const bit = 1 << (offset & 31);
    if ((word & bit) !== 0) return;
    page.words[offset >>> 5] = word | bit;
    page.count += 1;
    this.#size += 1;
  }

  /** False: the position was not live. */
  release(position: number): boolean {
    if (!this.has(position)) return false;
    const number = Math.floor(position / pagePositions);
    const page = this.#writablePage(number, false)!;
    const offset = position % pagePositions;
    page.words[offset >>> 5]! &= ~(1 << (offset & 31));
    page.count -= 1;
    this.#size -= 1;
    if (page.count > 0) return true;
    this.#pages.delete(number);
    this.#lastNumber = -1;
    this.#last = null;
    return true;
  }

  has(position: number): boolean {
    const page = this.#pages.get(Math.floor(position / pagePositions));
    if (page === undefined) return false;
    const offset = position % pagePositions;
    return (page.words[offset >>> 5]! & (1 << (offset & 31))) !== 0;
  }

  countBetween(from: number, to: number): number {
    if (to < from) return 0;
    const first = Math.floor(from / pagePositions);
    const last = Math.floor(to / pagePositions);
    let count = 0;
    // Iterates over the shorter of the two: the page numbers in the range, or the existing pages.
    if (last - first < this.#pages.size) {
      for (let number = first; number <= last; number++) count += this.#countInPage(number, from, to);
    } else {
      for (const number of this.#pages.keys()) count += this.#countInPage(number, from, to);
    }
    return count;
  }

  #countInPage(number: number, from: number, to: number): number {
    const page = this.#pages.get(number);
    const base = number * pagePositions;
    if (page === undefined || to < base || from >= base + pagePositions) return 0;
    if (from <= base && to >= base + pagePositions - 1) return page.count;
    return countBits(page.words, Math.max(0, from - base), Math.min(pagePositions - 1, to - base));
  }

  next(position: number): number | null {
    let number = Math.floor(position / pagePositions);
    const inSamePage = this.#nextInPage(number, position % pagePositions);
    if (inSamePage !== null) return inSamePage;
    // A nearby page is found in a few steps; across a wide gap, scanning the existing pages is faster.
    for (let step = 0; step < 64; step++) {
      number += 1;
      if (this.#pages.has(number)) return this.#nextInPage(number, 0);
    }
    let nearest = Infinity;
    for (const other of this.#pages.keys()) if (other > number && other < nearest) nearest = other;
    return nearest === Infinity ? null : this.#nextInPage(nearest, 0);
  }

  #nextInPage(number: number, from: number): number | null {
    const words = this.#pages.get(number)?.words;
    if (words === undefined) return null;
    let index = from >>> 5;
    let word = words[index]! & (-1 << (from & 31));
    for (;;) {
      if (word !== 0) return number * pagePositions + index * 32 + (31 - Math.clz32(word & -word));
      index += 1;
      if (index === pageWords) return null;
      word = words[index]!;
    }
  }

  /** Returns an immutable copy. It costs one reference per page; later changes first copy the page that they touch. */
  freeze(): LivePositions {
    const frozen = new LiveSet();
    frozen.#pages = new Map(this.#pages);
    frozen.#size = this.#size;
    // The frozen set now owns the pages, so this set copies a page before it writes.
    for (const page of this.#pages.values()) page.owner = frozen;
    this.#lastNumber = -1;
    this.#last = null;
    return frozen;
  }

  /** The positions of all these sets, which `freeze` has returned. Pages that they share are not copied. */
  static union(sets: readonly LivePositions[]): LivePositions {
    const all = new LiveSet();
    for (const set of sets) {
      assert(set instanceof LiveSet, 'only frozen sets are joined');
      for (const [number, page] of set.#pages) {
        const known = all.#pages.get(number) ?? page;
        const words = known === page ? null : known.words.map((word, i) => word | page.words[i]!);
        all.#pages.set(number, words ? { words, count: countBits(words, 0, pagePositions - 1), owner: all } : page);
      }
    }
    for (const { count } of all.#pages.values()) all.#size += count;
    return all;
  }

  #writablePage(number: number, create: boolean): Page | null {
    if (number === this.#lastNumber) return this.#last;
    let page = this.#pages.get(number) ?? null;
    if (page === null && !create) return null;
    if (page === null) page = { words: new Uint32Array(pageWords), count: 0, owner: this };
    else if (page.owner !== this) page = { words: page.words.slice(), count: page.count, owner: this };
    this.#pages.set(number, page);
    this.#lastNumber = number;
    this.#last = page;
    return page;
  }
}

/** Counts the set bits from `from` to `to`, both included. */
function countBits(words: Uint32Array, from: number, to: number): number {
  let count = 0;
  for (let index = from >>> 5; index <= to >>> 5; index++) {
    let word = words[index]!;
    if (index === from >>> 5) word &= -1 << (from & 31);
    if (index === to >>> 5) word &= -1 >>> (31 - (to & 31));
    count += countBitsOfWord(word);
  }
  return count;
}

/** Counts the set bits of a 32-bit word by adding them in pairs, in groups of four, and in bytes. */
function countBitsOfWord(word: number): number {
  const pairs = word - ((word >>> 1) & 0x5555_5555);
  const fours = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
