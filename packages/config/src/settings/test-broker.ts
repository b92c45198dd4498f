// A broker that was restored under another id must not get the links of the original: it would take real messages, and
// repeat old ones. A deployment applies its usual settings again and again, so the broker remembers that it is a copy.
import { isDeepStrictEqual } from 'node:util';

import type { SettingsRevision } from '@lockstep/core';

import type { SettingsDocument } from '../settings-document.ts';

/** The last line of `SettingsRevision.changes`, from such a restore until a change with `withLinks`. */
export const withoutLinksNote = 'restored without links';

export function isWithoutLinks({ changes }: SettingsRevision): boolean {
  return changes.split('\n').at(-1) === withoutLinksNote;
}

/** Returns `edited` with the links of `old`, and a warning if that makes a difference. */
export function keepLinks(
  old: SettingsDocument,
  edited: SettingsDocument,
): { readonly document: SettingsDocument; readonly notes: readonly string[] } {
  const { links = [], ...others } = edited;
  if (isDeepStrictEqual(links, old['links'] ?? [])) return { document: edited, notes: [] };
  const note =
    'the links stay as they are, because this broker was restored under another id: if it replaces the original, run `lockstep settings apply FILE --with-links` once';
  return { document: old['links'] === undefined ? others : { ...others, links: old['links'] }, notes: [note] };
}
