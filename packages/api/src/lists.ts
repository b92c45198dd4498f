import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema } from './fields.ts';

function pageOf<Row>(row: z.ZodType<Row>) {
  return z.object({
    items: z.array(row),
    matched: countSchema('Rows on all pages that match the search'),
    next: z.string().nullable().describe('Value of `after` for the next page; null: this is the last page'),
  });
}
export type Page<Row> = Omit<Answer<ReturnType<typeof pageOf>>, 'items'> & { readonly items: readonly Row[] };

/** Schema of a complete list, or of a page if the request asks for one. */
export function listAnswer<Row>(row: z.ZodType<Row>): z.ZodType<readonly Row[] | Page<Row>> {
  return z.union([z.array(row), pageOf(row)]);
}
