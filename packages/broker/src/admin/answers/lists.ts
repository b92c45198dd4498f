import { z } from 'zod';

import type { Page } from '@lockstep/node';
import { NodeClock } from '../../ports/node-clock.ts';
import { countSchema } from './parts.ts';

/** Schema of a complete list, or of a page if the request asks for one. */
export function listAnswer<Row>(row: z.ZodType<Row>): z.ZodType<readonly Row[] | Page<Row>> {
  const page = z.object({
    items: z.array(row),
    matched: countSchema('Rows on all pages that match the search'),
    next: z
      .string()
      .nullable()
      .meta({ description: 'Value of `after` for the next page; null: this is the last page' }),
  });
  return z.union([z.array(row), page]);
}

const rowsPerSlice = 2000;

/** Divides the rows that are `isVisible` into pages. */
export function* inSlices<Row>(rows: readonly Row[], isVisible: (row: Row) => boolean = () => true): Generator<Row[]> {
  for (let from = 0; from < rows.length; from += rowsPerSlice)
    yield rows.slice(from, from + rowsPerSlice).filter(isVisible);
}

/** Encodes a complete list as JSON, one page in each turn of the event loop. */
export function streamList(
  pages: AsyncIterable<readonly object[]> | Iterable<readonly object[]>,
): ReadableStream<string> {
  const clock = new NodeClock();
  async function* encode(): AsyncGenerator<string, void> {
    let before = '[';
    for await (const items of pages) {
      await new Promise<void>((resolve) => clock.atNextTurn(resolve));
      if (items.length === 0) continue;
      yield before + JSON.stringify(items).slice(1, -1);
      before = ',';
    }
    yield before === '[' ? '[]' : ']';
  }
  return ReadableStream.from(encode());
}
