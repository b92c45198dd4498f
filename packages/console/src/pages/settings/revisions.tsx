import type { JSX } from 'preact';

import type { SettingsHistoryItem, SettingsView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { timeText } from '../../format.ts';
import { Loaded } from '../../parts/loaded.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { openChange } from './change-dialog.tsx';

function confirmRestore(revision: number, latest: number): void {
  openChange({
    title: `Go back to revision ${revision}`,
    action: 'Restore',
    isDangerous: true,
    revision: latest,
    path: 'api/v1/settings',
    bodyOf: async () => ({
      document: (await ask<SettingsView>('GET', `api/v1/settings?revision=${revision}`)).value.document,
    }),
  });
}

function columnsFor(latest: number): readonly Column<SettingsHistoryItem>[] {
  return [
    { key: 'revision', title: 'No.', isNumber: true, cell: ({ revision }) => revision },
    {
      key: 'made',
      title: 'Made',
      cell: ({ atMs, author }) => (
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
          <button type="button" aria-label={`Restore… ${revision}`} onClick={() => confirmRestore(revision, latest)}>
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
              items={items}
              idOf={({ revision }) => String(revision)}
              none="There are no revisions yet. Each change of users, permissions or policies makes one."
            />
          )}
        </Loaded>
      </div>
    </>
  );
}
