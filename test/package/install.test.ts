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
import { printed } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { freshEnvironment, npm, root, runCommand, testedTarball } from './run-command.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const gitUrl = `git+${pathToFileURL(root).href}`;
/** An installation from git builds the package, which takes too long for a short run. */
const sources = isShortRun ? ['tarball'] : ['tarball', 'git'];
const combinations = sources.flatMap((source) => (['npm', 'pnpm'] as const).map((manager) => ({ manager, source })));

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

const asOldNode = "data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '26.3.0' })";

function argumentsForGit(manager: 'npm' | 'pnpm'): readonly string[] {
  const command =
    manager === 'npm'
      ? printed('start/install', 'npm install git+file')
      : printed('start/install', 'pnpm add git+file');
  return command.replaceAll('git+file:///path/to/clone', gitUrl).split(' ').slice(1);
}

function temporaryFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-install-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Starts `lockstep cluster`, and returns the console's page of the first node. */
async function readConsoleOfCluster(cwd: string): Promise<string> {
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
  const cluster = spawn('env', args, { cwd, env: freshEnvironment(), stdio: ['ignore', 'pipe', 'inherit'] });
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

/** Kills the master of three installed nodes while a client at a slave sends and receives. */
async function failOver(t: Test, folder: string): Promise<void> {
  const build = join(folder, 'node_modules/lockstep/packages/broker/bin/lockstep.js');
  const cluster = await ProcessCluster.start({ launch: { build } });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const client = await RawClient.connected(cluster.nodes.find((one) => one !== master)!.stompPort);
  t.teardown(() => client.drop());
  const bodies = Array.from({ length: 200 }, (_, i) => `${i}`);
  const frames = bodies.map((body) => `SEND\ndestination:/queue/orders\nreceipt:${body}\n\n${body}\0`);
  client.say(frames.slice(0, 100).join(''));
  await client.receipt('0');
  await cluster.kill(master);
  client.say(`${frames.slice(100).join('')}SUBSCRIBE\nid:0\ndestination:/queue/orders\n\n\0`);
  await until('all messages and receipts', () => client.count('MESSAGE') >= 200 && client.count('RECEIPT') === 200);
  const received = client.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
  t.same(received, bodies, 'a fail-over keeps all messages, and their order');
}

t.test('the package can be installed and used outside the repository', async (t) => {
  const tarball = await testedTarball(temporaryFolder(t));
  for (const { manager, source } of combinations) {
    await t.test(`the package works when it is installed by ${manager} from ${source}`, async (t) => {
      const folder = temporaryFolder(t);
      const from = { cwd: folder };
      writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
      const installer = manager === 'npm' ? npm : ['npx', '--yes', 'pnpm@12'];
      const args = source === 'git' ? argumentsForGit(manager) : [manager === 'npm' ? 'install' : 'add', tarball];
      await runCommand([...installer, ...args], from);
      t.match(await runCommand(['node_modules/.bin/lockstep', '--version'], from), /^\d+\.\d+\.\d+\n$/);
      writeFileSync(join(folder, 'program.js'), program);
      t.match(
        await runCommand(['node', 'program.js'], from),
        /^tcp:\/\/127\.0\.0\.1:\d+ \[\{"name":"\/queue\/orders","messages":1,/,
      );
      t.match(await readConsoleOfCluster(folder), '<script type="module"');
      t.notMatch(
        readFileSync(join(folder, '.lockstep/cluster/a.log'), 'utf8'),
        /^[^{\n]/m,
        'the node prints only JSON',
      );
      await t.rejects(
        runCommand(['node', '--import', asOldNode, 'program.js'], from),
        /Error: lockstep: this is Node.js 26.3.0: install Node.js 26.4 or newer/,
      );
      if (manager === 'pnpm') await t.test('three nodes', (t) => failOver(t, folder));
    });
  }
});
