/** The data of clusters of released versions that were killed under load. `make-killed-clusters.ts` writes it. */
import { fileURLToPath } from 'node:url';

import type { ReleasedVersion } from '../harness/released-build.ts';

export interface KilledCluster {
  readonly name: string;
  readonly version: ReleasedVersion;
  /** Node c is a witness. */
  readonly hasWitness?: true;
}

/** The file `facts.json` of an archive. */
export interface KilledFacts {
  /** The node that was killed first. It lacks the last confirmed messages. */
  readonly behind: string;
  /** The messages of `loadQueue` are numbered from 0, and this many have their RECEIPT. */
  readonly confirmed: number;
}

export const killedClusters: readonly KilledCluster[] = [
  { name: '0.1.0', version: '0.1.0' },
  { name: '0.4.0-witness', version: '0.4.0', hasWitness: true },
  { name: '0.6.0', version: '0.6.0' },
  { name: '0.9.0', version: '0.9.0' },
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
