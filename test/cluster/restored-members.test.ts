/** Which nodes join a restored broker, and in which role. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { at, bodies, prepare, send, startSingle } from './restore-steps.ts';

t.test('the other site joins as standby members, and a rehearsal takes no member from the broker', async (t) => {
  const cluster = await prepare(t, { nodes: 2 });
  const [a, b] = cluster.nodes as [ProcessNode, ProcessNode];
  const addressOf = ({ id, peerPort }: ProcessNode): string => `${id}=127.0.0.1:${peerPort}`;
  const alone = (node: ProcessNode): string[] => ['--members', addressOf(node)];
  const rolesAt = (node: ProcessNode): Promise<string> =>
    until('the second member to catch up', async () => {
      const { members = [], commitIndex } = (await cluster.status(node)) ?? {};
      const isLevel = members.length === 2 && members.every(({ matchIndex }) => matchIndex === commitIndex);
      return (
        isLevel &&
        members
          .map(({ id, role }) => `${id} ${role}`)
          .sort()
          .join()
      );
    });
  cluster.revive(a, alone(a));
  cluster.revive(b);
  await cluster.master(b);
  await until('the addition', async () => (await at(a, 'members', 'add', addressOf(b), '--standby')).code === 0);
  await rolesAt(a);
  const backup = join(cluster.directory, 'backup');
  await at(a, 'backup', backup);
  for (const node of cluster.nodes) await cluster.kill(node);
  for (const node of cluster.nodes) rmSync(node.data, { recursive: true });

  const restored = await lockstep('restore', backup, '--data', a.data, '--node', 'a', '--yes');
  t.match(restored, { code: 0, stdout: 'other site: b;' });
  for (const node of cluster.nodes) cluster.revive(node);
  t.equal(await rolesAt(a), 'a master,b standby');

  await cluster.kill(b);
  t.match(await lockstep('restore', b.data, '--yes'), { code: 0, stdout: 'other site: a;' });
  cluster.revive(b, alone(b));
  await cluster.master(a);
  await until('the addition', async () => (await at(b, 'members', 'add', addressOf(a), '--standby')).code === 0);
  await until('the alarm', async () => (await cluster.alarms(b)).some(({ code }) => code === 'two-takeovers'));
  await send(a, '/queue/q', 'real');
  t.same([await bodies(a, '/queue/q'), await bodies(b, '/queue/q')], [['real'], []]);
});

t.test('a restored node has an alarm for each node that has not joined it', async (t) => {
  const [[old, node], next] = await Promise.all([startSingle(t), prepare(t, {})]);
  const [a, b, c] = next.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const file = join(old.directory, 'backup');
  await at(node, 'backup', file);
  await lockstep('restore', file, '--data', a.data, '--yes');
  const alarms = async (): Promise<string> => (await at(a, 'alarms')).stdout;
  next.revive(a);
  await until('the alarms', async () => /node b has not joined.*only copy.*node c has not/s.test(await alarms()));
  t.notMatch(readFileSync(`${a.data}.log`, 'utf8'), 'the configured list is ignored');
  for (const other of [b, c]) next.revive(other);
  await until('their end', async () => !(await alarms()).includes('has not joined'));
});
