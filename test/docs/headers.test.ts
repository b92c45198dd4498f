import { readdirSync, readFileSync } from 'node:fs';

import { clientFrames, headerReference } from '@lockstep/stomp-server';
import t from 'tap';

const root = new URL('../../', import.meta.url);

t.test(
  'docs/reference/headers.md matches the headers that the program reads (`pnpm run docs` writes it)',
  async (t) => {
    t.equal(readFileSync(new URL('docs/reference/headers.md', root), 'utf8'), headerReference());
  },
);

t.test('every header that a session reads by name is in the reference', async (t) => {
  const documented = new Set(clientFrames.flatMap(([, headers]) => headers.flatMap(({ names }) => names)));
  // Only links between logical brokers use these headers.
  documented.add('lockstep-link').add('lockstep-exact-host');
  const folder = new URL('packages/stomp-server/src/session/', root);
  const read = new Set<string>();
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.ts'),
  )) {
    const source = readFileSync(new URL(file, folder), 'utf8');
    for (const [, name] of source.matchAll(/(?:frame|source)\.header\('([^']+)'\)/g)) read.add(name!);
  }
  t.ok(read.has('destination'), 'the search finds headers');
  t.same(
    [...read].filter((name) => !documented.has(name)),
    [],
  );
});
