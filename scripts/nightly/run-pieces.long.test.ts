import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import type { Piece } from './pieces.ts';
import { NightlyRecord } from './record.ts';
import { pendingPieces, runPieces, summarise } from './run-pieces.ts';

const pieces: readonly Piece[] = ['a', 'b', 'c', 'd'].map((name) => ({
  part: 'seeds',
  name,
  script: [],
  secondsMax: 1,
}));

function commit(root: string): void {
  const git = (...args: readonly string[]): void => void execFileSync('git', args, { cwd: root, stdio: 'pipe' });
  const settings = ['user.name=test', 'user.email=test@example.org', 'commit.gpgSign=false', 'core.hooksPath=none'];
  git('init');
  git('add', '.');
  git(...settings.flatMap((setting) => ['-c', setting]), 'commit', '--message', 'change');
}

function createRepository(t: Test): string {
  const root = t.testdir({ '.gitignore': readFileSync(join(import.meta.dirname, '../../.gitignore')), source: '1' });
  commit(root);
  return root;
}

interface Slice {
  /** The time is up when this many pieces have started. */
  readonly count?: number;
  readonly failing?: string;
  readonly retries?: boolean;
  readonly meanwhile?: () => void;
}

/** Runs the nightly command once, and returns the names of the pieces that it has started. */
async function runSlice(
  root: string,
  { count = Infinity, failing, retries = false, meanwhile }: Slice = {},
): Promise<string> {
  const record = new NightlyRecord(root, 1);
  let started = '';
  await runPieces(pendingPieces(pieces, record, retries), record, {
    run: async ({ name }) => {
      started += name;
      meanwhile?.();
      return { passed: 2, failed: name === failing ? 1 : 0, cpuSeconds: 10, output: `output of ${name}` };
    },
    isTimeUp: () => started.length >= count,
    print() {},
  });
  return started;
}

const summaryOf = (root: string): ReturnType<typeof summarise> => summarise(pieces, new NightlyRecord(root, 1));

t.test('a run continues where its time was up, and succeeds only when it is complete', async (t) => {
  const root = createRepository(t);
  t.equal(await runSlice(root, { count: 3 }), 'abc');
  t.strictSame(summaryOf(root), {
    lines: [
      'seeds: 3 of 4 pieces, 30 s of CPU time, 6 passed, 0 failed',
      'unfinished: 1 of 4 pieces are left; the same command continues',
      '6 passed, 0 failed',
    ],
    exitCode: 3,
  });
  t.equal(await runSlice(root), 'd');
  t.equal(summaryOf(root).exitCode, 0);
  t.equal(await runSlice(root), '');
});

t.test('a failure of an earlier run stays in the summary with its output, also after a retry', async (t) => {
  const root = createRepository(t);
  await runSlice(root, { count: 1, failing: 'a' });
  t.equal(await runSlice(root), 'bcd');
  const { lines, exitCode } = summaryOf(root);
  t.strictSame([lines.at(-1), exitCode], ['8 passed, 1 failed', 1]);
  const [, log] = /^failed: a; see (.*)$/.exec(lines[1]!)!;
  t.equal(readFileSync(join(root, log!), 'utf8'), 'output of a');
  t.equal(await runSlice(root, { retries: true }), 'a');
  t.strictSame(summaryOf(root).lines.slice(1), [`failed, and passed later: a; see ${log}`, '8 passed, 0 failed']);
});

t.test('a commit keeps its first seed until a restart', async (t) => {
  const root = createRepository(t);
  await runSlice(root);
  t.equal(new NightlyRecord(root, 2).firstSeed, 1);
  t.equal(new NightlyRecord(root, 3, true).firstSeed, 3);
  t.equal(new NightlyRecord(root, 4).firstSeed, 3);
  t.equal(await runSlice(root), 'abcd');
});

t.test('another commit has a record of its own, and a tree with changes has none', async (t) => {
  const root = createRepository(t);
  await runSlice(root, { count: 1 });
  for (const [file, undo] of [
    ['source', () => writeFileSync(join(root, 'source'), '1')],
    ['untracked', () => rmSync(join(root, 'untracked'))],
  ] as const) {
    writeFileSync(join(root, file), '2');
    t.equal(await runSlice(root), 'abcd', file);
    t.equal(await runSlice(root), 'abcd', file);
    undo();
  }
  t.equal(await runSlice(root), 'bcd');
  writeFileSync(join(root, 'source'), '2');
  commit(root);
  t.equal(await runSlice(root), 'abcd');
});

t.test('a change of the tree ends the run without a result, unless it is a new input of fuzzing', async (t) => {
  const root = createRepository(t);
  mkdirSync(join(root, 'test/fuzz/corpus/stomp'), { recursive: true });
  await runSlice(root, {
    count: 1,
    meanwhile: () => writeFileSync(join(root, 'test/fuzz/corpus/stomp/seed-1.txt'), ''),
  });
  t.equal(await runSlice(root, { meanwhile: () => writeFileSync(join(root, 'source'), '2') }), 'bc');
  writeFileSync(join(root, 'source'), '1');
  t.equal(await runSlice(root), 'bcd');
});

t.test('a line that a kill has cut off loses no other result', async (t) => {
  const root = createRepository(t);
  await runSlice(root, { count: 1 });
  appendFileSync(join(root, new NightlyRecord(root, 1).folder, 'record.jsonl'), '\n{"piece":"b","pas');
  t.equal(await runSlice(root), 'bcd');
  t.equal(await runSlice(root), '');
});

t.test('the summary has the report of a piece that an earlier run has finished', async (t) => {
  const root = createRepository(t);
  const outcome = { passed: 1, failed: 0, cpuSeconds: 1, output: '', report: ['coverage of core'] };
  await runPieces(pieces.slice(0, 1), new NightlyRecord(root, 1), {
    run: async () => outcome,
    isTimeUp: () => false,
    print() {},
  });
  t.equal(summaryOf(root).lines[1], 'coverage of core');
});
