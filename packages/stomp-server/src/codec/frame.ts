import { backslashByte, blankByte, decodeRange, EMPTY, joinKept, matchesAscii } from './bytes.ts';
import { escapeText, unescapeText } from './escaping.ts';
import { nameBit } from './head-scanner.ts';
import type { Command } from './command.ts';
import type { EscapingRule, StompVersion } from './escaping.ts';

/**
 * The parsed head of a frame. Offsets are relative to `base`. `lines` holds three offsets per header: name start,
 * colon, end.
 */
export interface FrameHead {
  readonly bytes: Buffer;
  readonly base: number;
  readonly lines: readonly number[];
  /**
   * The `nameBit`s of all headers. Most headers that a session asks for are absent, and an unset bit shows that without
   * a search.
   */
  readonly nameBits: number;
  readonly start: number;
  readonly end: number;
  readonly hasBackslash: boolean;
  /** Many frames have an escape in a value, such as the colons of an id or a time. Hardly any has one in a name. */
  readonly hasBackslashInName: boolean;
  readonly hasCarriageReturn: boolean;
  /** Whether a header's value contains an unescaped colon. */
  readonly hasColonInValue: boolean;
  readonly isAscii: boolean;
}

/**
 * One frame. Its header block and body are views of the received bytes (a large split body has its own buffer). They
 * never change, and keep the whole chunk alive: copy data that outlives the turn. Header text is decoded on demand.
 */
export class Frame {
  readonly command: Command;
  /** The protocol version when the frame was read, which determines the escaping of `headerBlock`. */
  readonly version: StompVersion;
  /** Whether the frame had a `content-length`, by which NMS.Stomp distinguishes bytes from text. */
  readonly hasContentLength: boolean;
  readonly bodyLength: number;
  readonly head: FrameHead;
  readonly rule: EscapingRule;
  readonly #bodyBytes: Buffer;
  readonly #bodyStart: number;

  constructor(
    command: Command,
    version: StompVersion,
    rule: EscapingRule,
    head: FrameHead,
    bodyBytes: Buffer,
    bodyStart: number,
    bodyLength: number,
    hasContentLength: boolean,
  ) {
    this.command = command;
    this.version = version;
    this.hasContentLength = hasContentLength;
    this.bodyLength = bodyLength;
    this.head = head;
    this.rule = rule;
    this.#bodyBytes = bodyBytes;
    this.#bodyStart = bodyStart;
  }

  /** The body's bytes, as a new view at each call. */
  get body(): Uint8Array {
    if (this.bodyLength === 0) return EMPTY;
    return this.#bodyBytes.subarray(this.#bodyStart, this.#bodyStart + this.bodyLength);
  }

  /** The header lines as received, each with its line end, without the blank line; a new view at each call. */
  get headerBlock(): Uint8Array {
    const { bytes, base, start, end } = this.head;
    return bytes.subarray(base + start, base + end);
  }

  /** A copy with its own bytes, which keeps no received chunk alive. */
  copy(): Frame {
    const { bytes, base, end } = this.head;
    const copy = joinKept([bytes.subarray(base, base + end), this.body]);
    const { command, version, rule, bodyLength, hasContentLength } = this;
    return new Frame(
      command,
      version,
      rule,
      { ...this.head, bytes: copy, base: 0 },
      copy,
      end,
      bodyLength,
      hasContentLength,
    );
  }

  /** The bytes of head and body. */
  get size(): number {
    return this.head.end + this.bodyLength;
  }

  get headerCount(): number {
    return this.head.lines.length / 3;
  }

  /**
   * The first header of that name, decoded; undefined if absent (STOMP 1.2, Repeated Header Entries). In 1.0 a header
   * must have a value (Augmented BNF): an empty header counts as absent, because no answer could repeat it, as a
   * RECEIPT must repeat `receipt`. `usual`: a value that is likely, and is then returned without decoding.
   */
  header(name: string, usual?: string): string | undefined {
    const line = this.#findLine(name);
    if (line < 0) return undefined;
    const value = this.#valueAt(line, usual);
    return value === '' && this.rule === '1.0' ? undefined : value;
  }

  /** The first header of that name as a safe integer; null: it is absent, or has anything but digits. */
  naturalNumber(name: string): number | null {
    const line = this.#findLine(name);
    if (line < 0) return null;
    const { bytes, base, lines } = this.head;
    const start = base + lines[line + 1]! + 1;
    const end = base + lines[line + 2]!;
    let value = 0;
    for (let at = start; at < end; at++) {
      const digit = bytes[at]! - 0x30;
      if (digit < 0 || digit > 9) return null;
      value = value * 10 + digit;
    }
    return start < end && value <= Number.MAX_SAFE_INTEGER ? value : null;
  }

