import { assert } from '@lockstep/kernel';

/** The positions of the live records: those that the state machine still refers to. */
export interface LivePositions {
  /** Number of live positions. */
  readonly size: number;
  has(position: number): boolean;
  /** Counts the positions from `from` to `to`, both included. */
  countBetween(from: number, to: number): number;
  /** The first live position at or above `position`; null when there is none. */
  next(position: number): number | null;
}

const wordPositions = 32;
const pageWordsMax = 128;
/** Two neighbouring pages are joined when they have no more words than this together. */
const joinedWordsMax = pageWordsMax / 2;

/** Some words of the bitmap, in ascending order. A page is never empty, and no word is 0. */
interface Page {
  /** Word `n` stands for the positions from `32 * n` to `32 * n + 31`. */
  readonly numbers: number[];
  readonly words: number[];
  /** Number of set bits. */
  count: number;
  /** Only the set with this token may change the page. Others copy it first. */
  readonly owner: symbol;
}

/**
 * A bitmap of which only the words with a set bit exist. Memory and time depend on the number of these words, and not
 * on their distance. Positions side by side take half a byte each, and one that stays alone while billions pass takes
 * 16 bytes.
 *
 * For example, the positions 33, 34 and 3,200,000 are one page with the numbers `[1, 100000]` and the words
 * `[0b110, 0b1]`.
 */
export class LiveSet implements LivePositions {
  /** In ascending order. */
  #pages: Page[] = [];
  #size = 0;
  #token = Symbol();
  /** The result of the last search for a page, which the next one tries first. */
  #likelyIndex = 0;

  get size(): number {
    return this.#size;
  }

