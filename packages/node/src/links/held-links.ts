// *Holds back* the links of a broker that was restored under another id, so that they do not connect. Such a broker is
// probably a test broker, whose nodes may still have the configuration files of the original. Their links would take
// real messages, and repeat old ones. Links in the *settings*, which the broker's log stores, are not held back.
import type { SettingsRevision } from '@lockstep/core';

/**
 * Such a restore writes this line into `SettingsRevision.changes`, the description of a revision of the settings. Each
 * later revision inherits the line, until an operator applies settings with `--with-links`.
 */
export const heldLinksNote = 'links of configuration files held back';

export function holdsLinks({ changes }: SettingsRevision): boolean {
  return changes.split('\n').includes(heldLinksNote);
}

/** Why the link must not connect; null: it may. A link in the settings was added on purpose after the restore. */
export function explainHeldLink(link: string, settings: SettingsRevision): string | null {
  if (!holdsLinks(settings)) return null;
  const { links } = JSON.parse(settings.document) as { links?: readonly { name: string | number }[] | null };
  if (links?.some(({ name }) => String(name) === link) === true) return null;
  const command = `lockstep settings apply --revision ${settings.revision} --with-links`;
  return `it is held back, because this broker was restored under another id: if it replaces the original, run \`${command}\``;
}
