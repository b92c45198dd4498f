import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { PrometheusRule } from '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/PrometheusRule';
import { ServiceMonitor } from '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/ServiceMonitor';
import { StatefulSet } from 'kubernetes-models/apps/v1';
import { Job } from 'kubernetes-models/batch/v1';
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1';
import { ConfigMap, Secret, Service } from 'kubernetes-models/v1';

import { root } from './manifests.ts';
import type { Manifest } from './manifests.ts';

const core = 'kubernetes-models/v1';
const models = {
  ConfigMap: { Model: ConfigMap, source: core },
  Secret: { Model: Secret, source: core },
  Job: { Model: Job, source: 'kubernetes-models/batch/v1' },
  Service: { Model: Service, source: core },
  PodDisruptionBudget: { Model: PodDisruptionBudget, source: 'kubernetes-models/policy/v1' },
  StatefulSet: { Model: StatefulSet, source: 'kubernetes-models/apps/v1' },
  PrometheusRule: {
    Model: PrometheusRule,
    source: '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/PrometheusRule',
  },
  ServiceMonitor: {
    Model: ServiceMonitor,
    source: '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1/ServiceMonitor',
  },
} as const;

/** @throws Error if the object does not match the schema of its kind */
export function validate(manifest: Manifest): void {
  new models[manifest.kind as keyof typeof models].Model(manifest as never).validate();
}

/**
 * The schemas allow unknown fields, which Kubernetes refuses. Compiling the objects against their TypeScript types
 * finds such fields.
 */
export function compileAsTypes(objects: readonly Manifest[]): string {
  // The compiler finds the models only from a folder of this package.
  const folder = mkdtempSync(join(root, 'test/node_modules/.manifests-'));
  const lines = objects.map((object, i) => {
    const { source } = models[object.kind as keyof typeof models];
    return `export const object${i}: import('${source}').I${object.kind} = ${JSON.stringify(object)};`;
  });
  writeFileSync(join(folder, 'manifests.ts'), lines.join('\n'));
  const options = ['--ignoreConfig', '--noEmit', '--strict', '--skipLibCheck', '--types', '', '--module', 'nodenext'];
  try {
    execFileSync(join(root, 'node_modules/.bin/tsc'), [...options, join(folder, 'manifests.ts')], { stdio: 'pipe' });
    return '';
  } catch (error) {
    return String((error as { readonly stdout: Buffer }).stdout);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
