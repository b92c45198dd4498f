import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

const bundle = 'build/program/main.js';
const sources = 'packages/cli/src/main.ts';

/** A copy of the launcher in a folder of its own, whose programs print their path. */
class Installation {
  readonly folder: string;

  constructor(t: Test) {
    this.folder = t.testdir();
    for (const path of ['package.json', 'packages/broker/bin'])
      cpSync(join(import.meta.dirname, '../../..', path), join(this.folder, path), { recursive: true });
  }

  write(path: string, text = ''): void {
    mkdirSync(join(this.folder, dirname(path)), { recursive: true });
    writeFileSync(join(this.folder, path), text);
  }

  addProgram(main: string): void {
    this.write(main, `export const run = () => console.log('${main}');`);
    this.write(join(dirname(main), `reload-signal${extname(main)}`), 'export const reloadSignal = null;');
  }

  setTime(path: string, seconds: number): void {
    utimesSync(join(this.folder, path), seconds, seconds);
  }

  /** Returns the exit code and all output. */
  run(...nodeOptions: readonly string[]): string {
    const args = [...nodeOptions, join(this.folder, 'packages/broker/bin/lockstep.js')];
    const env = { ...process.env, NODE_OPTIONS: '' };
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
    return `${status}: ${stdout}${stderr}`.trim();
  }
}

t.test('the published package runs its bundle, whatever the times of its files', async (t) => {
  const installed = new Installation(t);
  installed.addProgram(bundle);
  t.equal(installed.run(), `0: ${bundle}`);
  installed.setTime(bundle, 0);
  t.equal(installed.run(), `0: ${bundle}`, 'the bundle is dated 1970, as in reproducible images');
});

t.test('a clone runs its sources while the bundle is missing or outdated', async (t) => {
  const clone = new Installation(t);
  clone.addProgram(sources);
  t.match(clone.run(), /^1: lockstep: the program has not been built yet: run `npx --yes pnpm@12 build`/);
  clone.write('packages/cli/node_modules/library');
  t.equal(clone.run(), `0: ${sources}`, 'there is no bundle');

  clone.addProgram(bundle);
  // In the year 2096, so that all other files are older.
  const bundledSeconds = 4e9;
  clone.setTime(bundle, bundledSeconds);
  t.equal(clone.run(), `0: ${bundle}`, 'the bundle is up to date');
  for (const input of ['packages/core/src/deep/file.ts', 'scripts/package/program.config.ts', 'pnpm-lock.yaml']) {
    clone.write(input);
    clone.setTime(input, bundledSeconds + 1);
    t.equal(clone.run(), `0: ${sources}`, `${input} is newer than the bundle`);
    clone.setTime(input, bundledSeconds);
    t.equal(clone.run(), `0: ${bundle}`);
  }

  clone.setTime(bundle, 0);
  rmSync(join(clone.folder, 'packages/cli/node_modules'), { recursive: true });
  t.equal(clone.run(), `0: ${bundle}`, 'without their libraries, the sources cannot run');
});

t.test('a Node.js before 26.4 gets one refusal', async (t) => {
  const installed = new Installation(t);
  installed.addProgram(bundle);
  const runOn = (version: string): string =>
    installed.run(
      '--import',
      `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${version}' })`,
    );
  for (const old of ['20.19.0', '24.11.1', '26.3.9'])
    t.equal(runOn(old), `1: lockstep: this is Node.js ${old}: install Node.js 26.4 or newer`);
  for (const supported of ['26.4.0', '26.10.0', '27.0.0']) t.equal(runOn(supported), `0: ${bundle}`);
});
