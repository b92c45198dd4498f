import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import t from 'tap';

import { addProgram, commandOf, wholeNumber, wholeNumbers } from './command-line.ts';

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs `pnpm NAME ARGS`. */
function run(name: string, ...args: readonly string[]): Ended {
  const program = fileURLToPath(new URL(`../${name}.ts`, import.meta.url));
  const env = { ...process.env, NODE_OPTIONS: '' };
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], { env, encoding: 'utf8' });
  return { code: status, out: stdout, err: stderr };
}

const measure = (...args: readonly string[]): Ended => run('measure', ...args);

t.test('`pnpm measure` without a name lists all measurements', async (t) => {
  t.match(measure(), { code: 0, out: /\n {2}failover-times +\w/, err: '' });
});

t.test('`pnpm measure NAME --help` describes the options of that measurement', async (t) => {
  t.match(measure('jms', '--help'), {
    code: 0,
    out: /Usage: pnpm measure jms[^]*--warm-up <seconds>/,
  });
});

t.test('an invalid name, option or value ends `pnpm measure` with exit code 2 and one message', async (t) => {
  t.match(measure('jm'), { code: 2, out: '', err: /^error: unknown command 'jm'/ });
  t.match(measure('jms', '--warm'), {
    code: 2,
    out: '',
    err: /^error: unknown option '--warm'\n.*--warm-up/,
  });
  const refused = { code: 2, out: '', err: /^error: option '--warm-up <seconds>' argument '1y' is invalid/ };
  t.match(measure('jms', '--warm-up', '1y'), refused);
});

t.test('a subcommand has the arguments with which it can start itself again', async (t) => {
  const file = join(t.testdir({ 'part.mjs': '' }), 'part.mjs');
  t.intercept(process, 'argv', { value: ['node', 'whole.js', 'part', '--rounds', '1'] });
  const command = commandOf('whole', '');
  addProgram(command, 'part', '', pathToFileURL(file));
  await command.parseAsync();
  t.same(process.argv, ['node', file, '--rounds', '1']);
});

t.test('`pnpm chaos` describes its options, and refuses an unknown fault', async (t) => {
  t.match(run('chaos', '--help'), { code: 0, out: /Usage: pnpm chaos [^]*--nemesis <names>/, err: '' });
  t.match(run('chaos', '--nemesis', 'flood'), { code: 2, out: '', err: /^error: there is no fault flood/ });
});

t.test('options for whole numbers refuse all other values', async (t) => {
  t.same(wholeNumbers('1,20'), [1, 20]);
  for (const value of ['x', '1.5', '-1', '1e3', '', '9007199254740993']) t.throws(() => wholeNumber(value), value);
});
