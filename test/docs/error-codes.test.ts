import { readFileSync } from 'node:fs';

import { errorCodes } from '@lockstep/stomp-server/codec';
import t from 'tap';

t.test('docs/clients/errors.md has the table of error codes', (t) => {
  const text = readFileSync(new URL('../../docs/clients/errors.md', import.meta.url), 'utf8');
  const section = /\n## Error codes\n[^]*?\n## /.exec(text)?.[0] ?? '';
  const rows = section.split('\n').filter((line) => line.startsWith('| '));
  t.same(
    rows.slice(2),
    Object.entries(errorCodes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |`),
  );
  t.end();
});
