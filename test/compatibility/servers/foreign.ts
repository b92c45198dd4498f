import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';

import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';

/** The time after which a missing answer of a server with many threads counts as "nothing". */
export const foreignPatienceMs = 1_500;

/** Installs a Debian package unless its file `file` exists. Does not start any service. */
export function installDebian(name: string, file: string): void {
  if (existsSync(file)) return;
  process.stderr.write(`installing the Debian package ${name}\n`);
  const asRoot = process.getuid?.() === 0 ? [] : ['sudo', '-n'];
  const apt = (...args: readonly string[]): void => {
    const [command = '', ...rest] = [
      ...asRoot,
      'env',
      'DEBIAN_FRONTEND=noninteractive',
      'RUNLEVEL=1',
      'apt-get',
      ...args,
    ];
    execFileSync(command, rest, { stdio: 'inherit' });
  };
  apt('update', '-q');
  apt('install', '-qy', '--no-upgrade', '--no-install-recommends', name);
}

/**
 * The shell becomes the server. A second process kills the server's process group once descriptor 3 is closed. The
 * kernel closes it when the process that started the server ends, for whatever reason.
 */
const guardedCommand = '{ read -r _ <&3; kill -s KILL -- "-$$"; } & exec "$@" 3<&-';

/** Starts a server, and writes its output to `output` in the directory. The server and its children end with this process. */
export async function spawnServer(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  directory: string,
): Promise<ChildProcess> {
  const output = await open(join(directory, 'output'), 'a');
  const child = spawn('sh', ['-c', guardedCommand, 'sh', command, ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', output.fd, output.fd, 'pipe'],
    // A process group of its own.
    detached: true,
  });
  child.once('exit', () => (child.stdio[3] as Socket).destroy());
  await new Promise<void>((resolve, reject) => {
    child.once('spawn', resolve);
    child.once('error', reject);
  });
  await output.close();
  return child;
}

/** Resolves when the server answers a CONNECT with these headers by CONNECTED. */
export async function untilConnects(
  child: ChildProcess,
  port: number,
  headers: string,
  directory: string,
  boundMs?: number,
): Promise<void> {
  await until(
    'the server to accept connections',
    async () => {
      if (hasEnded(child)) throw new Error(`the server ended: ${await readFile(join(directory, 'output'), 'utf8')}`);
      try {
        const client = await RawClient.open(port);
        client.say(`CONNECT\naccept-version:1.2\n${headers}\n\n\0`);
        const frame = await client.frameWhere('an answer', () => true);
        client.drop();
        return frame.command === 'CONNECTED';
      } catch {
        return false;
      }
    },
    boundMs,
  );
}

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

/** Ends a process by SIGTERM, or by SIGKILL after 20 s. */
export async function stopChild(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return;
  const gone = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGTERM');
  // oxlint-disable-next-line no-restricted-globals -- a guard against hanging
  const timer = setTimeout(() => child.kill('SIGKILL'), 20_000);
  await gone;
  clearTimeout(timer);
}

/** Kills a process by SIGKILL, and resolves when it has ended. */
export async function killChild(child: ChildProcess): Promise<void> {
  if (hasEnded(child)) return;
  const gone = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGKILL');
  await gone;
}
