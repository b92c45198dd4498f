import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { brokenBuilds } from './broken-builds.ts';

const packages = join(import.meta.dirname, '../../../packages');
const compiled = readdirSync(packages)
  .map((name) => join(name, 'build/src'))
  .filter((folder) => existsSync(join(packages, folder)))
  .flatMap((folder) =>
    readdirSync(join(packages, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  );

t.test('the text that each broken build replaces occurs once in the compiled program', (t) => {
  for (const [name, { edits }] of Object.entries(brokenBuilds)) {
    for (const { file, from } of edits) {
      const sources = compiled
        .filter((path) => path.endsWith(file))
        .map((path) => readFileSync(join(packages, path), 'utf8'));
      t.same(
        sources.map((source) => source.split(from).length - 1),
        [1],
        `${name}: ${from}`,
      );
    }
  }
  t.end();
});
