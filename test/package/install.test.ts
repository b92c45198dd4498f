/**
 * Installs the package in an empty folder outside the repository, and runs its program and an embedded broker there. Each version of
 * Node.js, each package manager and each source occurs; not every combination of them.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { freeBasePort } from '../harness/free-ports.ts';
import { findNode, freshEnvironment, root, runCommand, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const gitUrl = `git+${pathToFileURL(root).href}`;
/** An installation from git builds the package. */
const costlySource = isShortRun ? 'tarball' : 'git';
const combinations = [
  { node: '20', manager: 'npm', source: 'tarball' },
  { node: '22', manager: 'pnpm', source: 'tarball' },
  { node: '24', manager: 'npm', source: costlySource },
  { node: '26', manager: 'pnpm', source: costlySource },
] as const;

const program = `
  import { createBroker } from 'lockstep';
  import { connect } from 'lockstep/client';
  const broker = await createBroker();
  const client = await connect(broker.url);
  await client.send('/queue/orders', 'hello');
  await client.close();
  console.log(broker.url, JSON.stringify(await broker.queues()));
  await broker.close();
`;

function temporaryFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-install-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Starts `lockstep cluster`, and returns the console's page of the first node. */
async function readConsoleOfCluster(cwd: string, node: string): Promise<string> {
  const basePort = await freeBasePort(1);
  const args = [
    '-u',
    'NODE_OPTIONS',
    'node_modules/.bin/lockstep',
    'cluster',
    '--nodes',
    '1',
    '--base-port',
    `${basePort}`,
  ];
  const cluster = spawn('env', args, { cwd, env: freshEnvironment(node), stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(cluster, 'exit');
  try {
    for await (const line of createInterface({ input: cluster.stdout })) {
      const address = /^console: a (\S+)/.exec(line)?.[1];
      if (address !== undefined) return await (await fetch(address)).text();
    }
    throw new Error('the cluster ended before it was ready');
  } finally {
    cluster.kill('SIGTERM');
    await ended;
  }
}

t.test('the package can be installed and used outside the repository', async (t) => {
  const tarball = await testedTarball(temporaryFolder(t));
  for (const { node: major, manager, source } of combinations) {
    await t.test(`the package works with Node.js ${major}, installed by ${manager} from ${source}`, async (t) => {
      const folder = temporaryFolder(t);
      const node = findNode(major);
      const from = { cwd: folder, node };
      writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
      if (manager === 'npm') await runCommand(['npm', 'install', source === 'git' ? gitUrl : tarball], from);
      else {
        const permission = source === 'git' ? [`--allow-build=lockstep@${gitUrl}`] : [];
        await runCommand(['npx', '--yes', 'pnpm@12', 'add', ...permission, source === 'git' ? gitUrl : tarball], from);
      }
      t.match(await runCommand(['node', '--version'], from), `v${major}.`);
      t.match(await runCommand(['node_modules/.bin/lockstep', '--version'], from), /^\d+\.\d+\.\d+\n$/);
      writeFileSync(join(folder, 'program.js'), program);
      t.match(
        await runCommand(['node', 'program.js'], from),
        /^tcp:\/\/127\.0\.0\.1:\d+ \[\{"name":"\/queue\/orders","messages":1,/,
      );
      t.match(await readConsoleOfCluster(folder, node), '<script type="module"');
      t.notMatch(
        readFileSync(join(folder, '.lockstep/cluster/a.log'), 'utf8'),
        /^[^{\n]/m,
        'the node prints only JSON',
      );
    });
  }
});
