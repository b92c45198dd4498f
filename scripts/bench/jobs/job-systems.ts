/** The servers of the scenario `jobs`. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { spawnServer } from '@lockstep/test/compatibility';
import { freePorts, until } from '@lockstep/test/harness';

import { startPeer } from '../../harness/brokers.ts';
import type { Stoppable } from '../../harness/brokers.ts';
import type { Measured } from '../../harness/processes.ts';
import { lockstep, workingTree } from '../systems/lockstep.ts';
import type { LockstepBuild } from '../systems/lockstep.ts';
import type { JobClient } from './job-clients.ts';

/** The peers' clients are not dependencies of this repository: the first run installs them. */
const peerClients = {
  bullmq: '6.9.0',
  ioredis: '6.2.0',
  '@nats-io/transport-node': '3.4.0',
  '@nats-io/jetstream': '3.4.0',
};

export type JobServer = Measured & Stoppable;

export interface JobSystem {
  /** Without the number of nodes. */
  readonly product: string;
  readonly nodes: number;
  readonly client: JobClient;
  readonly start: () => Promise<JobServer>;
}

/**
 * Returns Lockstep with and without `duplicate-id`. Each variant has its own nodes, because remembered ids also cost
 * time in snapshots.
 */
export function lockstepForJobs(build: LockstepBuild, nodes: number): readonly JobSystem[] {
  const { product, program } = build;
  const library = new URL('../../client/src/index.ts', pathToFileURL(program)).href;
  const { start } = lockstep(nodes, 'plain', build);
  const plain = [true, false].map((hasIds): JobSystem => ({
    product,
    nodes,
    client: { kind: 'lockstep', library, hasIds },
    start,
  }));
  // An earlier revision may have no handles.
  if (build !== workingTree) return plain;
  return [...plain, { product: 'With handles', nodes, client: { kind: 'handles', library }, start }];
}

/** Says how to install the peers' servers; null if they are installed. */
export function explainMissingJobPeers(): string | null {
  const missing = ['redis-server', 'nats-server'].filter((name) => spawnSync(name, ['--version']).status !== 0);
  return missing.length === 0 ? null : `run \`apt-get install --no-install-recommends ${missing.join(' ')}\``;
}

/** Returns the folder with the peers' clients. */
export function installPeerClients(): string {
  const usual = fileURLToPath(new URL('../../../node_modules/.cache/lockstep-bench-clients', import.meta.url));
  const folder = process.env['BENCH_CLIENTS'] ?? usual;
  if (Object.keys(peerClients).every((name) => existsSync(join(folder, 'node_modules', name)))) return folder;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, dependencies: peerClients }));
  execFileSync('npm', ['install', '--ignore-scripts', '--no-audit', '--no-fund'], {
    cwd: folder,
    stdio: ['ignore', 2, 2],
  });
  return folder;
}

/** BullMQ has no replication, so it runs only beside one node. */
export function peersForJobs(nodes: number, folder: string): readonly JobSystem[] {
  const nats: JobSystem = { product: 'NATS', nodes, client: { kind: 'nats', folder }, start: () => startNats(nodes) };
  if (nodes > 1) return [nats];
  return [
    { product: 'BullMQ', nodes, client: { kind: 'bullmq', folder }, start: startRedis },
    { product: 'BullMQ, results', nodes, client: { kind: 'bullmq-results', folder }, start: startRedis },
    nats,
  ];
}

/** Starts a Redis that syncs each write before it confirms it. */
async function startRedis(): Promise<JobServer> {
  const settings = ['--bind', '127.0.0.1', '--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  return startServers('redis-server', await freePorts(1), /Ready to accept connections/, (port, directory) => [
    ...settings,
    ...['--port', String(port), '--dir', directory],
  ]);
}

async function startNats(nodes: number): Promise<JobServer> {
  const [ports, routePorts] = [await freePorts(nodes), await freePorts(nodes)];
  const routes = routePorts.map((port) => `nats://127.0.0.1:${port}`);
  return startServers('nats-server', ports, /Server is ready/, (port, directory, i) => [
    ...['--addr', '127.0.0.1', '--port', String(port), '--jetstream', '--store_dir', directory, '--name', `n${i}`],
    ...(nodes === 1 ? [] : ['--cluster_name', 'bench', '--cluster', routes[i]!, '--routes', routes.join(',')]),
  ]);
}

/** Starts a process for each port, and resolves when the output of all has matched `ready`. */
async function startServers(
  command: string,
  ports: readonly number[],
  ready: RegExp,
  argumentsOf: (port: number, directory: string, index: number) => readonly string[],
): Promise<JobServer> {
  return startPeer(command, async (root, children) => {
    const directories = ports.map((port) => join(root, String(port)));
    for (const [i, directory] of directories.entries()) {
      await mkdir(directory);
      children.push(await spawnServer(command, argumentsOf(ports[i]!, directory, i), {}, directory));
    }
    for (const directory of directories)
      await until(`${command} to start`, async () => ready.test(await readFile(join(directory, 'output'), 'utf8')));
    return { nodes: ports.map((stompPort, i) => ({ stompPort, process: children[i]! })) };
  });
}
