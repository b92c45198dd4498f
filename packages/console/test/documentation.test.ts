import { existsSync, readFileSync } from 'node:fs';

import t from 'tap';

const source = new URL('../src/documentation.tsx', import.meta.url);

t.test('every page of the documentation that the console links to exists', (t) => {
  const paths = [...readFileSync(source, 'utf8').matchAll(/path: '([^']+)'/g)].map(([, path]) => path!);
  t.ok(paths.length > 5);
  for (const path of paths) t.ok(existsSync(new URL(`../../../${path}`, source)), path);
  t.end();
});
