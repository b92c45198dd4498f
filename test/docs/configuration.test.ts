import { readFileSync } from 'node:fs';

import { configurationDocument } from '@lockstep/config';
import t from 'tap';

t.test('docs/reference/configuration.md matches the schema (`pnpm run docs` writes it)', (t) => {
  const written = readFileSync(new URL('../../docs/reference/configuration.md', import.meta.url), 'utf8');
  t.equal(written, configurationDocument());
  t.end();
});
