import type { JSX } from 'preact';

import { openChange } from './change-dialog.tsx';

interface EntryActionsProps {
  readonly noun: string;
  /** Identifies the entry in a change of the settings. */
  readonly entry: { readonly section: string; readonly name: string; readonly host?: string | undefined };
  readonly revision: number;
  readonly onEdit: () => void;
}

/** The buttons that edit and remove an entry of the settings. */
export function EntryActions({ noun, entry, revision, onEdit }: EntryActionsProps): JSX.Element {
  const { name } = entry;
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
