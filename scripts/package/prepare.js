// @ts-check
/**
 * npm runs the script `prepare` to build a package that is installed from git. pnpm uses `prepack` for that, and runs `prepare` after
 * each installation in a clone, where nothing is to be built. Plain JavaScript, so that a Node.js that is too old gets
 * its refusal.
 */
import '../../packages/broker/bin/require-node.js';

import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { env } from 'node:process';

const isPnpm = env['npm_config_user_agent']?.startsWith('pnpm/') === true;
// npm runs `prepare` twice, and one build is enough.
const isBuilt = existsSync(new URL('../../build/lib/index.d.ts', import.meta.url));

if (!isPnpm && !isBuilt) execSync('npm run prepack', { stdio: 'inherit' });
