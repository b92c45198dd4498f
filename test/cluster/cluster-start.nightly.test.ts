import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

// The first four tests share this cluster. The first three must leave all its nodes running.
const cluster = await ProcessCluster.start();
t.teardown(async () => cluster.stop(!t.passing()));
t.comment(`logs in ${cluster.directory} if this fails`);

async function waitForLog(node: ProcessNode, pattern: RegExp): Promise<void> {
  await until(`node ${node.id} to log ${pattern}`, () => pattern.test(readFileSync(`${node.data}.log`, 'utf8')));
}

async function waitUntilUnready(node: ProcessNode, pattern: RegExp): Promise<void> {
  await until(`node ${node.id} to be unready: ${pattern}`, async () => {
    const response = await fetch(`http://127.0.0.1:${node.adminPort}/readyz`).catch(() => null);
    return response?.status === 503 && pattern.test(await response.text());
  });
}

async function send(t: Test, queue: string, ...bodies: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep('send', cluster.failoverUri, queue, ...bodies);
  t.equal(code, 0, stderr);
}

const masterOf = async (): Promise<[ProcessNode, ProcessNode, ProcessNode]> => {
  const master = await cluster.settled();
  return [master, ...cluster.nodes.filter((node) => node !== master)] as [ProcessNode, ProcessNode, ProcessNode];
};

t.test('nodes can be started in any order without losing data', async (t) => {
  await send(t, '/queue/kept', 'kept');
  const [master, second, third] = await masterOf();
  const orders = [
    [second, third, master],
    [third, master, second],
  ];
  for (const order of isShortRun ? orders.slice(0, 1) : orders) {
    await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
    cluster.revive(order[0]!);
    await waitUntilUnready(order[0]!, /no master is known/);
    for (const port of [order[0]!.stompPort, order[0]!.wsPort])
      await t.rejects(RawClient.open(port), { code: 'ECONNREFUSED' }, 'a node without a master refuses clients');
    cluster.revive(order[1]!);
    await cluster.settled();
    cluster.revive(order[2]!);
    await cluster.settled();
  }
  t.equal((await lockstep('receive', cluster.failoverUri, '/queue/kept')).stdout, 'kept\n');
});

t.test('without the data of a majority no master is elected, until a node with the data returns', async (t) => {
  await send(t, '/queue/q', 'one', 'two');
  const [, second, third] = await masterOf();
  await until('all nodes to have all entries', async () => {
    const statuses = await Promise.all(cluster.nodes.map(async (node) => cluster.status(node)));
    return statuses.every((status) => status?.lastIndex === statuses[0]?.lastIndex);
  });
  await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
  const aside = `${second.data}.aside`;
  renameSync(second.data, aside);
  rmSync(third.data, { recursive: true });
  for (const node of cluster.nodes) cluster.revive(node);
  for (const node of [second, third]) {
    await waitForLog(node, /has an empty disk and serves no clients.*start the members that still have their data/);
    await waitUntilUnready(node, /its disk is empty, and node \w has the data of the broker/);
  }
  const first = cluster.nodes.find((node) => node !== second && node !== third)!;
  await waitUntilUnready(first, /a majority of the members, with their data, is needed to elect one/);

  await cluster.kill(second);
  rmSync(second.data, { recursive: true });
  renameSync(aside, second.data);
  cluster.revive(second);
  const master = await until('the wiped node to be a voter again', async () => {
    const master = await cluster.master();
    const member = (await cluster.status(master))?.members.find(({ id }) => id === third.id);
    return member?.role === 'slave' && member.lagEntries === 0 ? master : null;
  });
  await waitForLog(third, /joins cluster \w+ with an empty disk: it has no vote until it has caught up/);
  t.not(master.id, third.id);
  const { stdout } = await lockstep('receive', cluster.failoverUri, '/queue/q', '--count', '2');
  t.equal(stdout, 'one\ntwo\n');
});

