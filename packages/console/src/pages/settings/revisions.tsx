import type { JSX } from 'preact';

import type { SettingsHistoryItem, SettingsView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { timeText } from '../../format.ts';
import { Loaded } from '../../parts/loaded.tsx';
import { notify } from '../../parts/notices.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { openChange } from './change-dialog.tsx';
import { entriesOfDocument } from './entries.tsx';

/** The state before the first change, which the history does not list. */
const beginning: SettingsHistoryItem = { revision: 0, atMs: 0, author: null, changes: ['The broker has no settings.'] };

/** Returns the settings of a revision, and the same with the present password of each user who still exists. */
async function readRevision(revision: number): Promise<{ readonly exact: object; readonly keepingPasswords: object }> {
  const read = async (query: string): Promise<SettingsView> =>
    (await ask<SettingsView>('GET', `api/v1/settings${query}`)).value;
  const [earlier, latest] = await Promise.all([read(`?revision=${revision}`), read('')]);
  const present = new Map(entriesOfDocument(latest, 'users')?.map(({ name, password }) => [name, password]));
  const users = entriesOfDocument(earlier, 'users')?.map((user) =>
    present.has(user['name']) ? { ...user, password: present.get(user['name']) } : user,
  );
  return { exact: earlier.document, keepingPasswords: { ...earlier.document, ...(users && { users }) } };
}

/** A password may have been replaced because others know it, so it returns only if the user asks for that. */
async function confirmRestore(revision: number, latest: number): Promise<void> {
  const found = await readRevision(revision).catch((error: Error) => notify(`Failed: ${error.message}`));
  if (found === undefined) return;
  const hasOtherPasswords = JSON.stringify(found.exact) !== JSON.stringify(found.keepingPasswords);
  openChange({
    title: `Go back to revision ${revision}`,
    action: 'Restore',
    isDangerous: true,
    revision: latest,
    path: 'api/v1/settings',
    isComplete: true,
    fields: hasOtherPasswords && (
      <>
        <p>Passwords have changed since this revision. The users keep their present ones.</p>
        <label class="check">
          <input name="passwords" type="checkbox" /> Restore the earlier passwords instead, which then log in again
        </label>
      </>
    ),
    bodyOf: async (fields) => {
      const { exact, keepingPasswords } = await readRevision(revision);
      return { document: fields.has('passwords') ? exact : keepingPasswords };
    },
  });
}

function columnsFor(latest: number): readonly Column<SettingsHistoryItem>[] {
  return [
    { key: 'revision', title: 'No.', isNumber: true, cell: ({ revision }) => revision },
    {
      key: 'made',
      title: 'Made',
      cell: ({ revision, atMs, author }) =>
        revision > 0 && (
          <>
            {timeText(atMs)}
            <div class="quiet">{author === null ? 'without a login' : `by ${author}`}</div>
          </>
        ),
    },
    {
      key: 'changes',
      title: 'Changes',
      isWide: true,
      cell: ({ changes }) => (
        <ul>
          {changes.map((change, i) => (
            <li key={i}>{change}</li>
          ))}
        </ul>
      ),
    },
    {
      key: 'actions',
      title: 'Actions',
      isNumber: true,
      cell: ({ revision }) =>
        revision === latest ? (
          <span class="good">in force</span>
        ) : (
          <button
            type="button"
            aria-label={`Restore… ${revision}`}
            onClick={() => void confirmRestore(revision, latest)}
          >
            Restore…
          </button>
        ),
    },
  ];
}

/** Shows who changed the settings of the broker, and when. */
export function Revisions(): JSX.Element {
  const resource = useResource<readonly SettingsHistoryItem[]>('api/v1/settings/history', 5000);
  return (
    <>
      <div class="head">
        <h1>Revisions</h1>
      </div>
      <div class="lines">
        <Loaded resource={resource} what="the revisions">
          {(items) => (
            <Table
              label="Revisions"
              columns={columnsFor(items[0]?.revision ?? 0)}
              items={items.at(-1)?.revision === 1 ? [...items, beginning] : items}
              idOf={({ revision }) => String(revision)}
              none="There are no revisions yet. Each change of users, permissions or policies makes one."
            />
          )}
        </Loaded>
      </div>
    </>
  );
}
