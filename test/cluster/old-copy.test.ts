import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { failOverSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

async function send(node: ProcessNode, prefix: string, count: number, bytes = 0): Promise<string[]> {
  const client = await RawClient.connected(node.stompPort);
  const bodies = Array.from({ length: count }, (_, i) => `${prefix} ${i}`);
  for (const body of bodies) client.say(`SEND\ndestination:/queue/q\nreceipt:${body}\n\n${body.padEnd(bytes)}\0`);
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

t.test('a recent copy that starts where its name does not lead forms no majority with a frozen node', async (t) => {
  // Each node calls from 127.0.0.1, to which the names lead too. The copy calls from, and listens at, another address.
  const cluster = await ProcessCluster.start({ secured: 'nodes', config: JSON.stringify(failOverSettings) });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.connected();
  const [copied, frozen] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  const startElsewhere = (): void => {
    copied.launch = { variables: { IMITATED_ADDRESS: '127.0.0.2' } };
    cluster.revive(copied, ['--peer-listen', `127.0.0.2:${copied.peerPort}`]);
  };
  const shared = await send(master, 'shared', 3);
  cluster.signal(copied, 'SIGSTOP');
  cpSync(copied.data, `${copied.data}.old`, { recursive: true, filter: (path) => !/\/lock[^/]*$/.test(path) });
  cluster.signal(copied, 'SIGCONT');
  cluster.signal(frozen, 'SIGSTOP');
  // More than the sockets of the frozen node hold.
  const confirmed = await send(master, 'confirmed', 60, 400_000);
  await cluster.kill(master);
  await cluster.kill(copied);
  cluster.signal(frozen, 'SIGCONT');
  rmSync(copied.data, { recursive: true });
  renameSync(`${copied.data}.old`, copied.data);
  startElsewhere();
  // Longer than the longest election timeout.
  await until('the copy to wait for a master', async () => {
    const status = await cluster.status(copied);
    return (status?.waiting?.forMs ?? 0) > 8000 || (status?.master ?? null) !== null;
  });
  t.match(await cluster.status(frozen), { master: null });

  cluster.revive(master);
  await cluster.master();
  await cluster.logged(frozen, /has connected to it at 127\.0\.0\.2/);
  const client = await RawClient.connected(frozen.stompPort);
  client.say('SUBSCRIBE\nid:0\ndestination:/queue/q\n\n\0');
  await until('all messages', () => client.count('MESSAGE') >= 63);
  client.drop();
  const messages = client.frames.filter(({ command }) => command === 'MESSAGE');
  t.same(
    messages.map(({ body }) => body.toString().trimEnd()),
    [...shared, ...confirmed],
  );
});
