import { allocateKept, blankByte, colonByte, EMPTY, encodeUtf8, lineFeed, nulByte, writeUtf8 } from './bytes.ts';
import { isConnectFrame } from './command.ts';
import { escapeText, mayNeedEscaping, writeCommonText } from './escaping.ts';
import type { Command } from './command.ts';
import type { ErrorCode } from './error-codes.ts';
import type { EscapingRule, StompVersion } from './escaping.ts';

export interface FrameWriterOptions {
  /** The end of a frame: NUL LF on TCP and TLS (php-stomp needs the LF), NUL alone in a WebSocket message. */
  readonly frameEnd?: 'nul-lf' | 'nul';
}

const RECEIPT_ID = encodeUtf8('receipt-id');
const pieceBytesMin = 256;
const pieceBytesMax = 64 * 1024;
const spareBytes = 64;
/** A longer body becomes a chunk of its own instead of being copied. */
const copiedBodyBytesMax = 16 * 1024;
/** NUL and LF. */
const frameEndBytes = 2;
const hyphenByte = 0x2d;
const DIGITS = '0123456789abcdefghijklmnopqrstuvwxyz';

/**
 * Writes any number of frames of one connection into as few chunks as possible: `begin`, the headers in
 * order, `end`. Names and values are escaped as needed, but the writer does not check whether
 * the frame is valid. It holds no memory between `take` and the next frame.
 */
export class FrameWriter {
  /** The escaping for frames that begin from now on, except CONNECT, STOMP and CONNECTED. */
  version: StompVersion = '1.0';
  readonly #endsWithLf: boolean;
  #rule: EscapingRule = '1.0';
  #omitsEmptyValues = true;
  #piece: Uint8Array = EMPTY;
  /** The offset of the first byte that is not yet in `#chunks`. */
  #start = 0;
  #at = 0;
  /** Null instead of empty: each minor collection would copy a new array for every connection that has written. */
  #chunks: Uint8Array[] | null = null;
  /**
   * Only for a WebSocket, whose frames end with NUL alone: the number of chunks up to the end of each WebSocket
   * message.
   */
  #messageEnds: number[] | null = null;
  #sealedBytes = 0;
  #nextPieceBytes = pieceBytesMin;

  constructor(options: FrameWriterOptions = {}) {
    this.#endsWithLf = options.frameEnd !== 'nul';
  }

  /** Bytes written since the last `take`. */
  get pendingBytes(): number {
    return this.#sealedBytes + this.#at - this.#start;
  }

  begin(command: Command): void {
    const plain = isConnectFrame(command);
    this.#rule = plain ? 'plain' : this.version;
    this.#omitsEmptyValues = this.version === '1.0' || command === 'CONNECTED';
    this.#writeText(command, true, lineFeed);
  }

