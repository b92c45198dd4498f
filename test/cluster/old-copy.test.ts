import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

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
  'a node with the last copies of confirmed messages stops, and its advice brings them back, also after its next start',
  async (t) => {
    const cluster = await ProcessCluster.start();
    t.teardown(() => cluster.stop(!t.passing()));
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

    cpSync(keeper.data, `${keeper.data}.kept`, { recursive: true });
    cluster.revive(keeper);
    const advice = /bring its messages into the running broker with `lockstep restore (\S+) --admin URL`/;
    const [, data] = await cluster.logged(keeper, advice);
    await until('the node to end', () => keeper.process === null);
    const [, entry] = await cluster.logged(keeper, /, from entry (\d+) on/);
    const file = join(cluster.directory, 'saved.jsonl');
    t.match(await lockstep('export', data!, file, '--from-entry', entry!), { code: 0, stdout: /^20 messages written/ });
    const admin = ['--admin', `127.0.0.1:${master.adminPort}`];
    t.match(await lockstep('reconcile', data!, '--from-entry', entry!, ...admin), { stdout: /^20 messages would be/ });

    // The node starts again before its messages are brought back.
    cluster.revive(keeper);
    await cluster.settled();
    await cluster.logged(keeper, /has set its former data aside/);
    const restore = ['restore', data!, '--yes', ...admin];
    t.match(await lockstep(...restore), { code: 0, stdout: /^20 messages imported/ });
    t.match(await lockstep(...restore), { code: 0, stdout: /^0 messages imported/ });

    const client = await RawClient.connected(master.stompPort);
    client.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
    await until('all messages', () => client.count('MESSAGE') >= 25);
    client.drop();
    const bodies = client.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
    t.same(bodies, [...shared, ...later, ...lost]);

    // The operator removes the node before it has met the others.
    await cluster.kill(keeper);
    rmSync(keeper.data, { recursive: true });
    renameSync(`${keeper.data}.kept`, keeper.data);
    t.match(await lockstep('members', 'remove', keeper.id, ...admin), { code: 0, stdout: /keep its data/ });
    await until(
      'the removal',
      async () => !(await lockstep('members', '--json', ...admin)).stdout.includes(`"${keeper.id}"`),
    );
    cluster.revive(keeper);
    await cluster.logged(keeper, /keep its data: stop it, and run `lockstep restore DATA --admin URL`/);
  },
);
