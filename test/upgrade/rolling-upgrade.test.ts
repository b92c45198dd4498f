import { readFileSync } from 'node:fs';

import t from 'tap';
import type { Test } from 'tap';

import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, releasedVersions } from '../harness/released-build.ts';
import { restartRound } from '../harness/surviving/rounds.ts';
import { SurvivingClients } from '../harness/surviving/surviving-clients.ts';
import { until } from '../harness/until.ts';

const today: Launch = {};
const newLevel = /all members (?:speak|support feature) level (?:[3-9]|\d\d)/;
const logOf = (node: ProcessNode): string => readFileSync(`${node.data}.log`, 'utf8');
const noViolations = {
  lost: [],
  phantoms: [],
  unmarkedRedeliveries: [],
  reordered: [],
  duplicates: [],
  deliveredTwice: [],
  disconnects: [],
  left: [],
};

/** Restarts a node with another build. Clients of the other nodes must notice nothing but a pause. */
async function replace(t: Test, cluster: ProcessCluster, node: ProcessNode, launch: Launch): Promise<void> {
  const what = `${node.id} runs ${launch === today ? 'today’s' : 'the released'} build`;
  await cluster.settled();
  const others = cluster.nodes.filter((one) => one !== node);
  const staying = await SurvivingClients.begin(cluster, others, { library: 'stompit', paceMs: 20 });
  node.launch = launch;
  await restartRound(cluster, staying, node);
  const { receipts, deliveries, transactions } = staying.checker;
  const { marked, ...broken } = await staying.end();
  t.same(broken, noViolations, what);
  t.comment(
    `${what}: ${receipts} receipts, ${deliveries} deliveries, ${transactions} transactions, ${marked.length} marked`,
  );
}

async function upgradeFrom(t: Test, released: Launch, secured: boolean): Promise<void> {
  const cluster = await ProcessCluster.start({ launch: released, secured, config: JSON.stringify(patientSettings) });
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  for (const [node, launch] of [
    [a, today],
    [b, today],
    [b, released],
    [a, released],
    [a, today],
    [b, today],
  ] as const)
    await replace(t, cluster, node, launch);
  for (const node of cluster.nodes) t.notMatch(logOf(node), newLevel, `${node.id} uses no new feature yet`);
  const body = { document: { destinations: [{ match: '/queue/limited', maxMessages: 1 }] } };
  const apply = (): Promise<Response> => cluster.ask(a, '/api/v1/settings', { method: 'POST', body });
  t.match(await (await apply()).json(), { status: 400, reason: /node c is too old/ });
  await replace(t, cluster, c, today);
  await until('the new level to be in use', () => cluster.nodes.some((node) => newLevel.test(logOf(node))));
  t.match(await (await apply()).json(), { revision: 1, changed: true });

  // A downgrade is no longer possible, and the attempt has no effect.
  await cluster.kill(c, 'SIGTERM');
  c.launch = released;
  cluster.revive(c);
  const { length } = logOf(c);
  await until('the released version to stop', () => c.process === null && logOf(c).includes('did not start', length));
  t.match(logOf(c).slice(length), /did not start: .* (?:written by a newer Lockstep|Lockstep \S+ wrote it)/);
  await replace(t, cluster, c, today);
}

for (const version of releasedVersions) {
  const build = await buildReleased(version);
  t.test(`nodes of ${version} can be upgraded one by one, and downgraded until the last one is upgraded`, async (t) =>
    // The newest release runs in the secured set-up, the others in the plain one.
    upgradeFrom(t, { build }, version === releasedVersions.at(-1)),
  );
}
