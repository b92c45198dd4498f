/** The packed package names the libraries in its bundles, which `npm audit` of a user cannot see. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { root, runCommand, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

interface Component {
  readonly name: string;
  readonly version: string;
  readonly licenses: readonly { readonly expression: string }[];
}

t.test('the package lists each bundled library with its version and licence', async (t) => {
  const cwd = t.testdir({});
  await runCommand(['tar', 'xzf', await testedTarball(cwd)], { cwd });
  const build = join(cwd, 'package/build');
  const read = (file: string): string => readFileSync(join(build, file), 'utf8');
  const files = readdirSync(build, { recursive: true, encoding: 'utf8' });
  const { components } = JSON.parse(read('sbom.cdx.json')) as { components: readonly Component[] };
  const listed = components.map(({ name, version }) => `${name}@${version}`);

  // The source maps of the program, which are not published, name each of its modules.
  const program = join(root, 'build/program');
  const maps = readdirSync(program).filter((file) => file.endsWith('.map'));
  const sources = maps.map((file) => readFileSync(join(program, file), 'utf8')).join('');
  const marks = sources.matchAll(/node_modules\/\.pnpm\/(@?[^@]+@[^_/]+)/g);
  const bundled = new Set(Array.from(marks, ([, folder]) => folder!.replace('+', '/')));
  t.ok(bundled.size > 40, `${bundled.size} libraries are in the program`);
  t.same(
    [...bundled].filter((id) => !listed.includes(id)),
    [],
  );

  const names = new Set(components.map(({ name }) => name));
  t.ok(names.has('preact'), 'the libraries of the console are listed');
  t.notOk(names.has('light-my-request'), 'a dependency that no bundle uses is not');
  for (const [i, id] of listed.entries()) {
    const text = files.find((file) => file.endsWith(`licenses/${id}.txt`));
    t.match(text && read(text), `Licence: ${components[i]!.licenses[0]!.expression}\n`, id);
  }
});
