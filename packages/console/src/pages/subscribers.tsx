import type { JSX } from 'preact';

import type { SubscriptionView } from '@lockstep/admin/types';
import { isNamedTopic } from '@lockstep/kernel';

import { useResource } from '../api/polled-resource.ts';
import { bytesText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { clientColumn, connectionHref } from './client-columns.tsx';

const columns: readonly Column<SubscriptionView>[] = [
  clientColumn,
  {
    key: 'connection',
    title: 'Connection',
    isWide: true,
    isMinor: true,
    cell: ({ connection }) => <a href={connectionHref(connection)}>{connection}</a>,
  },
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
const topicColumns: readonly Column<SubscriptionView>[] = [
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

const readerColumns: readonly Column<SubscriptionView>[] = [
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
  const readers = resource.value?.filter((one) => one.destination === destination && one.offset !== undefined) ?? [];
  const readerSection = (isStream || readers.length > 0) && (
    <section>
      <h2>Readers</h2>
      <Table
        label={`Readers of ${destination}`}
        columns={readerColumns}
        items={readers}
        idOf={({ connection }, i) => `${connection} ${i}`}
        sort={{ key: 'lag', isDescending: true }}
        none="There are no readers."
      />
    </section>
  );
  if (isStream) return <>{readerSection}</>;
  return (
    <>
      <section>
        <h2>{isTopic ? 'Subscribers' : 'Consumers'}</h2>
        <Loaded resource={resource} what="the subscriptions">
          {(subscriptions) => (
            <Table
              label={`${isTopic ? 'Subscribers' : 'Consumers'} of ${destination}`}
              columns={isTopic ? topicColumns : columns}
              items={subscriptions.filter((one) => one.destination === destination && one.offset === undefined)}
              idOf={({ connection }, i) => `${connection} ${i}`}
              sort={{ key: 'unsettled', isDescending: true }}
              none={isTopic ? 'There are no subscribers.' : 'There are no consumers.'}
            />
          )}
        </Loaded>
      </section>
      {readerSection}
    </>
  );
}
