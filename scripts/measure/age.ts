import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';

import { asNew, frameBytes, ReceiptClient, survivorQueues, until, yearOld } from '@lockstep/test/harness';
import type { Age, ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { runCommand, withCluster } from '../harness/brokers.ts';
import { askProbe, probeOptions } from '../harness/probe.ts';
import { cpuDuring, cpuMsOf } from '../harness/processes.ts';
import { medianOf, sum } from '../harness/statistics.ts';
import { formatTable } from '../harness/table.ts';
import { takeTurns } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { positiveNumber, print, wholeNumber } from '../shared/command-line.ts';
import { cpuSecondsOfChildren } from '../shared/cpu-time.ts';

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
  return sum(nodes.map((node) => cpuMsOf(node, 'threads')));
}

/** The CPU time of the nodes and of the commands that end meanwhile. No node may end in that time. */
async function costOf(cluster: ProcessCluster, work: () => Promise<unknown>): Promise<number> {
  const secondsBefore = cpuSecondsOfChildren()!;
  const { cpuMs } = await cpuDuring(cluster.nodes, work, 'threads');
  return sum(cpuMs) + 1000 * (cpuSecondsOfChildren()! - secondsBefore);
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
  return sum(files.map((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0));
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
  const backup = await costOf(cluster, () => runCommand('backup', file, '--admin', `127.0.0.1:${master.adminPort}`));
  const restored = join(cluster.directory, 'restored');
  const restore = await costOf(cluster, () => runCommand('restore', file, '--data', restored, '--node', 'a', '--yes'));
  const compaction = await costOf(cluster, () => compact(cluster, master));
  return { start, 'fail-over': failOver, 'catch-up': caughtUp, backup, restore, compaction, memoryBytes };
}

function measureAt(age: Age): Promise<Costs> {
  return withCluster({ age, config, launch: { nodeOptions: probeOptions } }, measure);
}

const old = { ...yearOld, survivors, distance };
const young = asNew(old);
const results = await takeTurns([young, old], { runs, measure: measureAt });
const costAt = (age: Age, key: keyof Costs): number => medianOf(results.get(age)!, (costs) => costs[key]);

const ratioOf = (task: keyof Costs): number => costAt(old, task) / costAt(young, task);
const rows = tasks.map((task) => [
  task,
  costAt(young, task).toFixed(0),
  costAt(old, task).toFixed(0),
  ratioOf(task).toFixed(2),
]);
print(formatTable(['task', 'new, ms', 'old, ms', 'ratio'], rows));
if (tasks.some((task) => ratioOf(task) > ratioMax)) process.exitCode = 1;
const moreBytes = (costAt(old, 'memoryBytes') - costAt(young, 'memoryBytes')) / survivors;
print(`memory of a node: ${moreBytes.toFixed(0)} bytes more for each message in the old broker`);
if (moreBytes > bytesPerMessageMax) process.exitCode = 1;
