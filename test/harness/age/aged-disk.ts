import { silentLogger } from '@lockstep/kernel';
import type { Clock, Disk, NodeId } from '@lockstep/kernel';
import { configurationOf, LiveSet, supportedLevels } from '@lockstep/raft-log';
import { entryKind, makeEntry, openStorage } from '@lockstep/raft-log/offline';

import type { Past } from './past.ts';

const recordsPerFile = 50_000;

export interface AgedMember {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly broker: string;
  readonly node: NodeId;
  /** All members with their addresses. All of them vote. */
  readonly addresses: Readonly<Record<string, string>>;
}

/** Fills an empty disk, real or simulated, as if its member had lived through `past` and had then compacted its log. */
export async function writePast(past: Past, { disk, clock, broker, node, addresses }: AgedMember): Promise<void> {
  const { index, term, chunks, records } = past;
  const members = Object.keys(addresses) as NodeId[];
  const options = { disk, clock, log: silentLogger, segmentBytes: 64 * 1024 * 1024, fsync: 'always' } as const;
  const storage = await openStorage(options);
  const identity = { broker, node, clusterId: 'aged', incarnation: `${node}-1`, members };
  await storage.writeIdentity({ formatVersion: 1, ...identity, state: 'founded' });
  for (let from = 0; from < records.length; from += recordsPerFile) {
    const batch = records.slice(from, from + recordsPerFile);
    const entries = batch.map((one) => makeEntry(one.index, one.term, entryKind.command, one.command));
    await storage.addRecordBatches([Buffer.concat(entries.map(({ record }) => record))]);
  }
  const level = supportedLevels.max;
  const configuration = { ...configurationOf(members), addresses: members.length > 1 ? addresses : {}, level };
  const snapshot = await storage.snapshots.create(index, term, { index: 1, configuration }, chunks);
  const hardState = { term, votedFor: null, standing: 'voter' } as const;
  await storage.installSnapshot(snapshot, hardState, { committedIndex: 0, live: new LiveSet() });
  await storage.close();
}
