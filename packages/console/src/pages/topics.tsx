import type { JSX } from 'preact';

import type { TopicView } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { bytesText } from '../format.ts';
import { HostTag } from '../parts/host-tag.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { rateColumn } from './client-columns.tsx';
import { shortName } from './queue-cells.tsx';
import { MissedMessages } from './topic-drops.tsx';

const columns: readonly Column<TopicView>[] = [
  {
    key: 'name',
    title: 'Topic',
    isWide: true,
    value: ({ name }) => name,
    cell: ({ name }) => <a href={destinationHref(name)}>{shortName(name)}</a>,
  },
  { key: 'consumers', title: 'Subscribers', isNumber: true, isMinor: true, value: ({ consumers }) => consumers },
  { key: 'queues', title: 'Queues', isNumber: true, isMinor: true, value: ({ queues = 0 }) => queues },
  rateColumn('In/s', ({ inPerSecond }) => inPerSecond),
  rateColumn('Out/s', ({ outPerSecond }) => outPerSecond),
  {
    key: 'waiting',
    title: 'Waiting',
    isNumber: true,
    value: ({ waitingMessages, queuedMessages = 0 }) => waitingMessages + queuedMessages,
  },
  {
    key: 'bytes',
    title: 'Size',
    isNumber: true,
    isMinor: true,
    value: ({ waitingBytes, queuedBytes = 0 }) => waitingBytes + queuedBytes,
    format: bytesText,
  },
  { key: 'dropped', title: 'Dropped', isNumber: true, isMinor: true, value: ({ droppedMessages }) => droppedMessages },
];

/** Shows the topics with subscribers or collecting queues, and what waits for them. */
export function Topics(): JSX.Element {
  const resource = useResource<readonly TopicView[]>('api/v1/topics');
  return (
    <>
      <div class="head">
        <h1>Topics</h1>
        <HostTag />
        <Search label="Search topics" />
      </div>
      <Loaded resource={resource} what="the topics">
        {(topics) => (
          <Table
            label="Topics"
            columns={columns}
            items={topics.filter(({ name }) => isFound(name))}
            idOf={({ name }) => name}
            none={
              topics.length > 0
                ? 'No topic matches.'
                : 'No topic has subscribers, durable subscriptions or queues that collect it.'
            }
          />
        )}
      </Loaded>
      <MissedMessages isShown={isFound} />
    </>
  );
}
