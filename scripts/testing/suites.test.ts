import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { mayStart } from './schedule.ts';
import { suiteNamed, suites } from './suites.ts';
import { filesOf, groupsOf, suiteOf, testFiles } from './test-files.ts';
import type { Choice } from './test-files.ts';

const root = join(import.meta.dirname, '../..');
const files = (name: string): readonly string[] => filesOf(root, suiteNamed(name));

t.test('every test file belongs to a suite', (t) => {
  t.same(
    testFiles(root).filter((file) => suiteOf(file) === null),
    [],
  );
  t.end();
});

t.test("a file's folder and the mark in its name decide its suite", (t) => {
  const expected = {
    'packages/core/test/a.test.ts': 'unit',
    'packages/core/test/a.prop.long.test.ts': 'long',
    'packages/core/test/a.nightly.test.ts': 'long',
    'packages/cli/test/a.test.ts': 'unit',
    'packages/cli/test/a.long.test.ts': 'programs',
    'test/cluster/a.test.ts': 'cluster',
    'test/cluster/a.nightly.test.ts': 'cluster',
    'test/cluster/a.quick.test.ts': 'unit',
    'test/simulation/a.test.ts': 'scenarios',
    'test/simulation/steady/a.test.ts': 'simulation',
    'test/clusters/a.test.ts': undefined,
  };
  for (const [file, name] of Object.entries(expected)) t.equal(suiteOf(file)?.name, name, file);
  t.end();
});

t.test('the quick tests have files of every package', (t) => {
  const ofPackages = files('unit').filter((file) => file.startsWith('packages/'));
  t.same(new Set(ofPackages.map((file) => file.split('/')[1])), new Set(readdirSync(join(root, 'packages'))));
  t.end();
});

t.test('files in shared folders share processes, and the slowest files of all suites start first', (t) => {
  const order = (...choices: readonly Choice[]): unknown => groupsOf(choices).map(({ files }) => files);
  const [unit] = suites;
  const shared = Array.from({ length: 33 }, (_, i) => `packages/core/test/${i}.test.ts`);
  const lone = 'test/fences/lint-fences.test.ts';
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

t.test('the files that a suite names exist', (t) => {
  for (const { name, slowest = [], repeats = [] } of suites) {
    const missing = [...slowest, ...repeats].filter((start) => !files(name).some((file) => file.startsWith(start)));
    t.same(missing, [], name);
  }
  t.end();
});
