import { readFileSync } from 'node:fs';

import t from 'tap';

import { commandReference } from './command-reference.ts';

t.test('docs/reference/commands.md lists the commands of the program (`pnpm run docs` writes the list)', async (t) => {
  const written = readFileSync(new URL('../../docs/reference/commands.md', import.meta.url), 'utf8');
  t.match(written, /^## Commands$[^]*`links hand-over <broker>`/m);
  t.equal(written, commandReference());
});
