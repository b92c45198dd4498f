import { readFileSync } from 'node:fs';

import { reasonCodes } from '@lockstep/node';
import t from 'tap';

t.test('docs/reference/reason-codes.md explains each reason code of `lockstep explain`, and no other', (t) => {
  const text = readFileSync(new URL('../../docs/reference/reason-codes.md', import.meta.url), 'utf8');
  const section = /\n## Reason codes\n[^]*/.exec(text)?.[0] ?? '';
  const firsts = section.split('\n').map((line) => /^\| (`[a-z-]+`(?:, `[a-z-]+`)*) \|/.exec(line)?.[1] ?? '');
  const told = new Set(firsts.flatMap((cell) => [...cell.matchAll(/`([a-z-]+)`/g)].map(([, code]) => code)));
  t.same(told, new Set(reasonCodes));
  t.end();
});
