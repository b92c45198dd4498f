import { Buffer } from 'node:buffer';

import type { NodeId, Random } from '@lockstep/kernel';

import { makeClusterId } from '../driver/cluster/cluster-id.ts';
import { LiveSet } from '../driver/live-set.ts';
import { takeOver, withStorage } from '../driver/standby/take-over.ts';
import type { ClosedLogPorts } from '../driver/standby/take-over.ts';
import { makeEntry } from '../driver/storage/record.ts';
import type { RecoveryMachine } from '../driver/types.ts';
import { entryKind } from '../node/index.ts';

export interface SavedRecord {
  readonly index: number;
  readonly term: number;
  readonly command: Uint8Array;
}

/** The state of a cluster after one of its entries. */
export interface SavedState {
  readonly clusterId: string;
  readonly index: number;
  readonly term: number;
  readonly chunks: Iterable<Uint8Array>;
  /**
   * The records that the state refers to, in ascending order; some records may be missing. Each batch becomes a file.
   */
  readonly records: AsyncIterable<readonly SavedRecord[]>;
}

/**
 * Writes a saved state into an empty directory, and continues it as a new cluster (`takeOver`). The caller keeps nodes
 * from starting until it has finished (`restorePath`). @throws DiskError
 */
export async function installState(
  ports: ClosedLogPorts & { readonly random: Random },
  { broker, node }: { readonly broker: string; readonly node: NodeId },
  { clusterId, index, term, chunks, records }: SavedState,
  machine: RecoveryMachine,
): Promise<void> {
  await withStorage(ports, async (storage) => {
    const [incarnation, members] = [makeClusterId(ports.random), [node]];
    await storage.writeIdentity({ formatVersion: 1, broker, node, clusterId, incarnation, members, state: 'founded' });
    for await (const batch of records) {
      const entries = batch.map((one) => makeEntry(one.index, one.term, entryKind.command, one.command));
      await storage.addRecordBatches([Buffer.concat(entries.map(({ record }) => record))]);
    }
    const snapshot = await storage.snapshots.create(index, term, null, chunks);
    const hardState = { term, votedFor: node, standing: 'voter' } as const;
    await storage.installSnapshot(snapshot, hardState, { committedIndex: 0, live: new LiveSet() });
  });
  await takeOver(ports, machine);
}

/**
 * Lets the only member add the nodes of its configuration when they connect: see `RestoreGate` and `RestoredMembers`.
 * Those in `otherSite` become standby members.
 */
export function admitConfiguredNodes(ports: ClosedLogPorts, otherSite: readonly string[] = []): Promise<void> {
  return withStorage(ports, (storage) =>
    storage.changeIdentity((identity) => ({ ...identity, admitted: [], otherSite, restore: 'waiting' })),
  );
}
