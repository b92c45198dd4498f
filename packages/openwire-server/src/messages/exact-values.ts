/*
 * The translation speaks STOMP 1.1, because only there a MESSAGE shows whether its SEND had a `content-length`, which
 * tells bytes from text. A header of 1.1 cannot have a carriage return or NUL, and UTF-8 cannot express half a
 * surrogate pair. Such a value is stored with substitutes, which STOMP clients and selectors see. The header
 * `jms-exact` has the true values as a JSON list of pairs.
 */
import type { StompHeaders } from '../stomp-headers.ts';
import type { MessageHeaders } from './message-headers.ts';

const exactHeader = 'jms-exact';
const inexpressible = /[\r\0\p{Surrogate}]/u;

/** Whether a header can have this text. */
export function isHeaderText(text: string): boolean {
  return !inexpressible.test(text);
}

/** What a MESSAGE has in place of the value. */
function substituted(value: string): string {
  return value.replace(/[\r\0]/g, ' ').replace(/\p{Surrogate}/gu, '\ufffd');
}

export function appendExactValues(headers: StompHeaders): void {
  const exact = headers.filter((header) => !isHeaderText(header[1]));
  if (exact.length > 0) headers.push([exactHeader, JSON.stringify(exact)]);
}

/** Restores only the values that are still as they were sent, so that `jms-exact` cannot set any other. */
export function restoreExactValues(headers: MessageHeaders): void {
  const text = headers.get(exactHeader);
  if (text === undefined) return;
  for (const pair of parseList(text)) {
    const [name, value]: unknown[] = Array.isArray(pair) ? pair : [];
    if (typeof name === 'string' && typeof value === 'string' && headers.get(name) === substituted(value))
      headers.replace(name, value);
  }
}

function parseList(text: string): readonly unknown[] {
  try {
    const parsed: unknown = JSON.parse(text);
    return Array.isArray(parsed) ? parsed : [];
  } catch {
    return [];
  }
}
