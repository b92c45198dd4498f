import type { JSX } from 'preact';

import type { ConnectionView } from '@lockstep/admin/types';

import { ask } from '../api/ask.ts';
import { useResource } from '../api/polled-resource.ts';
import { bytesText, countText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { openDialog } from '../parts/dialog.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';

function close({ id, client, unsettled }: ConnectionView): void {
  const held =
    unsettled === 0
      ? ''
      : ` Other consumers get its ${countText(unsettled, 'unacknowledged message')}, and the delivery count stays the same.`;
  openDialog({
    title: `Close the connection of ${client}`,
    text: `To the client, this looks as if the network had failed. It may connect again.${held}`,
    action: 'Close it',
    isDangerous: true,
    carryOut: async () => {
      await ask('DELETE', `api/v1/connections/${encodeURIComponent(id)}`);
      return `The connection of ${client} is closed.`;
    },
  });
}

const columns: readonly Column<ConnectionView>[] = [
  { key: 'client', title: 'Client', isWide: true, value: ({ client }) => client, cell: ({ client }) => client },
  { key: 'id', title: 'Connection', isWide: true, isMinor: true, value: ({ id }) => id, cell: ({ id }) => id },
  { key: 'user', title: 'User', isMinor: true, value: ({ user }) => user, cell: ({ user }) => user ?? '–' },
  { key: 'node', title: 'Node', value: ({ node }) => node, cell: ({ node }) => node },
  {
    key: 'subscriptions',
    title: 'Subscriptions',
    isNumber: true,
    isMinor: true,
    value: ({ subscriptions }) => subscriptions,
    cell: ({ subscriptions }) => <Count value={subscriptions} />,
  },
  {
    key: 'unsettled',
    title: 'Unacknowledged',
    isNumber: true,
    value: ({ unsettled }) => unsettled,
    cell: ({ unsettled }) => <Count value={unsettled} />,
  },
  {
    key: 'unsent',
    title: 'Unread',
    isNumber: true,
    isMinor: true,
    value: ({ unsentBytes }) => unsentBytes,
    cell: ({ unsentBytes }) => <Count value={unsentBytes} text={bytesText(unsentBytes)} />,
  },
  {
    key: 'close',
    title: 'Actions',
    isForAdministrators: true,
    isNumber: true,
    cell: (connection) => (
      <button type="button" aria-label={`Close… ${connection.client}`} onClick={() => close(connection)}>
        Close…
      </button>
    ),
  },
];

/** Shows the client connections of all nodes. */
export function Connections(): JSX.Element {
  const resource = useResource<readonly ConnectionView[]>('api/v1/connections');
  const { value } = resource;
  return (
    <>
      <div class="head">
        <h1>Connections</h1>
        <Search label="Search connections" />
        {value !== null && <span class="quiet">{countText(value.length, 'client')}</span>}
      </div>
      <Loaded resource={resource} what="the connections">
        {(connections) => (
          <Table
            label="Connections"
            columns={columns}
            items={connections.filter(({ id, client, user, node }) => isFound(id, client, user, node))}
            idOf={({ id }) => id}
            sort={{ key: 'client', isDescending: false }}
            none={connections.length > 0 ? 'No client matches.' : 'No clients are connected.'}
          />
        )}
      </Loaded>
    </>
  );
}
