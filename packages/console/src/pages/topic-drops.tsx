import type { JSX } from 'preact';

import type { TopicDropView } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { timeText } from '../format.ts';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { shortName } from './queue-cells.tsx';

const columns: readonly Column<TopicDropView>[] = [
  {
    key: 'topic',
    title: 'Topic',
    isWide: true,
    value: ({ topic }) => topic,
    cell: ({ topic }) => <a href={destinationHref(topic)}>{shortName(topic)}</a>,
  },
  { key: 'reason', title: 'Reason', value: ({ reason }) => reason },
  { key: 'cause', title: 'Cause', isMinor: true, cell: ({ cause, text }) => <span title={text}>{cause}</span> },
  { key: 'messages', title: 'Messages', isNumber: true, value: ({ messages }) => messages },
  {
    key: 'last',
    title: 'Latest',
    isMinor: true,
    value: ({ lastMs }) => lastMs,
    cell: ({ lastMs }) => timeText(lastMs),
  },
];

/** The messages that subscribers of the shown topics have missed. Nothing if there are none. */
export function MissedMessages({ isShown }: { readonly isShown: (topic: string) => boolean }): JSX.Element | null {
  const { value } = useResource<readonly TopicDropView[]>('api/v1/topic-drops');
  const drops = value?.filter(({ topic }) => isShown(topic)) ?? [];
  if (drops.length === 0) return null;
  return (
    <section>
      <h2>Messages that subscribers missed</h2>
      <Table
        label="Messages that subscribers missed"
        columns={columns}
        items={drops}
        idOf={({ topic, cause }) => `${cause} ${topic}`}
        sort={{ key: 'messages', isDescending: true }}
        none=""
      />
    </section>
  );
}
