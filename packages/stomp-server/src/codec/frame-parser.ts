import { BudgetShare, InputBudget } from '@lockstep/kernel';
import {
  allocateKept,
  asBuffer,
  blankByte,
  carriageReturn,
  decodeRange,
  EMPTY,
  joinKept,
  lineFeed,
  matchesAscii,
  nulByte,
} from './bytes.ts';
import { commandBytesMax, findCommand, isConnectFrame, mayHaveBody } from './command.ts';
import { findUndefinedEscape, unescapeText } from './escaping.ts';
import { Frame } from './frame.ts';
import { BodyBuffer } from './body-buffer.ts';
import { HeadScanner } from './head-scanner.ts';
import { sanitizeBytes, StompError } from './stomp-error.ts';
import type { FrameReservation } from '../frame-reservation.ts';
import type { Command } from './command.ts';
import type { EscapingRule, StompVersion } from './escaping.ts';
import type { FrameHead } from './frame.ts';
import type { StompErrorCode } from './stomp-error.ts';

/** Limits for one frame, all inclusive, checked before memory is allocated. */
export interface CodecLimits {
  /** The command line, the header lines and the blank line together. */
  readonly headerBytesMax: number;
  readonly headersMax: number;
  readonly bodyBytesMax: number;
}

const stateBetweenFrames = 0;
const stateCommandLine = 1;
const stateHeaders = 2;
const stateCountedBody = 3;
const stateCollectingBody = 4;
const stateBodyToNul = 5;
/** The stream has failed or is closed. */
const stateEnded = 6;

/**
 * Frames that must not have a body (STOMP 1.2, Body) may carry one of this size, which is ignored: some clients send a
 * line end.
 */
const strayBodyBytesMax = 1024;
/**
 * An incomplete body with a content-length above this size is read into a buffer of its own instead of joined chunks.
 */
const collectAboveBytes = 16 * 1024;
/**
 * The headroom of a collected body has room for the frame's headers, plus this much for the fields of command and
 * record.
 */
const headroomFieldsBytes = 512;
/** The first octet of a TLS connection (RFC 8446, 5.1). */
const tlsHandshake = 0x16;
/** An incomplete frame is charged to the budget only above this size, so that small frames never touch it. */
const unchargedBytesMax = 16 * 1024;

/**
 * Splits a byte stream into frames, for clients and servers. The caller pulls: it passes a chunk to `feed` and calls
 * `next` until that returns null. To apply back-pressure it stops calling `next`.
 *
 * Memory: the bytes fed but not yet returned, and at most twice that while a frame is incomplete. A caller that feeds
 * only after `next` returned null therefore stays within the limits plus one chunk. A content-length alone allocates
 * nothing. The memory of an incomplete frame is charged to a budget shared by all parsers of a node as it grows; the
 * parser fails when the budget is exhausted. Each byte is scanned a bounded number of times, however the stream is
 * split.
 *
 * Line ends between frames (heart-beats) are skipped; the session counts any received byte as a sign of life. NULs are
 * skipped too, since some clients end a frame with two.
 */
export class FrameParser {
  /**
   * The escaping for the frames that `next` has yet to return. CONNECT, STOMP and CONNECTED are never
   * unescaped. The session sets the version after negotiation, before it pulls the next frame.
   */
  version: StompVersion = '1.0';
  readonly #bodyBytesMax: number;
  readonly #frameBytesMax: number;
  readonly #leavesHeadroom: boolean;
  readonly #scanner: HeadScanner;
  readonly #budgetShare: BudgetShare;
  readonly #reservation: FrameReservation | null;
  /** The frame has asked for its reservation. */
  #hasAsked = false;
  #state = stateBetweenFrames;
  #window: Buffer = EMPTY;
  /**
   * The offset in `#window` of the first byte that `next` has not consumed. While a frame is being read in the window,
   * this is the frame's first byte.
   */
  #at = 0;
  #end = 0;
  /**
   * True: `#window` is the parser's own buffer, which may have free space after `#end`. False: `#window` is the chunk
   * that was fed, and ends at `#end`.
   */
  #ownsWindow = false;
  #command: Command = 'SEND';
  #rule: EscapingRule = '1.0';
  #bodyLength = 0;
  /** In stateBodyToNul: the offset from `#at` up to which no NUL has been found. */
  #searched = 0;
  #collectedBody: BodyBuffer | null = null;
  #collectedHead: Buffer = EMPTY;
  #error: StompError | null = null;
  /** The frames of `add` that have not been returned, the next one last; null: there are none. */
  #added: Frame[] | null = null;

