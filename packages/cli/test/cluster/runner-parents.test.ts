import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import t from 'tap';

import { readParentPid, countRunnerAncestors } from '../../src/cluster/runner-parents.ts';

t.test('the package managers that run a command are counted, but not the processes above them', (t) => {
  const npx = ['sh -c tsc -b && node lockstep.js cluster', 'pnpm run cluster', "sh -c 'pnpm' run cluster"];
  t.equal(
    countRunnerAncestors([...npx, 'npm exec pnpm@12 run cluster', 'sh -c npx --yes pnpm@12 run cluster &', 'init']),
    4,
  );
  t.equal(
    countRunnerAncestors([...npx, '/usr/lib/node_modules/npm/bin/npx-cli.js --yes pnpm@12 run cluster', '-bash']),
    4,
  );
  t.equal(countRunnerAncestors(['sh -c x', '/usr/local/bin/pnpm cluster', '-bash', 'npm exec something']), 2);
  t.equal(
    countRunnerAncestors(['bash -c nohup lockstep cluster &', '-bash', 'sshd']),
    0,
    'no package manager runs this command',
  );
  t.equal(countRunnerAncestors(['bash /srv/npm-notes.sh', 'pnpm run x']), 0);
  t.end();
});

t.test(
  'a program notices the end of npx even if the shell between them remains',
  { skip: !existsSync('/proc/self/stat') },
  async (t) => {
    t.equal(readParentPid(process.pid), process.ppid);
    const watcher = fileURLToPath(new URL('watched-program.ts', import.meta.url));
    const shell = `'${process.execPath}' '${watcher}'; :`;
    const directory = t.testdir({
      'npx-cli.js': `require('node:child_process').spawn('sh', ['-c', ${JSON.stringify(shell)}], { stdio: 'inherit' });`,
      'package.json': '{"type":"commonjs"}',
    });
    const npx = spawn(process.execPath, [join(directory, 'npx-cli.js')], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, NODE_OPTIONS: '' },
    });
    const lines = createInterface({ input: npx.stdout })[Symbol.asyncIterator]();
    t.equal((await lines.next()).value, 'watching');
    const gone = once(npx, 'exit');
    npx.kill('SIGKILL');
    await gone;
    t.equal((await lines.next()).value, 'gone');
  },
);
