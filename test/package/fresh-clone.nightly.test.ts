/** Creates the tarball in a clone without installed packages. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import t from 'tap';

import { packPackage, root, runCommand } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

t.test('a fresh clone can be packed', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-clone-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const clone = join(folder, 'clone');
  await runCommand(['git', 'clone', '--quiet', root, clone], { cwd: folder });
  t.ok(existsSync(await packPackage(folder, clone)));
});