  /**
   * `budget`: with a `FrameReservation`, a large SEND reserves its size first. While the reservation `isWaiting`,
   * `next` returns null, and the caller must feed no more. `leavesHeadroom`: a large body that is joined from chunks
   * gets headroom (see `withHeadroom`).
   */
  constructor(
    limits: CodecLimits,
    budget: InputBudget | FrameReservation = new InputBudget(Infinity),
    leavesHeadroom: boolean = false,
  ) {
    this.#leavesHeadroom = leavesHeadroom;
    this.#reservation = budget instanceof InputBudget ? null : budget;
    this.#budgetShare = budget instanceof InputBudget ? new BudgetShare(budget) : budget;
    this.#bodyBytesMax = limits.bodyBytesMax;
    this.#frameBytesMax = limits.headerBytesMax + limits.bodyBytesMax;
    this.#scanner = new HeadScanner(limits.headerBytesMax, limits.headersMax);
  }

  /** Bytes buffered for frames that have not been returned. */
  get bufferedBytes(): number {
    const collected = this.#collectedBody === null ? 0 : this.#collectedBody.receivedBytes + this.#collectedHead.length;
    const added = this.#added?.reduce((bytes, frame) => bytes + frame.size, 0) ?? 0;
    return this.#end - this.#at + collected + added;
  }

  /** Valid after `next` returned null: the stream is inside a frame, so ending it would truncate the frame. */
  get isMidFrame(): boolean {
    return this.#state !== stateBetweenFrames && this.#state !== stateEnded;
  }

