import type { JSX } from 'preact';

import { durableQueueName } from '@lockstep/kernel';

import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { currentHost, hostHref } from '../virtual-host.ts';
import { ConsumerCount, depthColumn, nameColumn, oldestColumn, shortName, sizeColumn } from './queue-cells.tsx';
import type { ListedQueue } from './queue-cells.tsx';
import { QueuePages } from './queue-pages.tsx';

const columns: readonly Column<ListedQueue>[] = [
  { ...nameColumn, title: 'Subscription' },
  {
    key: 'topic',
    title: 'Topic',
    isWide: true,
    isMinor: true,
    value: ({ topic }) => topic,
    cell: ({ topic, host = currentHost }) =>
      topic === null ? '–' : <a href={hostHref(host, destinationHref(topic))}>{shortName(topic)}</a>,
  },
  {
    key: 'consumers',
    title: 'Subscriber',
    value: ({ consumers }) => consumers,
    cell: ({ consumers }) => (consumers === 0 ? <ConsumerCount value={0} none="away" /> : 'connected'),
  },
  depthColumn,
  oldestColumn,
  { ...sizeColumn, isMinor: true },
];

/** Shows the durable subscriptions. */
export function Subscriptions(): JSX.Element {
  return (
    <QueuePages
      title="Durable subscriptions"
      one="subscription"
      kind={durableQueueName('')}
      columns={columns}
      none="There are no durable subscriptions."
    />
  );
}
