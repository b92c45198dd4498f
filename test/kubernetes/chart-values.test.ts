/** Sets each value of the packed chart at a real API server. The pods are admitted, but have no image. `guide.test.ts` runs pods. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import { parse } from 'yaml';

import { Engine } from '../containers/engine.ts';
import { packChart, packReleasedChart, releasedImage } from '../deploy/helm.ts';
import { newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { root } from '../package/run-command.ts';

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
  webSocketTls: { secretName: 'public' },
  webSocketService: { enabled: true },
  openwire: { enabled: true },
  holdFeatureLevel: true,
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

const engine = new Engine(t);
const chart = packChart(engine.folder);

t.before(async () => {
  await engine.startDocker();
  await engine.startKubernetes(['lockstep']);
  await engine.run(`kubectl label namespace ${engine.name} pod-security.kubernetes.io/enforce=restricted`);
  for (const kind of ['ServiceMonitor', 'PrometheusRule']) await defineKind(kind);
});

/** Accepts any content. `deploy/chart.test.ts` checks these objects against the schemas of the Prometheus Operator. */
async function defineKind(kind: string): Promise<void> {
  const [plural, group] = [`${kind.toLowerCase()}s`, 'monitoring.coreos.com'];
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  };
  await engine.run('kubectl apply --filename=-', JSON.stringify(definition));
  await engine.run(`kubectl wait --for=condition=Established crd/${plural}.${group}`);
}

/** The Job for the settings is left out, because it would wait for a broker. */
function helm(args: readonly string[], values?: object): Promise<string> {
  const command = `helm ${args.join(' ')} --no-hooks`;
  return values === undefined ? engine.run(command) : engine.run(`${command} --values=-`, JSON.stringify(values));
}

async function list(kinds: string, release: string): Promise<readonly Record<string, unknown>[]> {
  const answer = await engine.run(`kubectl get ${kinds} --selector=app.kubernetes.io/name=${release} --output=json`);
  return (JSON.parse(answer) as { readonly items: readonly Record<string, unknown>[] }).items;
}

/** What the server has stored for a release, without what changes with each write. */
async function objectsOf(release: string): Promise<readonly object[]> {
  const kinds = 'statefulsets,services,configmaps,secrets,poddisruptionbudgets,servicemonitors,prometheusrules';
  const objects = await list(kinds, release);
  return objects.map(({ kind, spec, data }) => ({ kind, spec, data }));
}

/** The server validates a pod more strictly than its template. */
async function awaitPods(release: string, count: number): Promise<void> {
  await until(`${count} pods`, async () => (await list('pods', release)).length === count);
}

t.test('this test has every value of the chart', async (t) => {
  const defaults = parse(readFileSync(join(root, 'deploy/helm/lockstep/values.yaml'), 'utf8')) as object;
  t.strictSame(Object.keys(everything).toSorted(), Object.keys(defaults).toSorted());
});

t.test('an upgrade sets each switch, and a rollback takes it back', async (t) => {
  await helm(['install', 'shop', chart]);
  await awaitPods('shop', 3);
  const installed = await objectsOf('shop');
  for (const [name, value] of Object.entries(switches)) {
    await helm(['upgrade', 'shop', chart], { [name]: value });
    t.strictNotSame(await objectsOf('shop'), installed, `${name} is set`);
    await helm(['rollback', 'shop']);
    t.strictSame(await objectsOf('shop'), installed, `${name} is taken back`);
  }
  await t.rejects(helm(['upgrade', 'shop', chart], { storage }), /Forbidden/, 'storage cannot be changed');
  await helm(['rollback', 'shop']);
  t.strictSame(await objectsOf('shop'), installed);
});

t.test('an installation with all switches gets its pods, and leaves its volumes when it is removed', async (t) => {
  await helm(['install', 'bank', chart], everything);
  await awaitPods('bank', everything.replicas);
  await helm(['uninstall', 'bank']);
  await awaitPods('bank', 0);
  t.equal((await list('persistentvolumeclaims', 'bank')).length, everything.replicas);
});

t.test(`a release of ${newestRelease} with all switches is upgraded and rolled back`, async (t) => {
  const values = { ...everything, image: '' };
  await helm(['install', 'mill', await packReleasedChart(engine.folder, newestRelease)], values);
  const installed = await objectsOf('mill');
  t.notMatch(JSON.stringify(installed), releasedImage);
  await helm(['upgrade', 'mill', chart, '--reuse-values']);
  t.match(JSON.stringify(await objectsOf('mill')), releasedImage);
  await helm(['rollback', 'mill']);
  t.strictSame(await objectsOf('mill'), installed);
});
