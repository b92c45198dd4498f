/** A search for an exported name should find exactly one declaration. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const packages = join(import.meta.dirname, '../../packages');
const declaration = /^export (?:abstract )?(?:async )?(?:class|interface|type|function\*?|const) (\w+)/gm;

t.test('no two declarations are exported under the same name', (t) => {
  const places = new Map<string, string[]>();
  for (const name of readdirSync(packages)) {
    const source = join(packages, name, 'src');
    if (!existsSync(source)) continue;
    for (const file of readdirSync(source, { recursive: true, encoding: 'utf8' })) {
      if (!/\.tsx?$/.test(file)) continue;
      for (const [, exported = ''] of readFileSync(join(source, file), 'utf8').matchAll(declaration))
        places.getOrInsert(exported, []).push(`${name}/${file}`);
    }
  }
  t.ok(places.size > 1000, 'the declarations are found');
  t.same(
    [...places].filter(([, files]) => new Set(files).size > 1),
    [],
  );
  t.end();
});
