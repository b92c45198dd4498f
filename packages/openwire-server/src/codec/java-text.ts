// Java writes text in a variant of UTF-8 (java.io.DataInput, "Modified UTF-8"). It differs in two points: NUL takes the
// two bytes C0 80, and a character beyond U+FFFF is written as two surrogates of three bytes each.
import { isAscii, isUtf8 } from 'node:buffer';

const replacement = 0xfffd;
/** How many code units become a string in one call. */
const unitsPerCall = 4096;

function isContinuation(bytes: Uint8Array, at: number): boolean {
  return ((bytes[at] ?? 0) & 0xc0) === 0x80;
}

/** The number of bytes of the character at `at`; 0 if these bytes are not a character. */
function lengthAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return 1;
  const length = first < 0xc0 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : first < 0xf5 ? 4 : 0;
  for (let i = 1; i < length; i++) if (!isContinuation(bytes, at + i)) return 0;
  return length;
}

function codeAt(bytes: Uint8Array, at: number, length: number): number {
  if (length === 1) return bytes[at]!;
  let code = bytes[at]! & (0xff >> (length + 1));
  for (let i = 1; i < length; i++) code = (code << 6) | (bytes[at + i]! & 0x3f);
  return code;
}

/**
 * Decodes Java's variant, and standard UTF-8 too, in which a client passes on the properties that it has received. A
 * surrogate without its partner is kept. Bytes that are no character become U+FFFD.
 */
export function decodeJavaText(bytes: Buffer): string {
  if (isAscii(bytes)) return bytes.toString('latin1');
  let text = '';
  const codes: number[] = [];
  for (let at = 0; at < bytes.length;) {
    const length = lengthAt(bytes, at);
    const code = length === 0 ? replacement : codeAt(bytes, at, length);
    codes.push(code > 0x10ffff ? replacement : code);
    at += length || 1;
    if (codes.length === unitsPerCall) text += String.fromCodePoint(...codes.splice(0));
  }
  return text + String.fromCodePoint(...codes);
}

/**
 * Converts a body without making a string of it, which would block the event loop much longer. Null: it is no Unicode
 * text, as with a surrogate that lacks its partner.
 */
export function javaTextToUtf8(bytes: Buffer): Buffer | null {
  const text = Buffer.allocUnsafe(bytes.length);
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at]!;
    if (first === 0xc0 && bytes[at + 1] === 0x80) {
      text[end++] = 0;
      at += 2;
    } else if (first === 0xed && isSurrogateAt(bytes, at, 0xa0) && isSurrogateAt(bytes, at + 3, 0xb0)) {
      const code = 0x10000 + ((codeAt(bytes, at, 3) & 0x3ff) << 10) + (codeAt(bytes, at + 3, 3) & 0x3ff);
      text[end++] = 0xf0 | (code >> 18);
      for (let shift = 12; shift >= 0; shift -= 6) text[end++] = 0x80 | ((code >> shift) & 0x3f);
      at += 6;
    } else text[end++] = bytes[at++]!;
  }
  return isUtf8(text.subarray(0, end)) ? text.subarray(0, end) : null;
}

/** `half`: 0xa0 for a high surrogate, and 0xb0 for a low one. */
function isSurrogateAt(bytes: Uint8Array, at: number, half: number): boolean {
  return bytes[at] === 0xed && ((bytes[at + 1] ?? 0) & 0xf0) === half && isContinuation(bytes, at + 2);
}

/** Encodes text in Java's variant. If that takes more than `bytesMax`, the end of the text is left out. */
export function encodeJavaText(text: string, bytesMax: number = Infinity): Buffer {
  const bytes = Buffer.allocUnsafe(3 * text.length);
  let end = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    const length = unit > 0 && unit < 0x80 ? 1 : unit < 0x800 ? 2 : 3;
    if (end + length > bytesMax) break;
    if (length === 1) bytes[end++] = unit;
    else {
      if (length === 3) bytes[end++] = 0xe0 | (unit >> 12);
      bytes[end++] = length === 3 ? 0x80 | ((unit >> 6) & 0x3f) : 0xc0 | (unit >> 6);
      bytes[end++] = 0x80 | (unit & 0x3f);
    }
  }
  return bytes.subarray(0, end);
}

/** Whether the bytes mean the same in both encodings, because they have no NUL and no character beyond U+FFFF. */
export function isCommonText(bytes: Uint8Array): boolean {
  if (isAscii(bytes)) return !bytes.includes(0);
  return isUtf8(bytes) && !differingBytes.some((byte) => bytes.includes(byte));
}

/** NUL, and the first bytes of characters beyond U+FFFF. `isUtf8` rules out Java's forms of both. */
const differingBytes = [0, 0xf0, 0xf1, 0xf2, 0xf3, 0xf4];
