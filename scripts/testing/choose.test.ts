import { join } from 'node:path';

import t from 'tap';

import { choose } from './choose.ts';
import type { Choice } from './test-files.ts';

const root = join(import.meta.dirname, '../..');

/** `SUITE: FILE` for every chosen file, or the error message. */
function chosen(...names: readonly string[]): readonly string[] | string {
  const choices = choose(root, names);
  if (typeof choices === 'string') return choices;
  return choices.flatMap(({ suite, files }) => files.map((file) => `${suite.name}: ${file}`));
}

t.test('a name selects a suite, or files by a part of their path', async (t) => {
  const unit = chosen();
  t.ok(unit.includes('unit: scripts/testing/choose.test.ts'), 'without a name, the first suite is chosen');
  t.same(chosen('unit'), unit);
  t.same(
    chosen('clients/tours'),
    ['clients: test/clients/tours.test.ts'],
    'a file that another suite repeats is chosen once',
  );
  t.same(chosen('cluster/members', 'mutants/parts'), [
    'cluster: test/cluster/members.nightly.test.ts',
    'mutants: test/mutants/parts.test.ts',
  ]);
  t.same(chosen('threads', 'tours'), ['threads: test/clients/tours.test.ts']);
  t.same(
    chosen('clients,threads', 'clients/tours'),
    ['clients: test/clients/tours.test.ts', 'threads: test/clients/tours.test.ts'],
    'each of the named suites runs its files',
  );
});

t.test('a short run leaves out the nightly files of a suite, unless they are named', async (t) => {
  const has = (names: readonly string[], isShort: boolean): boolean =>
    (choose(root, names, isShort) as readonly Choice[])[0]!.files.includes('test/federation/move.nightly.test.ts');
  t.equal(has(['federation'], false), true);
  t.equal(has(['federation'], true), false);
  t.equal(has(['federation', 'move'], true), true);
  t.equal(has(['federation/move'], true), true);
});

t.test('a name that selects no test file is an error, even among valid names', async (t) => {
  t.match(chosen('clsuter'), /^no test file has 'clsuter' in its path; the suites are unit, .*cluster/);
  t.match(chosen('testing/choose', 'nowhere'), /^no test file has 'nowhere' in its path/);
  t.equal(chosen('cluster', 'testing'), "no test file of the suite cluster has 'testing' in its path");
});
