/** Renders the Helm chart. `test/kubernetes` runs its pods. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import type { IJob } from 'kubernetes-models/batch/v1';
import type { IConfigMap, ISecret, IService } from 'kubernetes-models/v1';
import t from 'tap';
import { parse } from 'yaml';

import {
  alertRules,
  chartVersion,
  helmProgram,
  lintChart,
  packChart,
  plainManifests,
  releasedImage,
  renderChart,
  renderInstallation,
} from './helm.ts';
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
  webSocketTls: { secretName: 'public' },
  advertise: { stomp: 'shop.example:61613' },
  env: [{ name: 'LOCKSTEP_SECRETS_LYON', value: 'x' }],
  settings,
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'brokers', operator: 'Exists' }],
  spreadOverZones: 'require',
  service: { type: 'LoadBalancer' },
  webSocketService: { enabled: true, annotations: { 'example.com/scheme': 'public' } },
  openwire: { enabled: true },
  holdFeatureLevel: true,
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
  t.equal(
    secret.metadata?.annotations,
    undefined,
    'the secret is not a hook, so the rollback restores it before the job',
  );
});

t.test('the WebSocket listener can have a certificate of its own', async (t) => {
  const values = {
    tls: { enabled: true },
    webSocketTls: { secretName: 'public' },
    advertise: { ws: 'shop.example:443' },
  };
  const [file] = Object.values(renderOne<IConfigMap>(values, 'config.yaml', 'ConfigMap').data!);
  const mountPath = '/etc/lockstep-websocket-tls';
  t.same((parse(file!) as { listeners: unknown }).listeners, [
    { stomps: '0.0.0.0:61613' },
    {
      wss: '0.0.0.0:61614',
      advertise: 'shop.example:443',
      tls: { cert: `${mountPath}/tls.crt`, key: `${mountPath}/tls.key` },
    },
  ]);
  const pod = renderOne<IStatefulSet>(values, 'nodes.yaml', 'StatefulSet').spec!.template.spec!;
  t.same(pod.containers[0]!.volumeMounts!.at(-1), { name: 'websocket-tls', mountPath });
  t.same(pod.volumes!.at(-1), { name: 'websocket-tls', secret: { secretName: 'public' } });
  t.notMatch(renderChart('shop', { webSocketTls: null }), 'websocket', 'the values of an earlier chart');
});

t.test(
  'a host name in `advertise` gets the port of its Service, and Helm refuses what a node would refuse',
  async (t) => {
    const advertised = (values: object): unknown => {
      const [file] = Object.values(renderOne<IConfigMap>(values, 'config.yaml', 'ConfigMap').data!);
      return (parse(file!) as { listeners: readonly { advertise: string }[] }).listeners.map(
        ({ advertise }) => advertise,
      );
    };
    const advertise = { stomp: 'shop.example', ws: 'shop.example' };
    t.strictSame(advertised({ advertise }), ['shop.example:61613', 'shop.example:61614']);
    t.strictSame(advertised({ advertise, webSocketService: { enabled: true } }), [
      'shop.example:61613',
      'shop.example:443',
    ]);
    t.strictSame(advertised({ advertise: { stomp: '[2001:db8::1]', ws: '192.0.2.1:65535' } }), [
      '[2001:db8::1]:61613',
      '192.0.2.1:65535',
    ]);
    t.throws(() => advertised({ advertise, service: { type: 'NodePort' } }), /advertise.stomp needs a port/);
    for (const ws of ['wss://shop.example', 'shop.example:0', 'shop.example:65536', 'shop.example/ws', '2001:db8::1'])
      t.throws(() => advertised({ advertise: { ws } }), /advertise.ws/, ws);
  },
);

t.test('the Service for WebSocket publishes no other port', async (t) => {
  const published = (values: object): unknown =>
    (parseManifests(renderChart('shop', values, 'services.yaml')) as readonly IService[])
      .filter(({ spec }) => spec?.type === 'LoadBalancer')
      .flatMap(({ metadata, spec }) => spec!.ports!.map((one) => `${metadata!.name}:${one.port} ${one.targetPort}`));
  t.same(published({ webSocketService: { enabled: true } }), ['shop-websocket:443 ws']);
  t.same(published({ service: { type: 'LoadBalancer' } }), ['shop:61613 stomp', 'shop:61614 ws', 'shop:8161 admin']);
  t.same(published({ webSocketService: null }), [], 'the values of an earlier chart');
});

t.test('the port for JMS clients is open only on request, and follows `tls`', async (t) => {
  const openwire = { enabled: true };
  const rendered = renderChart('shop', { openwire });
  for (const part of ['- openwire: 0.0.0.0:61616', 'containerPort: 61616', 'port: 61616, targetPort: openwire'])
    t.match(rendered, part);
  t.match(renderChart('shop', { openwire, tls: { enabled: true } }), '- openwires: 0.0.0.0:61616');
  for (const values of [{}, { openwire: null }]) t.notMatch(renderChart('shop', values), '61616');
});

t.test('the hold of the feature level is a variable, which earlier versions ignore', async (t) => {
  const pod = renderOne<IStatefulSet>({ holdFeatureLevel: true }, 'nodes.yaml', 'StatefulSet').spec!.template.spec!;
  t.strictSame(pod.containers[0]!.env!.at(-1), { name: 'LOCKSTEP_HOLD_FEATURE_LEVEL', value: 'true' });
  t.notMatch(renderChart('shop', {}), 'HOLD_FEATURE_LEVEL');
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
  const directory = t.testdir({});
  t.throws(() => packChart(directory, 'v0.0.1'), /the tag is v0\.0\.1, but package\.json has/);
  const chart = packChart(directory);
  t.match(renderInstallation(['shop', chart], directory), `image: ${releasedImage}\n`);
  const values = execFileSync(helmProgram, ['show', 'values', chart], { encoding: 'utf8' });
  t.notMatch(values, chartVersion, '`--reuse-values` keeps no version');
  t.match(renderInstallation(['shop', chart, '--set=image=mine:1'], directory), 'image: mine:1\n');
});
