import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

interface Manifest {
  readonly version?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

const root = join(import.meta.dirname, '../..');
const read = (path: string): Manifest => JSON.parse(readFileSync(join(root, path, 'package.json'), 'utf8')) as Manifest;
const published = read('.');
const internal = [...readdirSync(join(root, 'packages')).map((name) => `packages/${name}`), 'test', 'scripts'];

t.test('the published package bundles the dependencies of the internal packages, in the same versions', (t) => {
  t.equal(published.dependencies, undefined, 'the bundles contain their libraries, so these are devDependencies');
  const ofPackage = published.devDependencies ?? {};
  for (const path of internal) {
    const { dependencies = {}, devDependencies = {} } = read(path);
    for (const [name, version] of Object.entries({ ...devDependencies, ...dependencies })) {
      if (name in ofPackage) t.equal(ofPackage[name], version, `${name} in ${path}`);
    }
  }
  const shipped = readdirSync(join(root, 'packages')).filter((name) => name !== 'testkit');
  const needed = shipped.flatMap((name) =>
    Object.keys(read(`packages/${name}`).dependencies ?? {}).filter((other) => !other.startsWith('@lockstep/')),
  );
  t.ok(needed.length > 5);
  t.same(
    needed.filter((name) => !(name in ofPackage)),
    [],
  );
  t.end();
});

t.test('only the published package has a version', (t) => {
  t.match(published.version, /^\d+\.\d+\.\d+$/);
  t.same(
    internal.filter((path) => read(path).version !== undefined),
    [],
  );
  t.end();
});
