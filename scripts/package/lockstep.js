// @ts-check
/**
 * `pnpm lockstep` in a clone: builds the parts whose sources have changed, and runs the program. Comparing the times of the
 * files is much faster than asking the compiler. Plain JavaScript, because nothing may have been compiled yet.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../', import.meta.url));

/**
 * Returns the time of the last change of a file, or of anything in a folder; 0 if it does not exist.
 * @param {string} path
 * @returns {number}
 */
function changedMs(path) {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) return found?.mtimeMs ?? 0;
  const names = readdirSync(join(root, path)).filter((name) => name !== 'node_modules');
  return Math.max(found.mtimeMs, ...names.map((name) => changedMs(join(path, name))));
}

/**
 * Runs a tool, unless its result exists and no source has changed since its last run from here.
 * @param {{ name: string, result: string, sources: readonly string[], tool: string, args: readonly string[] }} part
 */
function update({ name, result, sources, tool, args }) {
  const stamp = `build/${name}.stamp`;
  const inputs = [...sources, 'tsconfig.base.json', 'pnpm-lock.yaml'];
  if (existsSync(join(root, result)) && Math.max(...inputs.map(changedMs)) < changedMs(stamp)) return;
  const startTime = new Date();
  try {
    // The tool writes to standard error, because standard output belongs to the command, which may write a file there.
    execFileSync(process.execPath, [join(root, 'node_modules', tool), ...args], { cwd: root, stdio: ['ignore', 2, 2] });
  } catch {
    console.error(`lockstep: the ${name} could not be built`);
    process.exit(1);
  }
  mkdirSync(join(root, 'build'), { recursive: true });
  writeFileSync(join(root, stamp), '');
  utimesSync(join(root, stamp), startTime, startTime);
}

const packages = readdirSync(join(root, 'packages')).filter((name) => name !== 'console');
update({
  name: 'program',
  result: 'packages/cli/build/src/main.js',
  sources: packages.map((name) => `packages/${name}/src`),
  tool: 'typescript/bin/tsc',
  args: ['-b', 'packages/cli/src'],
});
// Only nodes serve the console and the manual.
if (process.argv[2] === 'start' || process.argv[2] === 'cluster') {
  const ofConsole = ['src', 'public', 'index.html', 'vite.config.ts'].map((name) => `packages/console/${name}`);
  const ofManual = ['docs', 'deploy', 'examples', ...readdirSync(root).filter((name) => name.endsWith('.md'))];
  update({
    name: 'console',
    result: 'build/console/index.html',
    sources: [...ofConsole, ...ofManual, 'packages/kernel/src', 'scripts/package'],
    tool: 'vite/bin/vite.js',
    args: ['build', '--config', 'packages/console/vite.config.ts'],
  });
}
await import('./bundle-program.js');
await import('../../packages/broker/bin/lockstep.js');
