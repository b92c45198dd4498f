import { decodeJavaText } from './java-text.ts';

/** Bytes from a client that do not have the form that they must have. The message names the fault. */
export class MalformedData extends Error {
  override readonly name = 'MalformedData';
}

/** Up to this length, a loop finds ASCII text faster than a native call. */
const loopedTextMax = 128;

/**
 * Reads the big-endian values of Java's `DataOutput`. No method reads beyond the end, or allocates memory for a length
 * that the bytes only claim: each throws `MalformedData` instead.
 */
export class DataReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get offset(): number {
    return this.#at;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  boolean(): boolean {
    return this.#bytes[this.#advance(1)] !== 0;
  }

  byte(): number {
    return this.#bytes.readInt8(this.#advance(1));
  }

  short(): number {
    return this.#bytes.readInt16BE(this.#advance(2));
  }

  unsignedShort(): number {
    return this.#bytes.readUInt16BE(this.#advance(2));
  }

  int(): number {
    return this.#bytes.readInt32BE(this.#advance(4));
  }

  /** For times and counters. A value beyond 2⁵³ is rounded. */
  long(): number {
    const at = this.#advance(8);
    return this.#bytes.readInt32BE(at) * 2 ** 32 + this.#bytes.readUInt32BE(at + 4);
  }

  exactLong(): bigint {
    return this.#bytes.readBigInt64BE(this.#advance(8));
  }

  float(): number {
    return this.#bytes.readFloatBE(this.#advance(4));
  }

  double(): number {
    return this.#bytes.readDoubleBE(this.#advance(8));
  }

  /** Returns a view of the next bytes. */
  bytes(length: number): Buffer {
    return this.#bytes.subarray(this.#advance(length), this.#at);
  }

  /** Returns a view of what has been read since `offset`. */
  bytesSince(offset: number): Buffer {
    return this.#bytes.subarray(offset, this.#at);
  }

  text(length: number): string {
    const bytes = this.#bytes;
    const start = this.#advance(length);
    let bits = length > loopedTextMax ? 0x80 : 0;
    for (let at = start; at < this.#at && bits < 0x80; at++) bits |= bytes[at]!;
    return bits < 0x80 ? bytes.toString('latin1', start, this.#at) : decodeJavaText(this.bytesSince(start));
  }

  /** Text behind its length in two bytes. */
  shortText(): string {
    return this.text(this.unsignedShort());
  }

  /** Returns the offset of the next `count` bytes, and passes over them. */
  #advance(count: number): number {
    const start = this.#at;
    if (count < 0 || count > this.remaining)
      throw new MalformedData(`a value at offset ${start} claims ${count} bytes, but ${this.remaining} are left`);
    this.#at += count;
    return start;
  }
}
