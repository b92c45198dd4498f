/** What a team meets if it upgrades a broker whose feature level is below the floor (ADR 0072). */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { supportedLevels } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { heldCluster, unpackCluster } from './killed-clusters.ts';
import { check } from './stored-data.ts';
import { holding, levelAt, relaunch, untilLevel } from './versions.ts';

t.setTimeout(0);

type ThreeNodes = [ProcessNode, ProcessNode, ProcessNode];

const queue = '/queue/q';
const floor = supportedLevels.min;
const newest = { build: await buildReleased(newestRelease) };
const nodeByNode = `run ${newestRelease} on all nodes, end any hold, wait for level ${floor}`;
const bothWays = new RegExp(`${nodeByNode}.* Or stop all nodes.* A new majority goes on alone`);

async function start(t: Test, launch: Launch, nodes: number): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({ launch, nodes, age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  return cluster;
}

async function send({ stompPort }: ProcessNode, body: string): Promise<void> {
  const client = await ReceiptClient.accepted(stompPort);
  await client.confirm('SEND', { destination: queue }, body);
  await client.leave();
}

/** Sends a last message, and consumes the queue up to it. */
async function drain(node: ProcessNode): Promise<readonly string[]> {
  await send(node, 'last');
  const client = await ReceiptClient.accepted(node.stompPort);
  await client.subscribe(queue);
  await client.message('last');
  return client.bodies;
}

/** Returns the hash of each file of a stopped node. */
function hashFiles({ data }: ProcessNode): Readonly<Record<string, string>> {
  const files = readdirSync(data, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [path, createHash('sha256').update(readFileSync(path)).digest('hex')]));
}

t.test(`a team that holds level ${floor - 1} is refused, and finishes the upgrade as the refusals say`, async (t) => {
  const cluster = await unpackCluster(t, heldCluster);
  const [holder, other, third] = cluster.nodes as ThreeNodes;
  const launchOf = (node: ProcessNode): Launch => (node === holder ? { ...newest, ...holding } : newest);
  for (const node of cluster.nodes) await relaunch(cluster, node, launchOf(node));
  await cluster.connected();

  await relaunch(cluster, other, {});
  for (const node of [other, third]) await cluster.logged(node, bothWays);
  await send(await cluster.master(other), 'beside');
  t.equal((await cluster.ask(other, '/readyz')).status, 503, 'a new node without the hold serves nobody');
  await relaunch(cluster, other, newest);
  await cluster.connected();

  await cluster.kill(holder, 'SIGTERM');
  const files = hashFiles(holder);
  await relaunch(cluster, holder, holding);
  await cluster.logged(holder, new RegExp(`did not start: this node holds feature level ${floor - 1} .*${nodeByNode}`));
  await until('the holder to end', () => holder.process === null);
  t.strictSame(hashFiles(holder), files, 'the refused holder has changed no file');
  await relaunch(cluster, holder, launchOf(holder));
  await cluster.connected();
  await send(holder, 'back');
  t.equal(await levelAt(cluster, holder), floor - 1);

  await relaunch(cluster, holder, newest);
  await untilLevel(cluster, floor);
  for (const node of cluster.nodes) {
    await relaunch(cluster, node, {});
    await cluster.connected();
  }
  await untilLevel(cluster, supportedLevels.max);
  t.same(await drain(holder), ['beside', 'back', 'last']);
  await check(t, other);
});

t.test(`a node of ${newestRelease} that has missed the rise to the floor follows a new majority`, async (t) => {
  const cluster = await unpackCluster(t, heldCluster);
  const [holder, ...pair] = cluster.nodes as ThreeNodes;
  for (const node of pair) cluster.revive(node);
  await send(await cluster.settled(), 'alone');
  await relaunch(cluster, holder, { ...newest, ...holding });
  await cluster.connected();
  t.equal(await levelAt(cluster, holder), floor);

  await cluster.kill(holder, 'SIGTERM');
  await relaunch(cluster, holder, holding);
  await cluster.connected();
  t.equal(await levelAt(cluster, holder), floor, 'its hold now keeps the floor');
  t.same(await drain(holder), ['alone', 'last']);
});

t.test(`a node of ${newestRelease} and a new one exclude each other on one directory`, async (t) => {
  const cluster = await start(t, newest, 1);
  const node = cluster.nodes[0]!;
  for (const launch of [{}, newest]) {
    const second = { ...node, launch, process: null };
    const refusal = new RegExp(`is in use by process ${node.process!.pid}\\b`);
    cluster.revive(second);
    await t.resolves(cluster.logged(second, refusal));
    await until('the second process to end', () => second.process === null);
    await relaunch(cluster, node, holding);
    await cluster.settled();
  }
});

// The gate builds only the newest release.
for (const version of isShortRun ? [] : (['0.1.0', '0.6.0', '0.10.0'] as const)) {
  t.test(`one new node refuses members of ${version} and can go back, and two go on alone`, async (t) => {
    const released = { build: await buildReleased(version) };
    const cluster = await start(t, released, 3);
    const master = await cluster.settled();
    const [first, second] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
    await send(master, 'before');
    await relaunch(cluster, first, {});
    await cluster.logged(first, bothWays);
    await send(master, 'beside');
    t.equal((await cluster.ask(first, '/readyz')).status, 503, 'the new node serves nobody');

    await relaunch(cluster, first, released);
    await cluster.settled();
    await send(first, 'back');

    await cluster.kill(second, 'SIGTERM');
    await relaunch(cluster, first, {});
    await relaunch(cluster, second, {});
    const successor = await cluster.master(master);
    t.equal(await levelAt(cluster, successor), floor);
    await send(successor, 'alone');

    await relaunch(cluster, master, {});
    await cluster.settled();
    await untilLevel(cluster, supportedLevels.max);
    t.same(await drain(master), ['before', 'beside', 'back', 'alone', 'last']);
  });

  t.test(`an import raises a stopped node of ${version} to the floor, and no further`, async (t) => {
    const cluster = await start(t, { build: await buildReleased(version) }, 1);
    const node = cluster.nodes[0]!;
    await send(node, 'before');
    await cluster.kill(node, 'SIGTERM');
    const file = join(cluster.directory, 'one.jsonl');
    writeFileSync(file, `${JSON.stringify({ queue, timestamp: 1, envelope: 6, headers: '', body: 'imported' })}\n`);
    t.match(await lockstep('import', node.data, file, '--partial'), { code: 0 });
    await relaunch(cluster, node, holding);
    await cluster.settled();
    t.equal(await levelAt(cluster, node), floor);
    await relaunch(cluster, node, newest);
    t.same(await drain(await cluster.settled()), ['before', 'imported', 'last']);
  });
}
