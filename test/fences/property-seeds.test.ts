/** All property tests use the seed from `@lockstep/testkit`, so that each run has the same result. PROPERTY_SEED changes it. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');

/** Returns the random values that a test file gets when Node.js runs it directly. */
function draw(seed: string): string {
  const program = "import { fc } from '@lockstep/testkit'; console.log(fc.sample(fc.integer(), 9).join());";
  const env = { ...process.env, NODE_OPTIONS: '', PROPERTY_SEED: seed };
  const args = ['--input-type=module', '--eval', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: join(root, 'test'), env, encoding: 'utf8' });
  return stdout + stderr;
}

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
