import { assert } from './assert.ts';
import { decodeText } from './text.ts';
import { readVarint } from './varint.ts';

const noBytes = new Uint8Array(0);

/** By length: a reused array for the codes of a short text. */
const codesByLength: readonly number[][] = Array.from({ length: 65 }, (_, length) => Array.from({ length }, () => 0));

/**
 * Reads the fields of a command, a record or a snapshot. One object can be reused for many inputs. Truncated input
 * causes an AssertionError, because only a bug or a damaged log can produce it. Input from the network needs a
 * `NetworkReader`.
 */
export class ByteReader {
  bytes: Uint8Array;
  at = 0;
  end: number;

  constructor(bytes: Uint8Array = noBytes) {
    this.bytes = bytes;
    this.end = bytes.length;
  }

  /** Reads the bytes from `from` up to `end`. */
  start(bytes: Uint8Array, from: number = 0, end: number = bytes.length): void {
    this.bytes = bytes;
    this.at = from;
    this.end = end;
  }

  /** Handles a field that cannot be read. If this returns, the read gives 0 or no bytes. */
  protected fail(reason: string): void {
    assert(false, reason);
  }

  byte(): number {
    if (this.at < this.end) return this.bytes[this.at++]!;
    this.fail('bytes end too early');
    return 0;
  }

  number(): number {
    const value = readVarint(this);
    if (value >= 0) return value;
    this.fail('a number ends too early or is too long');
    return 0;
  }

  signed(): number {
    const folded = this.number();
    return folded % 2 === 0 ? folded / 2 : -(folded + 1) / 2;
  }

  /** Skips `length` bytes and returns the offset at which they start. */
  skip(length: number): number {
    const from = this.at;
    if (length <= this.end - from) this.at = from + length;
    else this.fail('bytes end too early');
    return from;
  }

  /** Returns a view of length-prefixed bytes. */
  prefixed(): Uint8Array {
    const length = this.number();
    const from = this.skip(length);
    return this.bytes.subarray(from, from + length);
  }

  /** Reads the result of `ByteWriter.text`. A loop decodes a short text much faster than `decodeText`. */
  text(): string {
    const length = this.number();
    const from = this.skip(length);
    const { bytes } = this;
    const codes = codesByLength[length];
    if (codes !== undefined) {
      let bits = 0;
      for (let i = 0; i < length; i++) bits |= codes[i] = bytes[from + i]!;
      if (bits <= 0x7f) return String.fromCharCode(...codes);
    }
    return decodeText(bytes.subarray(from, from + length));
  }
}
