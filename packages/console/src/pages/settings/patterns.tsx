import type { JSX } from 'preact';

import type { SettingsView } from '@lockstep/admin/types';

import { defaultHost } from '@lockstep/kernel';

import { Field, fieldText } from '../../parts/field.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { isFound, Search } from '../../parts/search.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { currentHost, hasHosts } from '../../virtual-host.ts';
import { openChange } from './change-dialog.tsx';
import {
  changedValues,
  entriesOfDocument,
  InFile,
  KeyField,
  Unconfirmed,
  useKeys,
  useSettings,
  valueText,
} from './entries.tsx';
import type { Keys, ShownEntry } from './entries.tsx';
import { describeEntry, EntryActions } from './entry-actions.tsx';
import type { EntryReference } from './entry-actions.tsx';

/** A list of the settings in which the first entry that matches a destination applies. */
interface PatternList {
  readonly section: 'permissions' | 'destinations';
  readonly title: string;
  readonly noun: string;
  readonly rule: string;
  /** What applies without the list. */
  readonly absent: string;
  /** The values that the form of the first entry begins with. */
  readonly first: ShownEntry;
  /** The keys that the form shows at once, in this order. The others of the schema are folded; null: none are. */
  readonly commonKeys: readonly string[] | null;
}

const permissions: PatternList = {
  section: 'permissions',
  title: 'Permissions',
  noun: 'permission',
  rule: 'The first entry that matches a destination applies. Without one, the destination is closed to everybody.',
  absent: 'There are no permissions, so every user may do everything. Begin with `>` for the administrators.',
  first: { match: '>' },
  commonKeys: null,
};

const policies: PatternList = {
  section: 'destinations',
  title: 'Policies',
  noun: 'policy',
  rule: 'The first entry that matches a destination applies. Keys that it lacks have their defaults.',
  absent: 'There are no policies, so all destinations have the defaults.',
  first: {},
  commonKeys: ['maxMessages', 'whenFull', 'timeToLive', 'maxDeliveries'],
};

/** What the dialogs of a list need. */
interface Editable {
  readonly list: PatternList;
  readonly settings: SettingsView;
  /** All but `match`. */
  readonly keys: Keys;
}

interface Row {
  readonly match: string;
  readonly values: ShownEntry;
  readonly index: number;
  /** Whether an earlier entry has the same pattern. The admin API only finds the first. */
  readonly isRepeated: boolean;
}

export const Permissions = (): JSX.Element => <PatternPage list={permissions} />;
export const Policies = (): JSX.Element => <PatternPage list={policies} />;

function PatternPage({ list }: { readonly list: PatternList }): JSX.Element {
  const { section, title, noun } = list;
  const resource = useSettings();
  const settings = resource.value;
  const keys = useKeys(section, ['match']);
  const isInFile = settings?.localKeys.includes(section) === true;
  const editable = settings === null || keys === null || isInFile ? null : { list, settings, keys };
  return (
    <>
      <div class="head">
        <h1>{title}</h1>
        <Search label={`Search ${title.toLowerCase()}`} />
        {editable !== null && (
          <button type="button" class="last" onClick={() => openEntry(editable, null)}>
            Add a {noun}…
          </button>
        )}
      </div>
      <Unconfirmed settings={settings} />
      {isInFile && <InFile section={section} />}
      <div class="lines">
        <Loaded resource={resource} what={`the ${title.toLowerCase()}`}>
          {(now) =>
            isInFile && entriesOfDocument(now, section) === null ? null : (
              <Entries list={list} editable={editable} settings={now} />
            )
          }
        </Loaded>
      </div>
    </>
  );
}

