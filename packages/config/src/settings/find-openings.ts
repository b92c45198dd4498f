import { formatList } from '@lockstep/node';
import { hasLogins } from '@lockstep/security';

import type { SettingsDocument } from '../settings-document.ts';

export interface DocumentChange {
  readonly before: SettingsDocument;
  readonly after: SettingsDocument;
  /**
   * Whether the command changes only one entry. Such a command may remove the last entry of the settings without
   * `--allow-open`, because the operator has named that entry.
   */
  readonly isSingleEntry: boolean;
  /** The nodes that are not known to have local logins. */
  readonly withoutLocalLogins: readonly string[];
}

/** Describes how a change opens the broker or deletes all its settings. Such a change needs `--allow-open`. */
export function findOpenings({ before, after, isSingleEntry, withoutLocalLogins }: DocumentChange): string[] {
  const openings: string[] = [];
  if (!isSingleEntry && !isEmpty(before) && isEmpty(after)) openings.push('it deletes all settings of the broker');
  if (hasLogins(before) && !hasLogins(after) && withoutLocalLogins.length > 0) {
    const nodes = `${withoutLocalLogins.length === 1 ? 'node' : 'nodes'} ${formatList(withoutLocalLogins.toSorted())}`;
    openings.push(`it leaves ${nodes} without users, so anybody could do everything`);
  }
  // Removing all permissions counts as an opening even if the nodes' files have permissions, which then apply. Nobody
  // has checked that they are as strict as the removed ones.
  if (before['permissions'] !== undefined && after['permissions'] === undefined)
    openings.push("it removes all permissions, so every user may do everything, unless a node's file has some");
  if (before['restricted'] !== undefined && after['restricted'] === undefined)
    openings.push("it removes `restricted`, so these users get the powers of all others, unless a node's file has it");
  if (before['populateJMSXUserID'] === true && after['populateJMSXUserID'] !== true)
    openings.push('it ends `populateJMSXUserID`, so a sender can claim any name in `JMSXUserID`');
  return openings;
}

function isEmpty(document: SettingsDocument): boolean {
  return Object.values(document).every((section) => Array.isArray(section) && section.length === 0);
}

export function explainOpenings(openings: readonly string[]): string {
  return `the change is refused: ${openings.join('; ')}. If you intend this, add --allow-open (\`allowOpen\`)`;
}
