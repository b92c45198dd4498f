/**
 * Installs the package in an empty folder outside the repository, and runs its program and an embedded broker there. Each version of
 * Node.js, each package manager and each source occurs; not every combination of them.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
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
import { findNode, freshEnvironment, npm, root, runCommand, testedTarball } from './run-command.ts';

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

const [, imageNode] = /^FROM node:(\d+)\S*$/m.exec(readFileSync(join(root, 'deploy/container/Dockerfile'), 'utf8'))!;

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

/** Kills the master of three installed nodes while a client at a slave sends and receives. */
async function failOver(t: Test, folder: string, node: string): Promise<void> {
  const build = join(folder, 'node_modules/lockstep/packages/broker/bin/lockstep.js');
  const cluster = await ProcessCluster.start({ launch: { build, node, nodeOptions: [] } });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  t.equal(realpathSync(`/proc/${master.process!.pid}/exe`), realpathSync(node));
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
  t.ok(
    combinations.some(({ node }) => node === imageNode),
    'one version is that of the image',
  );
  const tarball = await testedTarball(temporaryFolder(t));
  for (const { node: major, manager, source } of combinations) {
    await t.test(`the package works with Node.js ${major}, installed by ${manager} from ${source}`, async (t) => {
      const folder = temporaryFolder(t);
      const node = findNode(major);
      const from = { cwd: folder, node };
      writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
      // npm 12 is the first that refuses git by default. It does not run on Node.js 20.
      const installer = manager === 'npm' && source === 'tarball' ? npm : ['npx', '--yes', `${manager}@12`];
      const args = source === 'git' ? argumentsForGit(manager) : [manager === 'npm' ? 'install' : 'add', tarball];
      await runCommand([...installer, ...args], from);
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
      if (major === imageNode) await t.test('three nodes', (t) => failOver(t, folder, node));
    });
  }
});
