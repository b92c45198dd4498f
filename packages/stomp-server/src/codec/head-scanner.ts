import {
  backslashByte,
  blankByte,
  colonByte,
  carriageReturn,
  lineFeed,
  nulByte,
  matchesBytes,
  ORDINARY,
} from './bytes.ts';
import { findUndefinedEscape } from './escaping.ts';
import { sanitizeBytes } from './stomp-error.ts';
import type { EscapingRule } from './escaping.ts';
import type { StompErrorCode } from './stomp-error.ts';

/** An error in a frame's head: the text after `COMMAND: `, and the affected header. */
export interface HeadError {
  readonly code: StompErrorCode;
  readonly message: string;
  readonly header?: string;
}

const CONTENT_LENGTH = 'content-length';
const CONTENT_LENGTH_BYTES = Buffer.from(CONTENT_LENGTH);

/** One of 32 bits for a header name, by its length and its first octet. */
export function nameBit(length: number, first: number): number {
  return 1 << (length + first);
}

/**
 * Scans header lines octet by octet, once, and resumes where it stopped when more bytes arrive. All offsets are
 * relative to the frame's first octet, because the bytes move when chunks are joined.
 */
export class HeadScanner {
  /** Name start, colon and end of each header line. Each head gets a new array, which its frame keeps. */
  lines: number[] = [];
  nameBits = 0;
  hasBackslash = false;
  hasBackslashInName = false;
  hasCarriageReturn = false;
  hasColonInValue = false;
  isAscii = true;
  /** Valid after a complete scan: the body starts at `bodyStart`, the header lines end at `end`. */
  end = 0;
  bodyStart = 0;
  error: HeadError | null = null;
  readonly #bytesMax: number;
  readonly #headersMax: number;
  #at = 0;
  #lineStart = 0;
  #colon = -1;
  #contentLengthLine = -1;

  constructor(bytesMax: number, headersMax: number) {
    this.#bytesMax = bytesMax;
    this.#headersMax = headersMax;
  }

  /** Begins a head whose command line ends just before `at`. */
  start(at: number): void {
    this.lines = [];
    this.nameBits = 0;
    this.hasBackslash = false;
    this.hasBackslashInName = false;
    this.hasCarriageReturn = false;
    this.hasColonInValue = false;
    this.isAscii = true;
    this.error = null;
    this.#at = at;
    this.#lineStart = at;
    this.#colon = -1;
    this.#contentLengthLine = -1;
  }

