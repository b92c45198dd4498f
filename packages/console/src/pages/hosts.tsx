import type { JSX } from 'preact';

import type { HostConnections, ListedHost, Page } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { bytesText, countText, numberText } from '../format.ts';
import { AlarmList, alarmsOfHost } from '../parts/alarms.tsx';
import { Count } from '../parts/count.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { UsageBar } from '../parts/usage.tsx';
import { hasHosts, hostHref, hostText } from '../virtual-host.ts';
import { depthColumn, idOfQueue, nameColumn, oldestColumn, sizeColumn, Takers } from './queue-cells.tsx';
import type { ListedQueue } from './queue-cells.tsx';
import { EntryButtons } from './settings/named-entries.tsx';
import type { NamedList } from './settings/named-entries.tsx';

const list: NamedList = {
  section: 'virtualHosts',
  noun: 'virtual host',
  add: 'Add a virtual host',
  nameHint: 'The value of the header host in CONNECT. It is compared exactly.',
};

interface Row extends ListedHost {
  /** Its connections at all nodes, and at the node with the most; null: unknown. */
  readonly clients: { readonly all: number; readonly most: number } | null;
  readonly alarms: number;
}

const columns: readonly Column<Row>[] = [
  {
    key: 'name',
    title: 'Host',
    isWide: true,
    value: ({ name }) => name,
    cell: ({ name, alarms }) => (
      <>
        <a href={hostHref(name, '#/queues')}>{hostText(name)}</a>
        {alarms > 0 && <span class="tag warn">{countText(alarms, 'alarm')}</span>}
      </>
    ),
  },
  { key: 'messages', title: 'Messages', isNumber: true, value: ({ messages }) => messages },
  {
    key: 'bytes',
    title: 'Size',
    letters: 8,
    isNumber: true,
    value: ({ bytes }) => bytes,
    cell: ({ bytes, maxBytes }) => <UsageBar used={bytes} max={maxBytes} format={bytesText} />,
  },
  { key: 'clients', title: 'Clients', isNumber: true, value: ({ clients }) => clients?.all ?? null },
  {
    key: 'most',
    title: 'Most at a node',
    isNumber: true,
    isMinor: true,
    cell: ({ clients, maxConnections }) =>
      clients === null ? (
        <Count value={null} />
      ) : (
        <UsageBar used={clients.most} max={maxConnections} format={numberText} />
      ),
  },
  {
    key: 'actions',
    title: 'Actions',
    isNumber: true,
    isForAdministrators: true,
    cell: ({ name }) => <EntryButtons list={list} name={name} />,
  },
];

/** Shows all virtual hosts of the user: what each takes, its limits, and the queues that take the most. */
export function Hosts(): JSX.Element {
  const resource = useResource<readonly ListedHost[]>('api/v1/hosts');
  const connections = useResource<readonly HostConnections[]>('api/v1/hosts/connections');
  const isCounted = connections.value !== null && connections.error === null;
  const toRow = (host: ListedHost): Row => {
    const counts = connections.value?.filter((one) => one.host === host.name).map((one) => one.connections) ?? [];
    const clients = { all: counts.reduce((sum, count) => sum + count, 0), most: Math.max(0, ...counts) };
    return { ...host, clients: isCounted ? clients : null, alarms: alarmsOfHost(host.name).length };
  };
  return (
    <>
      <div class="head">
        <h1>Virtual hosts</h1>
        <Search label="Search hosts" />
        <EntryButtons list={list} name={null} />
      </div>
      <Loaded resource={{ ...resource, missing: connections.missing }} what="the virtual hosts">
        {(hosts) => (
          <Table
            label="Virtual hosts"
            columns={columns}
            items={hosts.filter(({ name }) => isFound(name)).map(toRow)}
            idOf={({ name }) => name}
            none="No host matches."
          />
        )}
      </Loaded>
      <AlarmList alarms={resource.value?.flatMap(({ name }) => (isFound(name) ? alarmsOfHost(name) : [])) ?? []} />
      {hasHosts() ? (
        <LargestQueues />
      ) : (
        <p class="quiet">All clients use the default host. Virtual hosts keep teams or stages apart on one broker.</p>
      )}
    </>
  );
}

const queueColumns: readonly Column<ListedQueue>[] = [
  nameColumn,
  depthColumn,
  sizeColumn,
  oldestColumn,
  { key: 'consumers', title: 'Consumers', isNumber: true, cell: (queue) => <Takers queue={queue} /> },
];

function LargestQueues(): JSX.Element {
  const resource = useResource<Page<ListedQueue>>('api/v1/hosts/queues?limit=10&sort=-bytes');
  return (
    <section>
      <div class="head">
        <h2>Largest queues</h2>
        <a class="last" href="#/queues?hosts=all">
          Queues of all hosts
        </a>
      </div>
      <Loaded resource={resource} what="the queues">
        {({ items }) => (
          <Table
            label="Largest queues"
            columns={queueColumns}
            items={items.filter(({ depth }) => depth > 0)}
            idOf={idOfQueue}
            sort={{ key: 'bytes', isDescending: true }}
            none="All queues are empty."
          />
        )}
      </Loaded>
    </section>
  );
}
