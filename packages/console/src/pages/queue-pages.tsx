import type { ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import type { Page } from '@lockstep/admin/types';

import { nothing, useResource } from '../api/polled-resource.ts';
import { countText, numberText } from '../format.ts';
import { HostTag } from '../parts/host-tag.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Search } from '../parts/search.tsx';
import { sortOf } from '../parts/sorting.ts';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { route, setQuery } from '../route.ts';
import { currentHost, hostText, knownHosts } from '../virtual-host.ts';
import { idOfQueue } from './queue-cells.tsx';
import type { ListedQueue } from './queue-cells.tsx';

const rowsMax = 200;

interface QueuePagesProps {
  readonly title: string;
  /** Singular name of the items. */
  readonly one: string;
  /** A text that occurs only in the names of the queues to be listed. */
  readonly kind: string;
  /** The key of each column is the name of its field in the API. */
  readonly columns: readonly Column<ListedQueue>[];
  /** Shown if there are no queues. */
  readonly none: string;
  /** Content beside the title. */
  readonly children?: ComponentChildren;
}

export function showsAllHosts(): boolean {
  return route.value.query['hosts'] === 'all';
}

function HostChoice(): JSX.Element {
  if (knownHosts.value.length < 2) return <HostTag />;
  return (
    <select
      aria-label="Hosts in the list"
      value={showsAllHosts() ? 'all' : ''}
      onChange={({ currentTarget }) => setQuery({ hosts: currentTarget.value })}
    >
      <option value="">in {hostText(currentHost)}</option>
      <option value="all">in all hosts</option>
    </select>
  );
}

/** A list of queues in pages. The master searches and sorts, because there can be very many. */
export function QueuePages({ title, one, kind, columns, none, children }: QueuePagesProps): JSX.Element {
  // A link can ask for the queues with the largest values of a column.
  const largest = columns.find(({ key, value }) => key === route.value.query['largest'] && value !== undefined);
  const usualSort = { key: largest?.key ?? 'name', isDescending: largest !== undefined };
  const { key, isDescending } = sortOf(title, usualSort);
  const search = route.value.query['search'] ?? '';
  const query = {
    limit: String(rowsMax),
    emptied: 'true',
    search: `${kind} ${search}`,
    sort: `${isDescending ? '-' : ''}${key}`,
    ...(columns.some((column) => column.key === 'policy') && { with: 'policy' }),
  };
  const asked = `api/v1/${showsAllHosts() ? 'hosts/' : ''}queues?${new URLSearchParams(query).toString()}`;
  /** Start of each page up to the current one, and the search to which they belong. */
  const [turned, setTurned] = useState<{ readonly asked: string; readonly after: readonly string[] }>({
    asked,
    after: [],
  });
  const after = turned.asked === asked ? turned.after : [];
  const begins = after.length === 0 ? '' : `&after=${after.at(-1)}`;
  const asking = useResource<Page<ListedQueue>>(asked + begins);
  // Show the previous page until the next one has arrived, unless that takes long.
  const shown = useRef(asking);
  if (asking !== nothing) shown.current = asking;
  const resource = shown.current;
  const { items, matched, next } = resource.value ?? { items: [], matched: 0, next: null };
  const first = after.length * rowsMax;
  const turn = (to: readonly string[]): void => {
    setTurned({ asked, after: to });
    scrollTo(0, 0);
  };
  return (
    <>
      <div class="head">
        <h1>{title}</h1>
        <HostChoice />
        <Search label={`Search ${title.toLowerCase()}`} />
        {resource.value !== null && <span class="quiet">{countText(matched, one)}</span>}
        {children}
      </div>
      <Loaded resource={resource} what="the list">
        {() => (
          <Table
            label={title}
            columns={columns}
            items={items}
            idOf={idOfQueue}
            sort={usualSort}
            none={search === '' ? none : 'No name matches.'}
          />
        )}
      </Loaded>
      {(after.length > 0 || next !== null) && (
        <div class="head pager">
          <span class="quiet">
            {numberText(first + 1)} to {numberText(first + items.length)} of {numberText(matched)}
          </span>
          <button type="button" disabled={after.length === 0} onClick={() => turn(after.slice(0, -1))}>
            Previous
          </button>
          <button type="button" disabled={next === null} onClick={() => next !== null && turn([...after, next])}>
            Next
          </button>
        </div>
      )}
    </>
  );
}
