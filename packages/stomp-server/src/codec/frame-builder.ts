import { EMPTY, colonByte, lineFeed, writeUtf8 } from './bytes.ts';
import { isConnectFrame } from './command.ts';
import { escapeText, writeCommonText } from './escaping.ts';
import { Frame } from './frame.ts';
import { nameBit } from './head-scanner.ts';
import type { Command } from './command.ts';
import type { StompVersion } from './escaping.ts';

/** The heads of consecutive frames share memory of this size. */
const slabBytes = 8 * 1024;
/** UTF-8 takes at most this for a UTF-16 unit, and an escape less. */
const bytesPerUnitMax = 3;

let slab = EMPTY;
let slabUsed = 0;

/**
 * Makes the frame that a `FrameParser` would read from a `FrameWriter`, for a session in the same process. The body is
 * not copied. The caller checks the limits of a frame, and no name of a header is empty. Like a parsed frame, the result
 * keeps more memory alive than its own.
 */
export function buildFrame(
  command: Command,
  version: Exclude<StompVersion, '1.0'>,
  headers: readonly (readonly [name: string, value: string])[],
  body: Buffer = EMPTY,
  hasContentLength: boolean = false,
): Frame {
  const rule = isConnectFrame(command) ? 'plain' : version;
  const bytes = reserveHead(headers);
  const base = slabUsed;
  const lines: number[] = [];
  const head = {
    bytes,
    base,
    lines,
    nameBits: 0,
    start: 0,
    end: 0,
    hasBackslash: false,
    hasBackslashInName: false,
    hasCarriageReturn: false,
    hasColonInValue: false,
    isAscii: true,
  };

  /** Returns the offset behind the text. */
  const write = (text: string, isName: boolean, start: number): number => {
    let end = writeCommonText(text, rule, bytes, start);
    let hasEscape = end - start > text.length;
    if (end < 0) {
      const escaped = escapeText(text, rule, isName);
      end = start + writeUtf8(escaped, bytes, start);
      hasEscape = escaped.includes('\\');
      head.isAscii &&= end - start === escaped.length;
      head.hasColonInValue ||= escaped.includes(':');
    }
    head.hasBackslash ||= hasEscape;
    head.hasBackslashInName ||= hasEscape && isName;
    return end;
  };

  let at = base;
  for (const header of headers) {
    const colon = write(header[0], true, at);
    const end = write(header[1], false, colon + 1);
    bytes[colon] = colonByte;
    bytes[end] = lineFeed;
    head.nameBits |= nameBit(colon - at, bytes[at]!);
    lines.push(at - base, colon - base, end - base);
    at = end + 1;
  }
  head.end = at - base;
  if (bytes === slab) slabUsed = at;
  return new Frame(command, version, rule, head, body, 0, body.length, hasContentLength);
}

/** Returns memory that has room for the headers from `slabUsed` on. */
function reserveHead(headers: readonly (readonly [name: string, value: string])[]): Buffer {
  let bytesMax = 0;
  for (const header of headers) bytesMax += bytesPerUnitMax * (header[0].length + header[1].length) + 2;
  if (slabUsed + bytesMax <= slab.length) return slab;
  const memory = Buffer.allocUnsafeSlow(Math.max(slabBytes, bytesMax));
  // Larger memory serves one frame only, so that no short frame keeps it alive.
  slab = bytesMax <= slabBytes ? memory : EMPTY;
  slabUsed = 0;
  return memory;
}
