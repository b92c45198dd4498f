import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessClusterOptions, ProcessNode } from '../harness/process-cluster.ts';
import { program, ProgramRun } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

async function prepare(t: Test, options: ProcessClusterOptions): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.prepare(options);
  t.teardown(() => cluster.stop(!t.passing()));
  return cluster;
}

async function startSingle(
  t: Test,
  options: ProcessClusterOptions = {},
): Promise<readonly [ProcessCluster, ProcessNode]> {
  const cluster = await prepare(t, { nodes: 1, ...options });
  cluster.revive(cluster.nodes[0]!);
  return [cluster, await cluster.master()];
}

function at({ adminPort }: ProcessNode, ...args: string[]): Promise<Ended> {
  return lockstep(...args, '--admin', `127.0.0.1:${adminPort}`);
}

async function send({ stompPort }: ProcessNode, destination: string, ...args: string[]): Promise<void> {
  const { code, stderr } = await lockstep('send', `tcp://127.0.0.1:${stompPort}`, destination, ...args);
  if (code !== 0) throw new Error(stderr);
}

interface Listed {
  readonly id: string;
  readonly body: string;
}

async function list({ adminPort }: ProcessNode, queue: string): Promise<readonly Listed[]> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/api/v1/queues/${encodeURIComponent(queue)}/messages`);
  const { messages = [] } = (await response.json()) as { readonly messages?: readonly Listed[] };
  return messages.map(({ id, body }) => ({ id, body }));
}

async function bodies(node: ProcessNode, queue: string): Promise<readonly string[]> {
  return (await list(node, queue)).map(({ body }) => body);
}

/** Makes the durable subscription `c.s`. */
async function subscribe({ stompPort }: ProcessNode): Promise<void> {
  const client = await RawClient.accepted(stompPort, 'CONNECT\naccept-version:1.2\nhost:/\nclient-id:c\n\n\0');
  client.say('SUBSCRIBE\nid:s\ndestination:/topic/news\nactivemq.subscriptionName:s\nack:client\nreceipt:s\n\n\0');
  await client.receipt('s');
  client.drop();
}

t.test('an empty node gets the whole state before a link opens, and the other nodes join', async (t) => {
  const [old, hub] = await startSingle(t);
  const next = await prepare(t, { flagsOf: async (id) => (id === 'c' ? ['--witness'] : []) });
  const [a, b] = next.nodes as [ProcessNode, ProcessNode];
  const config = `links: [{ name: hub, uri: 'failover:(${old.uriOf(hub)},${next.uriOf(a)})', duplex: true }]`;
  const [, branch] = await startSingle(t, { flags: ['--broker', 'branch'], config });
  await subscribe(hub);
  await until('the branch to know the subscription', async () => {
    await send(branch, '/topic/news', 'probe');
    return (await bodies(hub, '/dsub/c.s')).length > 0;
  });
  await at(hub, 'policies', 'set', '/topic/price', 'retain=1');
  await send(hub, '/topic/price', '7');
  await send(hub, '/queue/orders', 'one', '--header', 'duplicate-id:1');
  await send(hub, '/queue/orders,/queue/copies', 'two \u2028"é');
  await send(hub, '/queue/later', 'job', '--header', 'AMQ_SCHEDULED_CRON:0 0 1 1 *');
  await at(hub, 'pause', 'orders');
  const open = await RawClient.connected(hub.stompPort);
  open.say('BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/orders\ntransaction:t\nreceipt:t\n\nopen\0');
  await open.receipt('t');
  const orders = await list(hub, '/queue/orders');
  const [early, late] = [join(old.directory, 'early'), join(old.directory, 'late')];
  await at(hub, 'backup', early);
  await send(hub, '/queue/copies', 'three');
  await at(hub, 'backup', late);
  await old.kill(hub);
  await send(branch, '/topic/news', 'kept');

  t.match(await lockstep('restore', early, '--data', a.data), { code: 0, stdout: /1 schedule.*add `--yes`\n$/s });
  t.notOk(existsSync(a.data));
  const input = { input: readFileSync(early), encoding: 'utf8' } as const;
  t.match(
    spawnSync(process.execPath, [program, 'restore', '-', '--data', a.data, '--yes'], input).stdout,
    /is restored/,
  );
  t.match(await lockstep('verify', a.data), { code: 0 });
  t.match(await lockstep('restore', early, '--data', a.data, '--yes'), { code: 1, stderr: /has the data of a node/ });
  for (const node of next.nodes) next.revive(node);
  await until('all nodes to vote', async () => {
    const status = await next.status(a);
    const isLevel = status?.members.every(({ matchIndex }) => matchIndex === status.commitIndex) === true;
    return isLevel && status.members.map(({ role }) => role).join() === 'master,slave,witness';
  });
  t.notMatch(readFileSync(`${a.data}.log`, 'utf8'), 'members add');
  await until('the message that the branch has kept', async () => (await bodies(a, '/dsub/c.s')).includes('kept'));

  await next.kill(a);
  await next.master();
  await send(b, '/queue/orders', 'one', '--header', 'duplicate-id:1');
  t.same(await list(b, '/queue/orders'), orders, 'ids and duplicate ids have survived');
  t.match(await (await next.ask(b, '/api/v1/queues/orders')).json(), { paused: true });
  t.same(await bodies(b, '/retained/price'), ['7']);

  t.match(await at(b, 'restore', early, '--yes'), { code: 0, stdout: /^0 messages imported from the backup of / });
  t.match(await at(b, 'restore', late, '--yes'), { code: 0, stdout: /^1 message imported/ });
  t.match(await at(b, 'restore', late, hub.data, '--yes'), { code: 0, stdout: /^0 messages imported/ });
  t.same(await bodies(b, '/queue/copies'), ['two \u2028"é', 'three']);
  t.match(await at(branch, 'restore', late, '--yes'), { code: 1, stderr: /no history in common.*`lockstep import`/ });
  t.match(await at(branch, 'restore', late, '--only', 'copies'), { code: 1, stderr: /no history in common/ });
});

t.test('a running broker gets what it has never had, or what a queue lacks now', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [file, copy] = [join(cluster.directory, 'backup'), join(cluster.directory, 'copy')];
  await send(node, '/queue/q', 'same', 'same', 'other');
  cluster.signal(node, 'SIGSTOP');
  cpSync(node.data, copy, { recursive: true, filter: (path) => !path.endsWith('/lock') });
  cluster.signal(node, 'SIGCONT');
  await send(node, '/queue/later', 'later');
  await at(node, 'backup', file);

  await at(node, 'purge', 'q');
  await send(node, '/queue/q', 'new');
  t.match(await at(node, 'restore', file, '--yes'), { code: 0, stdout: /^0 messages imported.*`--only`/s });
  t.match(await at(node, 'restore', file, '--only', 'q'), { stdout: /^3 messages would be imported/ });
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^3 messages imported/ });
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^0 messages imported/ });
  await lockstep('receive', cluster.uriOf(node), '/queue/q', '--count', '2');
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^1 message imported/ });
  t.same(await bodies(node, '/queue/q'), ['same', 'other', 'same']);
  t.match(await at(node, 'restore', file, '--only', 'typo'), { code: 1, stderr: /no message of typo/ });

  await cluster.kill(node);
  rmSync(node.data, { recursive: true });
  cpSync(copy, node.data, { recursive: true });
  cluster.revive(node);
  await cluster.master();
  t.match(
    await at(node, 'restore', file, '--yes'),
    { stdout: /^1 message imported/ },
    'after a start from an old copy',
  );
  t.match(await at(node, 'restore', file, '--yes'), { stdout: /^0 messages imported/ });
  const consumer = await RawClient.connected(node.stompPort);
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/later\n\n\0');
  t.match((await consumer.frame('MESSAGE')).headers, { redelivered: 'true' });
  consumer.drop();
});

t.test('an import displaces no newer message, and its advice for the settings doubles nothing', async (t) => {
  const [[cluster, old], [, node]] = await Promise.all([startSingle(t), startSingle(t)]);
  const file = join(cluster.directory, 'backup');
  for (const one of [old, node]) {
    await at(one, 'policies', 'set', '/topic/>', 'retain=1');
    await at(one, 'policies', 'set', '/queue/last', 'maxMessages=3', 'whenFull=drop-oldest');
  }
  await at(old, 'policies', 'set', '/queue/other', 'maxDeliveries=2');
  await send(node, '/topic/outdated', 'oldest');
  for (const destination of ['/topic/price', '/topic/outdated']) await send(old, destination, 'old');
  await send(old, '/queue/last', '1', '2', '3');
  await at(old, 'backup', file);
  for (const destination of ['/topic/price', '/queue/last']) await send(node, destination, 'new');

  const { stdout, stderr } = await at(node, 'import', file);
  t.match([stdout, stderr], [/^3 messages imported/, /left out: 2 messages that would displace newer ones/]);
  const advised = /`lockstep (settings apply [^`]+)`/.exec(stderr)![1]!.split(' ');
  t.match(await at(node, ...advised, '--yes'), { code: 0, stdout: /\+ destinations \/queue\/other/ });
  t.same(await bodies(node, '/queue/last'), ['new', '2', '3']);
  t.same(await bodies(node, '/retained/price'), ['new']);
  await until('the older value to go', async () => (await bodies(node, '/retained/outdated')).join() === 'old');
});

