/**
 * The items of a section of links that a new master needs in order to continue the work of the last one. They are
 * written from feature level 11 on.
 */
import type { ByteReader } from '@lockstep/kernel';

import { readKeptSubscription, writeKeptSubscription } from '../links/kept-subscription.ts';
import type { KeptSubscription } from '../links/kept-subscription.ts';
import type { UntoldGap } from '../links/link-command.ts';
import type { ByteWriter } from '../model/commands/byte-writer.ts';
import { readText, writeText } from '../model/commands/link-heads.ts';
import { readUntoldGap, writeUntoldGap } from '../model/commands/links.ts';
import type { OwningLink, ReplicatedLinkState } from '../state/links/replicated-link-state.ts';

/** No number is also that of a kind in `links.ts`. */
const kind = { paused: 170, keptSubscription: 210, keepsOwners: 220, owner: 221, untoldGap: 222 } as const;
const kinds: ReadonlySet<number> = new Set(Object.values(kind));

export type LinkNote =
  | { readonly kind: typeof kind.paused; readonly link: string }
  | { readonly kind: typeof kind.keptSubscription; readonly subscription: KeptSubscription }
  | { readonly kind: typeof kind.keepsOwners }
  /** Follows `keepsOwners`. */
  | { readonly kind: typeof kind.owner; readonly owner: OwningLink }
  | { readonly kind: typeof kind.untoldGap; readonly gap: UntoldGap };

export function isLinkNote(item: { readonly kind: number }): item is LinkNote {
  return kinds.has(item.kind);
}

export function captureLinkNotes(links: ReplicatedLinkState): readonly LinkNote[] {
  const notes: LinkNote[] = [];
  for (const link of [...links.paused].toSorted()) notes.push({ kind: kind.paused, link });
  for (const subscription of links.keptSubscriptions.values())
    notes.push({ kind: kind.keptSubscription, subscription });
  if (links.keepsOwners) notes.push({ kind: kind.keepsOwners });
  for (const owner of links.owningLinks.values()) if (owner.isKept) notes.push({ kind: kind.owner, owner });
  for (const gap of links.untoldGaps.values()) notes.push({ kind: kind.untoldGap, gap });
  return notes;
}

/** Writes what follows the note's kind. */
export function writeLinkNote(out: ByteWriter, note: LinkNote): void {
  switch (note.kind) {
    case kind.paused:
      writeText(out, note.link);
      break;
    case kind.keptSubscription:
      writeKeptSubscription(out, note.subscription);
      break;
    case kind.keepsOwners:
      break;
    case kind.owner:
      writeText(out, note.owner.queue);
      out.number(note.owner.group);
      writeText(out, note.owner.link);
      break;
    case kind.untoldGap:
      writeUntoldGap(out, note.gap);
      break;
  }
}

/** Reverses `writeLinkNote`. Returns false, and reads nothing, if `type` is not the kind of a note. */
export function readLinkNote(links: ReplicatedLinkState, type: number, input: ByteReader): boolean {
  switch (type) {
    case kind.paused:
      links.setPaused(readText(input), true);
      return true;
    case kind.keptSubscription:
      links.setKeptSubscription(readKeptSubscription(input));
      return true;
    case kind.keepsOwners:
      links.keepsOwners = true;
      return true;
    case kind.owner:
      links.noteOwner(readText(input), input.number(), readText(input));
      return true;
    case kind.untoldGap:
      links.setUntoldGap(readUntoldGap(input), true);
      return true;
    default:
      return false;
  }
}
