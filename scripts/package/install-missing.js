// @ts-check
/**
 * Installs the tools of `prepack` in a fresh clone: `pnpm pack` runs that script without installing first, unlike `pnpm
 * run`.
 */
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const isInstalled = existsSync(new URL('../../node_modules/rolldown', import.meta.url));

// The output of `pnpm pack` is the name of the tarball.
if (!isInstalled) execSync('pnpm install', { stdio: ['ignore', 2, 2] });
