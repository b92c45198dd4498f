/** Loses a site, takes over, brings it back and switches back, with the commands of the manual. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { adminLogin, clientLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

const manual = ['docs/operate/takeover.md', 'docs/operate/site-return.md', 'docs/operate/standby.md']
  .map((page) => readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8'))
  .join('\n');
const cluster = await ProcessCluster.start({
  secured: true,
  flagsOf: async (id) => (id === 'c' ? ['--witness'] : []),
});
t.teardown(() => cluster.stop(!t.passing()));
const first = [...cluster.nodes];
const [a, b, c] = first as [ProcessNode, ProcessNode, ProcessNode];

/**
 * Runs the manual's command that begins with these words, for that node, and returns its output. `at`: the node that
 * the command asks.
 */
async function type(
  beginning: string,
  node: ProcessNode,
  at: ProcessNode | null,
  ...more: readonly string[]
): Promise<string> {
  const [, line] = new RegExp(`^ *lockstep (${beginning}.*)$`, 'm').exec(manual)!;
  const words = line!
    .replace(/ --admin \S+/, '')
    .replace('data-a data-b data-c', first.map(({ data }) => data).join(' '))
    .replace('d=10.1.0.4:61619', `${node.id}=${cluster.hostOf(node.id)}:${node.peerPort}`)
    .split(' ');
  const admin =
    at === null ? [] : ['--admin', `https://${adminLogin}@127.0.0.1:${at.adminPort}`, '--ca', cluster.secured!.caFile];
  const { code, stdout, stderr } = await lockstep(...words, ...admin, ...more);
  if (code !== 0) throw new Error(`lockstep ${words.join(' ')}: ${stderr}`);
  return stdout;
}

function connect({ stompPort }: ProcessNode): Promise<RawClient> {
  const { login, passcode } = clientLogin;
  return RawClient.accepted(
    stompPort,
    `CONNECT\naccept-version:1.2\nhost:h\nlogin:${login}\npasscode:${passcode}\n\n\0`,
    cluster.ca,
  );
}

async function send(node: ProcessNode, body: string): Promise<void> {
  const client = await connect(node);
  client.say(
    `BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/q\ntransaction:t\n\n${body}\0COMMIT\ntransaction:t\nreceipt:r\n\n\0`,
  );
  await client.receipt('r');
  client.drop();
}

async function addStandby(nodes: readonly ProcessNode[], at: ProcessNode): Promise<void> {
  for (const node of nodes) await type('members add', node, at, ...(['c', 'f'].includes(node.id) ? ['--witness'] : []));
}

async function untilCurrent(nodes: readonly ProcessNode[]): Promise<void> {
  await until('the standby members to have everything', async () => {
    const { members = [] } = (await cluster.status(await cluster.master())) ?? {};
    const plan = await cluster.ask(nodes[0]!, '/api/v1/takeover', { method: 'POST', body: { planned: true } });
    const current = members.filter(({ role, lagEntries }) => role === 'standby' && lagEntries === 0);
    return current.length === nodes.length && plan.ok;
  });
}

async function untilRole(node: ProcessNode, role: string): Promise<void> {
  await until(`${node.id} to be ${role}`, async () => (await cluster.status(node))?.role === role);
}

t.test('every confirmed message is there once after the whole drill', async (t) => {
  const second: ProcessNode[] = [];
  for (const id of ['d', 'e', 'f']) second.push(await cluster.join(id, id === 'f' ? ['--witness'] : []));
  const [d, e, f] = second as [ProcessNode, ProcessNode, ProcessNode];
  await addStandby(second, a);
  await send(a, 'both sites');
  await untilCurrent(second);

  for (const node of [d, e]) await cluster.kill(node);
  await send(a, 'standby witness');
  await until('the witness to have it', async () => {
    const { members = [] } = (await cluster.status(await cluster.master())) ?? {};
    return members.some(({ id, lagEntries }) => id === f.id && lagEntries === 0);
  });
  await cluster.kill(f);
  await send(a, 'first site');
  const master = await cluster.master();
  const slave = master === a ? b : a;
  await cluster.kill(slave);
  await send(master, 'master and witness');
  for (const node of first) await cluster.kill(node);
  for (const node of second) cluster.revive(node);
  for (const node of second) await untilRole(node, 'standby');
  t.match(await until('the preview', () => type('takeover --admin', d, d).catch(() => null)), /would take over/);
  t.match(await type('takeover --admin', d, d, '--yes'), /has taken over/);
  await send(d, 'second site');

  for (const node of first) cluster.revive(node);
  for (const node of first) await untilRole(node, 'replaced');
  for (const node of first) await cluster.kill(node, 'SIGTERM');
  t.match(
    await type('restore data', d, d),
    /^2 messages would be imported from the logs of a, b and c\n {2}\/queue\/q: 2 messages/,
  );
  t.match(await type('restore data', d, d, '--yes'), /^2 messages imported/);
  const file = join(cluster.directory, 'c.jsonl');
  t.match((await lockstep('members', 'rejoin', c.data, file)).stdout, '--standby --witness`');
  for (const node of first) cluster.revive(node);
  await addStandby(first, d);
  for (const node of [a, b]) {
    await until('the node to end', () => node.process === null);
    const [line] = await cluster.logged(node, /^.*this node stops.*$/m);
    t.match(line, /"level":"error".*`lockstep restore \S+ --admin URL`/);
    t.notMatch(line, '"stack"');
    cluster.revive(node);
    await untilRole(node, 'standby');
  }
  await untilCurrent(first);
  t.match(await type('restore data', d, d, '--yes'), /^0 messages imported/);

  await untilCurrent(first);
  t.match(await type('takeover --planned', a, a), /the sites have exchanged their roles/);
  await send(a, 'back');
  const consumer = await connect(a);
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
  const bodies = (): readonly string[] =>
    consumer.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => String(body));
  await until('the last message', () => bodies().includes('back'));
  t.same(bodies(), ['both sites', 'standby witness', 'second site', 'first site', 'master and witness', 'back']);
  consumer.drop();
});
