/** Compares the files in `deploy` with the schemas of Kubernetes and the Prometheus Operator. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { Service } from 'kubernetes-models/v1';
import t from 'tap';
import { parse } from 'yaml';

import { stopMsMax } from '@lockstep/platform/program';

import { compileAsTypes, validate as validateObject } from './kubernetes-schemas.ts';
import { readManifests, readPodSettings, root } from './manifests.ts';
import { filesWithStopTime } from './stop-times.ts';

const manifests = [...readManifests('lockstep.yaml'), ...readManifests('service-monitor.yaml')];

t.test('Kubernetes accepts the manifests', async (t) => {
  t.equal(manifests.length, 6);
  for (const manifest of manifests) t.doesNotThrow(() => validateObject(manifest), manifest.kind);
  t.equal(compileAsTypes(manifests), '');
  const misspelt = { ...manifests[0]!, dada: {} };
  t.match(compileAsTypes([misspelt]), /dada.* does not exist/);
});

t.test('systemd never stops restarting a node', async (t) => {
  const unit = readFileSync(join(root, 'deploy/systemd/lockstep@.service'), 'utf8');
  t.match(unit, /^Restart=always$/m);
  // The key has no effect outside the section [Unit].
  t.match(/^\[Unit\]$.*?^\[Service\]$/ms.exec(unit)?.[0], /^StartLimitIntervalSec=0$/m);
});

t.test('nothing kills a node before its own limit for a stop: run `pnpm run manifests`', async (t) => {
  for (const [path, text] of filesWithStopTime()) t.equal(readFileSync(path, 'utf8'), text, path);
  const { gracePeriodSeconds, preStop } = readPodSettings();
  t.ok(gracePeriodSeconds > Number(preStop[1]) + stopMsMax / 1000, 'the grace period includes preStop');
});

t.test('names and ports match between the manifests', async (t) => {
  const { statefulSet, container, readiness, liveness, config } = readPodSettings();
  const { replicas = 1, serviceName } = statefulSet.spec!;
  const names = Array.from({ length: replicas }, (_, i) => `lockstep-${i}`);
  const { cluster } = parse(config) as { readonly cluster: { readonly members: Readonly<Record<string, string>> } };
  t.same(cluster.members, Object.fromEntries(names.map((name) => [name, `${name}.${serviceName}:61619`])));
  const ports = new Set((container.ports ?? []).map(({ name }) => name));
  const services = manifests.filter(({ kind }) => kind === 'Service').map((manifest) => new Service(manifest as never));
  const targets = services.flatMap(({ spec }) => (spec?.ports ?? []).map(({ targetPort }) => targetPort));
  for (const port of [...targets, readiness.httpGet?.port, liveness.httpGet?.port])
    t.ok(ports.has(String(port)), `${port}`);
  const nodes = services.find(({ metadata }) => metadata?.name === serviceName);
  t.match(nodes?.spec, { clusterIP: 'None', publishNotReadyAddresses: true });
});
