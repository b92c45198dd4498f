import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { IStatefulSet } from 'kubernetes-models/apps/v1';
import type { IConfigMap, IContainer, IProbe } from 'kubernetes-models/v1';
import { parseAllDocuments } from 'yaml';

export const root: string = join(import.meta.dirname, '../..');

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
}

/** Reads the objects of a file in `deploy/kubernetes`. */
export function readManifests(name: string): readonly Manifest[] {
  return parseManifests(readFileSync(join(root, 'deploy/kubernetes', name), 'utf8'));
}

export function parseManifests(text: string): readonly Manifest[] {
  return parseAllDocuments(text).map((document) => document.toJS() as Manifest);
}

/** The settings by which Kubernetes runs and replaces the nodes. */
export interface PodSettings {
  readonly statefulSet: IStatefulSet;
  readonly container: IContainer;
  readonly readiness: IProbe;
  readonly liveness: IProbe;
  readonly gracePeriodSeconds: number;
  readonly preStop: readonly string[];
  /** The configuration file of the nodes. */
  readonly config: string;
}

/** @throws Error if a setting is missing */
export function readPodSettings(): PodSettings {
  const manifests = readManifests('lockstep.yaml');
  const find = <T>(kind: string): T => manifests.find((manifest) => manifest.kind === kind) as T;
  const statefulSet = find<IStatefulSet>('StatefulSet');
  const pod = statefulSet.spec?.template.spec;
  const container = pod?.containers[0];
  const config = find<IConfigMap>('ConfigMap').data?.['lockstep.yaml'];
  const { readinessProbe: readiness, livenessProbe: liveness, lifecycle } = container ?? {};
  const preStop = lifecycle?.preStop?.exec?.command;
  const gracePeriodSeconds = pod?.terminationGracePeriodSeconds;
  if (container === undefined || config === undefined) throw new Error('the manifests have no node');
  if (readiness === undefined || liveness === undefined) throw new Error('the node has no probes');
  if (preStop === undefined || gracePeriodSeconds === undefined) throw new Error('the node has no time to stop');
  return { statefulSet, container, readiness, liveness, gracePeriodSeconds, preStop, config };
}
