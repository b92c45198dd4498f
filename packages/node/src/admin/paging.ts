import type { Page } from '@lockstep/api';
import {
  hostOf,
  isDurableQueue,
  unescapeNamePart,
  partitionPoint,
  plainName,
  runInTurns,
  sortInSteps,
  withoutTemporarySecrets,
} from '@lockstep/kernel';
import type { Clock, Steps, Timer } from '@lockstep/kernel';

/** Selects a part of a long list. */
export interface ListQuery {
  readonly limit: number;
  /** `Page.next` of the previous page; null: the first page. */
  readonly after: string | null;
  /** Only rows that contain each of these words, ignoring case. Empty: all rows. */
  readonly search: string;
  /** Name of the field by which the list is sorted. */
  readonly sort: string;
  readonly descending: boolean;
  /**
   * The caller reads all pages, one right after the other. They may be cut from one sorted copy of the list (`Pager`).
   */
  readonly readsAll?: boolean;
  /** Only rows of these virtual hosts; absent: of all. With a single host, `prefixes` apply to its plain names. */
  readonly hosts?: readonly string[];
  /** For queues: a queue in `/queue/` may be left out if its name starts with none of these texts. */
  readonly prefixes?: readonly string[];
  /** For queues: also those that have been emptied (`StatusReader.recentQueueNames`). */
  readonly withEmptied?: boolean;
  /** For connections: list the `EndedProducers` instead. A node of 0.11.0 lists its connections all the same. */
  readonly ended?: boolean;
}

/** A query that this node answers itself. It is never sent to another node, so it can contain a function. */
export interface LocalListQuery extends ListQuery {
  /** Selects the rows that count as matched, but are on no page. `value` is the value by which the row is sorted. */
  readonly omits?: (key: string, value: string | number) => boolean;
}

/** How to identify and search a row. */
export interface RowDescription<Row> {
  readonly keyOf: (row: Row) => string;
  readonly textsOf: (row: Row) => readonly (string | null)[];
  /** The virtual host of a row; absent: that of its key. */
  readonly hostOf?: (row: Row) => string;
  /** The value for a sort order that is not a field of the row; undefined: use the field. */
  readonly sortedBy?: (row: Row, sort: string) => number | undefined;
}

interface SortedRow<Row> {
  readonly row: Row;
  readonly value: string | number;
  readonly key: string;
}

type SortPosition = Pick<SortedRow<unknown>, 'value' | 'key'>;

/** The name of a durable subscription has escapes, as in `shop_2eeu`. A search also finds what the client has written. */
function withReadableName(text: string): string {
  return isDurableQueue(text) ? `${text} ${unescapeNamePart(text)}` : text;
}

/**
 * Builds a page from any number of rows in any order, and keeps only a few pages of them in memory. Rows with equal
 * values are sorted by key. No cursor and no search reveals the secret in the name of a temporary destination.
 */
export class PageMaker<Row extends object> {
  readonly #query: LocalListQuery;
  readonly #kind: RowDescription<Row>;
  readonly #words: readonly string[];
  readonly #after: SortPosition | null;
  readonly #hosts: ReadonlySet<string> | null;
  #rows: SortedRow<Row>[] = [];
  #sorted: readonly SortedRow<Row>[] = [];
  /** Rows behind this one can't be on the page. */
  #lastRow: SortedRow<Row> | null = null;
  #matched = 0;

  constructor(query: LocalListQuery, kind: RowDescription<Row>) {
    this.#query = query;
    this.#kind = kind;
    this.#hosts = query.hosts === undefined ? null : new Set(query.hosts);
    this.#words = withoutTemporarySecrets(query.search).toLowerCase().split(/\s+/).filter(Boolean);
    this.#after = query.after === null ? null : readCursor(query.after);
  }

