/**
 * A false property fails its test file. All property tests use the seed from `@lockstep/testkit`, so that each run has the
 * same result. PROPERTY_SEED changes it.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');

/** Runs a program as Node.js runs a test file that is started directly. */
function run(program: string, seed: string): { readonly status: number | null; readonly output: string } {
  const env = { ...process.env, NODE_OPTIONS: '', PROPERTY_SEED: seed };
  const args = ['--input-type=module', '--eval', `import { fc } from '@lockstep/testkit';\n${program}`];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: join(root, 'test'),
    env,
    encoding: 'utf8',
  });
  return { status, output: stdout + stderr };
}

/** Returns the random values that a true property gets. */
function draw(seed: string): string {
  const program = `
    const values = [];
    await fc.assert(fc.property(fc.integer(), (value) => void values.push(value)), { numRuns: 9 });
    console.log(values.join());`;
  return run(program, seed).output;
}

t.test('a false property fails its test file, which prints the seed, the counterexample and the error', async (t) => {
  const program = `
    import t from 'tap';
    const predicates = {
      'is true': (value) => value >= 0,
      'returns false': (value) => value < 10,
      'returns false later': async (value) => value < 20,
      throws: (value) => {
        if (value >= 30) throw new Error(value + ' is too large');
      },
    };
    for (const [name, predicate] of Object.entries(predicates))
      t.test(name, async () => {
        await fc.assert(fc.property(fc.nat(), predicate));
      });`;
  const { status, output } = run(program, '7');
  t.equal(status, 1);
  t.same(output.match(/^(not )?ok \d+ - [a-z ]+[a-z]/gm), [
    'ok 1 - is true',
    'not ok 2 - returns false',
    'not ok 3 - returns false later',
    'not ok 4 - throws',
  ]);
  for (const text of ['seed: 7,', 'Counterexample: [10]', 'Counterexample: [20]', '30 is too large'])
    t.match(output, text);
});

t.test('property tests use the same random values in every process, and PROPERTY_SEED selects others', async (t) => {
  const byDefault = draw('');
  t.match(byDefault, /^(-?\d+,){8}-?\d+\n$/);
  t.equal(draw(''), byDefault);
  t.not(draw('7'), byDefault);
  t.equal(draw('7'), draw('7'));
  t.match(draw('seven'), /PROPERTY_SEED is 'seven'; it takes an integer/);
});

t.test('no property test sets its own seed, which PROPERTY_SEED could not change', async (t) => {
  const sources = readdirSync(join(root, 'packages'))
    .map((name) => join(name, 'test'))
    .flatMap((folder) =>
      readdirSync(join(root, 'packages', folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => path.endsWith('.ts'))
    .map((path) => [path, readFileSync(join(root, 'packages', path), 'utf8')] as const)
    .filter(([, source]) => /\bfc\b.* from '@lockstep\/testkit'/.test(source));
  t.ok(sources.length > 20, 'the property tests are found');
  const seeded = sources.filter(([, source]) => /\bseed: *[\d_]+|configureGlobal/.test(source)).map(([path]) => path);
  t.same(seeded, []);
});
