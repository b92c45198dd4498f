import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { MembersAnswer } from '@lockstep/node';

import { until } from '../../harness/index.ts';
import type { ProcessCluster, ProcessNode } from '../../harness/index.ts';

import type { LockstepSystem } from '../systems/cluster.ts';
import { pauseBetween, pickNode } from './nemesis.ts';
import type { Arena, Nemesis } from './nemesis.ts';
import { loseUnsynced } from './power-loss.ts';

async function pickProcess(arena: Arena<LockstepSystem>): Promise<ProcessNode> {
  const { id } = await pickNode(arena);
  return arena.system.cluster.nodes.find((node) => node.id === id)!;
}

/** Sets a resource limit of the node's process, until `during` has finished or the process has ended. */
async function limited(node: ProcessNode, flag: string, limit: number, during: () => Promise<void>): Promise<void> {
  const child = node.process!;
  const pid = ['--pid', String(child.pid)];
  const before = execFileSync('prlimit', [...pid, `--${flag}`, '--output=SOFT', '--noheadings'], { encoding: 'utf8' });
  // The hard limit stays, so that the soft one can be raised again.
  execFileSync('prlimit', [...pid, `--${flag}=${limit}:`]);
  await during();
  if (node.process === child) execFileSync('prlimit', [...pid, `--${flag}=${before.trim()}:`]);
}

async function ask(
  cluster: ProcessCluster,
  node: ProcessNode,
  method: string,
  path: string,
  body: object = {},
): Promise<boolean> {
  const request = { method, waitMs: 10_000, ...(method === 'DELETE' ? {} : { body }) };
  return (await cluster.ask(node, `/api/v1/${path}`, request).catch(() => null))?.ok ?? false;
}

/** Whether `id` is a member, according to `node`. Null: no master has confirmed the answer. */
async function isMember(cluster: ProcessCluster, node: ProcessNode, id: string): Promise<boolean | null> {
  const answer = await cluster
    .ask(node, '/api/v1/members')
    .then(async (response) => (await response.json()) as MembersAnswer)
    .catch(() => null);
  return answer?.confirmed === true ? answer.members.some((member) => member.id === id) : null;
}

/** Repeats a change of membership until the master has made it; the answer to an earlier attempt may have been lost. */
async function changeMembers(cluster: ProcessCluster, id: string, peerPort: number | null): Promise<void> {
  const isWanted = peerPort !== null;
  await until(`${id} to be ${isWanted ? 'added' : 'removed'}`, async () => {
    const master = await cluster.master();
    const change = isWanted
      ? ask(cluster, master, 'POST', 'members', { id, address: `${cluster.hostOf(id)}:${peerPort}` })
      : ask(cluster, master, 'DELETE', `members/${id}`);
    return (await change) || (await isMember(cluster, master, id)) === isWanted;
  });
}

/** Asks for a transfer of the mastership. Returns whether the master has accepted the request. */
export async function transferMastership(cluster: ProcessCluster): Promise<boolean> {
  return ask(cluster, await cluster.master(), 'POST', 'transfer');
}

/** Returns the directory that the node's variable `CHAOS_DISK` names. */
const diskDirectoryOf = ({ launch }: ProcessNode): string => launch.variables!['CHAOS_DISK']!;

/** `ms`: how much longer each sync takes from now on. */
function slowDisk(node: ProcessNode, ms: number): void {
  const file = join(diskDirectoryOf(node), 'slow');
  if (ms > 0) writeFileSync(file, String(ms));
  else rmSync(file, { force: true });
}

