import { decodeJavaText } from './java-text.ts';

/** Bytes from a client that do not have the form that they must have. The message names the fault. */
export class MalformedData extends Error {
  override readonly name = 'MalformedData';
}

/** Up to this length, a loop finds ASCII text faster than a native call. */
const loopedTextMax = 128;
/** Short ASCII names that have been read, by a hash of their last bytes, in which the ids of connections differ. */
const knownNames = Array.from({ length: 1024 }, () => '');
const hashedBytes = 12;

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
    return (this.#bytes[this.#advance(1)]! << 24) >> 24;
  }

  short(): number {
    return (this.unsignedShort() << 16) >> 16;
  }

  unsignedShort(): number {
    const at = this.#advance(2);
    return (this.#bytes[at]! << 8) | this.#bytes[at + 1]!;
  }

  int(): number {
    const bytes = this.#bytes;
    const at = this.#advance(4);
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  }

  /** For times and counters. A value beyond 2⁵³ is rounded. */
  long(): number {
    return this.int() * 2 ** 32 + (this.int() >>> 0);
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

  /** Like `shortText`, and faster for a text that has been read before. */
  name(): string {
    const bytes = this.#bytes;
    const length = this.unsignedShort();
    if (length > loopedTextMax || length > this.remaining) return this.text(length);
    const start = this.#at;
    let slot = length;
    for (let i = Math.max(0, length - hashedBytes); i < length; i++)
      slot = (31 * slot + bytes[start + i]!) & (knownNames.length - 1);
    const known = knownNames[slot]!;
    let isKnown = known.length === length;
    for (let i = 0; isKnown && i < length; i++) isKnown = known.charCodeAt(i) === bytes[start + i];
    if (isKnown) {
      this.#at += length;
      return known;
    }
    const text = this.text(length);
    if (Buffer.byteLength(text) === text.length) knownNames[slot] = text;
    return text;
  }

  /** Returns the offset of the next `count` bytes, and passes over them. */
  #advance(count: number): number {
    const start = this.#at;
    if (count < 0 || count > this.remaining) throw this.#beyondEnd(count);
    this.#at += count;
    return start;
  }

  #beyondEnd(count: number): MalformedData {
    return new MalformedData(`a value at offset ${this.#at} claims ${count} bytes, but ${this.remaining} are left`);
  }
}
