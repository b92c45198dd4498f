import { backslashByte, colonByte, ORDINARY } from './bytes.ts';

export type StompVersion = '1.0' | '1.1' | '1.2';

/**
 * How header text is escaped on the wire: the rules of each version, and `plain` for CONNECT, STOMP and CONNECTED,
 * which has no escapes, like 1.0, but does not trim values either.
 */
export type EscapingRule = StompVersion | 'plain';

const lowerC = 0x63;
const lowerN = 0x6e;
const lowerR = 0x72;

/**
 * The offset of the first undefined escape in `[start, end)`, or -1. A backslash at the end is undefined too.
 * 1.1 defines `\n`, `\c`, `\\`; 1.2 also `\r` (Value Encoding). 1.0 has no escapes, so a backslash stands for itself.
 */
export function findUndefinedEscape(bytes: Uint8Array, start: number, end: number, rule: EscapingRule): number {
  if (rule === '1.0' || rule === 'plain') return -1;
  for (let at = start; at < end; at++) {
    if (bytes[at] !== backslashByte) continue;
    const next = at + 1 < end ? bytes[at + 1] : -1;
    const defined = next === backslashByte || next === lowerC || next === lowerN || (next === lowerR && rule === '1.2');
    if (!defined) return at;
    at++;
  }
  return -1;
}

/** Decodes escapes. findUndefinedEscape must have accepted the text. */
export function unescapeText(text: string, rule: EscapingRule): string {
  if (rule === '1.0' || rule === 'plain' || !text.includes('\\')) return text;
  // Most escapes are those of colons, as in ids and times. A replacement without a function is several times as fast.
  if (!/\\[^c]/.test(text)) return text.replaceAll('\\c', ':');
  return text.replace(/\\[nrc\\]/g, (escape) => {
    if (escape === '\\n') return '\n';
    if (escape === '\\r') return '\r';
    return escape === '\\c' ? ':' : '\\';
  });
}

/**
 * Encodes header text. Characters that the rule can't express become blanks: LF in 1.0, CR in 1.0 and 1.1, a colon in
 * a name of 1.0, and NUL in all versions.
 */
export function escapeText(text: string, rule: EscapingRule, isName: boolean): string {
  if (rule === '1.0' || rule === 'plain') {
    return isName ? text.replace(/[\r\n\0:]/g, ' ') : text.replace(/[\r\n\0]/g, ' ');
  }
  if (!/[\\\r\n\0]/.test(text)) return text.replaceAll(':', '\\c');
  return text.replace(/[\\\r\n\0:]/g, (octet) => {
    if (octet === '\\') return '\\\\';
    if (octet === '\n') return '\\n';
    if (octet === ':') return '\\c';
    return octet === '\r' && rule === '1.2' ? '\\r' : ' ';
  });
}

/** Longer text is encoded natively. For shorter text the call costs more than a loop. */
const loopedTextMax = 96;

/**
 * A shortcut for `escapeText`: writes a short ASCII text in which only colons need an escape, as in ids and times.
 * Returns the offset behind it; -1: the text is of another kind. `target` has room for two bytes for each character.
 */
export function writeCommonText(text: string, rule: EscapingRule, target: Uint8Array, start: number): number {
  if (text.length > loopedTextMax) return -1;
  let at = start;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit <= 0x7f && ORDINARY[unit] === 1) target[at++] = unit;
    else if (unit !== colonByte || rule === '1.0' || rule === 'plain') return -1;
    else {
      target[at++] = backslashByte;
      target[at++] = lowerC;
    }
  }
  return at;
}

/** Whether any rule escapes or replaces this octet (or UTF-16 unit). */
export function mayNeedEscaping(unit: number): boolean {
  return unit === backslashByte || unit === 0x3a || unit === 0x0a || unit === 0x0d || unit === 0;
}
