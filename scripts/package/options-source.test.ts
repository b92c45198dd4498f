import { readFileSync } from 'node:fs';

import t from 'tap';

import { optionsSource } from './options-source.ts';

t.test('the type of the options matches the schema (`pnpm run docs` writes it)', async (t) => {
  const path = new URL('../../../packages/server/src/embedded/options.ts', import.meta.url);
  t.equal(readFileSync(path, 'utf8'), await optionsSource());
});
