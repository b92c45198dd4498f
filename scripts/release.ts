import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { findObstacles } from './release/find-obstacles.ts';
import { commandOf } from './shared/command-line.ts';

commandOf('run release', 'Checks, packs and tags the version in package.json. Publishes nothing.').parse();

const root = join(import.meta.dirname, '..');

function read(command: string, ...args: readonly string[]): string {
  return execFileSync(command, args, { cwd: root, encoding: 'utf8' });
}

function run(command: string, ...args: readonly string[]): void {
  console.log(`$ ${[command, ...args].join(' ')}`);
  execFileSync(command, args, { cwd: root, stdio: 'inherit' });
}

const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
const obstacles = findObstacles({
  version,
  changelog: readFileSync(join(root, 'CHANGELOG.md'), 'utf8'),
  tags: read('git', 'tag').split('\n'),
  changes: read('git', 'status', '--porcelain'),
});

if (obstacles.length > 0) {
  for (const obstacle of obstacles) console.error(`release: ${obstacle}`);
  process.exitCode = 1;
} else {
  run('npx', '--yes', 'pnpm@12', 'run', 'check');
  for (const suite of ['package', 'embedded']) run(process.execPath, 'scripts/testing/run-suite.ts', suite);
  run('npx', '--yes', 'pnpm@12', 'pack', '--pack-destination', 'build');
  run('git', 'tag', '--annotate', `v${version}`, '--message', `Lockstep ${version}`);
  console.log(
    `build/lockstep-${version}.tgz is packed and v${version} is tagged. To publish the version, push the tag.`,
  );
}
