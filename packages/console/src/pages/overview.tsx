import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';

import type { FiguresEvent, FiguresSample, Page } from '@lockstep/admin/types';

import { figures } from '../api/events.ts';
import { useResource } from '../api/polled-resource.ts';
import { bytesText, changeText, numberText, rateText } from '../format.ts';
import { Alarms } from '../parts/alarms.tsx';
import { Figures } from '../parts/facts.tsx';
import { HistoryCharts } from '../parts/history-charts.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { hasHosts } from '../virtual-host.ts';
import { NodesAtAGlance } from './nodes-at-a-glance.tsx';
import { backlogGrowthOf, busiest, countDue } from './busiest.ts';
import { createGrowthColumn, idOfQueue, nameColumn, oldestColumn, Takers } from './queue-cells.tsx';
import type { ListedQueue } from './queue-cells.tsx';

/** The state of the broker at a glance. */
export function Overview(): JSX.Element {
  return (
    <>
      <h1>Overview</h1>
      <Alarms />
      <Loaded resource={figures.value} what="the figures">
        {(now) => <BrokerFigures now={now} />}
      </Loaded>
      <HistoryCharts path="api/v1/history" now={figures.value.value} charts={charts} />
      <div class="columns glance">
        <NodesAtAGlance />
        <BusyQueues />
      </div>
    </>
  );
}

type Past = Omit<FiguresSample, 'spanMs'>;

const charts = [
  {
    title: 'Messages per second',
    lines: { received: (past: Past) => past.receivedPerSecond, delivered: (past: Past) => past.deliveredPerSecond },
  },
  { title: 'Messages in all queues', lines: { messages: (past: Past) => past.messages } },
];

const growthMs = 10_000;

function BrokerFigures({ now }: { readonly now: FiguresEvent }): JSX.Element {
  const { atMs, messages, bytes, connections, receivedPerSecond, deliveredPerSecond } = now;
  const recent = useRef<readonly FiguresEvent[]>([]);
  recent.current = [...recent.current.filter((one) => one !== now && atMs - one.atMs <= growthMs), now];
  const [first = now] = recent.current;
  const growth = atMs > first.atMs ? ((messages - first.messages) * 1000) / (atMs - first.atMs) : 0;
  return (
    <Figures
      figures={[
        { name: 'Received', value: rateText(receivedPerSecond), note: '/s' },
        { name: 'Delivered', value: rateText(deliveredPerSecond), note: '/s' },
        {
          name: 'Messages in queues',
          value: numberText(messages),
          ...(growth === 0 ? {} : { note: `${changeText(growth)}/s` }),
        },
        { name: 'Size', value: bytesText(bytes) },
        { name: 'Clients', value: numberText(connections) },
      ]}
    />
  );
}

/** The fastest growing and the deepest queues, because a deep queue that does not grow can be a problem, too. */
function BusyQueues(): JSX.Element {
  const path = `api/v1/${hasHosts() ? 'hosts/' : ''}queues`;
  const { value, error } = useResource<Page<ListedQueue>>(`${path}?limit=10&sort=-growth`);
  const growing = error === null ? (value?.items ?? []) : [];
  const deepest = useResource<Page<ListedQueue>>(`${path}?limit=100&sort=-work`);
  return (
    <section>
      <h2>
        <a href={hasHosts() ? '#/queues?hosts=all' : '#/queues'}>Fastest growing and deepest queues</a>
      </h2>
      <Loaded resource={deepest} what="the queues">
        {({ items }) => (
          <Table
            label="Fastest growing and deepest queues"
            columns={busyColumns}
            items={busiest(growing, items)}
            idOf={idOfQueue}
            sort={{ key: 'growth', isDescending: true }}
            none="No messages wait in queues."
          />
        )}
      </Loaded>
    </section>
  );
}

const busyColumns: readonly Column<ListedQueue>[] = [
  nameColumn,
  { key: 'due', title: 'Due', isNumber: true, value: countDue },
  oldestColumn,
  createGrowthColumn(backlogGrowthOf),
  { key: 'consumers', title: 'Consumers', isNumber: true, cell: (queue) => <Takers queue={queue} none="none" /> },
];
