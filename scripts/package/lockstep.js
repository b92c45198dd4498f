// @ts-check
/**
 * `pnpm lockstep` in a clone: builds the parts whose sources have changed, and runs the program. Plain JavaScript, so that
 * a Node.js that is too old gets its refusal.
 */
import '../../packages/broker/bin/require-node.js';

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { changedMs } from '../../packages/broker/bin/find-program.js';

const root = join(import.meta.dirname, '../..');

/** Has the time at which the last build of the console began. */
const stamp = 'build/console.stamp';

function isConsoleCurrent() {
  const ofConsole = ['src', 'public', 'index.html', 'vite.config.ts'].map((name) => `packages/console/${name}`);
  const ofManual = ['docs', 'deploy', 'examples', ...readdirSync(root).filter((name) => name.endsWith('.md'))];
  const ofBuild = ['packages/kernel/src', 'scripts/package', 'tsconfig.base.json', 'pnpm-lock.yaml'];
  const inputs = [...ofConsole, ...ofManual, ...ofBuild];
  return existsSync(join(root, 'build/console/index.html')) && Math.max(...inputs.map(changedMs)) < changedMs(stamp);
}

function buildConsole() {
  const startTime = new Date();
  const args = [join(root, 'node_modules/vite/bin/vite.js'), 'build', '--config', 'packages/console/vite.config.ts'];
  try {
    // Vite writes to standard error, because standard output belongs to the command.
    execFileSync(process.execPath, args, { cwd: root, stdio: ['ignore', 2, 2] });
  } catch {
    console.error('lockstep: the console could not be built');
    process.exit(1);
  }
  writeFileSync(join(root, stamp), '');
  utimesSync(join(root, stamp), startTime, startTime);
}

// Only nodes serve the console and the manual.
if (['start', 'cluster'].includes(process.argv[2] ?? '') && !isConsoleCurrent()) buildConsole();
await import('./bundle-program.js');
await import('../../packages/broker/bin/lockstep.js');
