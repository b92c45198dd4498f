// A broker that was restored under another id must not get the links of the original: it would take real messages, and
// repeat old ones. A deployment applies its usual settings again and again, so the broker remembers that it is a copy.
import { isDeepStrictEqual } from 'node:util';

import type { SettingsRevision } from '@lockstep/core';
import { heldLinksNote, holdsLinks } from '@lockstep/node';

import type { SettingsDocument } from '../settings-document.ts';

/** The last line of `SettingsRevision.changes`, from such a restore until a change with `withLinks`. */
const lastLine = 'restored without links';
/** What such a restore writes. That of 0.11.0 has written only the last line, so its files' links have run since. */
export const withoutLinksNote: string = `${heldLinksNote}\n${lastLine}`;

export function isWithoutLinks({ changes }: SettingsRevision): boolean {
  return changes.split('\n').at(-1) === lastLine;
}

/** The note that the next revision takes over from one that `isWithoutLinks`. */
export function inheritedNote(latest: SettingsRevision): string {
  return holdsLinks(latest) ? withoutLinksNote : lastLine;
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
