import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { untilLevelRaised } from '../harness/feature-level.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

async function send(node: ProcessNode, prefix: string, count: number): Promise<string[]> {
  const client = await RawClient.connected(node.stompPort);
  const bodies = Array.from({ length: count }, (_, i) => `${prefix} ${i}`);
  for (const body of bodies) client.say(`SEND\ndestination:/queue/q\nreceipt:${body}\n\n${body}\0`);
  await client.receipt(bodies.at(-1)!);
  client.drop();
  return bodies;
}

t.test(
  'a node with the last copies of confirmed messages stops, and its advice brings them back, also after its removal',
  async (t) => {
    const cluster = await ProcessCluster.start();
    t.teardown(() => cluster.stop(!t.passing()));
    await untilLevelRaised(cluster);
    const keeper = await cluster.settled();
    const [restored, lagging] = cluster.nodes.filter((node) => node !== keeper) as [ProcessNode, ProcessNode];
    const shared = await send(keeper, 'shared', 3);
    await cluster.kill(restored, 'SIGTERM');
    cpSync(restored.data, `${restored.data}.old`, { recursive: true });
    cluster.revive(restored);
    await cluster.settled();
    await cluster.kill(lagging);
    const lost = await send(keeper, 'lost', 20);
    await cluster.kill(keeper);
    await cluster.kill(restored);
    rmSync(restored.data, { recursive: true });
    renameSync(`${restored.data}.old`, restored.data);
    for (const node of [restored, lagging]) cluster.revive(node);
    const master = await cluster.settled();
    const later = await send(master, 'later', 2);

    cluster.revive(keeper);
    const advice =
      /this node has kept its data: bring its messages into the running broker with `lockstep reconcile (\S+) --from-entry (\d+) --yes`/;
    const [, data, entry] = await until('the advice', () => advice.exec(readFileSync(`${keeper.data}.log`, 'utf8')));
    await until('the node to end', () => keeper.process === null);

    // The operator removes the node before its messages are brought back.
    const admin = ['--admin', `127.0.0.1:${master.adminPort}`];
    t.match(await lockstep('members', 'remove', keeper.id, ...admin), { code: 0, stdout: /keep its data/ });
    await until(
      'the removal',
      async () => !(await lockstep('members', '--json', ...admin)).stdout.includes(`"${keeper.id}"`),
    );
    cluster.revive(keeper);
    const remedy = `\`lockstep reconcile DATA --from-entry ${entry} --yes\``;
    await until('the remedy in the log', () => readFileSync(`${keeper.data}.log`, 'utf8').includes(remedy));
    // The node may log this before its admin port is open.
    const alarms = await until('the alarm', async () => {
      const text = await (await cluster.ask(keeper, '/api/v1/alarms').catch(() => null))?.text();
      return text?.includes('"code":"removed"') === true && text;
    });
    t.match(alarms, remedy);
    t.notMatch(alarms, 'delete');
    await cluster.kill(keeper, 'SIGTERM');

    const file = join(cluster.directory, 'saved.jsonl');
    t.match(await lockstep('export', data!, file, '--from-entry', entry!), { code: 0, stdout: /^20 messages written/ });
    const reconcile = ['reconcile', data!, '--from-entry', entry!, '--yes', ...admin];
    t.match(await lockstep(...reconcile), { code: 0, stdout: /^20 messages imported/ });
    t.match(await lockstep(...reconcile), { code: 0, stdout: /^0 messages imported/ });

    const client = await RawClient.connected(master.stompPort);
    client.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
    await until('all messages', () => client.count('MESSAGE') >= 25);
    client.drop();
    const bodies = client.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
    t.same(bodies, [...shared, ...later, ...lost]);
  },
);