t.test('the last node of three becomes the broker, and a disk that turns up adds its messages', async (t) => {
  const cluster = await prepare(t, {});
  for (const node of cluster.nodes) cluster.revive(node);
  const master = await cluster.settled();
  const [survivor, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  await send(survivor, '/queue/q', 'shared');
  await cluster.kill(survivor, 'SIGTERM');
  await send(master, '/queue/q', 'later');
  for (const node of [master, other]) await cluster.kill(node);
  const found = join(cluster.directory, 'found');
  cpSync(master.data, found, { recursive: true });
  for (const { data } of [master, other]) rmSync(data, { recursive: true });

  const empty = join(cluster.directory, 'empty');
  t.match(await lockstep('restore', found, '--data', empty), {
    code: 2,
    stderr: /name the restored one with `--node`/,
  });
  t.match(await lockstep('restore', survivor.data, found, '--data', empty, '--node', 'x', '--yes'), {
    stdout: /kept: 2 messages/,
  });
  t.match(await lockstep('verify', empty, '--json'), { code: 0, stdout: /"messages":2/ });
  writeFileSync(join(empty, 'restore.unfinished'), '');
  const start = new ProgramRun(['start', '--data', empty, '--node', 'x', '--broker', 'test', '--stomp', '127.0.0.1:0']);
  t.match(await start.ended, { code: 1, stderr: /repeat "lockstep restore"/ });
  t.match(await lockstep('restore', survivor.data, '--data', empty, '--yes'), { code: 0, stdout: /kept: 1 message/ });

  t.match(await lockstep('restore', survivor.data), { code: 0, stdout: /add `--yes`\n$/ });
  t.match(await lockstep('restore', survivor.data, '--yes'), { code: 0, stdout: /is restored/ });
  for (const node of cluster.nodes) cluster.revive(node);
  await until(
    'the empty nodes to join',
    async () => (await cluster.status(survivor))?.members.filter(({ role }) => role === 'slave').length === 2,
  );
  t.match(await at(survivor, 'restore', found, '--yes'), { code: 0, stdout: /^1 message imported from the log of / });
  t.same(await bodies(survivor, '/queue/q'), ['shared', 'later']);
});
