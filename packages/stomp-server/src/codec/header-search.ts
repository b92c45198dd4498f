import { asBuffer, backslashByte, blankByte, colonByte, decodeRange, lineFeed } from './bytes.ts';
import { escapeText, unescapeText } from './escaping.ts';
import type { StompVersion } from './escaping.ts';

const VERSIONS: readonly StompVersion[] = ['1.0', '1.1', '1.2'];

/** In a block up to this size a loop is faster than the native call (bench/selectors.ts). */
const loopedSearchMax = 256;

/** Finds headers of one name in stored header blocks without decoding the others. */
export class HeaderSearch {
  /** The beginning of a line with that name, including the preceding LF; null if the version can't express the name. */
  readonly #linePrefixes: Readonly<Record<StompVersion, Buffer | null>>;

  constructor(name: string) {
    const [first = null, second = null, third = null] = VERSIONS.map((version) => encodeLinePrefix(name, version));
    this.#linePrefixes = { '1.0': first, '1.1': second, '1.2': third };
  }

  /**
   * The value of the first header of that name, like `Frame.header`; null if absent (STOMP 1.2, Repeated Header
   * Entries). `block` is a stored block: well-formed lines, each terminated by LF, in the escaping of `version`.
   */
  valueIn(block: Uint8Array, version: StompVersion): string | null {
    const line = this.#linePrefixes[version];
    if (line === null) return null;
    const bytes = asBuffer(block);
    let start = findLine(bytes, line);
    if (start < 0) return null;
    let end = start;
    let hasBackslash = false;
    for (; end < bytes.length && bytes[end] !== lineFeed; end++) if (bytes[end] === backslashByte) hasBackslash = true;
    if (version === '1.0') {
      // Like Frame: 1.0 pads values and has no empty ones.
      while (start < end && bytes[start] === blankByte) start++;
      while (start < end && bytes[end - 1] === blankByte) end--;
      return start === end ? null : decodeRange(bytes, start, end);
    }
    const text = decodeRange(bytes, start, end);
    return hasBackslash ? unescapeText(text, version) : text;
  }

  /**
   * Returns the block with a new value in the first header of that name, if present. `value` must need no escaping in
   * any version.
   */
  replaceIn(block: Uint8Array, version: StompVersion, value: string): Uint8Array {
    const line = this.#linePrefixes[version];
    const bytes = asBuffer(block);
    const start = line === null ? -1 : findLine(bytes, line);
    if (start < 0) return block;
    return Buffer.concat([
      bytes.subarray(0, start),
      Buffer.from(value),
      bytes.subarray(bytes.indexOf(lineFeed, start)),
    ]);
  }

  /** Returns the block without the first header of that name, if present. */
  removeFrom(block: Uint8Array, version: StompVersion): Uint8Array {
    const line = this.#linePrefixes[version];
    const bytes = asBuffer(block);
    const start = line === null ? -1 : findLine(bytes, line);
    if (line === null || start < 0) return block;
    return Buffer.concat([
      bytes.subarray(0, start - line.length + 1),
      bytes.subarray(bytes.indexOf(lineFeed, start) + 1),
    ]);
  }
}

/** Each name has exactly one encoding per version, so a search for the encoded name is sufficient. */
function encodeLinePrefix(name: string, version: StompVersion): Buffer | null {
  const written = escapeText(name, version, true);
  if (unescapeText(written, version) !== name) return null;
  return Buffer.concat([Buffer.of(lineFeed), Buffer.from(written), Buffer.of(colonByte)]);
}

/**
 * The offset after the name and colon of the first matching line, or -1. The block's first line has no preceding LF.
 */
function findLine(bytes: Buffer, line: Buffer): number {
  if (matchesLineAt(bytes, -1, line)) return line.length - 1;
  if (bytes.length > loopedSearchMax) {
    const at = bytes.indexOf(line);
    return at < 0 ? -1 : at + line.length;
  }
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] === lineFeed && matchesLineAt(bytes, at, line)) return at + line.length;
  }
  return -1;
}

/** Whether the line follows the LF at `at`. */
function matchesLineAt(bytes: Buffer, at: number, line: Buffer): boolean {
  if (bytes.length < at + line.length) return false;
  for (let i = 1; i < line.length; i++) if (bytes[at + i] !== line[i]) return false;
  return true;
}
