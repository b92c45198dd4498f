import type { JSX } from 'preact';

import type { QueueStatus } from '@lockstep/admin/types';
import { durableQueueName } from '@lockstep/kernel';

import { bytesText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { ConsumerCount, QueueName, shortName } from './queue-cells.tsx';
import { QueuePages } from './queue-pages.tsx';

const columns: readonly Column<QueueStatus>[] = [
  {
    key: 'name',
    title: 'Subscription',
    isWide: true,
    value: ({ name }) => name,
    cell: (queue) => <QueueName queue={queue} />,
  },
  {
    key: 'topic',
    title: 'Topic',
    isWide: true,
    isMinor: true,
    value: ({ topic }) => topic,
    cell: ({ topic }) => (topic === null ? '–' : <a href={destinationHref(topic)}>{shortName(topic)}</a>),
  },
  {
    key: 'consumers',
    title: 'Subscriber',
    value: ({ consumers }) => consumers,
    cell: ({ consumers }) => (consumers === 0 ? <ConsumerCount value={0} none="away" /> : 'connected'),
  },
  {
    key: 'depth',
    title: 'Messages',
    isNumber: true,
    value: ({ depth }) => depth,
    cell: ({ depth }) => <Count value={depth} />,
  },
  {
    key: 'bytes',
    title: 'Size',
    isNumber: true,
    isMinor: true,
    value: ({ bytes }) => bytes,
    cell: ({ bytes }) => <Count value={bytes} text={bytesText(bytes)} />,
  },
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
