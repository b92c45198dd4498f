import type { JSX } from 'preact';

import type { ConnectionView, SubscriptionView } from '@lockstep/admin/types';
import { isNamedTopic } from '@lockstep/kernel';

import { useResource } from '../api/polled-resource.ts';
import { bytesText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { clientsShown, identityColumn } from './client-columns.tsx';

type Subscriber = SubscriptionView & Pick<ConnectionView, 'id' | 'user' | 'clientId'>;

const columns: readonly Column<Subscriber>[] = [
  identityColumn,
  { key: 'node', title: 'Node', value: ({ node }) => node, cell: ({ node }) => node },
  {
    key: 'unsettled',
    title: 'Unacked',
    isNumber: true,
    value: ({ unsettled }) => unsettled,
    cell: ({ unsettled }) => <Count value={unsettled} />,
  },
];

/** Columns for the backlog of topic subscribers. Consumers of queues have none. */
const topicColumns: readonly Column<Subscriber>[] = [
  ...columns,
  {
    key: 'waiting',
    title: 'Waiting',
    isNumber: true,
    value: ({ waitingBytes }) => waitingBytes,
    cell: ({ waitingMessages, waitingBytes }) => (
      <span title={bytesText(waitingBytes)}>
        <Count value={waitingMessages} />
      </span>
    ),
  },
  {
    key: 'dropped',
    title: 'Dropped',
    isNumber: true,
    isMinor: true,
    value: ({ droppedMessages }) => droppedMessages,
    cell: ({ droppedMessages }) => <Count value={droppedMessages} />,
  },
];

const readerColumns: readonly Column<Subscriber>[] = [
  ...columns,
  {
    key: 'offset',
    title: 'Offset',
    isNumber: true,
    value: ({ offset = 0 }) => offset,
    cell: ({ offset }) => String(offset),
  },
  {
    key: 'lag',
    title: 'Lag',
    isNumber: true,
    value: ({ waitingMessages }) => waitingMessages,
    cell: ({ waitingMessages }) => <Count value={waitingMessages} />,
  },
];

/** Shows the subscribers of a destination on all nodes. */
export function Subscribers({
  destination,
  isStream = false,
}: {
  readonly destination: string;
  readonly isStream?: boolean;
}): JSX.Element {
  const resource = useResource<readonly SubscriptionView[]>('api/v1/subscriptions');
  const isTopic = isNamedTopic(destination);
  const connections = useResource<readonly ConnectionView[]>('api/v1/connections').value ?? [];
  const byId = new Map(connections.map((one) => [one.id, one]));
  const all = (resource.value ?? [])
    .filter((one) => one.destination === destination)
    .map((one): Subscriber => ({ id: one.connection, user: null, ...byId.get(one.connection), ...one }));
  const readers = all.filter(({ offset }) => offset !== undefined);
  const readerSection = (isStream || readers.length > 0) && (
    <section>
      <h2>Readers</h2>
      <Loaded resource={resource} what="the subscriptions">
        {() => (
          <Table
            label={`Readers of ${destination}`}
            columns={readerColumns}
            items={readers}
            idOf={({ connection }, i) => `${connection} ${i}`}
            sort={{ key: 'lag', isDescending: true }}
            foldsAfter={clientsShown}
            none="There are no readers."
          />
        )}
      </Loaded>
    </section>
  );
  if (isStream) return <>{readerSection}</>;
  return (
    <div>
      <section>
        <h2>{isTopic ? 'Subscribers' : 'Consumers'}</h2>
        <Loaded resource={resource} what="the subscriptions">
          {() => (
            <Table
              label={`${isTopic ? 'Subscribers' : 'Consumers'} of ${destination}`}
              columns={isTopic ? topicColumns : columns}
              items={all.filter(({ offset }) => offset === undefined)}
              idOf={({ connection }, i) => `${connection} ${i}`}
              sort={{ key: 'unsettled', isDescending: true }}
              foldsAfter={clientsShown}
              none={isTopic ? 'There are no subscribers.' : 'There are no consumers.'}
            />
          )}
        </Loaded>
      </section>
      {readerSection}
    </div>
  );
}
