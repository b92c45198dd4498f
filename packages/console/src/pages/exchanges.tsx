import type { JSX } from 'preact';

import type { ExchangeBinding, ListedExchange } from '@lockstep/admin/types';
import { exchangeAddress } from '@lockstep/kernel';

import { useResource } from '../api/polled-resource.ts';
import { numberText } from '../format.ts';
import { HostTag } from '../parts/host-tag.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { Producers } from './producers.tsx';
import { ConsumerCount, shortName } from './queue-cells.tsx';
import { EntryButtons } from './settings/named-entries.tsx';
import type { NamedList } from './settings/named-entries.tsx';

const path = 'api/v1/exchanges';

const list: NamedList = {
  section: 'exchanges',
  noun: 'exchange',
  add: 'Add an exchange',
  nameHint: 'With a * at its end, the entry covers all exchanges that begin with the rest.',
};

const columns: readonly Column<ListedExchange>[] = [
  {
    key: 'name',
    title: 'Exchange',
    isWide: true,
    value: ({ name }) => name,
    cell: ({ name, isBuiltIn }) => (
      <>
        <a href={`#${exchangeAddress(encodeURIComponent(name), '')}`}>{name}</a>
        {isBuiltIn && <span class="tag quiet">built in</span>}
      </>
    ),
  },
  { key: 'type', title: 'Type', value: ({ type }) => type },
  {
    key: 'topics',
    title: 'Topics',
    isWide: true,
    isMinor: true,
    value: ({ topics }) => topics,
    cell: ({ topics }) => topics ?? <span class="quiet">–</span>,
  },
  { key: 'bindings', title: 'Bindings', isNumber: true, value: ({ bindings }) => bindings.count },
  {
    key: 'actions',
    title: 'Actions',
    isNumber: true,
    isForAdministrators: true,
    cell: ({ name }) => <EntryButtons list={list} name={name} />,
  },
];

/** Shows the exchanges of the virtual host, in the order of the settings, and then the built-in ones. */
export function ExchangesPage(): JSX.Element {
  const resource = useResource<readonly ListedExchange[]>(path);
  return (
    <>
      <div class="head">
        <h1>Exchanges</h1>
        <HostTag />
        <Search label="Search exchanges" />
        <EntryButtons list={list} name={null} />
      </div>
      <Loaded resource={resource} what="the exchanges">
        {(exchanges) => (
          <Table
            label="Exchanges"
            columns={columns}
            items={exchanges
              .filter(({ name, type, topics }) => isFound(name, type, topics))
              .toSorted((a, b) => Number(a.isBuiltIn) - Number(b.isBuiltIn))}
            idOf={({ name }) => name}
            sort={{ key: '', isDescending: false }}
            none="No exchange matches."
          />
        )}
      </Loaded>
      <p class="quiet">Each routing key is a topic, whose name permissions and policies use.</p>
    </>
  );
}

const bindingColumns: readonly Column<ExchangeBinding>[] = [
  { key: 'address', title: 'Bound to', isWide: true, value: ({ address }) => address },
  {
    key: 'queue',
    title: 'Goes to',
    isWide: true,
    value: ({ queue }) => queue,
    cell: ({ queue, topic }) => (
      <a href={destinationHref(queue ?? topic)}>{queue === null ? `subscribers of ${shortName(topic)}` : queue}</a>
    ),
  },
  { key: 'messages', title: 'Waiting', isNumber: true, value: ({ messages }) => messages },
  {
    key: 'consumers',
    title: 'Consumers',
    isNumber: true,
    value: ({ consumers }) => consumers,
    cell: ({ consumers }) => <ConsumerCount value={consumers} />,
  },
];

const routing: Readonly<Record<ListedExchange['type'], string>> = {
  topic: 'goes to each binding whose key matches, with * and # as wildcards',
  direct: 'goes to each binding with the same key',
  fanout: 'goes to all bindings, whatever the key',
  headers: 'goes to all bindings, unless their selector rejects it',
};

/** The page of an exchange: where its messages go, and which clients send them. */
export function ExchangePage({ name }: { readonly name: string }): JSX.Element {
  const resource = useResource<readonly ListedExchange[]>(path);
  const exchange = resource.value?.find((one) => one.name === name);
  return (
    <>
      <div class="head">
        <h1>{name}</h1>
        {exchange !== undefined && <span class="tag">{exchange.type} exchange</span>}
        <HostTag />
        <EntryButtons list={list} name={name} />
      </div>
      <Loaded resource={resource} what="the exchanges">
        {() =>
          exchange === undefined ? (
            <p>
              There is no such exchange. See the <a href="#/exchanges">list of exchanges</a>.
            </p>
          ) : (
            <Routes {...exchange} />
          )
        }
      </Loaded>
    </>
  );
}

function Routes({ name, type, topics, bindings: { items, count } }: ListedExchange): JSX.Element {
  return (
    <>
      <p>
        A message to <code>{exchangeAddress(name, 'KEY')}</code> {routing[type]}.
        {topics !== null && (
          <>
            {' '}
            Its topics are <code>{topics}</code>.
          </>
        )}
      </p>
      <section>
        <h2>Bindings</h2>
        <Table
          label={`Bindings of ${name}`}
          columns={bindingColumns}
          items={items}
          idOf={({ queue, topic }) => `${queue} ${topic}`}
          none="No queue or subscriber is bound to this exchange."
        />
        {count > items.length && <p class="quiet">And {numberText(count - items.length)} more.</p>}
      </section>
      {topics !== null && <Producers destination={topics} />}
    </>
  );
}
