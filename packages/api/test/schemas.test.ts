import t from 'tap';
import { z } from 'zod';

import * as types from '../src/index.ts';
import * as schemas from '../src/schemas.ts';

t.test('the main entry exports no values, so that a reader of answers builds no schemas', async (t) => {
  t.same(Object.keys(types), []);
});

t.test('no two schemas have the same name, because the OpenAPI document would keep only one of them', async (t) => {
  const all = Object.values(schemas).filter((one) => one instanceof z.ZodType);
  const names = all.flatMap((schema) => schema.meta()?.id ?? []);
  t.ok(names.includes('Queue'), 'the names are found');
  t.same(names, [...new Set(names)]);
});