  /**
   * Writes an escaped header. Empty values are omitted from CONNECTED and in 1.0, because some clients fail on them.
   * A name that is given as bytes is written faster, and must need no escaping.
   */
  header(name: string | Uint8Array, value: string): void {
    if (value === '' && this.#omitsEmptyValues) return;
    this.#writeName(name);
    this.#writeText(value, false, lineFeed);
  }

  /** Writes a header whose value is a safe integer of at least 0. */
  number(name: string | Uint8Array, value: number): void {
    this.#writeName(name);
    this.#reserve(17);
    const piece = this.#piece;
    let digits = 1;
    for (let bound = 10; bound <= value; bound *= 10) digits++;
    let rest = value;
    for (let at = this.#at + digits - 1; at >= this.#at; at--) {
      const tenth = Math.floor(rest / 10);
      piece[at] = 0x30 + (rest - tenth * 10); // in this order: the sum stays a safe integer
      rest = tenth;
    }
    this.#at += digits;
    piece[this.#at++] = lineFeed;
  }

  /** Writes a header with the value `FIRST-SECOND-LAST`, without joining the texts. `last` has 32 bits, and is in base 36. */
  hyphenated(name: Uint8Array, first: string, second: string, last: number): void {
    this.#writeName(name);
    this.#writeText(first, false, hyphenByte);
    this.#writeText(second, false, hyphenByte);
    this.#reserve(8);
    const piece = this.#piece;
    let end = this.#at + 1;
    for (let bound = 36; bound <= last; bound *= 36) end++;
    for (let at = end - 1, rest = last >>> 0; at >= this.#at; at--, rest = (rest / 36) >>> 0)
      piece[at] = DIGITS.charCodeAt(rest % 36);
    piece[end] = lineFeed;
    this.#at = end + 1;
  }

  /** Copies stored header lines, each with its LF and already escaped for this version (`transcodeHeaderBlock`). */
  headerBlock(block: Uint8Array): void {
    if (block.length > 0) this.#writeBytes(block);
  }

  /**
   * Ends the frame. A long body is passed on without a copy, so it must not change until the chunks of `take` have been
   * sent. Only such a body begins a chunk, on which `FrameParser.completeWith` relies.
   */
  end(body: Uint8Array = EMPTY): void {
    const isLong = body.length > copiedBodyBytesMax;
    this.#reserve(1 + (isLong ? 0 : body.length) + frameEndBytes);
    this.#piece[this.#at++] = lineFeed;
    if (isLong) {
      this.#seal();
      (this.#chunks ??= []).push(body);
      this.#sealedBytes += body.length;
    } else if (body.length > 0) this.#writeBytes(body);
    this.#piece[this.#at++] = nulByte;
    if (this.#endsWithLf) this.#piece[this.#at++] = lineFeed;
    else this.#endMessage();
  }

  /**
   * Writes a RECEIPT frame (STOMP 1.2, RECEIPT). `throttled`: destination and reason if the sender is blocked;
   * otherwise null.
   */
  receipt(receiptId: string, throttled: string | null = null): void {
    this.begin('RECEIPT');
    this.header(RECEIPT_ID, receiptId);
    if (throttled !== null) this.header('throttled', throttled);
    this.end();
  }

  /**
   * Writes a whole frame that ends with its NUL. For a WebSocket, the frame is passed on without a copy, so it must
   * never change.
   */
  encodedFrame(frame: Uint8Array): void {
    if (this.#endsWithLf) {
      this.#reserve(frame.length + 1);
      this.#writeBytes(frame);
      return this.#writeOctet(lineFeed);
    }
    (this.#messageEnds ??= []).push((this.#chunks ??= []).push(frame));
    this.#sealedBytes += frame.length;
  }

  /** Writes a line end between frames (STOMP 1.2, Heart-beating). */
  heartBeat(): void {
    this.#writeOctet(lineFeed);
    if (!this.#endsWithLf) this.#endMessage();
  }

  /** Like `take`, but grouped by frame. For frames that end with NUL alone, each of which is a WebSocket message. */
  takeMessages(isContinued: boolean = false): Uint8Array[][] {
    const ends = this.#messageEnds ?? [];
    const chunks = this.take(isContinued);
    if (ends.length === 1 && ends[0] === chunks.length) return [chunks];
    return ends.map((end, index) => chunks.slice(ends[index - 1] ?? 0, end));
  }

  /**
   * Returns everything written since the last call, in order, usually as one chunk. The writer never modifies these
   * bytes again. `isContinued`: another frame follows at once, so the writer keeps its unused memory.
   */
  take(isContinued: boolean = false): Uint8Array[] {
    this.#seal();
    const chunks = this.#chunks ?? [];
    const bytes = this.#sealedBytes;
    this.#chunks = this.#messageEnds = null;
    this.#sealedBytes = 0;
    if (isContinued) return chunks;
    this.#piece = EMPTY;
    this.#start = 0;
    this.#at = 0;
    // Assume that the next turn writes about as much as this one. Without the spare bytes, an id with one more digit
    // would need a second chunk.
    this.#nextPieceBytes = Math.min(Math.max(bytes + spareBytes, pieceBytesMin), pieceBytesMax);
    return chunks;
  }

  #endMessage(): void {
    this.#seal();
    (this.#messageEnds ??= []).push(this.#chunks!.length);
  }

  #writeOctet(octet: number): void {
    this.#reserve(1);
    this.#piece[this.#at++] = octet;
  }

  #writeName(name: string | Uint8Array): void {
    if (typeof name === 'string') return this.#writeText(name, true, colonByte);
    const { length } = name;
    this.#reserve(length + 1);
    const piece = this.#piece;
    const start = this.#at;
    for (let i = 0; i < length; i++) piece[start + i] = name[i]!;
    piece[start + length] = colonByte;
    this.#at = start + length + 1;
  }

  #writeBytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#piece.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes the escaped text, and the octet that ends it. */
  #writeText(text: string, isName: boolean, delimiter: number): void {
    this.#reserve(2 * text.length + 1);
    const end = writeCommonText(text, this.#rule, this.#piece, this.#at);
    if (end >= 0) this.#at = end;
    else {
      const escaped = escapeText(text, this.#rule, isName);
      this.#reserve(escaped.length * 3 + 1);
      this.#at += writeUtf8(escaped, this.#piece, this.#at);
    }
    this.#piece[this.#at++] = delimiter;
  }

  /** Ensures contiguous space for `count` octets. */
  #reserve(count: number): void {
    if (this.#at + count <= this.#piece.length) return;
    this.#seal();
    this.#piece = allocateKept(Math.max(this.#nextPieceBytes, count));
    this.#start = 0;
    this.#at = 0;
    this.#nextPieceBytes = Math.min(this.#nextPieceBytes * 2, pieceBytesMax);
  }

  #seal(): void {
    if (this.#at === this.#start) return;
    (this.#chunks ??= []).push(this.#piece.subarray(this.#start, this.#at));
    this.#sealedBytes += this.#at - this.#start;
    this.#start = this.#at;
  }
}

/** The content of an ERROR frame. `headers` are additional, such as `version` when there is no common version. */
export interface ErrorFrame {
  readonly code: ErrorCode;
  /** Truncated to 200 bytes on the wire. */
  readonly message: string;
  /** Plain text, truncated to 4,096 bytes. */
  readonly body?: string | undefined;
  readonly receiptId?: string | undefined;
  readonly headers?: readonly (readonly [name: string, value: string])[];
}

const errorMessageBytesMax = 200;
const errorBodyBytesMax = 4096;

/** Writes an ERROR frame within the limits of common clients (stompit: short header lines, bodies of 4,096 bytes). */
export function writeError(writer: FrameWriter, error: ErrorFrame): void {
  const body = truncateToBytes(error.body ?? '', errorBodyBytesMax, () => 0);
  const isSpecialUnit = (unit: number): number => (unit !== blankByte && mayNeedEscaping(unit) ? 1 : 0);
  writer.begin('ERROR');
  writer.header('message', truncateToBytes(error.message, errorMessageBytesMax, isSpecialUnit).toString('utf8'));
  if (error.receiptId !== undefined) writer.header('receipt-id', error.receiptId);
  writer.header('error-code', error.code);
  for (const [name, value] of error.headers ?? []) writer.header(name, value);
  if (error.headers?.some(([name]) => name === 'content-type') !== true) writer.header('content-type', 'text/plain');
  writer.number('content-length', body.length);
  writer.end(body);
}

/**
 * Truncates the text at a character boundary. `extra` returns the bytes that a UTF-16 unit needs in addition to its
 * UTF-8 octets.
 */
function truncateToBytes(text: string, bytesMax: number, extra: (unit: number) => number): Buffer {
  let bytes = 0;
  let units = 0;
  for (const character of text) {
    const code = character.codePointAt(0)!;
    const octets = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    bytes += octets + extra(code);
    if (bytes > bytesMax) break;
    units += character.length;
  }
  return Buffer.from(text.slice(0, units), 'utf8');
}

export interface FrameToEncode extends FrameWriterOptions {
  readonly command: Command;
  /** Escaped as needed. The caller must supply `content-length` for a body that contains a NUL. */
  readonly headers?: readonly (readonly [name: string, value: string])[];
  /** Stored header lines that follow `headers`, already escaped for `version`. */
  readonly headerBlock?: Uint8Array;
  readonly body?: Uint8Array | undefined;
  readonly version: StompVersion;
}

/** Encodes one frame as one chunk, for clients, tools and tests. A server uses a FrameWriter. */
export function encodeFrame(frame: FrameToEncode): Uint8Array {
  const writer = new FrameWriter(frame);
  writer.version = frame.version;
  writer.begin(frame.command);
  for (const [name, value] of frame.headers ?? []) writer.header(name, value);
  if (frame.headerBlock !== undefined) writer.headerBlock(frame.headerBlock);
  writer.end(frame.body);
  const chunks = writer.take();
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
}
