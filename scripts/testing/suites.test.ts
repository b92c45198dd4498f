import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { mayStart } from './schedule.ts';
import { suites } from './suites.ts';
import { filesBelow, filesOf, groupsOf } from './test-files.ts';
import type { Choice } from './test-files.ts';

const root = join(import.meta.dirname, '../../..');
const files = (name: string): readonly string[] =>
  filesOf(
    root,
    suites.find((suite) => suite.name === name)!,
  );

t.test('every test file belongs to a suite, and files with short runs also to the searches', (t) => {
  const all = ['packages/*/build/test', 'scripts/build', 'test/build'].flatMap((folder) => filesBelow(root, folder));
  const run = new Set(suites.flatMap(({ name }) => files(name)));
  t.same(
    all.filter((file) => !run.has(file)),
    [],
  );
  const unit = new Set(['unit', 'long', 'programs'].flatMap(files));
  t.same(
    all.filter((file) => file.startsWith('packages/') && !unit.has(file)),
    [],
    'the unit tests have all tests of the packages, but for those of the suites `long` and `programs`',
  );
  for (const file of ['packages/raft-log/build/test/driver/storage/crash.prop', 'test/build/simulation/seeds'])
    t.ok(files('searches').includes(`${file}.test.js`), file);
  t.end();
});

t.test('the unit tests have files of every package, and none of the suite `long`', (t) => {
  const packagesOf = (paths: readonly string[]): unknown =>
    new Set(paths.filter((file) => file.startsWith('packages/')).map((file) => file.split('/')[1]));
  const unit = files('unit');
  t.same(packagesOf(unit), new Set(readdirSync(join(root, 'packages'))));
  t.same(
    files('long').filter((file) => unit.includes(file) || !existsSync(join(root, file))),
    [],
    'each long file exists, and runs only in its own suite',
  );
  t.end();
});

t.test('files in shared folders share processes, and the slowest files of all suites start first', (t) => {
  const order = (...choices: readonly Choice[]): unknown => groupsOf(choices).map(({ files }) => files);
  const [unit] = suites;
  const shared = Array.from({ length: 33 }, (_, i) => `packages/core/build/test/${i}.test.js`);
  const lone = 'test/build/fences/lint-fences.test.js';
  t.same(order({ suite: unit, files: [...shared, lone] }), [shared.slice(0, 32), shared.slice(32), [lone]]);
  const reversed = order({ suite: { ...unit, isReversed: true }, files: shared });
  t.same(reversed, [shared.slice(1).toReversed(), shared.slice(0, 1)]);
  const suite = { ...unit, slowest: ['b', 'd'] };
  t.same(order({ suite, files: ['a', 'b'] }, { suite, files: ['c', 'd'] }), [['b'], ['d'], ['a'], ['c']]);
  t.end();
});

t.test('a file waits while it runs for another suite, or while its suite is at its limit', (t) => {
  const [free, limited] = [suites[0], { ...suites[0], jobsMax: 1 }];
  const waiting = [
    { suite: free, files: ['a'] },
    { suite: limited, files: ['b'] },
    { suite: free, files: ['c'] },
  ];
  const allowedBeside = (...running: readonly Choice[]): unknown => waiting.map((group) => mayStart(group, running));
  t.same(allowedBeside(), [true, true, true]);
  t.same(allowedBeside({ suite: { ...free }, files: ['a'] }), [false, true, true]);
  t.same(allowedBeside({ suite: limited, files: ['a'] }), [false, false, true]);
  t.end();
});

t.test('the files listed as slowest or nightly exist', (t) => {
  for (const { name, slowest = [], nightly = [] } of suites) {
    const missing = [...slowest, ...nightly].filter((start) => !files(name).some((file) => file.startsWith(start)));
    t.same(missing, [], name);
  }
  t.end();
});

t.test('real brokers run on the Node.js of the image, except in the unit tests and in those of the package', (t) => {
  const image = /^FROM node:(\d+)/m.exec(readFileSync(join(root, 'deploy/container/Dockerfile'), 'utf8'))![1];
  const withBrokers = suites.filter(({ startsProgram }) => startsProgram !== undefined);
  t.same(
    withBrokers.filter(({ node }) => node !== image).map(({ name, node }) => [name, node]),
    ['unit', 'package', 'platforms'].map((name) => [name, undefined]),
  );
  t.end();
});