  /** The value of the first header of that name as it was received; undefined if absent. */
  headerBytes(name: string): Uint8Array | undefined {
    const line = this.#findLine(name);
    const { bytes, base, lines } = this.head;
    return line < 0 ? undefined : bytes.subarray(base + lines[line + 1]! + 1, base + lines[line + 2]!);
  }

  /**
   * Returns a value of this header that `allowed` rejects; undefined: there is none. It examines every line that a
   * receiver could take for the header: some libraries use the last repetition or trim names, and a receiver of 1.0
   * gets no empty header, so it sees the next repetition.
   */
  findOtherValue(name: string, allowed: (value: string) => boolean): string | undefined {
    const { bytes, base, lines, hasBackslashInName } = this.head;
    for (let i = 0; i < lines.length; i += 3) {
      const start = base + lines[i]!;
      const end = base + lines[i + 1]!;
      if (end - start < name.length) continue;
      const isNamed =
        isVisible(bytes[start]!) && isVisible(bytes[end - 1]!) && !(hasBackslashInName && hasEscape(bytes, start, end))
          ? end - start === name.length && matchesAscii(bytes, start, name)
          : escapeText(this.#nameAt(i), '1.0', true).trim() === name;
      if (!isNamed) continue;
      const value = this.#valueAt(i);
      if ((value !== '' || this.rule !== '1.0') && !allowed(value)) return value;
    }
    return undefined;
  }

  /** All headers, decoded and in order, including repeated ones. Any of the texts may keep all others alive. */
  headers(): [name: string, value: string][] {
    const { lines, isAscii } = this.head;
    if (isAscii && this.rule !== '1.0') return this.#asciiHeaders();
    const list: [string, string][] = [];
    for (let i = 0; i < lines.length; i += 3) list.push([this.#nameAt(i), this.#valueAt(i)]);
    return list;
  }

  /** In ASCII, the offsets of bytes are also those of characters, so one call can decode all lines. */
  #asciiHeaders(): [name: string, value: string][] {
    const { bytes, base, lines, end, hasBackslash, hasBackslashInName } = this.head;
    const text = decodeRange(bytes, base, base + end);
    const list: [string, string][] = [];
    for (let i = 0; i < lines.length; i += 3) {
      const name = text.slice(lines[i], lines[i + 1]);
      const value = text.slice(lines[i + 1]! + 1, lines[i + 2]);
      list.push([
        hasBackslashInName ? unescapeText(name, this.rule) : name,
        hasBackslash ? unescapeText(value, this.rule) : value,
      ]);
    }
    return list;
  }

  /** The index in `lines` of the first header of that name; -1 if absent. */
  #findLine(name: string): number {
    const { bytes, base, lines, nameBits, hasBackslashInName } = this.head;
    // An escape stands for one of these characters, so a name without them can be compared byte by byte.
    if ((hasBackslashInName && /[\\:\r\n]/.test(name)) || (!this.head.isAscii && !isAscii(name))) {
      for (let i = 0; i < lines.length; i += 3) if (this.#nameAt(i) === name) return i;
      return -1;
    }
    if ((nameBits & nameBit(name.length, name.charCodeAt(0))) === 0) return -1;
    for (let i = 0; i < lines.length; i += 3) {
      const start = lines[i]!;
      if (lines[i + 1]! - start === name.length && matchesAscii(bytes, base + start, name)) return i;
    }
    return -1;
  }

  #nameAt(line: number): string {
    const { bytes, base, lines } = this.head;
    return this.#decode(bytes, base + lines[line]!, base + lines[line + 1]!);
  }

  #valueAt(line: number, usual?: string): string {
    const { bytes, base, lines } = this.head;
    let start = base + lines[line + 1]! + 1;
    let end = base + lines[line + 2]!;
    if (this.rule === '1.0') {
      // STOMP 1.0 pads the values in its examples (`destination: /queue/a`), and so do its clients. 1.1 and 1.2 forbid
      // trimming.
      while (start < end && bytes[start] === blankByte) start++;
      while (start < end && bytes[end - 1] === blankByte) end--;
    }
    const mayBeUsual = usual?.length === end - start && !(this.head.hasBackslash && hasEscape(bytes, start, end));
    // Comparing bytes with UTF-16 units proves equal text only if one side is ASCII.
    const isUsual = mayBeUsual && matchesAscii(bytes, start, usual) && (this.head.isAscii || isAscii(usual));
    return isUsual ? usual : this.#decode(bytes, start, end);
  }

  #decode(bytes: Buffer, start: number, end: number): string {
    const text = decodeRange(bytes, start, end);
    return this.head.hasBackslash ? unescapeText(text, this.rule) : text;
  }
}

function hasEscape(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] === backslashByte) return true;
  return false;
}

function isVisible(byte: number): boolean {
  return byte > blankByte && byte < 0x7f;
}

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return false;
  return true;
}