function Entries({
  list,
  settings,
  editable,
}: Omit<Editable, 'keys'> & { readonly editable: Editable | null }): JSX.Element {
  const entries = entriesOfDocument(settings, list.section);
  const seen = new Set<unknown>();
  const rows = (entries ?? []).map(({ match, ...values }, index): Row => {
    const id = JSON.stringify([valueText(values['host'] ?? defaultHost), match]);
    const isRepeated = seen.has(id);
    seen.add(id);
    return { match: String(match), values, index, isRepeated };
  });
  const columns: Column<Row>[] = [
    { key: 'place', title: 'No.', isNumber: true, cell: ({ index }) => index + 1 },
    { key: 'match', title: 'Destinations', cell: ({ match }) => <code>{match}</code> },
    { key: 'values', title: 'Keys', isWide: true, cell: ({ values }) => <Values values={values} /> },
  ];
  if (editable !== null) {
    columns.push({
      key: 'actions',
      title: 'Actions',
      isNumber: true,
      cell: (row) => <RowActions editable={editable} row={row} />,
    });
  }
  return (
    <>
      <Table
        label={list.title}
        columns={columns}
        items={rows.filter(({ match, values }) => isFound(match, ...Object.entries(values).flat().map(valueText)))}
        idOf={({ index }) => String(index)}
        none={entries === null ? <Sentence text={list.absent} hasMarkup /> : 'No entry matches.'}
      />
      {entries !== null && <p class="quiet">{list.rule}</p>}
    </>
  );
}

function Values({ values }: Pick<Row, 'values'>): JSX.Element {
  return (
    <ul>
      {Object.entries(values).map(([key, value]) => (
        <li key={key}>
          <span class="quiet">{key}</span> {valueText(value)}
        </li>
      ))}
    </ul>
  );
}

function RowActions({ editable, row }: { readonly editable: Editable; readonly row: Row }): JSX.Element {
  if (row.isRepeated) return <span class="warn">never applies</span>;
  const { list, settings } = editable;
  const entry = identify(list, row);
  return (
    <EntryActions noun={list.noun} entry={entry} revision={settings.revision} onEdit={() => openEntry(editable, row)} />
  );
}

/** `row`: null for a new entry. */
function openEntry({ list, settings, keys }: Editable, row: Row | null): void {
  const count = entriesOfDocument(settings, list.section)?.length ?? 0;
  const values = row?.values ?? {};
  const initial = row?.values ?? (currentHost === defaultHost ? {} : { host: currentHost });
  const place = row === null ? '' : String(row.index + 1);
  const all = Object.keys(keys);
  const shown = new Set(
    [...(hasHosts() ? ['host'] : []), ...Object.keys(values), ...(list.commonKeys ?? all)].filter((key) => key in keys),
  );
  const folded = all.filter((key) => !shown.has(key));
  const fieldOf = (key: string): JSX.Element => (
    <KeyField key={key} name={key} schema={keys[key]!} value={initial[key]} />
  );
  const placeField = (
    <Field label="Number in the list" hint="If this is empty, a new entry goes before the first one that covers it.">
      <input name="place" type="number" min="1" max={count + Number(row === null)} defaultValue={place} />
    </Field>
  );
  openChange({
    title: row === null ? `Add a ${list.noun}` : `Edit the ${list.noun} ${describeEntry(identify(list, row))}`,
    action: 'Save',
    revision: settings.revision,
    fields: (
      <>
        {row === null && (
          <Field label="Destinations" hint="A name, a pattern such as /queue/orders.>, or > for all.">
            <input
              name="match"
              required
              defaultValue={count === 0 ? valueText(list.first['match']) : ''}
              autocomplete="off"
            />
          </Field>
        )}
        {[...shown].map(fieldOf)}
        {folded.length === 0 ? (
          placeField
        ) : (
          <details>
            <summary>{folded.length} more keys, and the number in the list</summary>
            {placeField}
            {folded.map(fieldOf)}
          </details>
        )}
      </>
    ),
    bodyOf: (fields) => ({
      ...(row === null ? { section: list.section, name: fieldText(fields, 'match') } : identify(list, row)),
      action: row === null ? 'add' : 'change',
      values: changedValues(fields, keys, values),
      ...(['', place].includes(fieldText(fields, 'place')) ? {} : { position: Number(fieldText(fields, 'place')) - 1 }),
    }),
  });
}

/** The pattern and the virtual host together identify an entry. */
function identify({ section }: PatternList, { match, values }: Row): EntryReference {
  return { section, name: match, host: valueText(values['host'] ?? defaultHost) };
}
