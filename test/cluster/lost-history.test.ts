/** Nodes that return with a history which the broker lacks, or without the one that it has. */
import { cpSync, renameSync, rmSync } from 'node:fs';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const stream = 'x-queue-type:stream\n';
const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const admin = ({ adminPort }: ProcessNode): string[] => ['--admin', `127.0.0.1:${adminPort}`];
const bodiesOf = (frames: readonly RawFrame[]): string[] => frames.map(({ body }) => String(body));
const headerOf = ({ lines }: RawFrame, name: string): string | undefined =>
  lines.find((line) => line.startsWith(`${name}:`))?.slice(name.length + 1);

async function send(node: ProcessNode, bodies: readonly string[], headers = ''): Promise<void> {
  const client = await RawClient.connected(node.stompPort);
  for (const body of bodies) client.say(`SEND\ndestination:/queue/q\n${headers}receipt:${body}\n\n${body}\0`);
  await client.receipt(bodies.at(-1)!);
  client.drop();
}

async function read(node: ProcessNode, last: string, headers = ''): Promise<[receipt: RawFrame, ...RawFrame[]]> {
  const client = await RawClient.connected(node.stompPort);
  client.say(`SUBSCRIBE\nid:0\ndestination:/queue/q\n${headers}receipt:r\n\n\0`);
  await client.receipt('r');
  await until('the last message', () => bodiesOf(client.frames).includes(last));
  client.drop();
  const of = (command: string): RawFrame[] => client.frames.filter((frame) => frame.command === command);
  return [of('RECEIPT')[0]!, ...of('MESSAGE')];
}

function untilStatus(node: ProcessNode, text: string): Promise<string> {
  return until(`the status of ${node.id} to say ${text}`, async () => {
    const { stdout } = await lockstep('status', ...admin(node));
    return stdout.includes(text) && stdout;
  });
}

t.test('a reader gets a gap after a start from a snapshot of the file system, and none after a restart', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 1 });
  t.teardown(() => cluster.stop(!t.passing()));
  const [a] = cluster.nodes as [ProcessNode];
  const restart = async (between: () => void): Promise<void> => {
    await cluster.kill(a);
    between();
    cluster.revive(a);
    await cluster.master();
  };
  const resume = ([receipt, ...messages]: readonly RawFrame[]): string =>
    `x-stream-offset:offset=${Number(headerOf(messages.at(-1)!, 'x-stream-offset')) + 1}\nx-stream-origin:${headerOf(receipt!, 'x-stream-origin')}\n`;
  const gapsOf = (frames: readonly RawFrame[]): string[] => bodiesOf(frames.filter((one) => headerOf(one, 'gap')));
  await send(a, ['kept'], stream);
  const first = await read(a, 'kept', 'x-stream-offset:first\n');
  await restart(() => {});
  await send(a, ['next'], stream);
  cluster.signal(a, 'SIGSTOP');
  cpSync(a.data, `${a.data}.old`, { recursive: true, filter: (path) => !path.endsWith('/lock') });
  cluster.signal(a, 'SIGCONT');
  await send(a, numbered('lost', 17), stream);
  const second = await read(a, 'lost16', resume(first));
  t.same([bodiesOf(second.slice(1)), gapsOf(second)], [['next', ...numbered('lost', 17)], []]);

  await restart(() => {
    rmSync(a.data, { recursive: true });
    renameSync(`${a.data}.old`, a.data);
  });
  await send(a, numbered('new', 30), stream);
  const [, ...third] = await read(a, 'new29', resume(second));
  t.same([bodiesOf(third), gapsOf(third)], [numbered('new', 30), ['new0']]);
});

t.test('after the loss of a majority, the printed advice keeps the messages of a node that returns', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.stop(!t.passing()));
  const keeper = await cluster.settled();
  const [survivor, third] = cluster.nodes.filter((node) => node !== keeper) as [ProcessNode, ProcessNode];
  await cluster.kill(survivor);
  await send(keeper, numbered('only', 5));
  for (const node of [keeper, third]) await cluster.kill(node);
  cluster.revive(survivor);
  await untilStatus(survivor, 'lost for good, stop this node and run `lockstep restore DATA`');
  await cluster.kill(survivor);
  t.match(await lockstep('restore', survivor.data, '--yes'), { code: 0 });
  cluster.revive(survivor);
  await cluster.master();

  cluster.revive(keeper);
  const status = await untilStatus(keeper, '`lockstep restore DATA... --admin URL`');
  t.notMatch(`${status}${cluster.log(keeper)}`, /empty data directory/);
  await cluster.kill(keeper);
  t.match(await lockstep('restore', keeper.data, '--yes', ...admin(survivor)), { stdout: /^5 messages imported/ });
  t.same(bodiesOf((await read(survivor, 'only4')).slice(1)), numbered('only', 5));
  renameSync(keeper.data, `${keeper.data}-former`);
  cluster.revive(keeper);
  await untilStatus(keeper, `is a slave of ${survivor.id}`);
});

t.test('a first site without its disks waits for the standby site, and loses nothing if it has served', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 2 });
  t.teardown(() => cluster.stop(!t.passing()));
  const first = [...cluster.nodes] as [ProcessNode, ProcessNode];
  const [a] = first;
  await send(a, ['old']);
  const d = await cluster.join('d');
  await lockstep('members', 'add', `d=127.0.0.1:${d.peerPort}`, '--standby', ...admin(a));
  await until('d to catch up', async () => (await lockstep('takeover', '--planned', ...admin(d))).code === 0);
  for (const node of first) await cluster.kill(node);
  for (const node of first) rmSync(node.data, { recursive: true });
  cluster.revive(a);
  await untilStatus(a, 'run `lockstep takeover` at d');

  for (const node of [a, d]) await cluster.kill(node);
  for (const node of first) cluster.revive(node);
  await send(await cluster.master(), numbered('new', 5));
  cluster.revive(d);
  await untilStatus(d, 'run `lockstep takeover` here');
  for (const node of first) await cluster.kill(node);
  t.match((await lockstep('takeover', '--yes', ...admin(d))).stdout, '`lockstep restore DATA... --admin URL`');
  const restore = ['restore', ...first.map(({ data }) => data), '--yes', ...admin(d)];
  t.match(await lockstep(...restore), { stderr: /no history in common.*empty disks, add `--from-entry 1`/ });
  t.match(await lockstep(...restore, '--from-entry', '1'), { stdout: /^5 messages imported/ });
  t.same(bodiesOf((await read(d, 'new4')).slice(1)), ['old', ...numbered('new', 5)]);

  for (const node of first) renameSync(node.data, `${node.data}-former`);
  cluster.revive(a);
  const add = ['members', 'add', `${a.id}=127.0.0.1:${a.peerPort}`, '--standby', ...admin(d)];
  t.match(await lockstep(...add), { code: 0 });
  t.notMatch(await untilStatus(a, 'is a standby of d'), 'aside', 'without its data, the node returns at once');
});