  /**
   * Continues with the frame that begins at `base`, up to `end`. Returns true when the head is complete; false when
   * more bytes are needed or `error` has been set. The result does not depend on how the bytes were split.
   */
  scan(bytes: Uint8Array, base: number, end: number): boolean {
    const limit = base + this.#bytesMax;
    const stop = end < limit ? end : limit;
    let lineStart = base + this.#lineStart;
    let colon = this.#colon;
    let at = base + this.#at;
    for (; at < stop; at++) {
      const byte = bytes[at]!;
      if (ORDINARY[byte] === 1) continue;
      if (byte === colonByte) {
        if (colon < 0) colon = at - base;
        else this.hasColonInValue = true;
      } else if (byte === lineFeed) {
        const lineEnd = at > lineStart && bytes[at - 1] === carriageReturn ? at - 1 : at;
        if (lineEnd === lineStart) {
          this.end = lineStart - base;
          this.bodyStart = at + 1 - base;
          return true;
        }
        if (!this.#addLine(bytes, base, lineStart, colon, lineEnd)) return false;
        lineStart = at + 1;
        colon = -1;
      } else if (byte === backslashByte) {
        this.hasBackslash = true;
        if (colon < 0) this.hasBackslashInName = true;
      } else if (byte === carriageReturn) this.hasCarriageReturn = true;
      else if (byte === nulByte) return this.#failAtNul(bytes, lineStart, colon < 0 ? at : base + colon);
      else this.isAscii = false;
    }
    this.#at = at - base;
    this.#lineStart = lineStart - base;
    this.#colon = colon;
    if (at < limit) return false;
    this.error = {
      code: 'headers-too-large',
      message: `more than ${this.#bytesMax} bytes before the body`,
    };
    return false;
  }

  /** After a complete scan: whether every header is valid under `rule`. Cheap unless a backslash or CR was found. */
  validate(bytes: Uint8Array, base: number, rule: EscapingRule): boolean {
    const { lines } = this;
    for (let i = 0; i < lines.length && this.hasBackslash; i += 3) {
      const at = findUndefinedEscape(bytes, base + lines[i]!, base + lines[i + 2]!, rule);
      if (at < 0) continue;
      const header = sanitizeBytes(bytes, base + lines[i]!, base + lines[i + 1]!);
      const escape = sanitizeBytes(bytes, at, Math.min(at + 2, base + lines[i + 2]!));
      const message = `undefined escape ${escape} in header ${header} (STOMP ${rule})`;
      this.error = { code: 'undefined-escape', message, header };
      return false;
    }
    if (!this.hasCarriageReturn || rule !== '1.2') return true;
    // STOMP 1.2, Augmented BNF: a CR is part of a line end or escaped as \r. Earlier versions allow it in values.
    for (let i = 0; i < lines.length; i += 3) {
      for (let at = base + lines[i]!; at < base + lines[i + 2]!; at++) {
        if (bytes[at] !== carriageReturn) continue;
        const header = sanitizeBytes(bytes, base + lines[i]!, base + lines[i + 1]!);
        this.error = {
          code: 'malformed-header',
          message: `bare CR in header ${header} (STOMP 1.2)`,
          header,
        };
        return false;
      }
    }
    return true;
  }

  /** The content-length; -1 if absent, or -2 with `error` set if invalid. May exceed any limit. */
  contentLength(bytes: Uint8Array, base: number): number {
    if (this.#contentLengthLine < 0) return -1;
    let at = base + this.lines[this.#contentLengthLine + 1]! + 1;
    let end = base + this.lines[this.#contentLengthLine + 2]!;
    // Padding is accepted in every version: 1.0's examples use it, and the value stays unambiguous.
    while (at < end && bytes[at] === blankByte) at++;
    while (at < end && bytes[end - 1] === blankByte) end--;
    let length = at < end ? 0 : -1;
    for (; at < end && length >= 0; at++) {
      const digit = bytes[at]! - 0x30;
      length = digit >= 0 && digit <= 9 ? Math.min(length * 10 + digit, Number.MAX_SAFE_INTEGER) : -1;
    }
    if (length >= 0) return length;
    const shown = this.contentLengthText(bytes, base);
    const message = `content-length ${shown === '' ? 'is empty' : `is not a number of bytes: ${shown}`}`;
    this.error = { code: 'bad-content-length', message, header: CONTENT_LENGTH };
    return -2;
  }

  /** The content-length as the peer wrote it, made safe for a message. Only valid if the header exists. */
  contentLengthText(bytes: Uint8Array, base: number): string {
    const at = base + this.lines[this.#contentLengthLine + 1]! + 1;
    return sanitizeBytes(bytes, at, base + this.lines[this.#contentLengthLine + 2]!).trim();
  }

  #addLine(bytes: Uint8Array, base: number, lineStart: number, colon: number, lineEnd: number): boolean {
    if (colon < 0) {
      const header = sanitizeBytes(bytes, lineStart, lineEnd);
      this.error = {
        code: 'malformed-header',
        message: `header line without a colon: ${header}`,
        header,
      };
      return false;
    }
    const start = lineStart - base;
    if (colon === start) {
      const message = `header line without a name: ${sanitizeBytes(bytes, lineStart, lineEnd)}`;
      this.error = { code: 'malformed-header', message };
      return false;
    }
    if (this.lines.length >= this.#headersMax * 3) {
      this.error = { code: 'too-many-headers', message: `more than ${this.#headersMax} headers` };
      return false;
    }
    if (
      colon - start === CONTENT_LENGTH.length &&
      this.#contentLengthLine < 0 &&
      matchesBytes(bytes, lineStart, CONTENT_LENGTH_BYTES)
    ) {
      this.#contentLengthLine = this.lines.length; // the first one applies (STOMP 1.2, Repeated Header Entries)
    }
    this.nameBits |= nameBit(colon - start, bytes[lineStart]!);
    this.lines.push(start, colon, lineEnd - base);
    return true;
  }

  /** Shows only the header's name, since its value may be a secret. */
  #failAtNul(bytes: Uint8Array, lineStart: number, nameEnd: number): boolean {
    const header = sanitizeBytes(bytes, lineStart, nameEnd);
    const where = header === '' ? 'instead of the blank line' : `behind ${header}`;
    this.error = { code: 'malformed-header', message: `NUL among the headers, ${where}`, header };
    return false;
  }
}