  add(row: Row): void {
    const { keyOf, textsOf } = this.#kind;
    if (this.#hosts?.has(this.#kind.hostOf?.(row) ?? hostOf(keyOf(row))) === false) return;
    if (this.#words.length > 0) {
      const text = textsOf(row)
        .map((one) => one && withReadableName(plainName(withoutTemporarySecrets(one))))
        .join(' ')
        .toLowerCase();
      if (!this.#words.every((word) => text.includes(word))) return;
    }
    this.#matched++;
    const { sort } = this.#query;
    const field = (row as Readonly<Record<string, string | number | null>>)[sort];
    const value = this.#kind.sortedBy?.(row, sort) ?? field ?? '';
    if (this.#query.omits?.(keyOf(row), value) === true) return;
    const shown = typeof value === 'string' ? withoutTemporarySecrets(value) : value;
    const sortedRow = { row, value: shown, key: withoutTemporarySecrets(keyOf(row)) };
    if (this.#after !== null && this.#compare(sortedRow, this.#after) <= 0) return;
    if (this.#lastRow !== null && this.#compare(sortedRow, this.#lastRow) >= 0) return;
    this.#rows.push(sortedRow);
    if (this.#rows.length > 4 * this.#query.limit + 64) this.#discardExcess();
  }

  /** `matched` replaces the number of matching rows if they were counted elsewhere. */
  page(matched: number = this.#matched): Page<Row> {
    this.#discardExcess();
    const { limit } = this.#query;
    const pageRows = this.#rows.slice(0, limit);
    const next = this.#rows.length > limit ? writeCursor(pageRows[limit - 1]!) : null;
    return { items: pageRows.map(({ row }) => row), matched, next };
  }

  /** Sorts the rows of a maker without a limit, for `pageAfter`. */
  *sortAll(): Steps {
    this.#sorted = yield* sortInSteps(this.#rows, (a, b) => this.#compare(a, b));
    this.#rows = [];
  }

  /** Cuts a page from the rows of `sortAll`. Its cursor carries `reading`. */
  pageAfter(after: SortPosition | null, limit: number, reading: string): Page<Row> {
    const rows = this.#sorted;
    const from = after === null ? 0 : partitionPoint(rows, (row) => this.#compare(row, after) <= 0);
    const next = from + limit < rows.length ? writeCursor(rows[from + limit - 1]!, reading) : null;
    return { items: rows.slice(from, from + limit).map(({ row }) => row), matched: this.#matched, next };
  }

  /** Keeps one row more than the page shows, which proves that there is another page. */
  #discardExcess(): void {
    const rowsMax = this.#query.limit + 1;
    this.#rows.sort((a, b) => this.#compare(a, b));
    if (this.#rows.length < rowsMax) return;
    this.#rows.length = rowsMax;
    this.#lastRow = this.#rows[rowsMax - 1]!;
  }

  #compare(a: SortPosition, b: SortPosition): number {
    if (a.value !== b.value) return a.value < b.value === this.#query.descending ? 1 : -1;
    return a.key === b.key ? 0 : a.key < b.key ? -1 : 1;
  }
}

/** Rows, and between them the costs of the steps that produce them (`Steps`). */
export type RowSource<Row> = Iterable<Row | number>;

/** The rows that are `isKept`. Each row has the same cost. */
export function* withCost<Row>(rows: Iterable<Row>, cost: number, isKept?: (row: Row) => boolean): RowSource<Row> {
  for (const row of rows) {
    if (isKept?.(row) !== false) yield row;
    yield cost;
  }
}

/**
 * A reading is a sorted copy of a list (see `Pager`). These are the number of readings that are kept, and how long each
 * waits for the request of its next page.
 */
const readingsMax = 8;
const readingKeptMs = 10_000;

/**
 * Builds pages of long lists in several turns of the event loop. For a caller that reads all pages, the pager reads and
 * sorts the list once, and keeps this *reading* until the last page. If the reading is gone when a page is requested,
 * the pager reads the list again.
 */
export class Pager {
  readonly #clock: Clock;
  readonly #readings = new Map<string, { readonly maker: unknown; readonly timer: Timer }>();
  #lastReading = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async page<Row extends object>(
    query: ListQuery,
    kind: RowDescription<Row>,
    rows: RowSource<Row>,
  ): Promise<Page<Row>> {
    if (query.readsAll !== true) return (await this.#read(query, kind, rows)).page();
    const after = query.after === null ? null : readCursor(query.after);
    let id = after?.reading ?? '';
    let maker = this.#take(id) as PageMaker<Row> | undefined;
    if (maker === undefined) {
      // The next page may be requested from another node or process. The time in the id keeps that pager from mistaking
      // the id for one of its own.
      id = `${this.#clock.monotonicMs()} ${++this.#lastReading}`;
      maker = await this.#read({ ...query, after: null, limit: Infinity }, kind, rows);
      await runInTurns(this.#clock, maker.sortAll());
    }
    const page = maker.pageAfter(after, query.limit, id);
    if (page.next === null) return page;
    const timer = this.#clock.setTimer(readingKeptMs, () => this.#take(id));
    this.#readings.set(id, { maker, timer });
    if (this.#readings.size > readingsMax) this.#take(this.#readings.keys().next().value!);
    return page;
  }

  /** Cancels the timers. */
  close(): void {
    for (const id of this.#readings.keys()) this.#take(id);
  }

  #take(id: string): unknown {
    const reading = this.#readings.get(id);
    reading?.timer.cancel();
    this.#readings.delete(id);
    return reading?.maker;
  }

  async #read<Row extends object>(
    query: ListQuery,
    kind: RowDescription<Row>,
    rows: RowSource<Row>,
  ): Promise<PageMaker<Row>> {
    const maker = new PageMaker(query, kind);
    function* addRows(): Steps {
      for (const row of rows) {
        if (typeof row === 'number') yield row;
        else maker.add(row);
      }
    }
    await runInTurns(this.#clock, addRows());
    return maker;
  }
}

function writeCursor({ value, key }: SortPosition, ...reading: readonly string[]): string {
  return Buffer.from(JSON.stringify([value, key, ...reading])).toString('base64url');
}

/** Returns null if the text is not a valid cursor. */
export function readCursor(text: string): (SortPosition & { readonly reading?: string }) | null {
  try {
    const [value, key, reading] = JSON.parse(Buffer.from(text, 'base64url').toString()) as readonly unknown[];
    const isValid = (typeof value === 'string' || typeof value === 'number') && typeof key === 'string';
    if (!isValid) return null;
    return typeof reading === 'string' ? { value, key, reading } : { value, key };
  } catch {
    return null;
  }
}
