/**
 * "Free an upgrade that is stuck" in docs/operate/kubernetes.md, with rendered charts and real nodes. This file plays
 * the part of Kubernetes, and `kubernetes/guide.test.ts` runs the same commands in a real cluster.
 */
import { isDeepStrictEqual } from 'node:util';

import { supportedLevels } from '@lockstep/raft-log';
import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import t from 'tap';

import { commandsIn, printedBlock } from '../harness/manual.ts';
import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import type { Launch } from '../harness/program-runs.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { heldCluster, unpackCluster } from '../upgrade/killed-clusters.ts';
import { check } from '../upgrade/stored-data.ts';
import { levelAt, relaunch, untilLevel } from '../upgrade/versions.ts';
import { chartVersion, packChart, packReleasedChart, renderInstallation } from './helm.ts';
import { parseManifests } from './manifests.ts';

t.setTimeout(0);

const folder = t.testdir();
const charts = { OLD_CHART: await packReleasedChart(folder, newestRelease), NEW_CHART: packChart(folder) };
const builds = { [newestRelease]: await buildReleased(newestRelease), [chartVersion]: program };

interface Revision {
  readonly chart: string;
  /** The arguments of `--set`. */
  readonly values: readonly string[];
}

/** The program and the variables that the StatefulSet of a revision gives to its pods. */
function launchOf({ chart, values }: Revision): Launch {
  const args = ['shop', chart, '--show-only=templates/nodes.yaml', ...values.flatMap((value) => ['--set', value])];
  const [statefulSet] = parseManifests(renderInstallation(args, folder)) as readonly IStatefulSet[];
  const { image = '', env = [] } = statefulSet!.spec!.template.spec!.containers[0]!;
  const variables = Object.fromEntries(env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])));
  return { build: builds[image.split(':')[1]!]!, variables };
}

/** The release `shop`, whose pods are the nodes of a cluster. */
class Release {
  readonly #cluster: ProcessCluster;
  readonly #revisions: Revision[];

  constructor(cluster: ProcessCluster, first: Revision) {
    this.#cluster = cluster;
    this.#revisions = [first];
    for (const node of cluster.nodes) {
      node.launch = launchOf(first);
      cluster.revive(node);
    }
  }

  /** Does what Helm or kubectl would do. Resolves with false if the command waits for pods in vain. */
  async run(command: string): Promise<boolean> {
    const [, chart] = /^helm upgrade shop (OLD_CHART|NEW_CHART) --reuse-values.* --wait$/.exec(command) ?? [];
    const [, ordinal] = /^kubectl delete pod shop-(\d) --ignore-not-found$/.exec(command) ?? [];
    if (chart !== undefined) {
      const values = [...command.matchAll(/--set (\S+)/g)].map(([, value = '']) => value);
      const earlier = this.#revisions.at(-1)!.values;
      this.#revisions.push({ chart: charts[chart as keyof typeof charts], values: [...earlier, ...values] });
      return this.#updatePods();
    }
    if (command === 'kubectl rollout status statefulset/shop') return this.#updatePods();
    if (command === 'helm rollback shop') this.#revisions.push(this.#revisions.at(-2)!);
    else if (ordinal === undefined) throw new Error(`the test does not know this command: ${command}`);
    else await relaunch(this.#cluster, this.#cluster.nodes[Number(ordinal)]!, launchOf(this.#revisions.at(-1)!));
    return true;
  }

  /** A rolling update begins with the last pod, and replaces a pod only while all pods are ready. */
  async #updatePods(): Promise<boolean> {
    const launch = launchOf(this.#revisions.at(-1)!);
    for (const node of this.#cluster.nodes.toReversed()) {
      if (!(await this.#becomesReady())) return false;
      if (!isDeepStrictEqual(node.launch, launch)) await relaunch(this.#cluster, node, launch);
    }
    return this.#becomesReady();
  }

  /** False: a node has ended. */
  async #becomesReady(): Promise<boolean> {
    const { nodes } = this.#cluster;
    const hasEnded = (): boolean => nodes.some((node) => node.process === null);
    const isReady = async (node: ProcessNode): Promise<boolean> =>
      (await this.#cluster.ask(node, '/readyz').catch(() => null))?.ok === true;
    await until('ready pods', async () => hasEnded() || (await Promise.all(nodes.map(isReady))).every(Boolean));
    return !hasEnded();
  }
}

t.test('a release that holds the level below the floor is freed from its stuck upgrade', async (t) => {
  const cluster = await unpackCluster(t, heldCluster);
  const [first, , last] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
  const release = new Release(cluster, { chart: charts.OLD_CHART, values: ['holdFeatureLevel=true'] });
  const upgrade = 'helm upgrade shop NEW_CHART --reuse-values --set holdFeatureLevel=true --wait';

  t.equal(await release.run(upgrade), false, 'the upgrade is stuck');
  await cluster.logged(last, new RegExp(`did not start: .*run ${newestRelease} on all nodes, end any hold`));
  await cluster.settled();
  t.equal(await levelAt(cluster, first), supportedLevels.min - 1, 'the other pods serve at the held level');

  for (const command of commandsIn(printedBlock('operate/kubernetes', 'helm rollback shop')))
    t.equal(await release.run(command), true, command);
  await untilLevel(cluster, supportedLevels.min);
  t.equal(await release.run(upgrade), true);
  for (const node of cluster.nodes)
    t.has(await cluster.status(node), { version: chartVersion, featureLevel: { inUse: supportedLevels.min } });
  await check(t, last);
});
