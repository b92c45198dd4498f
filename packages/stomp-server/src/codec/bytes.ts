// The octets that delimit a frame's parts (STOMP 1.2, Augmented BNF).
export const NUL = 0x00;
export const LF = 0x0a;
export const CR = 0x0d;
export const BLANK = 0x20;
export const COLON = 0x3a;
export const BACKSLASH = 0x5c;

/** 1 for the ASCII octets that have no meaning in a header line and that no version escapes. */
export const ORDINARY: Uint8Array = Uint8Array.from({ length: 256 }, (_, octet) =>
  octet > 0x7f || [NUL, LF, CR, COLON, BACKSLASH].includes(octet) ? 0 : 1,
);

/** The client also runs in browsers, which have no Buffer. The writer and the client reach it through these functions. */
const HAS_BUFFER = typeof Buffer === 'function';
const encoder = /* @__PURE__ */ new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

/** Memory with any content. */
export function allocateBytes(size: number): Uint8Array {
  return HAS_BUFFER ? Buffer.allocUnsafe(size) : new Uint8Array(size);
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
const LOOPED_COPY_MAX = 64;

/** Copies `[from, to)` to `target` at `at`. Returns the offset after the copy. */
export function copyRange(bytes: Buffer, from: number, to: number, target: Buffer, at: number): number {
  if (to - from > LOOPED_COPY_MAX) return at + bytes.copy(target, at, from, to);
  let end = at;
  for (let i = from; i < to; i++) target[end++] = bytes[i]!;
  return end;
}
