import type { Page } from '@lockstep/api';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { PageMaker } from '../../src/admin/paging.ts';
import type { ListQuery } from '../../src/admin/paging.ts';

interface Row {
  readonly name: string;
  readonly depth: number;
}

function pageOf(rows: readonly Row[], query: ListQuery): Page<Row> {
  const maker = new PageMaker<Row>(query, { keyOf: ({ name }) => name, textsOf: ({ name }) => [name] });
  for (const row of rows) maker.add(row);
  return maker.page();
}

const rows = fc.uniqueArray(fc.record({ name: fc.string({ maxLength: 3 }), depth: fc.nat(5) }), {
  selector: ({ name }) => name,
  maxLength: 300,
});
const inOrder = (a: string | number, b: string | number): number => (a === b ? 0 : a < b ? -1 : 1);

t.test('consecutive pages contain each matching row once and in order', async (t) => {
  await fc.assert(
    fc.property(
      ...([
        rows,
        fc.integer({ min: 1, max: 9 }),
        fc.constantFrom('', 'a', 'B', 'b A'),
        fc.constantFrom('name', 'depth'),
      ] as const),
      fc.boolean(),
      (all, limit, search, sort, descending) => {
        const expected = all
          .filter(({ name }) =>
            search
              .toLowerCase()
              .split(' ')
              .every((word) => name.toLowerCase().includes(word)),
          )
          .sort((a, b) => (descending ? -1 : 1) * inOrder(a[sort], b[sort]) || inOrder(a.name, b.name));
        const seen: Row[] = [];
        let after: string | null = null;
        do {
          const page = pageOf(all, { limit, after, search, sort, descending });
          if (page.matched !== expected.length || page.items.length > limit) return false;
          seen.push(...page.items);
          after = page.next;
        } while (after !== null);
        return JSON.stringify(seen) === JSON.stringify(expected);
      },
    ),
  );
  t.pass();
});
