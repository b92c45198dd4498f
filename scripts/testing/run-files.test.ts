import t from 'tap';

import { asSubtests } from './run-files.ts';
import { TapReport } from './tap-report.ts';

function report(files: readonly string[], output: string, failure: string | null): TapReport {
  const report = new TapReport(() => {});
  for (const line of asSubtests(files, { output, failure, ms: 5 })) report.line(line);
  return report;
}

const passed = (file: string): string => `# Subtest: ${file}\n    ok 1 - one\n    1..1\nok 1 - ${file} # time=1ms\n`;

t.test('a file with its own process counts as one subtest, and fails if the process fails', (t) => {
  const output = 'ok 1 - one\n1..1\n';
  t.same(report(['a.test.ts'], output, null).counts(), { passed: 1, failed: 0 });
  t.same(report(['a.test.ts'], output, 'exit code 1').filesFailed, ['a.test.ts']);
  t.end();
});

t.test('when a shared process ends early, the current and all later files fail', (t) => {
  const output = `${passed('a.test.ts')}# Subtest: b.test.ts\n    ok 1 - one\n`;
  const { filesFailed } = report(['a.test.ts', 'b.test.ts', 'c.test.ts'], output, 'ended by SIGKILL');
  t.same(filesFailed, ['b.test.ts', 'c.test.ts']);
  t.end();
});

t.test('a shared process that fails after all its files passed is reported', (t) => {
  const output = passed('a.test.ts') + passed('b.test.ts');
  t.same(report(['a.test.ts', 'b.test.ts'], output, null).counts(), { passed: 2, failed: 0 });
  t.equal(report(['a.test.ts', 'b.test.ts'], output, 'exit code 1').counts().failed, 1);
  t.end();
});

t.test('the report of a failed file has its standard error, where tap writes the error of a teardown', (t) => {
  for (const files of [['a.test.ts'], ['a.test.ts', 'b.test.ts']]) {
    const printed: string[] = [];
    const report = new TapReport((line) => printed.push(line));
    const ended = { output: '# error thrown in teardown\n', errors: 'Error: reset\n', failure: 'exit code 1', ms: 5 };
    for (const line of asSubtests(files, ended)) report.line(line);
    t.ok(printed.includes('# standard error: Error: reset'));
  }
  t.end();
});