  /**
   * Appends bytes, which the caller must not change afterwards. Ignored after the stream has failed or been closed.
   * Returns false if they are only a heart-beat, so that `next` has nothing to do.
   */
  feed(chunk: Uint8Array): boolean {
    if (chunk.length === 0 || this.#state === stateEnded) return true;
    if (this.#at === this.#end) {
      if (chunk.length === 1 && chunk[0] === lineFeed && this.#state === stateBetweenFrames) return false;
      this.#window = asBuffer(chunk);
      this.#at = 0;
      this.#end = chunk.length;
      this.#ownsWindow = false;
      return true;
    }
    const held = this.#end - this.#at;
    if (this.#end + chunk.length > this.#window.length) {
      // Returned frames may hold views of the old window, so its bytes never move. If chunks are small, the new
      // window has twice the size, so that a slow sender causes linear work.
      const needed = held + chunk.length;
      const joined = allocateKept(held > chunk.length ? needed * 2 : needed) as Buffer;
      this.#window.copy(joined, 0, this.#at, this.#end);
      this.#window = joined;
      this.#at = 0;
      this.#end = held;
      this.#ownsWindow = true;
    }
    this.#window.set(chunk, this.#end);
    this.#end += chunk.length;
    return true;
  }

  /** Like `feed`, for a stream whose frames come from `buildFrame`. The caller gives the array up. */
  add(frames: Frame[]): void {
    if (this.#state === stateEnded || frames.length === 0) return;
    this.#added = this.#added === null ? frames.reverse() : frames.reverse().concat(this.#added);
  }

  /**
   * For the chunks of a `FrameWriter`, before `feed`. If the chunk is the long body of the frame whose head `next` has
   * read, this returns that frame without a copy of the body. Otherwise it returns null, and has no effect.
   */
  completeWith(chunk: Uint8Array): Frame | null {
    if (this.#state !== stateCollectingBody && this.#state !== stateBodyToNul) return null;
    const isCollecting = this.#collectedBody !== null;
    const bodyBytes = this.#collectedBody?.receivedBytes ?? this.#end - this.#at - this.#scanner.bodyStart;
    if (bodyBytes > 0) return null;
    const head = isCollecting ? this.#collectedHead : this.#window;
    const frame = this.#createFrame(head, this.#at, asBuffer(chunk), 0, chunk.length);
    this.#collectedBody = null;
    this.#collectedHead = EMPTY;
    // The frame's NUL is then skipped like one between frames.
    this.#finishFrame(this.#end);
    return frame;
  }

  /**
   * Returns the next frame, or null if more bytes are needed.
   * @throws StompError when the peer violates the protocol or the budget is exhausted, and on every later call.
   */
  next(): Frame | null {
    if (this.#added !== null) return this.#takeAdded(this.#added);
    if (this.#error !== null) throw this.#error;
    if (this.#state === stateBetweenFrames && !this.#skipLineEnds()) return null;
    if (this.#state === stateCommandLine && !this.#readCommand()) return this.#waitForMore();
    if (this.#state === stateHeaders && !this.#readHeaders()) return this.#waitForMore();
    switch (this.#state) {
      case stateCountedBody:
        return this.#readCountedBody();
      case stateCollectingBody:
        return this.#collectBody();
      case stateBodyToNul:
        return this.#readBodyToNul();
      default:
        return null;
    }
  }

  /** Releases all buffers after the last `next`. Idempotent. */
  close(): void {
    this.#state = stateEnded;
    this.#added = null;
    this.#collectedBody = null;
    this.#collectedHead = EMPTY;
    this.#releaseWindow();
    this.#budgetShare.release();
  }

  #takeAdded(frames: Frame[]): Frame {
    if (frames.length === 1) this.#added = null;
    return frames.pop()!;
  }

  #skipLineEnds(): boolean {
    let at = this.#at;
    for (; at < this.#end; at++) {
      const byte = this.#window[at];
      if (byte !== lineFeed && byte !== carriageReturn && byte !== nulByte) break;
    }
    this.#at = at;
    if (at === this.#end) {
      this.#releaseWindow();
      return false;
    }
    this.#state = stateCommandLine;
    return true;
  }

  #readCommand(): boolean {
    const bytes = this.#window;
    const start = this.#at;
    const stop = Math.min(this.#end, start + commandBytesMax + 2);
    let at = start;
    while (at < stop && bytes[at]! > blankByte && bytes[at]! < 0x7f) at++;
    if (at === this.#end && at - start <= commandBytesMax) return false;
    const length = at - start;
    if (length <= commandBytesMax) {
      const lineEnd = bytes[at] === carriageReturn ? at + 1 : at;
      if (lineEnd === this.#end) return false;
      const command = bytes[lineEnd] === lineFeed ? findCommand(bytes, start, at) : null;
      if (command !== null) {
        this.#command = command;
        this.#scanner.start(lineEnd + 1 - start);
        this.#state = stateHeaders;
        return true;
      }
    }
    if (bytes[start] === tlsHandshake) {
      throw this.#fail('unknown-command', 'a TLS handshake, but this port takes STOMP without TLS');
    }
    const shown = sanitizeBytes(bytes, start, Math.min(at + (length === 0 ? 1 : 0), start + commandBytesMax));
    throw this.#fail('unknown-command', `unknown command ${length > commandBytesMax ? `${shown}...` : shown}`);
  }

  #readHeaders(): boolean {
    const scanner = this.#scanner;
    const bytes = this.#window;
    const start = this.#at;
    if (!scanner.scan(bytes, start, this.#end)) {
      if (scanner.error !== null) throw this.#failHead();
      return false;
    }
    this.#rule = isConnectFrame(this.#command) ? this.#connectingRule() : this.version;
    if ((scanner.hasBackslash || scanner.hasCarriageReturn) && !scanner.validate(bytes, start, this.#rule)) {
      throw this.#failHead();
    }
    const length = scanner.contentLength(bytes, start);
    if (length === -2) throw this.#failHead();
    if (length > this.#maxBodyBytes()) {
      throw this.#failBody(`content-length ${scanner.contentLengthText(bytes, start)}`, 'content-length');
    }
    this.#bodyLength = length;
    this.#searched = scanner.bodyStart;
    this.#state = length < 0 ? stateBodyToNul : stateCountedBody;
    return true;
  }

  /** A CONNECT or CONNECTED without a version header is of 1.0, which allows padded values. */
  #connectingRule(): EscapingRule {
    const { lines } = this.#scanner;
    const name = this.#command === 'CONNECTED' ? 'version' : 'accept-version';
    for (let i = 0; i < lines.length; i += 3) {
      const start = lines[i]!;
      if (lines[i + 1]! - start === name.length && matchesAscii(this.#window, this.#at + start, name)) return 'plain';
    }
    return '1.0';
  }

  #readCountedBody(): Frame | null {
    const bodyStart = this.#at + this.#scanner.bodyStart;
    const bodyEnd = bodyStart + this.#bodyLength;
    if (bodyEnd < this.#end) {
      if (this.#window[bodyEnd] !== nulByte) throw this.#failNul();
      const frame = this.#createFrame(this.#window, this.#at, this.#window, bodyStart, this.#bodyLength);
      this.#finishFrame(bodyEnd + 1);
      return frame;
    }
    if (this.#bodyLength <= collectAboveBytes) return this.#waitForMore();
    const headBytes = bodyStart - this.#at;
    const headroomBytes = this.#leavesHeadroom ? this.#headroomBytes(headBytes) : 0;
    if (this.#reservation !== null && this.#command === 'SEND') {
      // A frame reserves nothing until enough of it has arrived, so that a mere head cannot claim the budget.
      if (this.#end - this.#at <= unchargedBytesMax) return this.#waitForMore();
      this.#hasAsked = true;
      if (!this.#reservation.reserve(headBytes + headroomBytes + this.#bodyLength)) return null;
    }
    this.#collectedHead = joinKept([this.#window.subarray(this.#at, bodyStart)]);
    this.#collectedBody = new BodyBuffer(this.#bodyLength, headroomBytes);
    this.#at = bodyStart;
    this.#state = stateCollectingBody;
    return this.#collectBody();
  }

  /**
   * The size of the headroom has two limits. It is at most an eighth of the body, because the log counts only the part
   * of the memory that the record uses. And frame plus headroom take no more of the budget than the largest allowed
   * frame.
   */
  #headroomBytes(headBytes: number): number {
    const spareBytes = this.#frameBytesMax - headBytes - this.#bodyLength;
    return Math.min(headBytes + headroomFieldsBytes, this.#bodyLength >> 3, spareBytes);
  }

  #collectBody(): Frame | null {
    const body = this.#collectedBody!;
    const size = this.#collectedHead.length + body.sizeAfter(this.#end - this.#at);
    if (!this.#budgetShare.resize(size)) throw this.#failBudget();
    this.#at += body.append(this.#window, this.#at, this.#end);
    if (this.#at === this.#end) {
      this.#releaseWindow();
      return null;
    }
    if (this.#window[this.#at] !== nulByte) throw this.#failNul();
    const frame = this.#createFrame(this.#collectedHead, 0, asBuffer(body.finish()), 0, this.#bodyLength);
    this.#collectedBody = null;
    this.#collectedHead = EMPTY;
    this.#finishFrame(this.#at + 1);
    return frame;
  }

  #readBodyToNul(): Frame | null {
    const bodyStart = this.#at + this.#scanner.bodyStart;
    const from = this.#at + this.#searched;
    // The parser's own window has free space after `#end`, which must not be searched again for every chunk.
    const bytes = this.#ownsWindow ? this.#window.subarray(0, this.#end) : this.#window;
    const nul = bytes.indexOf(nulByte, from);
    const length = (nul < 0 ? this.#end : nul) - bodyStart;
    if (length > this.#maxBodyBytes()) throw this.#failBody('no NUL', undefined);
    if (nul < 0) {
      this.#searched = this.#end - this.#at;
      return this.#waitForMore();
    }
    const frame = this.#createFrame(this.#window, this.#at, this.#window, bodyStart, length);
    this.#finishFrame(nul + 1);
    return frame;
  }

  #createFrame(headBytes: Buffer, base: number, bodyBytes: Buffer, bodyStart: number, bodyLength: number): Frame {
    const { lines, nameBits, end, hasBackslash, hasBackslashInName, hasCarriageReturn, hasColonInValue, isAscii } =
      this.#scanner;
    const start = lines.length === 0 ? end : lines[0]!;
    const head: FrameHead = {
      bytes: headBytes,
      base,
      lines,
      nameBits,
      start,
      end,
      hasBackslash,
      hasBackslashInName,
      hasCarriageReturn,
      hasColonInValue,
      isAscii,
    };
    const counted = this.#bodyLength >= 0;
    return new Frame(this.#command, this.version, this.#rule, head, bodyBytes, bodyStart, bodyLength, counted);
  }

  #finishFrame(at: number): void {
    this.#at = at;
    this.#state = stateBetweenFrames;
    if (this.#hasAsked || this.#budgetShare.bytes > 0) this.#releaseBudget();
    if (at === this.#end) this.#releaseWindow();
  }

  #releaseBudget(): void {
    this.#hasAsked = false;
    this.#budgetShare.release();
  }

  #releaseWindow(): void {
    this.#window = EMPTY;
    this.#at = 0;
    this.#end = 0;
    this.#ownsWindow = false;
  }

  /** Copies a small remainder, so that a few bytes of an incomplete frame don't keep a much larger buffer alive. */
  #waitForMore(): null {
    const held = this.#end - this.#at;
    const kept = this.#ownsWindow ? this.#window.length : this.#window.buffer.byteLength;
    if (held * 4 <= kept || (held <= unchargedBytesMax && !this.#ownsWindow)) {
      this.#window = joinKept([this.#window.subarray(this.#at, this.#end)]);
      this.#at = 0;
      this.#end = held;
      this.#ownsWindow = true;
    }
    if (held > unchargedBytesMax && !this.#budgetShare.resize(this.#window.length)) throw this.#failBudget();
    return null;
  }

  #maxBodyBytes(): number {
    return mayHaveBody(this.#command) ? this.#bodyBytesMax : Math.min(this.#bodyBytesMax, strayBodyBytesMax);
  }

  #failBody(what: string, header: string | undefined): StompError {
    return this.#fail('body-too-large', `${this.#command}: ${what}, allowed are ${this.#maxBodyBytes()} bytes`, header);
  }

  #failNul(): StompError {
    const length = this.#bodyLength;
    return this.#fail('missing-nul', `${this.#command}: no NUL after ${length} bytes of body (its content-length)`);
  }

  #failBudget(): StompError {
    return this.#fail('input-budget', `${this.#command}: ${this.#budgetShare.refusal}`);
  }

  #failHead(): StompError {
    const fault = this.#scanner.error!;
    return this.#fail(fault.code, `${this.#command}: ${fault.message}`, fault.header);
  }

  #fail(code: StompErrorCode, message: string, header?: string): StompError {
    const receipt = this.#findReceipt();
    this.#error = new StompError(code, message, { header, receipt });
    this.close();
    return this.#error;
  }

  /**
   * The receipt that the invalid frame requested, if it can be determined. The search includes the headers after the
   * error, as far as they have arrived.
   */
  #findReceipt(): string | undefined {
    const hasCommand = this.#state !== stateCommandLine;
    const rule = hasCommand && isConnectFrame(this.#command) ? 'plain' : this.version;
    const isCollected = this.#collectedBody !== null;
    const bytes = isCollected ? this.#collectedHead : this.#window.subarray(this.#at, this.#end);
    let start = bytes.indexOf(lineFeed) + 1;
    for (let next = start; start > 0; start = next) {
      next = bytes.indexOf(lineFeed, start) + 1;
      const end = bytes[next - 2] === carriageReturn ? next - 2 : next - 1;
      // The end of the headers, or of the received bytes. A NUL ends the frame.
      if (end <= start || bytes.subarray(start, end).includes(nulByte)) return undefined;
      if (!matchesAscii(bytes, start, 'receipt:')) continue;
      const from = start + 'receipt:'.length;
      if (findUndefinedEscape(bytes, from, end, rule) >= 0) return undefined;
      const text = unescapeText(decodeRange(bytes, from, end), rule);
      return rule === '1.0' ? text.replace(/^ +| +$/g, '') : text;
    }
    return undefined;
  }
}
