const bits28 = 0x1000_0000;
const scaleMax = 2 ** 49;

/** Maximum size of an encoded number, in bytes. */
export const varintBytesMax = 8;

/** Bytes that are being read. `at` is the offset of the next byte, `end` the offset after the last one. */
export interface ReadCursor {
  readonly bytes: Uint8Array;
  at: number;
  readonly end: number;
}

/**
 * Writes an integer from 0 to 2^53 − 1 in groups of seven bits, lowest first. The highest bit of a byte says that more
 * follow. Returns the offset after it; the bytes must have room for `varintBytesMax`.
 */
export function writeVarint(bytes: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  if (rest >= bits28) {
    // `&` keeps the lowest bits of any safe integer. `%` is a call into the C library for numbers beyond 32 bits.
    const low = rest & (bits28 - 1);
    bytes[at++] = (low & 0x7f) | 0x80;
    bytes[at++] = ((low >>> 7) & 0x7f) | 0x80;
    bytes[at++] = ((low >>> 14) & 0x7f) | 0x80;
    bytes[at++] = ((low >>> 21) & 0x7f) | 0x80;
    rest = (rest - low) / bits28;
  }
  while (rest >= 0x80) {
    bytes[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[at++] = rest;
  return at;
}

/**
 * Reads a number written by `writeVarint` and moves the cursor behind it. Returns −1 if the bytes end too early or the
 * number is too long. Bytes from outside may hold a number above 2^53 − 1.
 */
export function readVarint(cursor: ReadCursor): number {
  const { bytes, end } = cursor;
  let value = 0;
  for (let scale = 1; cursor.at < end && scale <= scaleMax; scale *= 0x80) {
    const byte = bytes[cursor.at++]!;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
  return -1;
}

/** Returns the offset after the number at `from`. */
export function skipVarint(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at++]! >= 0x80);
  return at;
}

/** Returns the offset after the number at `from` if it equals `value`; else 0. */
export function matchVarint(bytes: Uint8Array, from: number, value: number): number {
  let rest = value;
  for (let at = from; at < bytes.length; at++) {
    const byte = bytes[at]!;
    const low = rest & 0x7f;
    if (low !== (byte & 0x7f)) return 0;
    rest = (rest - low) / 0x80;
    if (byte < 0x80) return rest === 0 ? at + 1 : 0;
  }
  return 0;
}
