import { readdirSync } from 'node:fs';

import t from 'tap';

import { measurements } from './measurements.ts';

t.test('`measurements` lists exactly the programs in measure/', (t) => {
  const programs = readdirSync(new URL('measure/', import.meta.url)).filter((file) => file.endsWith('.js'));
  const names = Object.keys(measurements).map((name) => `${name}.js`);
  t.same(programs.toSorted(), names.toSorted());
  t.end();
});
