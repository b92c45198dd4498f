import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { asNew, frameBytes, lockstep, ReceiptClient, survivorQueues, until, yearOld } from '@lockstep/test/harness';
import type { Age, ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { askProbe, cpuMsOf, probeOptions } from '../growth/probe.ts';
import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { positiveNumber, print, wholeNumber } from '../shared/command-line.ts';
import { cpuSecondsOfChildren } from '../shared/cpu-time.ts';
import { median } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const { survivors, distance, runs } = measurement(
  'age',
  'Both have three nodes and the same messages. The exit code is 1 if a task costs the old one over 1.5 times as much CPU time.',
)
  .option('--survivors <n>', 'messages that have stayed', positiveNumber, yearOld.survivors)
  .option('--distance <n>', 'positions between two of them in the old broker', wholeNumber, yearOld.distance)
  .option('--runs <n>', 'runs of each broker, of which the medians count', positiveNumber, 3)
  .parse()
  .opts();

const ratioMax = 1.5;
const bytesPerMessageMax = 64;
/** With two fifths of their records live, the files shrink at least to this share. */
const compactedShare = 0.8;
/** Small files and a snapshot for each, so that a short load makes the nodes compact. */
const config = JSON.stringify({
  journal: { segmentBytes: '1MiB' },
  limits: { processBytes: '300MiB' },
  cluster: { electionMs: '3s' },
});
const tasks = ['start', 'fail-over', 'catch-up', 'backup', 'restore', 'compaction'] as const;

/** CPU times in milliseconds, and the live memory of a slave after its start. */
type Costs = Record<(typeof tasks)[number] | 'memoryBytes', number>;

/** The CPU time of the nodes that run, since their starts. */
function cpuMsOfNodes({ nodes }: ProcessCluster): number {
  return nodes.reduce((sum, node) => sum + (node.process === null ? 0 : cpuMsOf(node, 'all')), 0);
}

/** The CPU time of the nodes and of the commands that end meanwhile. No node may end in that time. */
async function costOf(cluster: ProcessCluster, work: () => Promise<unknown>): Promise<number> {
  const spentMs = async (): Promise<number> => cpuMsOfNodes(cluster) + 1000 * (await cpuSecondsOfChildren())!;
  const beforeMs = await spentMs();
  await work();
  return (await spentMs()) - beforeMs;
}

/** Sends that many messages that pass through the log and stay nowhere. Resolves with the receipt of one more. */
async function send({ stompPort }: ProcessNode, count: number): Promise<void> {
  const client = await ReceiptClient.accepted(stompPort);
  const destination = '/topic/passing';
  const body = 'x'.repeat(4000);
  for (let i = 0; i < count; i++)
    client.raw.say(frameBytes('SEND', { destination, 'duplicate-id': randomUUID() }, body));
  await client.confirm('SEND', { destination, 'duplicate-id': randomUUID() });
  await client.leave();
}

async function run(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep(...args);
  if (code !== 0) throw new Error(`lockstep ${args[0]} has failed: ${stderr}`);
}

async function catchUp(cluster: ProcessCluster, node: ProcessNode): Promise<void> {
  cluster.revive(node);
  await send(await cluster.settled(), 0);
}

/** Removes three fifths of the survivors, so that every node rewrites the files that hold them. */
async function compact(cluster: ProcessCluster, master: ProcessNode): Promise<void> {
  const bytes = storedBytesOf(master);
  const { deadLetters, forgotten, delayed } = survivorQueues;
  for (const queue of [deadLetters, forgotten, delayed]) {
    const path = `/api/v1/queues/${encodeURIComponent(queue)}/messages`;
    const response = await cluster.ask(master, path, { method: 'DELETE' });
    if (!response.ok) throw new Error(`${queue} was not purged: ${await response.text()}`);
  }
  // The purged records are freed by the next snapshot. A node takes it when its log has grown by the size of the last
  // snapshot.
  await send(master, 500 + survivors / 100);
  await until('all nodes to compact', () =>
    cluster.nodes.every((node) => storedBytesOf(node) < compactedShare * bytes),
  );
}

/** The size of the files that compaction has written, or that the node has begun with. */
function storedBytesOf({ data }: ProcessNode): number {
  const folder = join(data, 'records');
  const files = readdirSync(folder).filter((name) => name.endsWith('.store'));
  return files.reduce((sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function measure(cluster: ProcessCluster): Promise<Costs> {
  const first = await cluster.settled();
  await send(first, 0);
  const start = cpuMsOfNodes(cluster) / cluster.nodes.length;
  const memoryBytes = await askProbe(
    cluster.nodes.find((node) => node !== first)!,
    'memory',
  );

  await cluster.kill(first);
  const failOver = await costOf(cluster, async () => send(await cluster.settled(), 0));
  await rm(first.data, { recursive: true });
  const caughtUp = await costOf(cluster, () => catchUp(cluster, first));

  const master = await cluster.settled();
  const file = join(cluster.directory, 'backup.jsonl');
  const backup = await costOf(cluster, () => run('backup', file, '--admin', `127.0.0.1:${master.adminPort}`));
  const restored = join(cluster.directory, 'restored');
  const restore = await costOf(cluster, () => run('restore', file, '--data', restored, '--node', 'a', '--yes'));
  const compaction = await costOf(cluster, () => compact(cluster, master));
  return { start, 'fail-over': failOver, 'catch-up': caughtUp, backup, restore, compaction, memoryBytes };
}

function measureAt(age: Age): Promise<Costs> {
  return withCluster({ age, config, launch: { nodeOptions: probeOptions } }, measure);
}

const old = { ...yearOld, survivors, distance };
const ofNew: Costs[] = [];
const ofOld: Costs[] = [];
for (let i = 0; i < runs; i++) {
  ofNew.push(await measureAt(asNew(old)));
  ofOld.push(await measureAt(old));
}

const medianOf = (all: readonly Costs[], key: keyof Costs): number => median(all.map((costs) => costs[key]));
const columns = [
  ['task', 10],
  ['new, ms', 7],
  ['old, ms', 7],
  ['ratio', 5],
] as const;
const table = new Table(columns, 1);
print(table.head());
for (const task of tasks) {
  const newMs = medianOf(ofNew, task);
  const oldMs = medianOf(ofOld, task);
  print(table.row([task, newMs.toFixed(0), oldMs.toFixed(0), (oldMs / newMs).toFixed(2)]));
  if (oldMs > ratioMax * newMs) process.exitCode = 1;
}
const moreBytes = (medianOf(ofOld, 'memoryBytes') - medianOf(ofNew, 'memoryBytes')) / survivors;
print(`memory of a node: ${moreBytes.toFixed(0)} bytes more for each message in the old broker`);
if (moreBytes > bytesPerMessageMax) process.exitCode = 1;
