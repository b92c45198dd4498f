/**
 * Builds the Dockerfile with Buildah on a stand-in for its base image, and runs the result. Buildah cannot make the root
 * of a container read-only, so `deploy/image.nightly.test.ts` checks that case.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import t from 'tap';

import type { Ended } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { root } from '../package/run-command.ts';
import { ImageStore } from './image-store.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const dockerfile = 'deploy/container/Dockerfile';
const dataDirectory = '/var/lib/lockstep';
const uri = 'tcp://127.0.0.1:61613';
const variables = ['LOCKSTEP_USERS=ann:tea-time', 'LOCKSTEP_LOGIN=ann', 'LOCKSTEP_PASSCODE=tea-time'];

const folder = mkdtempSync(join(tmpdir(), 'lockstep-buildah-'));
// This process keeps a network namespace alive, in which the ports of the image are free. It ends with its input.
const network = spawn('unshare', ['--net', 'sh', '-ec', 'ip link set lo up; echo; exec cat']);
t.teardown(() => {
  network.stdin.end();
  rmSync(folder, { recursive: true, force: true });
});
await once(network.stdout, 'data');

const store = new ImageStore(folder);
const nodeVersion = /^FROM node:(\d+)-slim$/m.exec(readFileSync(join(root, dockerfile), 'utf8'))![1]!;
await store.addNodeImage(nodeVersion);
const image = await store.build('lockstep', dockerfile, root);
const clients = await store.createContainer('lockstep');
const volume = await store.createVolume(clients, dataDirectory);

/** Runs a command in a container, with the user and the variables of the image, and without capabilities. */
async function run(container: string, command: readonly string[], ...options: readonly string[]): Promise<Ended> {
  const enter = ['nsenter', `--target=${network.pid}`, '--net'];
  const settings = ['--isolation=chroot', '--cap-drop=all', ...variables.map((variable) => `--env=${variable}`)];
  const buildah = [...store.command, 'run', ...settings, ...options, container, '--', ...command];
  const child = spawn('env', ['-u', 'NODE_OPTIONS', ...enter, ...buildah], { stdio: ['ignore', 'pipe', 'pipe'] });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  return { code: child.exitCode, stdout, stderr };
}

const lockstep = (...args: readonly string[]): Promise<Ended> => run(clients, [...image.Entrypoint, ...args]);

/** Runs the entry point in a new container with the volume. When `use` has finished, the node gets the signal. */
async function withNode(signal: NodeJS.Signals, use: () => Promise<void>): Promise<Ended> {
  // The shell records its process id, and then becomes the entry point. Containers share the machine's process ids.
  const command = ['sh', '-c', `echo $$ >${dataDirectory}/pid; exec "$@"`, 'sh', ...image.Entrypoint, ...image.Cmd];
  const container = await store.createContainer('lockstep');
  let earlyEnd: Ended | null = null;
  const ended = run(container, command, `--volume=${volume}:${dataDirectory}`).then((end) => (earlyEnd = end));
  try {
    await until('the health check to succeed', async () => {
      if (earlyEnd !== null) throw new Error(`the node has ended: ${JSON.stringify(earlyEnd)}`);
      return (await run(clients, image.Healthcheck.Test.slice(1))).code === 0;
    });
    await until('a master', async () => (await lockstep('status')).stdout.includes('master'));
    await use();
  } finally {
    if (earlyEnd === null) process.kill(Number(readFileSync(join(volume, 'pid'), 'utf8')), signal);
  }
  return ended;
}

t.test('the image runs as user 1000 on its version of Node.js, and has a volume for the data', async (t) => {
  t.strictSame(Object.keys(image.Volumes), [dataDirectory]);
  const { stdout } = await run(clients, ['node', '--print', '`${process.getuid()} ${process.version}`']);
  t.match(stdout, `1000 v${nodeVersion}.`);
  t.not((await run(clients, image.Healthcheck.Test.slice(1))).code, 0, 'the health check fails without a node');
});

t.test('confirmed messages survive a stop and a kill of the container', async (t) => {
  const send = async (body: string): Promise<void> =>
    void t.match(await lockstep('send', uri, '/queue/orders', body), { code: 0 });
  t.match(await withNode('SIGTERM', () => send('before the stop')), { code: 0, stdout: '"msg":"stopped"' });
  t.equal(statSync(join(volume, 'pid')).uid, 1000);
  await withNode('SIGKILL', () => send('before the kill'));
  await withNode('SIGTERM', async () => {
    await send('the last one');
    const { stdout } = await lockstep('receive', uri, '/queue/orders', '--count', '1');
    t.match(stdout, 'before the stop');
    t.match((await lockstep('receive', uri, '/queue/orders', '--count', '1')).stdout, 'before the kill');
  });
});
