/** The data of clusters of released versions that were killed under load. `make-killed-clusters.ts` writes it. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import type { Test } from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';

export interface KilledCluster {
  readonly name: string;
  readonly version: ReleasedVersion;
  /** Node c is a witness. */
  readonly hasWitness?: true;
  /** This earlier version has founded the cluster, and node a has held its feature level ever since. */
  readonly heldSince?: ReleasedVersion;
  /** The nodes were stopped with SIGTERM, and not killed. */
  readonly isStopped?: true;
}

/** The file `facts.json` of an archive. */
export interface KilledFacts {
  /** The node that was killed first. It lacks the last confirmed messages. */
  readonly behind: string;
  /** The messages of `loadQueue` are numbered from 0, and this many have their RECEIPT. */
  readonly confirmed: number;
}

/** The last release at the level of the release before it. */
export const heldCluster: KilledCluster = { name: '0.11.0-level-10', version: '0.11.0', heldSince: '0.10.0' };

export const killedClusters: readonly KilledCluster[] = [
  { name: '0.1.0', version: '0.1.0' },
  { name: '0.4.0-witness', version: '0.4.0', hasWitness: true },
  { name: '0.6.0', version: '0.6.0' },
  { name: '0.9.0', version: '0.9.0' },
  { name: '0.10.0', version: '0.10.0' },
  { name: '0.10.0-witness-stopped', version: '0.10.0', hasWitness: true, isStopped: true },
  { name: '0.11.0', version: '0.11.0' },
  heldCluster,
];

export const loadQueue = '/queue/load';
/** Small segments, so that the nodes soon write records and a snapshot. */
export const smallFiles = 'journal: { segmentBytes: 512KiB }';

export function archiveOf({ name }: KilledCluster): string {
  return fileURLToPath(new URL(`data/${name}.tgz`, import.meta.url));
}

export function witnessFlags({ hasWitness }: KilledCluster, id: string): readonly string[] {
  return hasWitness === true && id === 'c' ? ['--witness'] : [];
}

/** Returns a cluster with the data of the archive. All nodes are down. */
export async function unpackCluster(t: Test, killed: KilledCluster): Promise<ProcessCluster> {
  const flagsOf = async (id: string): Promise<readonly string[]> => witnessFlags(killed, id);
  const cluster = await ProcessCluster.prepare({ config: smallFiles, hasDefaultElection: true, age: null, flagsOf });
  t.teardown(() => cluster.stop(!t.passing()));
  execFileSync('tar', ['-xzf', archiveOf(killed), '--no-same-owner', '-C', cluster.directory]);
  return cluster;
}
