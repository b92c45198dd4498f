// @ts-check
/** Bundles the program, unless the bundle is up to date. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { bundleFolder, isBundleCurrent } from '../../packages/broker/bin/find-program.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

if (!isBundleCurrent()) {
  const startTime = new Date();
  // The bundle is built in another folder and then renamed, so that no process loads an incomplete bundle. (`mkdtemp`
  // would hide the folder from other users.)
  const folder = join(root, `build/program-${process.pid}`);
  mkdirSync(folder, { recursive: true });
  const rolldown = join(root, 'node_modules/rolldown/bin/cli.mjs');
  const args = [rolldown, '--config', 'scripts/package/program.config.ts', '--dir', folder];
  try {
    execFileSync(process.execPath, args, { cwd: root, stdio: ['ignore', 'ignore', 'inherit'] });
    // The bundle gets the time at which the build began, so that a source file that has changed during the build makes
    // it outdated.
    utimesSync(join(folder, 'main.js'), startTime, startTime);
    rmSync(bundleFolder, { recursive: true, force: true });
    renameSync(folder, bundleFolder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