  /** Does nothing when the position is already live. */
  retain(position: number): void {
    const number = Math.floor(position / wordPositions);
    const bit = 1 << (position & 31);
    const page = this.#pages.at(-1);
    // Most records follow the previous one, so their word is the last, and needs no search.
    if (page?.owner !== this.#token || page.numbers.at(-1) !== number) return this.#setBits(number, bit);
    const slot = page.words.length - 1;
    if ((page.words[slot]! & bit) !== 0) return;
    page.words[slot]! |= bit;
    page.count += 1;
    this.#size += 1;
  }

  /** False: the position was not live. */
  release(position: number): boolean {
    if (this.#size === 0) return false;
    const number = Math.floor(position / wordPositions);
    const bit = 1 << (position & 31);
    const index = this.#pageIndexOf(number);
    let page = this.#pages[index]!;
    const slot = slotFrom(page, number);
    if (page.numbers[slot] !== number || (page.words[slot]! & bit) === 0) return false;
    if (page.owner !== this.#token) page = this.#copyPage(index);
    page.words[slot]! &= ~bit;
    page.count -= 1;
    this.#size -= 1;
    if (page.words[slot] === 0) this.#removeWord(index, slot);
    return true;
  }

  has(position: number): boolean {
    if (this.#size === 0) return false;
    const number = Math.floor(position / wordPositions);
    const page = this.#pages[this.#pageIndexOf(number)]!;
    const slot = slotFrom(page, number);
    return page.numbers[slot] === number && (page.words[slot]! & (1 << (position & 31))) !== 0;
  }

  countBetween(from: number, to: number): number {
    if (this.#size === 0 || to < from) return 0;
    const firstIndex = this.#pageIndexOf(Math.floor(from / wordPositions));
    const lastIndex = this.#pageIndexOf(Math.floor(to / wordPositions));
    let count = countInPage(this.#pages[firstIndex]!, from, to);
    for (let index = firstIndex + 1; index < lastIndex; index++) count += this.#pages[index]!.count;
    if (lastIndex > firstIndex) count += countInPage(this.#pages[lastIndex]!, from, to);
    return count;
  }

  next(position: number): number | null {
    if (this.#size === 0) return null;
    const number = Math.floor(position / wordPositions);
    const index = this.#pageIndexOf(number);
    const page = this.#pages[index]!;
    let slot = slotFrom(page, number);
    if (page.numbers[slot] === number) {
      const bitsFromPosition = page.words[slot]! & (-1 << (position & 31));
      if (bitsFromPosition !== 0) return firstPositionOf(number, bitsFromPosition);
      slot += 1;
    }
    if (slot < page.numbers.length) return firstPositionOf(page.numbers[slot]!, page.words[slot]!);
    const nextPage = this.#pages[index + 1];
    return nextPage === undefined ? null : firstPositionOf(nextPage.numbers[0]!, nextPage.words[0]!);
  }

  /** Returns an immutable copy. It costs one reference per page; later changes first copy the page that they touch. */
  freeze(): LivePositions {
    this.#token = Symbol();
    return this.#share();
  }

  /** The positions of all these sets, which `freeze` has returned. Pages that they share are not copied. */
  static union([first, ...others]: readonly [LivePositions, ...LivePositions[]]): LivePositions {
    assert(first instanceof LiveSet, 'only frozen sets are joined');
    const all = first.#share();
    const known = new Set(first.#pages);
    for (const other of others) {
      assert(other instanceof LiveSet, 'only frozen sets are joined');
      for (const page of other.#pages) {
        if (known.has(page)) continue;
        page.numbers.forEach((number, slot) => all.#setBits(number, page.words[slot]!));
      }
    }
    return all;
  }

  /** Returns a set with the same pages, none of which it owns. */
  #share(): LiveSet {
    const shared = new LiveSet();
    shared.#pages = this.#pages.slice();
    shared.#size = this.#size;
    return shared;
  }

  /** Returns the index of the last page that starts at or before this word, or 0. There must be a page. */
  #pageIndexOf(number: number): number {
    const pages = this.#pages;
    const lastIndex = pages.length - 1;
    if (lastIndex === 0 || pages[lastIndex]!.numbers[0]! <= number) return lastIndex;
    const likely = this.#likelyIndex;
    if (likely < lastIndex && pages[likely]!.numbers[0]! <= number && number < pages[likely + 1]!.numbers[0]!) {
      return likely;
    }
    let low = 0;
    let high = lastIndex;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (pages[middle]!.numbers[0]! <= number) low = middle;
      else high = middle - 1;
    }
    this.#likelyIndex = low;
    return low;
  }

  #setBits(number: number, bits: number): void {
    if (this.#pages.length === 0) this.#pages.push(this.#newPage([number], [0]));
    const index = this.#pageIndexOf(number);
    let page = this.#pages[index]!;
    if (page.owner !== this.#token) page = this.#copyPage(index);
    const slot = slotFrom(page, number);
    if (page.numbers[slot] !== number) {
      page.numbers.splice(slot, 0, number);
      page.words.splice(slot, 0, 0);
    }
    const added = countBits(bits & ~page.words[slot]!);
    page.words[slot]! |= bits;
    page.count += added;
    this.#size += added;
    if (page.numbers.length <= pageWordsMax) return;
    // Most records are retained in ascending order, and then leave full pages behind them.
    const isAtEnd = index === this.#pages.length - 1 && slot === pageWordsMax;
    this.#split(index, isAtEnd ? slot : pageWordsMax / 2);
  }

  #split(index: number, slot: number): void {
    const { numbers, words } = this.#pages[index]!;
    const lower = this.#newPage(numbers.slice(0, slot), words.slice(0, slot));
    const upper = this.#newPage(numbers.slice(slot), words.slice(slot));
    this.#pages.splice(index, 1, lower, upper);
  }

  #removeWord(index: number, slot: number): void {
    const { numbers, words } = this.#pages[index]!;
    numbers.splice(slot, 1);
    words.splice(slot, 1);
    if (numbers.length === 0) this.#pages.splice(index, 1);
    else this.#joinIfSparse(index);
    this.#joinIfSparse(index - 1);
  }

  /** Joins a page with the next one, so that the few positions that stay in each page do not keep a page each. */
  #joinIfSparse(index: number): void {
    if (index < 0 || index + 1 >= this.#pages.length) return;
    const lower = this.#pages[index]!;
    const upper = this.#pages[index + 1]!;
    if (lower.numbers.length + upper.numbers.length > joinedWordsMax) return;
    this.#pages.splice(index, 2, this.#newPage(lower.numbers.concat(upper.numbers), lower.words.concat(upper.words)));
  }

  /** Replaces a page that a frozen set shares. */
  #copyPage(index: number): Page {
    const { numbers, words } = this.#pages[index]!;
    const copy = this.#newPage(numbers.slice(), words.slice());
    this.#pages[index] = copy;
    return copy;
  }

  #newPage(numbers: number[], words: number[]): Page {
    let count = 0;
    for (const word of words) count += countBits(word);
    return { numbers, words, count, owner: this.#token };
  }
}

/** Returns the slot of the first word with this number or a higher one; the page's length if it has none. */
function slotFrom({ numbers }: Page, number: number): number {
  if (number <= numbers[0]!) return 0;
  let high = numbers.length - 1;
  if (number >= numbers[high]!) return number === numbers[high] ? high : high + 1;
  let low = 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (numbers[middle]! < number) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The position of the lowest set bit. */
function firstPositionOf(number: number, word: number): number {
  return number * wordPositions + (31 - Math.clz32(word & -word));
}

/** Counts a page's positions from `from` to `to`, both included. */
function countInPage(page: Page, from: number, to: number): number {
  const { numbers, words } = page;
  const firstNumber = Math.floor(from / wordPositions);
  const lastNumber = Math.floor(to / wordPositions);
  let count = 0;
  for (let slot = slotFrom(page, firstNumber); slot < numbers.length && numbers[slot]! <= lastNumber; slot++) {
    let word = words[slot]!;
    if (numbers[slot] === firstNumber) word &= -1 << (from & 31);
    if (numbers[slot] === lastNumber) word &= -1 >>> (31 - (to & 31));
    count += countBits(word);
  }
  return count;
}

/** Counts the set bits of a 32-bit word by adding them in pairs, in groups of four, and in bytes. */
function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x5555_5555);
  const fours = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
