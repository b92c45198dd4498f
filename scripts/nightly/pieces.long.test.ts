import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { choose } from '../testing/choose.ts';
import { suites } from '../testing/suites.ts';
import { filesOf, hasShortRun, testFiles } from '../testing/test-files.ts';
import type { Choice } from '../testing/test-files.ts';
import { parts, planPieces } from './pieces.ts';

const root = join(import.meta.dirname, '../..');
const script = readFileSync(join(root, '.ci/run'), 'utf8');
const input = { root, firstSeed: 7000, mutants: ['one', 'two'], fuzzTargets: ['stomp', 'config'] };
const pieces = planPieces(input);

/** The words of an array in `.ci/run`, without keys. */
function arrayOf(name: string): readonly string[] {
  const [, words] = new RegExp(`^(?:declare -A )?${name}=\\((.*)\\)$`, 'm').exec(script)!;
  return words!.replaceAll(/\[\w+\]=|"/g, '').split(' ');
}

const gateSuites = [...arrayOf('gate').filter((part) => part !== 'check'), ...arrayOf('further_suites')];
const gate = choose(root, [gateSuites.join(',')], true) as readonly Choice[];
const night = pieces.flatMap((piece) => ('group' in piece ? [piece.group] : []));

t.test('the gate or the nightly run has every test file, in each of its suites', async (t) => {
  const run = [...gate, ...night];
  const files = new Set(run.flatMap(({ files }) => files));
  t.strictSame(
    testFiles(root).filter((file) => !files.has(file)),
    [],
  );
  for (const suite of suites) {
    const own = new Set(run.flatMap((group) => (group.suite.name === suite.name ? group.files : [])));
    t.strictSame(
      filesOf(root, suite).filter((file) => !own.has(file)),
      [],
      suite.name,
    );
  }
});

t.test('the nightly run has the full length of every file with a short run', async (t) => {
  const full = new Set(night.flatMap(({ suite, files }) => (suite.env['SHORT_RUN'] === '1' ? [] : files)));
  t.strictSame(
    testFiles(root).filter((file) => hasShortRun(root, file) && !full.has(file)),
    [],
  );
});

t.test('.ci/run knows every nightly part, and the workflow has a job for every part of .ci/run', async (t) => {
  t.strictSame(arrayOf('nightly'), [...parts]);
  const workflow = readFileSync(join(root, '.github/workflows/ci.yml'), 'utf8');
  const jobs = [...workflow.matchAll(/^ +part: \[(.*)\]$/gm)].flatMap(([, names]) => names!.split(', '));
  t.strictSame(jobs.toSorted(), ['gate', 'nightly', 'comparisons'].flatMap(arrayOf).toSorted());
});

t.test('each piece has a name of its own, which changes with its seeds and with nothing else', async (t) => {
  const namesFrom = (firstSeed: number): readonly string[] =>
    planPieces({ ...input, firstSeed }).map(({ name }) => name);
  const names = new Set(pieces.map(({ name }) => name));
  t.equal(names.size, pieces.length);
  t.strictSame(namesFrom(input.firstSeed), [...names]);
  const others = new Set(namesFrom(900_000));
  const unchanged = new Set(pieces.filter(({ name }) => others.has(name)).map(({ part }) => part));
  t.strictSame([...unchanged], ['full', 'platforms', 'kubernetes', 'reversed', 'coverage', 'mutants']);
});

t.test('the batches of a simulation have each of its seeds once', async (t) => {
  const seeds = pieces.flatMap(({ name }) => {
    const [, from, count] = /^pnpm simulate --laws --from (\d+) --seeds (\d+)/.exec(name) ?? [];
    return Array.from({ length: Number(count ?? 0) }, (_, i) => Number(from) + i);
  });
  t.strictSame(
    seeds,
    Array.from({ length: 2000 }, (_, i) => input.firstSeed + i),
  );
});
