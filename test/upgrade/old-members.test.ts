/** What a team meets if it upgrades a version before 0.10.0 node by node, or holds its feature level (ADR 0072). */
import { supportedLevels } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const queue = '/queue/q';
const bothWays = /node by node to 0\.10\.0 first, or stop all nodes.*A majority of new nodes goes on alone/;

async function start(t: Test, launch: Launch, nodes: number): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({ launch, nodes, age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  return cluster;
}

async function restart(cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  await cluster.kill(node, 'SIGTERM');
  node.launch = launch;
  cluster.revive(node);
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

const levelAt = async (cluster: ProcessCluster, node: ProcessNode): Promise<number | undefined> =>
  (await cluster.status(node))?.featureLevel?.inUse;

for (const version of isShortRun ? (['0.9.0'] as const) : (['0.1.0', '0.6.0', '0.9.0'] as const))
  t.test(`one new node refuses members of ${version} and can go back, and two go on alone`, async (t) => {
    const released = { build: await buildReleased(version) };
    const cluster = await start(t, released, 3);
    const master = await cluster.settled();
    const [first, second] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
    await send(master, 'before');
    await restart(cluster, first, {});
    await cluster.logged(first, bothWays);
    await send(master, 'beside');
    t.equal((await cluster.ask(first, '/readyz')).status, 503, 'the new node serves nobody');

    await restart(cluster, first, released);
    await cluster.settled();
    await send(first, 'back');

    await cluster.kill(second, 'SIGTERM');
    await restart(cluster, first, {});
    await restart(cluster, second, {});
    const successor = await cluster.master(master);
    t.equal(await levelAt(cluster, successor), supportedLevels.min);
    await send(successor, 'alone');

    await restart(cluster, master, {});
    await cluster.settled();
    await until('the newest level', async () => (await levelAt(cluster, master)) === supportedLevels.max);
    t.same(await drain(master), ['before', 'beside', 'back', 'alone', 'last']);
  });

t.test('a node that holds level 9 does not start, and its data stays that of 0.9.0', async (t) => {
  const holding = { variables: { LOCKSTEP_HOLD_FEATURE_LEVEL: 'true' } };
  const released = { ...holding, build: await buildReleased('0.9.0') };
  const cluster = await start(t, released, 1);
  const node = cluster.nodes[0]!;
  await send(node, 'before');
  await restart(cluster, node, holding);
  await cluster.logged(node, /did not start: this node holds feature level 9, .*needs level 10.*end the hold/);
  await until('the node to end', () => node.process === null);

  await restart(cluster, node, released);
  await send(await cluster.settled(), 'back');
  await restart(cluster, node, {});
  t.same(await drain(await cluster.settled()), ['before', 'back', 'last']);
});
