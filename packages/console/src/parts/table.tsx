import type { ComponentChildren, JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';

import { administers } from '../console-session.ts';
import { numberText } from '../format.ts';
import { Count } from './count.tsx';
import { sortBy, sorted, sortOf } from './sorting.ts';
import type { Sort } from './sorting.ts';
import { rowPixels, useVisibleRows, wholeMax } from './visible-rows.ts';

export interface Column<Item> {
  readonly key: string;
  readonly title: string;
  /** Value to sort by; absent: the column can't be sorted. */
  readonly value?: (item: Item) => string | number | null;
  /** Absent: the cell shows `value`, a number as a `Count`. */
  readonly cell?: (item: Item) => ComponentChildren;
  /** Writes a number of `value` with its unit. */
  readonly format?: (value: number) => string;
  readonly isNumber?: boolean;
  /** Width of its usual values, if they are longer than the title. */
  readonly letters?: number;
  /** Hidden on a phone. */
  readonly isMinor?: boolean;
  /** Kept narrow, and hidden unless the window is wide, so that it leaves room for the names. */
  readonly isExtra?: boolean;
  /** Whether the column takes the remaining width. If it is the first one, it has the names of the rows. */
  readonly isWide?: boolean;
  /** Whether the column has addresses, whose ends tell them apart. They are never truncated on a phone. */
  readonly isAddress?: boolean;
  /** Absent for users who do not administer the broker. */
  readonly isForAdministrators?: boolean;
}

interface TableProps<Item> {
  /** Label for screen readers. The sort order is stored under it. */
  readonly label: string;
  readonly columns: readonly Column<Item>[];
  readonly items: readonly Item[];
  /** Returns a unique key. `index` can be used if the item has none. */
  readonly idOf: (item: Item, index: number) => string;
  /** The order until the user chooses one; absent: by the first column. */
  readonly sort?: Sort;
  /** Shown if there are no rows. */
  readonly none: ComponentChildren;
  /** Further rows are shown on request, so that they don't push the rest of the page away. */
  readonly foldsAfter?: number;
}

/** A sortable table that draws only the visible rows. */
export function Table<Item>(props: TableProps<Item>): JSX.Element {
  const { label, columns: all, items, idOf, sort: usual, none, foldsAfter = Infinity } = props;
  const [isFolded, setFolded] = useState(true);
  const columns = all.filter(({ isForAdministrators }) => isForAdministrators !== true || administers());
  const sort = sortOf(label, usual ?? { key: all[0]!.key, isDescending: false });
  const rows = useMemo(() => {
    const valueOf = all.find(({ key }) => key === sort.key)?.value;
    return valueOf === undefined ? items : sorted(items, valueOf, sort.isDescending);
  }, [items, all, sort]);
  const body = useRef<HTMLTableSectionElement>(null);
  const count = isFolded ? Math.min(foldsAfter, rows.length) : rows.length;
  const { from, to, hasGaps } = useVisibleRows(body, count);
  if (rows.length === 0) return <p class="none">{none}</p>;
  return (
    <>
      <table class={layoutOf(columns, count)} aria-label={label} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <HeadCell key={column.key} column={column} table={label} sort={sort} />
            ))}
          </tr>
        </thead>
        <tbody ref={body}>
          <Gap rows={from} columns={columns.length} />
          {rows.slice(from, to).map((item, i) => (
            <tr key={idOf(item, from + i)} aria-rowindex={from + i + 2}>
              {columns.map((column) => (
                <td key={column.key} class={classOf(column)} style={shareOf(column)} title={tooltipOf(column, item)}>
                  {cellOf(column, item)}
                </td>
              ))}
            </tr>
          ))}
          <Gap rows={hasGaps ? count - to : 0} columns={columns.length} />
        </tbody>
      </table>
      {rows.length > foldsAfter && (
        <button type="button" class="link more" aria-expanded={!isFolded} onClick={() => setFolded(!isFolded)}>
          {isFolded ? `Show all ${numberText(rows.length)}` : `Show only ${foldsAfter}`}
        </button>
      )}
    </>
  );
}

function cellOf<Item>({ cell, value, format, isNumber }: Column<Item>, item: Item): ComponentChildren {
  if (cell !== undefined) return cell(item);
  const shown = value?.(item) ?? null;
  return typeof shown === 'string' || isNumber !== true ? (shown ?? '–') : <Count value={shown} format={format} />;
}

/** A phone has room for this many columns beside a name. */
const besideMax = 2;

/** `stacked`: a phone shows each row in two lines. `short`: all rows are drawn, so they can differ in height. */
function layoutOf<Item>([first, ...others]: readonly Column<Item>[], rows: number): string {
  if (first?.isWide !== true) return '';
  const isStacked = others.filter(({ isMinor }) => isMinor !== true).length > besideMax;
  return [isStacked && 'stacked', rows <= wholeMax && 'short'].filter(Boolean).join(' ');
}

/** In a stacked row, each cell has the same share of the width as its title. */
function shareOf<Item>({ title, letters = 5 }: Column<Item>): { readonly flexGrow: number } {
  return { flexGrow: Math.max(letters, title.length) };
}

/** Fills the height of the rows that are not drawn. */
function Gap({ rows, columns }: { readonly rows: number; readonly columns: number }): JSX.Element | null {
  if (rows <= 0) return null;
  return (
    <tr class="gap" aria-hidden="true">
      <td colSpan={columns} style={{ height: `${rows * rowPixels}px` }} />
    </tr>
  );
}

interface HeadCellProps<Item> {
  readonly column: Column<Item>;
  readonly table: string;
  readonly sort: Sort;
}

function HeadCell<Item>({ column, table, sort }: HeadCellProps<Item>): JSX.Element {
  const { key, title, value, isNumber = false } = column;
  if (value === undefined) {
    return (
      <th scope="col" class={classOf(column)} style={shareOf(column)}>
        {title}
      </th>
    );
  }
  const order = sort.key !== key ? 'none' : sort.isDescending ? 'descending' : 'ascending';
  return (
    <th scope="col" class={classOf(column)} style={shareOf(column)} aria-sort={order}>
      <button type="button" onClick={() => sortBy(table, sort, key, isNumber)}>
        {title}
      </button>
    </th>
  );
}

/** Texts up to this length are never truncated. */
const wholeLettersMax = 16;

/** Returns a tooltip for long text, which may be truncated in its cell. */
function tooltipOf<Item>({ value }: Column<Item>, item: Item): string | undefined {
  const text = value?.(item);
  return typeof text === 'string' && text.length > wholeLettersMax ? text : undefined;
}

function classOf<Item>({ key, isNumber, isMinor, isExtra, isWide, isAddress }: Column<Item>): string {
  if (isAddress === true) return 'address';
  return [
    isNumber === true ? 'number' : isWide !== true && 'text',
    isMinor === true && 'minor',
    isExtra === true && 'extra',
    isWide === true && 'wide',
    key === 'actions' && 'buttons-cell',
  ]
    .filter(Boolean)
    .join(' ');
}
