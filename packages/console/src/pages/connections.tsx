import type { JSX } from 'preact';

import type { ConnectionView } from '@lockstep/admin/types';

import { ask } from '../api/ask.ts';
import { useResource } from '../api/polled-resource.ts';
import { administersHost } from '../console-session.ts';
import { bytesText, countText, durationText } from '../format.ts';
import { openDialog } from '../parts/dialog.tsx';
import { HostTag } from '../parts/host-tag.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { route } from '../route.ts';
import { clientColumn, rateColumn, sendRateColumn } from './client-columns.tsx';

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

function transportText({ transport, tls }: ConnectionView): string | null {
  if (transport === undefined) return null;
  if (transport === 'websocket') return tls === true ? 'WSS' : 'WS';
  return tls === true ? 'TLS' : 'TCP';
}

function protocolText({ protocol, stompVersion }: ConnectionView): string | null {
  if (protocol === 'openwire') return 'OpenWire';
  return stompVersion === undefined ? null : `STOMP ${stompVersion}`;
}

/**
 * Returns the connections that match the search. Other pages link to a connection by searching for its id. An exact
 * match is therefore shown alone, since that id can be the beginning of other ids.
 */
function findShown(connections: readonly ConnectionView[]): readonly ConnectionView[] {
  const named = connections.find(({ id }) => id === route.value.query['search']);
  return named === undefined ? connections.filter(isShown) : [named];
}

function isShown({ id, client, user, clientId = '', node, sendsTo = [], waitsFor = [] }: ConnectionView): boolean {
  return isFound(id, client, user, clientId, node, ...waitsFor, ...sendsTo.map(({ destination }) => destination));
}

const columns: readonly Column<ConnectionView>[] = [
  clientColumn,
  {
    key: 'id',
    title: 'Name',
    isWide: true,
    isMinor: true,
    value: ({ id, clientId }) => (clientId === undefined ? id : `${clientId} (${id})`),
    cell: ({ id, clientId }) => clientId ?? <span class="quiet">{id}</span>,
  },
  { key: 'user', title: 'User', isWide: true, isMinor: true, value: ({ user }) => user },
  { key: 'node', title: 'Node', isMinor: true, value: ({ node }) => node },
  { key: 'transport', title: 'Transport', isMinor: true, value: transportText },
  { key: 'stomp', title: 'Protocol', isMinor: true, value: protocolText },
  {
    key: 'age',
    title: 'Age',
    isNumber: true,
    isMinor: true,
    value: ({ ageMs }) => ageMs ?? null,
    cell: ({ ageMs }) => (ageMs === undefined ? '–' : durationText(ageMs)),
  },
  sendRateColumn(
    ({ inPerSecond }) => inPerSecond,
    ({ waitsFor }) => waitsFor !== undefined,
  ),
  rateColumn('Out/s', ({ outPerSecond }) => outPerSecond),
  { key: 'subscriptions', title: 'Subs', isNumber: true, isMinor: true, value: ({ subscriptions }) => subscriptions },
  { key: 'unsettled', title: 'Unacked', isNumber: true, value: ({ unsettled }) => unsettled },
  {
    key: 'unsent',
    title: 'Unread',
    isNumber: true,
    isMinor: true,
    value: ({ unsentBytes }) => unsentBytes,
    format: bytesText,
  },
];

const managedColumns: readonly Column<ConnectionView>[] = [
  ...columns,
  {
    key: 'close',
    title: 'Actions',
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
        <HostTag />
        <Search label="Search connections" />
        {value !== null && <span class="quiet">{countText(value.length, 'client')}</span>}
      </div>
      <Loaded resource={resource} what="the connections">
        {(connections) => (
          <div class="dense">
            <Table
              label="Connections"
              columns={administersHost() ? managedColumns : columns}
              items={findShown(connections)}
              idOf={({ id }) => id}
              none={connections.length > 0 ? 'No client matches.' : 'No clients are connected.'}
            />
          </div>
        )}
      </Loaded>
    </>
  );
}
