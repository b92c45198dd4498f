// The octets that delimit a frame's parts (STOMP 1.2, Augmented BNF).
export const nulByte = 0x00;
export const lineFeed = 0x0a;
export const carriageReturn = 0x0d;
export const blankByte = 0x20;
export const colonByte = 0x3a;
export const backslashByte = 0x5c;

/** 1 for the ASCII octets that have no meaning in a header line and that no version escapes. */
export const ORDINARY: Uint8Array = Uint8Array.from({ length: 256 }, (_, octet) =>
  octet > 0x7f || [nulByte, lineFeed, carriageReturn, colonByte, backslashByte].includes(octet) ? 0 : 1,
);

/**
 * The client also runs in browsers, which have no Buffer. The writer and the client use Buffer only through the
 * functions of this file.
 */
const HAS_BUFFER = typeof Buffer === 'function';
const encoder = /* @__PURE__ */ new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

/** Returns memory that is not initialised. */
export function allocateBytes(size: number): Uint8Array {
  return HAS_BUFFER ? Buffer.allocUnsafe(size) : new Uint8Array(size);
}

/** The size of the slabs of `allocateKept`, and so the most memory that a small allocation keeps alive. */
const slabBytes = 8 * 1024;

let slab: ArrayBufferLike | null = null;
let slabUsed = 0;

/**
 * Like `allocateBytes`, for bytes that may wait for long, such as output to a socket. Small Buffers of Node.js share a
 * pool, and a single waiting Buffer keeps the whole pool alive. The pool's size is a setting of the process, 64 KiB in
 * new versions, so this function uses smaller slabs of its own.
 */
export function allocateKept(size: number): Uint8Array {
  if (!HAS_BUFFER) return new Uint8Array(size);
  if (size >= slabBytes / 2) return Buffer.allocUnsafeSlow(size);
  if (slab === null || slabUsed + size > slabBytes) {
    slab = Buffer.allocUnsafeSlow(slabBytes).buffer;
    slabUsed = 0;
  }
  const bytes = Buffer.from(slab, slabUsed, size);
  slabUsed += size;
  return bytes;
}

/** Joins the parts in memory of `allocateKept`. Not for browsers. */
export function joinKept(parts: readonly Uint8Array[]): Buffer {
  let length = 0;
  for (const part of parts) length += part.length;
  const joined = allocateKept(length);
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined as Buffer;
}

/**
 * The last copy that `isolateBytes` has made. The subscribers of a topic get the same frame, one after the other, and
 * so share one copy.
 */
let lastIsolated: { readonly bytes: Uint8Array; readonly copy: Uint8Array } | null = null;

/**
 * Returns a copy of short, immutable bytes that lie in a much larger buffer, so that they do not keep the buffer alive.
 * Returns other bytes unchanged. Not for browsers.
 */
export function isolateBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= slabBytes / 2 || bytes.length * 2 >= bytes.buffer.byteLength) return bytes;
  if (lastIsolated?.bytes !== bytes) {
    lastIsolated = { bytes, copy: Buffer.allocUnsafeSlow(bytes.length) };
    lastIsolated.copy.set(bytes);
  }
  return lastIsolated.copy;
}

export const EMPTY: Buffer = allocateBytes(0) as Buffer;

/** The same memory, with the fastest search and decoding that the platform has. */
export function asNative(bytes: Uint8Array): Uint8Array {
  return HAS_BUFFER ? asBuffer(bytes) : bytes;
}

export function encodeUtf8(text: string): Uint8Array {
  return HAS_BUFFER ? Buffer.from(text) : encoder.encode(text);
}

/** Writes UTF-8 into memory of `allocateBytes` that has room for it. Returns the number of bytes. */
export function writeUtf8(text: string, target: Uint8Array, at: number): number {
  return HAS_BUFFER
    ? (target as Buffer).write(text, at, 'utf8')
    : encoder.encodeInto(text, target.subarray(at)).written;
}

/** A Buffer over the same memory, for its native search and decoding. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The first offset of the text at or after `from`; -1: there is none. Not for browsers. */
export function indexOfText(bytes: Uint8Array, text: string, from: number): number {
  return asBuffer(bytes).indexOf(text, from);
}

/** The last offset of the text at or before `from`; -1: there is none. Not for browsers. */
export function lastIndexOfText(bytes: Uint8Array, text: string, from: number): number {
  return asBuffer(bytes).lastIndexOf(text, from);
}

/** Whether the ASCII `text` begins at `start`. The caller has checked that enough bytes follow. */
export function matchesAscii(bytes: Uint8Array, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) if (bytes[start + i] !== text.charCodeAt(i)) return false;
  return true;
}

/** Like `matchesAscii`, and faster, for text that has been encoded before. */
export function matchesBytes(bytes: Uint8Array, start: number, expected: Uint8Array): boolean {
  for (let i = 0; i < expected.length; i++) if (bytes[start + i] !== expected[i]) return false;
  return true;
}

/** Decodes UTF-8 in a Buffer, or in memory of `asNative` or `allocateBytes`. Invalid bytes become U+FFFD. */
export function decodeRange(bytes: Uint8Array, start: number, end: number): string {
  return HAS_BUFFER ? (bytes as Buffer).toString(undefined, start, end) : decoder.decode(bytes.subarray(start, end));
}

/** Up to this length a loop is faster than the native call. */
const loopedCopyMax = 64;

/** Copies `[from, to)` to `target` at `at`. Returns the offset after the copy. */
export function copyRange(bytes: Buffer, from: number, to: number, target: Buffer, at: number): number {
  if (to - from > loopedCopyMax) return at + bytes.copy(target, at, from, to);
  let end = at;
  for (let i = from; i < to; i++) target[end++] = bytes[i]!;
  return end;
}
