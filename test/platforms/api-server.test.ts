/** Installs, upgrades and rolls back the packed chart at a real API server. `deploy/kubernetes.test.ts` runs its pods. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import { parse } from 'yaml';

import { packChart, releasedImage } from '../deploy/helm.ts';
import { newestRelease, releasedCommits } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { root, runCommand } from '../package/run-command.ts';
import { ControlPlane } from './control-plane.ts';
import { makePrivateHost } from './private-host.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const settings = { destinations: [{ match: '/queue/orders', maxMessages: 1000 }] };
/** Kubernetes cannot change the storage after the installation. */
const storage = { size: '50Gi', className: 'fast' };
/** Each of these changes an object of a release that has the default values. */
const switches = {
  image: 'registry.example/lockstep:1',
  imagePullSecrets: [{ name: 'registry' }],
  replicas: 5,
  secretName: 'logins',
  tls: { enabled: true, secretName: 'certificate', certKey: 'tls.crt', keyKey: 'tls.key' },
  advertise: { stomp: 'shop.example:61613', ws: 'shop.example:61614' },
  config: { admin: { operatorsOnly: true } },
  restartOnChange: false,
  env: [{ name: 'LOCKSTEP_SECRETS_LYON', value: 'x' }],
  settings,
  restore: true,
  resources: { limits: { memory: '2Gi' } },
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'brokers', operator: 'Exists' }],
  spreadOverZones: 'require',
  service: { type: 'LoadBalancer' },
  podDisruptionBudget: { enabled: false },
  serviceMonitor: { enabled: true, labels: { release: 'monitoring' } },
};
const everything = { ...switches, storage, settingsJob: { secretName: 'administrator' } };

const host = await makePrivateHost(t);
const plane = await ControlPlane.start(host);
const chart = packChart(host.folder);
await plane.kubectl(['label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted']);
for (const kind of ['ServiceMonitor', 'PrometheusRule']) await defineKind(kind);

/** Accepts any content. `deploy/chart.test.ts` checks these objects against the schemas of the Prometheus Operator. */
async function defineKind(kind: string): Promise<void> {
  const [plural, group] = [`${kind.toLowerCase()}s`, 'monitoring.coreos.com'];
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  await plane.kubectl(['apply', '--filename=-'], {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  });
  await plane.kubectl(['wait', '--for=condition=Established', `crd/${plural}.${group}`]);
}

async function packEarlierChart(): Promise<string> {
  const clone = join(host.folder, 'earlier');
  mkdirSync(clone);
  await runCommand(['git', 'archive', `--output=${clone}/source.tar`, releasedCommits[newestRelease]], { cwd: root });
  await runCommand(['tar', '-xf', 'source.tar'], { cwd: clone });
  return packChart(host.folder, `v${newestRelease}`, clone);
}

/** What the server has stored for a release, without what changes with each write. */
async function objectsOf(release: string): Promise<readonly object[]> {
  const kinds = 'statefulsets,services,configmaps,secrets,poddisruptionbudgets,servicemonitors,prometheusrules';
  const objects = await plane.list<Record<string, unknown>>(kinds, `app.kubernetes.io/name=${release}`);
  return objects.map(({ kind, spec, data }) => ({ kind, spec, data }));
}

/** The server validates a pod more strictly than its template. */
async function awaitPods(release: string, count: number): Promise<void> {
  await until(
    `${count} pods`,
    async () => (await plane.list('pods', `app.kubernetes.io/name=${release}`)).length === count,
  );
}

t.test('this test has every value of the chart', async (t) => {
  const defaults = parse(readFileSync(join(root, 'deploy/helm/lockstep/values.yaml'), 'utf8')) as object;
  t.strictSame(Object.keys(everything).toSorted(), Object.keys(defaults).toSorted());
});

t.test('an upgrade sets each switch, and a rollback takes it back', async (t) => {
  await plane.helm(['install', 'shop', chart]);
  await awaitPods('shop', 3);
  const installed = await objectsOf('shop');
  for (const [name, value] of Object.entries(switches)) {
    await plane.helm(['upgrade', 'shop', chart], { [name]: value });
    t.strictNotSame(await objectsOf('shop'), installed, `${name} is set`);
    await plane.helm(['rollback', 'shop']);
    t.strictSame(await objectsOf('shop'), installed, `${name} is taken back`);
  }
  await t.rejects(plane.helm(['upgrade', 'shop', chart], { storage }), /Forbidden/, 'storage cannot be changed');
  await plane.helm(['rollback', 'shop']);
  t.strictSame(await objectsOf('shop'), installed);
});

t.test('an installation with all switches gets its pods, and leaves its volumes when it is removed', async (t) => {
  t.equal(await plane.helm(['install', 'bank', chart], everything), 1, 'a job applies the settings');
  await awaitPods('bank', everything.replicas);
  await plane.helm(['uninstall', 'bank']);
  await awaitPods('bank', 0);
  t.equal((await plane.list('persistentvolumeclaims', 'app.kubernetes.io/name=bank')).length, everything.replicas);
});

t.test(`a release of ${newestRelease} is upgraded and rolled back, each time with its settings`, async (t) => {
  // The server refuses the chart of 0.6.0 with `restore` and without `image`.
  const values = { ...everything, image: '', restore: false };
  t.equal(await plane.helm(['install', 'mill', await packEarlierChart()], values), 1);
  const installed = await objectsOf('mill');
  t.notMatch(JSON.stringify(installed), releasedImage);
  t.equal(await plane.helm(['upgrade', 'mill', chart, '--reuse-values']), 1);
  t.match(JSON.stringify(await objectsOf('mill')), releasedImage);
  t.equal(await plane.helm(['rollback', 'mill']), 1);
  t.strictSame(await objectsOf('mill'), installed);
});
