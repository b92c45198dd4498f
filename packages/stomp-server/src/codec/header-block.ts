import { routeHeader } from '@lockstep/kernel';
import {
  asBuffer,
  backslashByte,
  colonByte,
  copyRange,
  carriageReturn,
  decodeRange,
  EMPTY,
  lineFeed,
  matchesBytes,
} from './bytes.ts';
import { escapeText, unescapeText } from './escaping.ts';
import type { EscapingRule, StompVersion } from './escaping.ts';
import type { Frame } from './frame.ts';

/** A set of header names that is compared with undecoded bytes. Names are ASCII without `:` and `\`. */
export class HeaderNameSet {
  readonly #byLength: (Uint8Array[] | undefined)[] = [];
  readonly #prefixes: readonly Uint8Array[];

  /** `prefixes`: names with one of these prefixes are in the set, too. */
  constructor(names: Iterable<string>, prefixes: readonly string[] = []) {
    this.#prefixes = prefixes.map((prefix) => Buffer.from(prefix));
    for (const name of names) (this.#byLength[name.length] ??= []).push(Buffer.from(name));
  }

  /** Whether the name in `[start, end)` is in the set. */
  hasBytes(bytes: Uint8Array, start: number, end: number): boolean {
    const candidates = this.#byLength[end - start];
    if (candidates !== undefined)
      for (const name of candidates) if (name[0] === bytes[start] && matchesBytes(bytes, start, name)) return true;
    for (const prefix of this.#prefixes) {
      if (end - start >= prefix.length && matchesBytes(bytes, start, prefix)) return true;
    }
    return false;
  }
}

/**
 * The frame's header lines except those whose decoded name is in `dropped`: undecoded, in order, each terminated by a
 * single LF, in the escaping of `frame.version`. Header blocks are stored and relayed in this form. The result is a
 * view of the frame's bytes where possible: copy it if it outlives the turn.
 */
export function stripHeaders(frame: Frame, dropped: HeaderNameSet): Uint8Array {
  const block = keptLines(frame, dropped);
  return frame.head.hasColonInValue && frame.version !== '1.0' ? escapeColons(block) : block;
}

/** Escapes the colons that a sender has left in values, because strict receivers cut a value there. */
function escapeColons(block: Uint8Array): Uint8Array {
  // Latin-1 keeps every octet, also of invalid UTF-8.
  const text = asBuffer(block).toString('latin1');
  const escaped = text.replace(/:([^\n]*)/g, (_, value: string) => `:${value.replaceAll(':', '\\c')}`);
  return escaped.length === text.length ? block : Buffer.from(escaped, 'latin1');
}

function keptLines(frame: Frame, dropped: HeaderNameSet): Uint8Array {
  const { bytes, base, lines } = frame.head;
  // Start and end of each run of kept lines that are separated by a single LF.
  const runs: number[] = [];
  let length = 0;
  for (let i = 0; i < lines.length; i += 3) {
    if (isDropped(frame, i, dropped)) continue;
    const start = base + lines[i]!;
    const end = base + lines[i + 2]!;
    if (length > 0 && runs[runs.length - 1] === start - 1) runs[runs.length - 1] = end;
    else runs.push(start, end);
    length += end - start + 1;
  }
  if (length === 0) return EMPTY;
  // The dropped headers are often the first or last ones.
  if (runs.length === 2 && bytes[runs[1]!] === lineFeed) return bytes.subarray(runs[0], runs[1]! + 1);
  const block = Buffer.allocUnsafe(length);
  for (let i = 0, at = 0; i < runs.length; i += 2) {
    at = copyRange(bytes, runs[i]!, runs[i + 1]!, block, at);
    block[at++] = lineFeed;
  }
  return block;
}

const WITHHELD_LINE = Buffer.from(`${routeHeader}:withheld\n`);

/**
 * Adds `x-lockstep-route:withheld` to a stored header block. The line marks a message for the queue `A::Q` whose sender
 * may not write to `Q`, so that the subscribers of `Q` do not get the message. The line comes first, so that it
 * overrides any other header of that name.
 */
export function markWithheld(block: Uint8Array): Uint8Array {
  return Buffer.concat([WITHHELD_LINE, block]);
}

function isDropped(frame: Frame, line: number, dropped: HeaderNameSet): boolean {
  const { bytes, base, lines, hasBackslashInName } = frame.head;
  const start = base + lines[line]!;
  const end = base + lines[line + 1]!;
  if (dropped.hasBytes(bytes, start, end)) return true;
  if (!hasBackslashInName) return false;
  const name = Buffer.from(unescapeText(decodeRange(bytes, start, end), frame.rule));
  return dropped.hasBytes(name, 0, name.length);
}

/**
 * Converts a stored header block (well-formed lines, each terminated by LF) for a client of version `to`. Returns the
 * same view if nothing has to change, which is the usual case. Characters that `to` can't express become blanks. In
 * 1.0, headers without a value are omitted.
 */
export function transcodeHeaderBlock(block: Uint8Array, from: StompVersion, to: StompVersion): Uint8Array {
  const dropEmpty = to === '1.0';
  if (from === to && !dropEmpty) return block;
  if (!needsChange(block, from, to)) return block;
  const bytes = asBuffer(block);
  let text = '';
  for (let start = 0; start < bytes.length;) {
    let end = bytes.indexOf(lineFeed, start);
    if (end < 0) end = bytes.length;
    const colon = bytes.indexOf(colonByte, start);
    if (!(dropEmpty && colon === end - 1)) {
      const name = transcode(bytes, start, colon, from, to, true);
      text += `${name}:${transcode(bytes, colon + 1, end, from, to, false)}\n`;
    }
    start = end + 1;
  }
  return Buffer.from(text, 'utf8');
}

/** Decides in one pass over the octets. Only 1.0 allows unescaped colons in values. */
function needsChange(block: Uint8Array, from: StompVersion, to: StompVersion): boolean {
  let inValue = false;
  for (let at = 0; at < block.length; at++) {
    const byte = block[at]!;
    if (byte > backslashByte) continue;
    if (byte === lineFeed) inValue = false;
    else if (byte === backslashByte || byte === carriageReturn) {
      if (from !== to) return true;
    } else if (byte === colonByte) {
      if (inValue) {
        if (from === '1.0' && to !== '1.0') return true;
      } else {
        inValue = true;
        if (to === '1.0' && (at + 1 === block.length || block[at + 1] === lineFeed)) return true;
      }
    }
  }
  return false;
}

function transcode(
  bytes: Buffer,
  start: number,
  end: number,
  from: EscapingRule,
  to: EscapingRule,
  isName: boolean,
): string {
  const text = decodeRange(bytes, start, end);
  return from === to ? text : escapeText(unescapeText(text, from), to, isName);
}
