/** Renders the Helm chart, and runs its pods as processes on hosts of their own. No cluster is involved. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import type { IJob } from 'kubernetes-models/batch/v1';
import type { IConfigMap, ISecret } from 'kubernetes-models/v1';
import t from 'tap';
import type { Test } from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { Authority } from '../harness/certificates.ts';
import { PrivateHosts } from '../harness/private-hosts.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { alertRules, helmProgram, lintChart, plainManifests, renderChart } from './helm.ts';
import { ImitatedPod } from './imitated-pod.ts';
import type { Ended, Stores } from './imitated-pod.ts';
import { compileAsTypes, validate } from './kubernetes-schemas.ts';
import { parseManifests, root } from './manifests.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const settings = {
  permissions: [{ match: '>', read: ['ops', 'apps'], write: ['ops'], admin: ['ops'] }],
  destinations: [{ match: '/queue/orders', maxMessages: 1_000_000 }],
};
const everything = {
  image: 'registry.example/lockstep:1',
  imagePullSecrets: [{ name: 'registry' }],
  replicas: 5,
  restore: true,
  storage: { size: '50Gi', className: 'fast' },
  tls: { enabled: true },
  advertise: { stomp: 'shop.example:61613' },
  env: [{ name: 'LOCKSTEP_SECRETS_LYON', value: 'x' }],
  settings,
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'brokers', operator: 'Exists' }],
  spreadOverZones: 'require',
  service: { type: 'LoadBalancer' },
  serviceMonitor: { enabled: true, labels: { release: 'monitoring' } },
};

t.test('the plain manifests are those of the chart: run `pnpm run manifests`', async (t) => {
  for (const [name, text] of Object.entries(plainManifests()))
    t.equal(readFileSync(join(root, 'deploy/kubernetes', name), 'utf8'), text, name);
  t.equal(readFileSync(alertRules.copy, 'utf8'), readFileSync(alertRules.source, 'utf8'), 'the alert rules');
});

t.test('Helm and the schemas of Kubernetes accept the chart with all its options', async (t) => {
  for (const values of [{}, everything]) t.match(lintChart(values), '0 chart(s) failed');
  const manifests = parseManifests(renderChart('shop', everything));
  t.same(manifests.map(({ kind }) => kind).toSorted(), [
    'ConfigMap',
    'Job',
    'PodDisruptionBudget',
    'PrometheusRule',
    'Secret',
    'Service',
    'Service',
    'ServiceMonitor',
    'StatefulSet',
  ]);
  for (const manifest of manifests) t.doesNotThrow(() => validate(manifest), manifest.kind);
  t.equal(compileAsTypes(manifests), '');
  t.match(
    manifests.find(({ kind }) => kind === 'StatefulSet'),
    { spec: { replicas: 5, volumeClaimTemplates: [{ spec: { storageClassName: 'fast' } }] } },
  );
  t.throws(() => renderChart('shop', { replica: 3 }), /replica/, 'a misspelt value is refused');
});

function renderOne<T>(values: object, file: string, kind: string): T {
  return parseManifests(renderChart('shop', values, file)).find((manifest) => manifest.kind === kind) as T;
}

t.test('a rollback applies the settings of its revision', async (t) => {
  const { metadata } = renderOne<IJob>({ settings }, 'settings.yaml', 'Job');
  t.same(metadata?.annotations?.['helm.sh/hook']?.split(','), ['post-install', 'post-upgrade', 'post-rollback']);
  const secret = renderOne<ISecret>({ settings }, 'settings.yaml', 'Secret');
  t.equal(secret.metadata?.annotations, undefined, 'the secret is no hook, so the rollback restores it before the job');
});

t.test('the nodes can be spread over zones', async (t) => {
  const ofZones = (values: object): unknown =>
    renderOne<IStatefulSet>(values, 'nodes.yaml', 'StatefulSet').spec?.template.spec?.topologySpreadConstraints?.[1];
  const labelSelector = { matchLabels: { 'app.kubernetes.io/name': 'shop' } };
  const spread = { maxSkew: 1, topologyKey: 'topology.kubernetes.io/zone', labelSelector };
  t.equal(ofZones({}), undefined);
  t.same(ofZones({ spreadOverZones: 'prefer' }), { ...spread, whenUnsatisfiable: 'ScheduleAnyway' });
  t.same(ofZones({ spreadOverZones: 'require' }), { ...spread, whenUnsatisfiable: 'DoNotSchedule' });
});

t.test('the chart of a release has its version, and names the image after the repository', async (t) => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };
  const directory = t.testdir({});
  const env = {
    PATH: `${dirname(helmProgram)}:${process.env['PATH']}`,
    KUBECONFIG: '/dev/null',
    HOME: directory,
    RELEASE_DIRECTORY: directory,
    GITHUB_SERVER_URL: 'https://git.example',
    GITHUB_REPOSITORY: 'Owner/Name',
    REGISTRY: 'registry.example',
  };
  const run = (tag: string, program: string, ...args: readonly string[]): string =>
    execFileSync(program, args, { cwd: root, env: { ...env, GITHUB_REF_NAME: tag }, encoding: 'utf8', stdio: 'pipe' });
  t.throws(() => run('v0.0.1', 'bash', '.ci/release', 'pack-chart'), /the tag is v0\.0\.1, but package\.json has/);
  run(`v${version}`, 'bash', '.ci/release', 'pack-chart');
  const chart = join(directory, `lockstep-${version}.tgz`);
  t.match(run('', helmProgram, 'template', 'shop', chart), `image: registry.example/owner/name:${version}\n`);
  t.notMatch(run('', helmProgram, 'show', 'values', chart), version, '`--reuse-values` keeps no version');
  t.match(run('', helmProgram, 'template', 'shop', chart, '--set=image=mine:1'), 'image: mine:1\n');
});

const nodes = ['shop-0', 'shop-1', 'shop-2'];
const nodeHosts = nodes.map((node) => `${node}.shop-nodes`);

/** Returns the secrets that the guide creates. */
async function createSecrets(directory: string): Promise<Stores> {
  const files = await (await Authority.create('authority')).certify(directory, 'shop', 'shop', ...nodes, ...nodeHosts);
  const [cert, key, ca] = [files.cert, files.key, files.ca].map((file) => readFileSync(file, 'utf8'));
  return {
    'Secret/shop': { users: 'ann:one:ops bob:two:apps', secret: 'x'.repeat(32), login: 'ann', passcode: 'one' },
    'Secret/shop-tls': { 'node.crt': cert!, 'node.key': key!, 'ca.crt': ca! },
  };
}

