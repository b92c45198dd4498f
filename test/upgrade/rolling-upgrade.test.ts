import { readFileSync } from 'node:fs';

import { supportedLevels } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { restartAct, survivingSystem } from '../chaos/scenarios/surviving-clients.ts';
import { testActs } from '../chaos/testing.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { accountOf, askAccount, checkCounts, useCountedQueue } from './counts.ts';

const today: Launch = {};
const newestLevel = supportedLevels.max;
/** A modest flow is enough, because each restart also meets a burst of messages and open transactions. */
const paceMs = 200;
const logOf = (node: ProcessNode): string => readFileSync(`${node.data}.log`, 'utf8');
/** The highest level that the node has taken into use as the master. */
const levelOf = (node: ProcessNode): number =>
  Math.max(0, ...[...logOf(node).matchAll(/all members support feature level (\d+)/g)].map(([, n]) => Number(n)));

/** Restarts a node with another build. Clients of the other nodes must notice nothing but a pause. */
async function replace(t: Test, cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  t.comment(`${node.id} runs ${launch === today ? 'today’s' : 'the released'} build`);
  await cluster.settled();
  node.launch = launch;
  const system = survivingSystem(cluster);
  await testActs(t, system, [restartAct(system, node, { paceMs })]);
}

/** A downgrade below the level in use is not possible, and the attempt has no effect. */
async function refuseDowngrade(t: Test, cluster: ProcessCluster, node: ProcessNode, released: Launch): Promise<void> {
  await cluster.kill(node, 'SIGTERM');
  node.launch = released;
  cluster.revive(node);
  const { length } = logOf(node);
  await until(
    'the released version to stop',
    () => node.process === null && logOf(node).includes('did not start', length),
  );
  t.match(logOf(node).slice(length), /did not start: .* (?:written by a newer Lockstep|Lockstep \S+ wrote it)/);
}

t.test(
  `nodes of ${newestRelease} can be upgraded one by one, and downgraded until a new level is in use`,
  async (t) => {
    const released = { build: await buildReleased(newestRelease) };
    const cluster = await ProcessCluster.start({
      launch: released,
      secured: true,
      config: JSON.stringify(patientSettings),
    });
    t.teardown(async () => cluster.stop(!t.passing()));
    t.comment(`logs in ${cluster.directory} if this fails`);
    const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
    await useCountedQueue(cluster, 7, 2);
    for (const node of [a, b]) await replace(t, cluster, node, today);
    const downgraded = isShortRun ? [b] : [b, a];
    for (const node of downgraded) await replace(t, cluster, node, released);
    for (const node of downgraded.toReversed()) await replace(t, cluster, node, today);
    for (const node of cluster.nodes) t.ok(levelOf(node) < newestLevel, `${node.id} uses no new feature yet`);
    await useCountedQueue(cluster, 3, 1);
    t.same(await askAccount(cluster), accountOf(10, 3), 'queues count as the released version does');
    const body = { document: { destinations: [{ match: '/queue/limited', maxMessages: 1 }] } };
    const apply = (): Promise<Response> => cluster.ask(a, '/api/v1/settings', { method: 'POST', body });
    t.match(await (await apply()).json(), { revision: 1, changed: true });
    await replace(t, cluster, c, today);
    await until('the newest level to be in use', () => cluster.nodes.some((node) => levelOf(node) === newestLevel));
    t.match(await (await apply()).json(), { revision: 1, changed: false });
    await checkCounts(t, cluster, accountOf(10, 3), 'the counts go on');
    await useCountedQueue(cluster, 2, 4);

    await refuseDowngrade(t, cluster, c, released);
    await replace(t, cluster, c, today);

    await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
    for (const node of cluster.nodes) cluster.revive(node);
    await checkCounts(t, cluster, accountOf(12, 7), 'all nodes have the same counts after a restart');
  },
);
