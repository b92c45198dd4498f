import { assert, decodeText, readVarint } from '@lockstep/kernel';

/** By length: a reused array for the codes of a short text. */
const codesByLength: readonly number[][] = Array.from({ length: 65 }, (_, length) => Array.from({ length }, () => 0));

/**
 * Reads data written by a `ByteWriter`. One object is reused for many inputs. Truncated input causes an AssertionError,
 * because only a bug or a damaged log can produce it.
 */
export class ByteReader {
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;

  /** Reads the bytes from `from` up to `end`. */
  start(bytes: Uint8Array, from: number = 0, end: number = bytes.length): void {
    this.bytes = bytes;
    this.at = from;
    this.end = end;
  }

  byte(): number {
    assert(this.at < this.end, 'bytes end too early');
    return this.bytes[this.at++]!;
  }

  number(): number {
    const value = readVarint(this);
    assert(value >= 0, 'a number ends too early or is too long');
    return value;
  }

  signed(): number {
    const folded = this.number();
    return folded % 2 === 0 ? folded / 2 : -(folded + 1) / 2;
  }

  /** Skips `length` bytes and returns the offset at which they start. */
  skip(length: number): number {
    const from = this.at;
    assert(length <= this.end - from, 'bytes end too early');
    this.at = from + length;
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
