import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { nextGroup } from './run-files.ts';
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
  const unit = new Set(files('unit'));
  t.same(
    all.filter((file) => file.startsWith('packages/') && !unit.has(file)),
    [],
    'the unit tests have all tests of the packages',
  );
  for (const file of ['packages/raft-log/build/test/driver/storage/crash.prop', 'test/build/simulation/seeds'])
    t.ok(files('searches').includes(`${file}.test.js`), file);
  t.end();
});

t.test('the gate or the nightly run has every suite', (t) => {
  const gate = readFileSync(join(root, '.ci/run'), 'utf8');
  const names = [...gate.matchAll(/(?:pnpm@12 test|run-suite.js|^ +enqueue) ([a-z ]+)$/gm)].flatMap(([, names]) =>
    names!.split(' '),
  );
  // Without a name, `pnpm test` runs the first one.
  t.same(
    suites.slice(1).filter(({ name }) => !names.includes(name)),
    [],
  );
  t.end();
});

t.test('the workflow has a job for every part of .ci/run', (t) => {
  const [script, workflow] = ['.ci/run', '.github/workflows/ci.yml'].map((file) =>
    readFileSync(join(root, file), 'utf8'),
  );
  const parts = [...script!.matchAll(/^part_(\w+)\(\)/gm)].map(([, name]) => name!).toSorted();
  const listed = (text: string, pattern: RegExp): string[] =>
    [...text.matchAll(pattern)].flatMap(([, names]) => names!.split(/,? /)).toSorted();
  t.same(listed(script!, /^(?:gate|nightly|comparisons)=\((.*)\)$/gm), parts);
  t.same(listed(workflow!, /^ +part: \[(.*)\]$/gm), parts);
  t.end();
});

t.test('files in shared folders share processes, and the slowest files of all suites start first', (t) => {
  const order = (...choices: readonly Choice[]): unknown => groupsOf(choices).map(({ files }) => files);
  const [unit] = suites;
  const shared = Array.from({ length: 17 }, (_, i) => `packages/core/build/test/${i}.test.js`);
  const lone = 'test/build/fences/lint-fences.test.js';
  t.same(order({ suite: unit, files: [...shared, lone] }), [[lone], shared.slice(0, 16), shared.slice(16)]);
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
  t.equal(nextGroup(waiting, []), waiting[0]);
  t.equal(nextGroup(waiting, [{ suite: { ...free }, files: ['a'] }]), waiting[1]);
  t.equal(nextGroup(waiting, [{ suite: limited, files: ['a'] }]), waiting[2]);
  t.end();
});

t.test('the files listed as slowest exist', (t) => {
  for (const { name, slowest = [] } of suites) {
    const missing = slowest.filter((start) => !files(name).some((file) => file.startsWith(start)));
    t.same(missing, [], name);
  }
  t.end();
});
