/** "Hold the feature level" in docs/operate/upgrades.md, with the newest release. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { connect } from '@lockstep/client';
import type { Job } from '@lockstep/client';
import { supportedLevels } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../harness/commands.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { holding, levelAt, relaunch } from './versions.ts';

t.setTimeout(0);

const config = JSON.stringify({ ...patientSettings, journal: { segmentBytes: '1MiB' } });

async function start(t: Test, launch: Launch, nodes = 3): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({ launch, nodes, config, age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  return cluster;
}

async function restart(cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  await relaunch(cluster, node, launch);
  await cluster.connected();
}

function listSnapshots({ data }: ProcessNode): readonly string[] {
  return readdirSync(join(data, 'snapshot')).filter((name) => !name.endsWith('.tmp'));
}

/** Sends jobs of which every third fails once, and messages that stay. Returns the function that ends and checks that. */
async function startLoad(t: Test, cluster: ProcessCluster): Promise<() => Promise<void>> {
  const client = await connect(cluster.failoverUri);
  const load = { isRunning: true, sent: [] as string[], done: new Set<string>() };
  t.teardown(() => client.close());
  const work = (job: Job): void => {
    if (Number(job.text()) % 3 === 0 && job.attempt === 1) throw new Error('the first attempt fails');
    load.done.add(job.text().trim());
  };
  await client.work('/queue/jobs', work, { concurrency: 20, retryDelayMs: 10 });
  const produce = async (): Promise<void> => {
    while (load.isRunning) {
      const number = String(load.sent.length);
      await Promise.all([client.send('/queue/kept', number), client.send('/queue/jobs', number.padEnd(8000))]);
      load.sent.push(number);
    }
  };
  const producing = produce();
  return async () => {
    load.isRunning = false;
    await producing;
    await until('all jobs', () => load.done.size === load.sent.length);
    await client.send('/queue/kept', 'last');
    const kept: string[] = [];
    await client.work('/queue/kept', (job) => void kept.push(job.text()), { prefetch: 100 });
    await until('the last message', () => kept.includes('last'));
    t.equal(kept.join(), [...load.sent, 'last'].join(), `${load.sent.length} messages, each once and in order`);
  };
}

t.test(`with one holding member, all nodes are upgraded and go back to ${newestRelease}`, async (t) => {
  const released = { ...holding, build: await buildReleased(newestRelease) };
  const cluster = await start(t, released);
  const [a, b] = cluster.nodes as [ProcessNode, ProcessNode];
  const endLoad = await startLoad(t, cluster);
  for (const node of cluster.nodes) await restart(cluster, node, node === a ? holding : {});
  for (const master of [a, b]) {
    await until(`node ${master.id} to be the master`, async () => {
      await cluster.ask(b, '/api/v1/transfer', { method: 'POST', body: { to: master.id } });
      return (await cluster.settled()) === master;
    });
    const before = cluster.nodes.map(listSnapshots);
    await until('new snapshots', () =>
      cluster.nodes.every((node, i) => listSnapshots(node).some((name) => !before[i]!.includes(name))),
    );
  }
  for (const { adminPort } of cluster.nodes) {
    const { stdout } = await lockstep('status', '--admin', `http://127.0.0.1:${adminPort}`);
    t.match(stdout, `feature level ${supportedLevels.min} is held by node a;`);
  }
  for (const node of cluster.nodes) await restart(cluster, node, released);
  for (const node of cluster.nodes) t.equal((await cluster.status(node))?.version, newestRelease);
  await endLoad();
});

t.test('`members remove` says first that the level rises without the only holder', async (t) => {
  const cluster = await start(t, { build: await buildReleased(newestRelease) });
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  for (const node of cluster.nodes) await restart(cluster, node, node === a ? holding : {});
  const file = join(t.testdir({ 'settings.yaml': 'xaRecovery: { groups: [adapters] }' }), 'settings.yaml');
  const apply = () => lockstep('settings', 'apply', file, '--admin', `http://127.0.0.1:${b.adminPort}`);
  t.match((await apply()).stderr, '`xaRecovery` needs feature level 12', 'the last release could not read that key');
  const remove = (id: string) => lockstep('members', 'remove', id, '--admin', `http://127.0.0.1:${b.adminPort}`);
  t.match(await remove(c.id), { code: 0, stdout: /^node c is leaving/ });
  await until('the removal', async () => (await cluster.status(b))?.members.length === 2);
  const { stdout } = await until('the next removal', async () => {
    const result = await remove(a.id);
    return result.code === 0 && result;
  });
  t.match(
    stdout,
    /^warning: only node a holds feature level \d+\. .* can then no longer be undone.*\nnode a is leaving/,
  );
  await until('the rise', async () => (await levelAt(cluster, b)) === supportedLevels.max);
});

t.test('without the hold, the level rises, and the released version refuses the data', async (t) => {
  const released = { build: await buildReleased(newestRelease) };
  const cluster = await start(t, released, isShortRun ? 1 : 3);
  const a = cluster.nodes[0]!;
  for (const node of cluster.nodes) await restart(cluster, node, node === a ? holding : {});
  t.equal(await levelAt(cluster, a), supportedLevels.min);
  await restart(cluster, a, {});
  await until('the rise', async () => (await levelAt(cluster, a)) === supportedLevels.max);
  await restart(cluster, a, holding);
  t.equal(await levelAt(cluster, a), supportedLevels.max, 'a late hold accepts the data');
  await relaunch(cluster, a, released);
  await cluster.logged(a, /did not start: .*Lockstep \S+ wrote it/);
});

t.test('an import into a stopped node does not raise its level', async (t) => {
  const released = { build: await buildReleased(newestRelease) };
  const cluster = await start(t, released, 1);
  const node = cluster.nodes[0]!;
  await cluster.kill(node, 'SIGTERM');
  const file = join(cluster.directory, 'one.jsonl');
  writeFileSync(file, `${JSON.stringify({ queue: '/queue/a', timestamp: 1, envelope: 6, headers: '', body: 'x' })}\n`);
  t.match(await lockstep('import', node.data, file, '--partial'), { code: 0 });
  await restart(cluster, node, released);
  t.match(await (await cluster.ask(node, '/api/v1/queues/a')).json(), { depth: 1 });
});

t.test('a new broker gets the highest level in spite of a hold', async (t) => {
  const cluster = await start(t, holding, isShortRun ? 1 : 3);
  await t.resolves(until('the level', async () => (await levelAt(cluster, cluster.nodes[0]!)) === supportedLevels.max));
});