t.test('a foreign node at the address of a member is refused, and both nodes log the reason', async (t) => {
  const [master, , foreignNode] = await masterOf();
  const secret = join(cluster.directory, 'secret');
  writeFileSync(secret, 'sixteen bytes and some more\n');
  const own = `${foreignNode.id}=127.0.0.1:${foreignNode.peerPort}`;
  const aside = `${foreignNode.data}.aside`;
  await cluster.kill(foreignNode);
  renameSync(foreignNode.data, aside);
  const refusal = (why: string): RegExp => new RegExp(`node ${foreignNode.id} at \\S+ is refused: ${why}`);

  cluster.revive(foreignNode, ['--secret-file', secret]);
  await waitForLog(master, refusal('the shared secrets differ, or one side has none: see cluster.secretFile'));
  await waitForLog(foreignNode, new RegExp(`node ${master.id} at \\S+ is refused: the shared secrets differ`));
  await waitUntilUnready(foreignNode, /is not a member of a cluster yet/);
  await cluster.kill(foreignNode);
  rmSync(foreignNode.data, { recursive: true });

  cluster.revive(foreignNode, ['--broker', 'lyon']);
  await waitForLog(master, refusal('it belongs to the logical broker lyon, this node to test'));
  await cluster.kill(foreignNode);
  rmSync(foreignNode.data, { recursive: true });

  // With a master, the node would join the broker at once.
  await cluster.kill(master);
  cluster.revive(foreignNode, ['--members', own]);
  await waitForLog(foreignNode, /founds no broker, because node \w has the data of one/);
  await cluster.kill(foreignNode);

  const others = cluster.nodes.filter((node) => node !== foreignNode);
  await Promise.all(others.map(async (node) => cluster.kill(node)));
  cluster.revive(foreignNode, ['--members', own]);
  await until(
    'the foreign node to found a cluster of its own',
    async () => (await cluster.status(foreignNode))?.role === 'master',
  );
  await cluster.kill(foreignNode);
  for (const node of cluster.nodes) cluster.revive(node);
  await waitForLog(
    foreignNode,
    /the configuration lists the members a, b, c, but the cluster has \w: the configured list is ignored/,
  );
  await waitForLog(master, refusal('it belongs to the cluster \\w+, this node to \\w+: keep the data of both'));
  await cluster.kill(foreignNode);
  rmSync(foreignNode.data, { recursive: true });
  await send(t, '/queue/beside', 'x');

  renameSync(aside, foreignNode.data);
  cluster.revive(foreignNode);
  await cluster.settled();
});

t.test('a node does not start if a port is taken while it waits for a master', async (t) => {
  const [master, node, third] = await masterOf();
  await cluster.kill(node);
  for (const other of [master, third]) cluster.signal(other, 'SIGSTOP');
  cluster.revive(node);
  await waitUntilUnready(node, /no master is known/);
  const squatter = createServer().listen(node.wsPort, '127.0.0.1');
  t.teardown(() => void squatter.close());
  await once(squatter, 'listening');
  const exit = once(node.process!, 'exit');
  for (const other of [master, third]) cluster.signal(other, 'SIGCONT');
  t.same(await exit, [1, null]);
  await waitForLog(node, /another program has taken the port.*this node stops: listen 127/);
});

t.test('`collect` works at a node that waits for the other founders', async (t) => {
  const founders = await ProcessCluster.prepare();
  t.teardown(async () => founders.stop(!t.passing()));
  const [node] = founders.nodes as [ProcessNode];
  founders.revive(node);
  await until('the node to answer', async () => (await founders.status(node)) !== null);
  const file = join(founders.directory, 'waiting.tgz');
  const { code, stderr } = await lockstep('collect', file, '--seconds', '1', '--admin', `127.0.0.1:${node.adminPort}`);
  t.equal(code, 0, stderr);
  const archive = gunzipSync(readFileSync(file)).toString();
  t.match(archive, '"msg":', 'the archive has the log');
  t.match(archive, '"callFrame"', 'the archive has the profile');
});
