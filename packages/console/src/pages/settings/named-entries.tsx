import type { JSX } from 'preact';

import { appliesToHost, defaultHost } from '@lockstep/kernel';

import { administers } from '../../console-session.ts';
import { Field, fieldText } from '../../parts/field.tsx';
import { currentHost } from '../../virtual-host.ts';
import { openChange } from './change-dialog.tsx';
import { changedValues, entriesOfDocument, InFile, KeyField, useKeys, useSettings } from './entries.tsx';
import type { ShownEntry } from './entries.tsx';
import { describeEntry, EntryActions } from './entry-actions.tsx';

/** A list of the settings whose entries have names. */
export interface NamedList {
  readonly section: 'virtualHosts' | 'exchanges';
  readonly noun: string;
  /** Label of the button for a new entry. */
  readonly add: string;
  readonly nameHint: string;
}

interface EntryButtonsProps {
  readonly list: NamedList;
  /** The entry to edit or remove; null: the button adds one. */
  readonly name: string | null;
}

/** The buttons that change a list of the settings. Only administrators get them. */
export function EntryButtons(props: EntryButtonsProps): JSX.Element | null {
  return administers() ? <Buttons {...props} /> : null;
}

function Buttons({ list, name }: EntryButtonsProps): JSX.Element | null {
  const { section, noun } = list;
  const settings = useSettings().value;
  const keys = useKeys(section, ['name', 'host']);
  if (settings === null || keys === null) return null;
  if (settings.localKeys.includes(section)) return name === null ? <InFile section={section} /> : null;
  const isHosted = section === 'exchanges';
  const entry = entriesOfDocument(settings, section)?.find(
    (one) => String(one['name']) === name && (!isHosted || appliesToHost({ host: hostOf(one) }, currentHost)),
  );
  const host =
    entry === undefined ? (isHosted && currentHost !== defaultHost ? currentHost : undefined) : hostOf(entry);
  const { revision } = settings;
  const edit = (): void =>
    openChange({
      title: name === null ? list.add : `Edit the ${noun} ${describeEntry({ section, name, host })}`,
      action: 'Save',
      revision,
      fields: (
        <>
          {name === null && (
            <Field label="Name" hint={list.nameHint}>
              <input name="name" required autocomplete="off" />
            </Field>
          )}
          {Object.entries(keys).map(([key, schema]) => (
            <KeyField key={key} name={key} schema={schema} value={entry?.[key]} />
          ))}
        </>
      ),
      bodyOf: (fields) => ({
        section,
        name: name ?? fieldText(fields, 'name'),
        host,
        action: name === null ? 'add' : 'change',
        values: changedValues(fields, keys, entry ?? {}),
      }),
    });
  if (name === null) {
    return (
      <button type="button" class="last" onClick={edit}>
        {list.add}…
      </button>
    );
  }
  if (entry === undefined) return null;
  return <EntryActions noun={noun} entry={{ section, name, host }} revision={revision} onEdit={edit} />;
}

function hostOf({ host }: ShownEntry): string | undefined {
  return typeof host === 'string' || typeof host === 'number' ? String(host) : undefined;
}
