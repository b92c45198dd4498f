import type { JSX } from 'preact';

import { defaultHost } from '@lockstep/kernel';

import { openChange } from './change-dialog.tsx';

/** Identifies an entry in a change of the settings. */
export interface EntryReference {
  readonly section: string;
  readonly name: string;
  readonly host?: string | undefined;
}

/** Several hosts can have an entry with the same name, so all but the default host are named. */
export function describeEntry({ name, host = defaultHost }: EntryReference): string {
  return host === defaultHost ? name : `${name} (host ${host})`;
}

interface EntryActionsProps {
  readonly noun: string;
  readonly entry: EntryReference;
  readonly revision: number;
  readonly onEdit: () => void;
}

/** The buttons that edit and remove an entry of the settings. */
export function EntryActions({ noun, entry, revision, onEdit }: EntryActionsProps): JSX.Element {
  const name = describeEntry(entry);
  const remove = (): void =>
    openChange({
      title: `Remove the ${noun} ${name}`,
      action: 'Remove',
      isDangerous: true,
      revision,
      bodyOf: () => ({ ...entry, action: 'remove' }),
    });
  return (
    <div class="actions">
      <button type="button" aria-label={`Edit… ${name}`} onClick={onEdit}>
        Edit…
      </button>
      <button type="button" class="danger" aria-label={`Remove… ${name}`} onClick={remove}>
        Remove…
      </button>
    </div>
  );
}