/** The faults that only Lockstep gets, because other brokers would need other means to inject them. */
export const lockstepNemeses: Readonly<Record<string, Nemesis<LockstepSystem>>> = {
  power: async ({ system, random }) => {
    const { nodes } = system.cluster;
    // Only a broker that takes messages can lose some.
    await system.cluster.settled();
    // Slow syncs leave unsynced data, which a power failure can destroy.
    for (const node of nodes) slowDisk(node, 30);
    await pauseBetween(random, 1000, 3000);
    const kept = random.chance(0.5) ? 0 : random.fraction();
    await Promise.all(nodes.map(async (node) => system.cluster.kill(node)));
    for (const node of nodes) slowDisk(node, 0);
    const lost = nodes.map((node) => loseUnsynced(node.data, diskDirectoryOf(node), kept));
    for (const node of nodes) system.cluster.revive(node);
    return `power failure of all nodes: ${lost.join(', ')} unsynced writes lost`;
  },
  transfer: async ({ system }) => {
    const done = await transferMastership(system.cluster);
    return `transfer of mastership${done ? '' : ': refused'}`;
  },
  upgrade: async (arena) => {
    const { cluster } = arena.system;
    const node = await pickProcess(arena);
    const { build, ...today } = node.launch;
    // The node can return to the released version only while another node still runs that version, and so keeps the
    // feature level low.
    const released = cluster.nodes.find((other) => other !== node && other.launch.build !== undefined)?.launch.build;
    const goesBack = build === undefined && released !== undefined && arena.random.chance(0.3);
    await cluster.kill(node, 'SIGTERM');
    node.launch = goesBack ? { ...today, build: released } : today;
    cluster.revive(node);
    return `${node.id} starts with ${goesBack ? 'the released' : 'the current'} version`;
  },
  disk: async (arena) => {
    const node = await pickProcess(arena);
    const ms = 20 + arena.random.below(400);
    slowDisk(node, ms);
    await pauseBetween(arena.random, 1000, 6000);
    slowDisk(node, 0);
    return `slow disk of ${node.id}: ${ms} ms a sync`;
  },
  full: async (arena) => {
    const node = await pickProcess(arena);
    // No file may grow: the next write fails, as on a full disk.
    await limited(node, 'fsize', 1, async () => pauseBetween(arena.random, 1000, 4000));
    if (node.process === null) arena.system.cluster.revive(node);
    return `full disk of ${node.id}`;
  },
  descriptors: async (arena) => {
    const node = await pickProcess(arena);
    const files = 40 + arena.random.below(20);
    const { cluster } = arena.system;
    const isStarting = (await cluster.status(node, 2000)) === null;
    if (node.process === null) cluster.revive(node);
    await limited(node, 'nofile', files, async () => pauseBetween(arena.random, 1000, 4000));
    // A node divides its file descriptors among their uses once, at its start. If it has started with the low limit,
    // only another start ends the fault.
    if (isStarting) await cluster.kill(node, 'SIGTERM');
    if (node.process === null) cluster.revive(node);
    return `${node.id} had ${files} file descriptors`;
  },
  memory: async (arena) => {
    const node = await pickProcess(arena);
    const { launch } = node;
    const { cluster } = arena.system;
    await cluster.kill(node, 'SIGTERM');
    node.launch = { ...launch, nodeOptions: [...(launch.nodeOptions ?? []), '--max-old-space-size=48'] };
    cluster.revive(node);
    await pauseBetween(arena.random, 3000, 8000);
    await cluster.kill(node, 'SIGTERM');
    node.launch = launch;
    cluster.revive(node);
    return `${node.id} had 48 MiB of memory`;
  },
  clock: async (arena) => {
    const node = await pickProcess(arena);
    const seconds = arena.random.below(7200) - 3600;
    const file = join(diskDirectoryOf(node), 'clock');
    writeFileSync(file, `${seconds < 0 ? '' : '+'}${seconds}\n`);
    await pauseBetween(arena.random, 2000, 6000);
    writeFileSync(file, '+0\n');
    return `clock of ${node.id} set by ${seconds} s`;
  },
  lookups: async (arena) => {
    const { random } = arena;
    const { cluster } = arena.system;
    const host = random.chance(0.5) ? '*' : cluster.hostOf(random.pick(cluster.nodes).id);
    const fails = random.chance(0.5);
    const delayMs = fails && random.chance(0.5) ? 0 : 1200 + random.below(9000);
    cluster.secured!.setLookups({ [host]: { delayMs, fails } });
    // Only new connections need lookups, so one node restarts. The other nodes remember its last address, but the
    // restarted node knows none of theirs.
    const node = await pickProcess(arena);
    await cluster.kill(node);
    await pauseBetween(random, 500, 3000);
    cluster.revive(node);
    await pauseBetween(random, 3000, 8000);
    cluster.secured!.setLookups({});
    const names = host === '*' ? 'all names' : host;
    return `${fails ? 'failing' : 'slow'} lookups of ${names}: ${delayMs} ms, and a restart of ${node.id}`;
  },
  members: async ({ system: { cluster }, random }) => {
    const id = `m${random.below(1_000_000)}`;
    const node = await cluster.join(id);
    await changeMembers(cluster, id, node.peerPort);
    await pauseBetween(random, 2000, 5000);
    await changeMembers(cluster, id, null);
    await cluster.kill(node);
    cluster.nodes.splice(cluster.nodes.indexOf(node), 1);
    return `${id} joined and left`;
  },
};
