import { encodeText, varintBytesMax, writeVarint } from '@lockstep/kernel';

const firstBytes = 4096;
/** The longest text that `text` encodes with a loop. A length up to this takes one byte. */
const loopedTextMax = 127;

/** Appends data to one growing buffer that is reused. */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;
  readonly #keptBytesMax: number;

  /** `keptBytesMax`: `clear` releases a larger buffer. */
  constructor(keptBytesMax: number) {
    this.#keptBytesMax = keptBytesMax;
    this.#bytes = new Uint8Array(firstBytes);
  }

  get length(): number {
    return this.#length;
  }

  clear(): void {
    this.#length = 0;
    if (this.#bytes.length > this.#keptBytesMax) this.#bytes = new Uint8Array(firstBytes);
  }

  /**
   * Directs further writes to the caller's bytes, starting at `at`. If they are too short, a larger copy replaces them.
   */
  into(bytes: Uint8Array, at: number): void {
    this.#bytes = bytes;
    this.#length = at;
  }

  /** Returns a view of the bytes from `from` to `to`, valid until the next write. */
  view(from: number, to: number): Uint8Array {
    return this.#bytes.subarray(from, to);
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  /** Writes an integer from 0 to 2^53 − 1. */
  number(value: number): void {
    this.#reserve(varintBytesMax);
    this.#length = writeVarint(this.#bytes, this.#length, value);
  }

  /** Writes an integer up to ±2^52, with the sign in the lowest bit so that small numbers of either sign stay short. */
  signed(value: number): void {
    this.number(value < 0 ? -value * 2 - 1 : value * 2);
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Writes the length and then the bytes. */
  prefixed(bytes: Uint8Array): void {
    this.number(bytes.length);
    this.raw(bytes);
  }

  /** Like `prefixed`, for a short part of the bytes, which a loop copies faster than a view is made. */
  prefixedPart(source: Uint8Array, from: number, to: number): void {
    this.number(to - from);
    this.#reserve(to - from);
    const bytes = this.#bytes;
    let at = this.#length;
    for (let i = from; i < to; i++) bytes[at++] = source[i]!;
    this.#length = at;
  }

  /** Like `prefixed`, for text in UTF-8. A loop encodes a short text much faster than `encodeText`. */
  text(text: string): void {
    const { length } = text;
    if (length > loopedTextMax) return this.prefixed(encodeText(text));
    this.#reserve(1 + length);
    const bytes = this.#bytes;
    const from = this.#length + 1;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return this.prefixed(encodeText(text));
      bytes[from + i] = code;
    }
    bytes[from - 1] = length;
    this.#length = from + length;
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}
