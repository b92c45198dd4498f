import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import t from 'tap';

const bundle = 'build/program/main.js';
const modules = 'packages/cli/build/src/main.js';
const record = 'packages/core/build/src/tsconfig.tsbuildinfo';

t.test('the program runs its bundle, unless something that it is built from is newer', (t) => {
  const clone = t.testdir();
  const write = (path: string, text: string): void => {
    mkdirSync(join(clone, dirname(path)), { recursive: true });
    writeFileSync(join(clone, path), text);
  };
  write('package.json', '{ "type": "module" }');
  write('packages/broker/bin/lockstep.js', '');
  for (const name of ['lockstep.js', 'find-program.js']) {
    copyFileSync(join(import.meta.dirname, '../../bin', name), join(clone, 'packages/broker/bin', name));
  }
  const run = (): string =>
    execFileSync('env', ['-u', 'NODE_OPTIONS', process.execPath, join(clone, 'packages/broker/bin/lockstep.js')], {
      encoding: 'utf8',
    });
  for (const file of [bundle, modules]) {
    write(file, `export const run = () => console.log(${JSON.stringify(file)});`);
    write(join(dirname(file), 'reload-signal.js'), 'export const reloadSignal = null;');
  }
  t.equal(run().trim(), bundle, 'the published package has only the bundle');
  utimesSync(join(clone, bundle), 0, 0);
  t.equal(run().trim(), bundle, 'the bundle is dated 1970, as in reproducible images');
  write(record, '');
  utimesSync(join(clone, bundle), 1000, 1000);
  t.equal(run().trim(), modules, 'the bundle is outdated');
  utimesSync(join(clone, record), 1000, 1000);
  t.equal(run().trim(), bundle, 'the bundle is up to date');
  for (const input of ['scripts/package/program.config.ts', 'pnpm-lock.yaml']) {
    write(input, '');
    t.equal(run().trim(), modules, `${input} is newer than the bundle`);
    utimesSync(join(clone, input), 1000, 1000);
    t.equal(run().trim(), bundle);
  }
  rmSync(join(clone, 'build'), { recursive: true });
  t.equal(run().trim(), modules, 'the bundle has not been built');
  rmSync(join(clone, modules));
  write(bundle, 'export const run = () => console.log("the bundle");');
  write(join(dirname(bundle), 'reload-signal.js'), 'export const reloadSignal = null;');
  utimesSync(join(clone, bundle), 0, 0);
  t.equal(run().trim(), 'the bundle', 'there is only an outdated bundle');
  t.end();
});
