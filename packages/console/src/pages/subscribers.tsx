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
  { key: 'node', title: 'Node', value: ({ node }) => node },
  { key: 'unsettled', title: 'Unacked', isNumber: true, value: ({ unsettled }) => unsettled },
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
  { key: 'dropped', title: 'Dropped', isNumber: true, isMinor: true, value: ({ droppedMessages }) => droppedMessages },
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
  { key: 'lag', title: 'Lag', isNumber: true, value: ({ waitingMessages }) => waitingMessages },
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
  const section = (title: string, shown: typeof columns, items: typeof all, key: string): JSX.Element => (
    <section>
      <h2>{title}</h2>
      <Loaded resource={resource} what="the subscriptions">
        {() => (
          <Table
            label={`${title} of ${destination}`}
            columns={shown}
            items={items}
            idOf={({ connection }, i) => `${connection} ${i}`}
            sort={{ key, isDescending: true }}
            foldsAfter={clientsShown}
            none={`There are no ${title.toLowerCase()}.`}
          />
        )}
      </Loaded>
    </section>
  );
  if (isStream) return section('Readers', readerColumns, readers, 'lag');
  const others = all.filter(({ offset }) => offset === undefined);
  return (
    <div>
      {section(isTopic ? 'Subscribers' : 'Consumers', isTopic ? topicColumns : columns, others, 'unsettled')}
      {readers.length > 0 && section('Readers', readerColumns, readers, 'lag')}
    </div>
  );
}
