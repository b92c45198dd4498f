import { readFileSync } from 'node:fs';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';

import { restartAct, survivingSystem } from '../chaos/scenarios/surviving-clients.ts';
import { testActs } from '../chaos/testing.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, newestRelease, oldestAndNewest } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { accountOf, askAccount, checkCounts, useCountedQueue } from './counts.ts';

const today: Launch = {};
/** The feature level of each released version. */
const levels: Readonly<Record<ReleasedVersion, number>> = { '0.1.0': 2, '0.2.0': 2, '0.3.0': 4 };
const settingsLevel = 4;
/** A modest flow is enough, because each restart also meets a burst of messages and open transactions. */
const paceMs = 200;
const logOf = (node: ProcessNode): string => readFileSync(`${node.data}.log`, 'utf8');
/** The highest level that the node has taken into use as the master. */
const levelOf = (node: ProcessNode): number =>
  Math.max(
    0,
    ...[...logOf(node).matchAll(/all members (?:speak|support feature) level (\d+)/g)].map(([, n]) => Number(n)),
  );

/** Restarts a node with another build. Clients of the other nodes must notice nothing but a pause. */
async function replace(t: Test, cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  t.comment(`${node.id} runs ${launch === today ? 'today’s' : 'the released'} build`);
  await cluster.settled();
  node.launch = launch;
  const system = survivingSystem(cluster);
  await testActs(t, system, [restartAct(system, node, { paceMs })]);
}

async function upgradeFrom(t: Test, version: ReleasedVersion): Promise<void> {
  const released = { build: await buildReleased(version) };
  // The newest release runs in the secured set-up, the other in the plain one.
  const secured = version === newestRelease;
  const cluster = await ProcessCluster.start({ launch: released, secured, config: JSON.stringify(patientSettings) });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  await useCountedQueue(cluster, 7, 2);
  for (const node of [a, b]) await replace(t, cluster, node, today);
  const downgraded = isShortRun ? [b] : [b, a];
  for (const node of downgraded) await replace(t, cluster, node, released);
  for (const node of downgraded.toReversed()) await replace(t, cluster, node, today);
  for (const node of cluster.nodes) t.ok(levelOf(node) <= levels[version], `${node.id} uses no new feature yet`);
  await useCountedQueue(cluster, 3, 1);
  t.equal(await askAccount(cluster), null, 'queues count nothing yet');
  const body = { document: { destinations: [{ match: '/queue/limited', maxMessages: 1 }] } };
  const apply = (): Promise<Response> => cluster.ask(a, '/api/v1/settings', { method: 'POST', body });
  const hasSettings = levels[version] >= settingsLevel;
  const early = hasSettings ? { revision: 1, changed: true } : { status: 400, reason: /node c is too old/ };
  t.match(await (await apply()).json(), early);
  await replace(t, cluster, c, today);
  await until('the new level to be in use', () => cluster.nodes.some((node) => levelOf(node) > levels[version]));
  t.match(await (await apply()).json(), { revision: 1, changed: !hasSettings });
  await until('the counts to begin', async () => askAccount(cluster));
  await checkCounts(t, cluster, accountOf(7, 0), 'the counts begin with the messages that are present');
  await useCountedQueue(cluster, 2, 4);

  // A downgrade is no longer possible, and the attempt has no effect.
  await cluster.kill(c, 'SIGTERM');
  c.launch = released;
  cluster.revive(c);
  const { length } = logOf(c);
  await until('the released version to stop', () => c.process === null && logOf(c).includes('did not start', length));
  t.match(logOf(c).slice(length), /did not start: .* (?:written by a newer Lockstep|Lockstep \S+ wrote it)/);
  await replace(t, cluster, c, today);

  await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
  for (const node of cluster.nodes) cluster.revive(node);
  await checkCounts(t, cluster, accountOf(9, 4), 'all nodes have the same counts after a restart');
}

for (const version of oldestAndNewest) {
  t.test(`nodes of ${version} can be upgraded one by one, and downgraded until the last one is upgraded`, async (t) =>
    upgradeFrom(t, version),
  );
}
