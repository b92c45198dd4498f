import {
  hasPrefix,
  isOfKind,
  isReadableLength,
  isTopic,
  isWellFormedName,
  kindOf,
  readName,
  withDefaultKind,
} from '@lockstep/kernel';
import type { ExchangeNames } from '@lockstep/kernel';

/** The subject of a question. */
export type Subject =
  | { readonly kind: 'queue'; readonly name: string }
  | { readonly kind: 'topic'; readonly name: string }
  /** `queue`: only the copy of the message in that queue. */
  | { readonly kind: 'message'; readonly name: string; readonly position: number | null; readonly queue?: string };

/** Valid subjects, for error texts. */
export const subjectForms = '/queue/NAME, /topic/NAME, NAME (which is /queue/NAME), or the message-id of a MESSAGE';

/** Parses a subject as an operator writes it. Null if it is invalid. */
export function parseSubject(text: string, exchanges?: ExchangeNames): Subject | null {
  const position = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(position)) return { kind: 'message', name: String(position), position };
  if (/^v\d+-\d+$/.test(text)) return { kind: 'message', name: text, position: null };
  return parseDestination(text, exchanges);
}

/** Parses a destination as an operator writes it. A name from the list of queues, such as `/dsub/NAME`, stays as it is. Null if it is invalid. */
export function parseDestination(
  text: string,
  exchanges?: ExchangeNames,
): Exclude<Subject, { kind: 'message' }> | null {
  const name =
    hasPrefix(text) && kindOf(text) === null ? readName(text, { exchanges }) : withDefaultKind('queue', text);
  // oxlint-disable-next-line no-control-regex -- it rejects control characters
  if (!isWellFormedName(name) || /[\u0000-\u001f\u007f]/.test(name) || !isReadableLength(name)) return null;
  return { kind: isTopic(name) || isOfKind('temp-topic', name) ? 'topic' : 'queue', name };
}