/** Returns the backup of a single node with one message. */
async function makeBackup(): Promise<string> {
  const old = await ProcessCluster.start({ nodes: 1 });
  try {
    const node = await old.master();
    await old.ask(node, '/api/v1/queues/orders/messages', { method: 'POST', body: { body: 'saved' } });
    return await (await old.ask(node, '/api/v1/backup?state=true')).text();
  } finally {
    await old.stop(false);
  }
}

async function install(t: Test, hasTls: boolean, restore: boolean): Promise<void> {
  const values = { tls: { enabled: hasTls }, settings, restore, config: { cluster: { electionMs: '3s' } } };
  const manifests = parseManifests(renderChart('shop', values));
  const find = <T>(kind: string): T => manifests.find((manifest) => manifest.kind === kind) as T;
  // The service leads to the first node.
  const names = nodeHosts.with(0, `${nodeHosts[0]} shop`);
  const hosts = await PrivateHosts.make([...names, 'job'], t.testdir({}));
  t.teardown(() => hosts.remove());
  const stores = {
    ...(await createSecrets(hosts.shared)),
    'ConfigMap/shop': find<IConfigMap>('ConfigMap').data!,
    'Secret/shop-settings': find<ISecret>('Secret').stringData!,
  };
  const ended: Ended[] = [];
  const spec = find<IStatefulSet>('StatefulSet').spec!.template.spec!;
  const pods = names.map((name) => new ImitatedPod(hosts, name));
  for (const [i, node] of nodes.entries()) {
    const containers = spec.initContainers;
    const waiting = containers
      ? pods[i]!.run(node, { ...spec, containers }, stores)
      : Promise.resolve({ code: 0, output: '' });
    const running = waiting.then((how) => (how.code === 0 ? pods[i]!.run(node, spec, stores) : how));
    void running.then((how) => ended.push(how));
  }
  if (restore) {
    const backup = join(hosts.shared, 'backup.jsonl');
    writeFileSync(backup, await makeBackup());
    const command = [process.execPath, program, 'restore', '-', '--data', '/var/lib/lockstep', '--yes'];
    const exec = { ...spec.initContainers![0]!, command: ['sh', '-c', 'exec "$@" < "$0"', backup, ...command] };
    t.match(await pods[0]!.run(nodes[0]!, { ...spec, containers: [exec] }, stores), { code: 0, output: /is restored/ });
  }
  const job = new ImitatedPod(hosts, 'job');
  await until('the job to succeed', async () => {
    if (ended.length > 0) throw new Error(`a node has ended: ${ended[0]!.output}`);
    const { code, output } = await job.run('job', find<IJob>('Job').spec!.template.spec!, stores);
    if (code === 2 || output.includes('not trusted')) throw new Error(output);
    if (code !== 0) t.comment(output);
    return code === 0;
  });

  const trust = hasTls ? ['--ca', '/etc/lockstep-tls/ca.crt'] : [];
  const uriOf = (i: number): string => `failover:(${hasTls ? 'ssl' : 'tcp'}://${nodeHosts[i]}:61613)`;
  t.match(await job.exec('ann', 'one', 'send', uriOf(1), '/queue/orders', 'hello', ...trust), { code: 0 });
  const received = await job.exec(
    'bob',
    'two',
    'receive',
    uriOf(2),
    '/queue/orders',
    '--count',
    restore ? '2' : '1',
    ...trust,
  );
  t.same(received, { code: 0, output: restore ? 'saved\nhello\n' : 'hello\n' });
  const refused = await job.exec('bob', 'two', 'send', uriOf(0), '/queue/orders', 'no', ...trust);
  t.match(refused, { code: 1, output: /the broker refused/ }, 'the permissions of the settings apply');
}

for (const hasTls of isShortRun ? [true] : [false, true]) {
  const ports = hasTls ? 'with TLS on all ports' : 'without TLS';
  t.test(`three nodes with users run from the rendered objects ${ports}, and the job applies the settings`, (t) =>
    install(t, hasTls, false),
  );
}

t.test('the first pod waits for a backup, and the others join it', (t) => install(t, true, true));
