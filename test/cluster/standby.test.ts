import { cpSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const cluster = await ProcessCluster.prepare({ nodes: 2 });
t.teardown(() => cluster.stop(!t.passing()));
const [a, b] = cluster.nodes as [ProcessNode, ProcessNode];
const addressOf = ({ id, peerPort }: ProcessNode): string => `${id}=127.0.0.1:${peerPort}`;
const start = (node: ProcessNode): void => cluster.revive(node, node === a ? ['--members', addressOf(a)] : []);
const at = async (node: ProcessNode, ...args: readonly string[]): Promise<Ended> =>
  lockstep(...args, '--admin', `http://127.0.0.1:${node.adminPort}`);

async function send(node: ProcessNode, body: string): Promise<void> {
  await until('the node to serve', async () => (await cluster.ask(node, '/readyz').catch(() => null))?.ok ?? false);
  const client = await RawClient.connected(node.stompPort);
  client.say(`SEND\ndestination:/queue/q\nreceipt:r\n\n${body}\0`);
  await client.receipt('r');
  client.drop();
}

async function untilCurrent(master: ProcessNode, standby: ProcessNode): Promise<void> {
  await until('the standby member to have everything', async () => {
    const member = (await cluster.status(master))?.members.find(({ id }) => id === standby.id);
    const plan = await cluster
      .ask(standby, '/api/v1/takeover', { method: 'POST', body: { planned: true } })
      .catch(() => null);
    return member?.role === 'standby' && member.lagEntries === 0 && member.lagSeconds === 0 && plan?.ok === true;
  });
}

t.test('the recovered copy of a standby member leaves the first site serving', async (t) => {
  start(a);
  start(b);
  await send(a, 'both');
  await until('the addition', async () => (await at(a, 'members', 'add', addressOf(b), '--standby')).code === 0);
  await untilCurrent(a, b);
  t.match(await (await cluster.ask(a, '/metrics')).text(), /^lockstep_member_lag_seconds\{member="b"\} /m);

  await cluster.kill(b);
  const original = join(cluster.directory, 'original');
  cpSync(b.data, original, { recursive: true, filter: (path) => !statSync(path).isSocket() });
  const stdout = /warning: this is a standby member.* the first site \(a\) is not told.* `lockstep takeover`/;
  t.match(await lockstep('recover', b.data, '--sole-member', '--yes'), { code: 0, stdout });
  // The recovered node starts at the standby member's address, so that it meets the first site's node.
  start(b);
  await send(b, 'rehearsal');
  const [met] = await cluster.logged(a, /a is not a member of the cluster|belongs to the cluster|has taken over/);
  t.not(met, 'has taken over');
  t.match(await cluster.status(a), { role: 'master' });
  t.notMatch(await (await cluster.ask(a, '/api/v1/alarms')).text(), '"replaced"');

  await cluster.kill(b);
  rmSync(b.data, { recursive: true });
  renameSync(original, b.data);
  start(b);
  await until('the restart', async () => (await cluster.status(b))?.role === 'standby');
  await untilCurrent(a, b);
});

t.test('a standby site takes over, and the first site returns with the message that only it has', async (t) => {
  await cluster.kill(b);
  await send(a, 'first site');
  await cluster.kill(a);
  const file = join(cluster.directory, 'only-a.jsonl');
  t.match(await lockstep('members', 'rejoin', a.data, file), {
    code: 1,
    stderr: /has not heard of a takeover.*`has kept the entries up to N`/,
  });
  start(b);
  await until('the restart', async () => (await cluster.status(b))?.role === 'standby');
  t.match(await at(b, 'takeover'), {
    code: 0,
    stdout: /^node b would take over\n {2}kept: everything up to entry \d+/,
  });
  t.match(await at(b, 'takeover', '--yes'), { code: 0, stdout: /^node b has taken over/ });
  await send(b, 'second site');
  const audited = (): readonly string[] => readFileSync(`${b.data}.log`, 'utf8').match(/"action":"takeover".*/g) ?? [];
  t.match(await until('the audit line', () => audited().length > 0 && audited()), {
    length: 1,
    0: /unplanned, at entry/,
  });

  start(a);
  await until('the alarm', async () => {
    const answer = await cluster.ask(a, '/api/v1/alarms').catch(() => null);
    return (await answer?.text())?.includes('"replaced"') ?? false;
  });
  await t.rejects(RawClient.open(a.stompPort), 'its listener is closed');
  await cluster.kill(a, 'SIGTERM');
  t.match(await lockstep('members', 'rejoin', a.data, file), { code: 0, stdout: /^1 message written/ });
  start(a);
  t.match(await at(b, 'members', 'add', addressOf(a), '--standby'), { code: 0 });
  t.match(await at(b, 'reconcile', file), { code: 0, stdout: /^1 message would be imported from the log of a\n/ });
  t.match(await at(b, 'import', file), { code: 0, stdout: /^1 message imported into the broker/ });
  const folder = readdirSync(a.data).find((name) => name.startsWith('replaced-'))!;
  t.match(await at(b, 'reconcile', join(a.data, folder), '--yes'), { code: 0, stdout: /^0 messages imported/ });
  await untilCurrent(b, a);

  await until('the planned switch', async () => {
    await at(a, 'takeover', '--planned', '--yes');
    return (await cluster.status(a))?.role === 'master';
  });
  await send(a, 'back');
  const consumer = await RawClient.connected(a.stompPort);
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
  await until('all messages', () => consumer.count('MESSAGE') === 4);
  t.same(
    consumer.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => String(body)),
    ['both', 'second site', 'first site', 'back'],
  );
  consumer.drop();
  await untilCurrent(a, b);
});
