import { readdirSync, readFileSync } from 'node:fs';

import t from 'tap';

import { measurements } from './measurements.ts';

t.test('`measurements` lists exactly the programs in measure/', (t) => {
  const programs = readdirSync(new URL('measure/', import.meta.url)).filter((file) => file.endsWith('.ts'));
  const names = Object.keys(measurements).map((name) => `${name}.ts`);
  t.same(programs.toSorted(), names.toSorted());
  t.end();
});

t.test('a page of the manual cites each measurement: cite a new one, and delete one that no page needs', (t) => {
  const docs = new URL('../docs/', import.meta.url);
  const manual = readdirSync(docs, { recursive: true, encoding: 'utf8' })
    .filter((page) => page.endsWith('.md'))
    .map((page) => readFileSync(new URL(page, docs), 'utf8'))
    .join('\n');
  const cited = new Set(Array.from(manual.matchAll(/\bmeasure ([a-z-]+)/g), ([, name]) => name));
  t.same(
    Object.keys(measurements).filter((name) => !cited.has(name)),
    [],
  );
  t.end();
});
