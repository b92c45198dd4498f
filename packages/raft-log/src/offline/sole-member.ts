import type { Clock, Disk, Logger, LogPosition, NodeId, Random } from '@lockstep/kernel';
import { makeClusterId } from '../driver/cluster/cluster-bootstrap.ts';
import { supportedLevels } from '../driver/levels.ts';
import { LiveSet } from '../driver/live-set.ts';
import { loadState } from '../driver/data-directory.ts';
import type { Identity } from '../driver/storage-types.ts';
import type { Storage } from '../driver/storage/storage.ts';
import { openStorage } from '../driver/storage/open-storage.ts';
import { entryPayload, makeConfigurationEntry } from '../driver/storage/record.ts';
import type { StateMachine } from '../driver/types.ts';
import { configurationOf, entryKind } from '../node/index.ts';

/** More entries than a log is expected to have lost at its end. */
const lostEntriesMax = 1_000_000_000;
const readBytesMax = 4 * 1024 * 1024;

export interface SoleMemberPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Turns a data directory into that of a new cluster with this node as its only member. All entries in its log,
 * committed or not, become valid. The new cluster id separates it from the members of the old cluster. Can be repeated
 * after a crash. Returns the new cluster id.
 * @throws CorruptionError, NewerFormatError, DiskError; an Error when the directory does not belong to a cluster member
 */
export async function becomeSoleMember({ disk, clock, random, log }: SoleMemberPorts): Promise<string> {
  const storage = await open({ disk, clock, log });
  try {
    const { identity } = storage;
    if (identity?.state !== 'founded') throw new Error('the data directory does not belong to a cluster member');
    const { node, broker } = identity;
    const clusterId = makeClusterId(random);
    const sole: Identity = {
      formatVersion: 1,
      broker,
      node,
      clusterId,
      members: [node],
      state: 'founded',
      incarnation: makeClusterId(random),
    };
    // Write the identity first: it separates this node from the old cluster, so that it cannot outvote the old members
    // even if a later step fails.
    await storage.writeIdentity(sole);
    await appendConfiguration(storage, node);
    return clusterId;
  } finally {
    await storage.close();
  }
}

/**
 * For the only member, whose log may have lost its end: continues the log far behind it, so that no position is used
 * twice. `machine` gets all commands, and its snapshot replaces the log. After a crash, the log is as it was before or
 * as it is afterwards.
 * @throws CorruptionError, NewerFormatError, DiskError
 */
export async function skipLostEntries(ports: Omit<SoleMemberPorts, 'random'>, machine: StateMachine): Promise<void> {
  const storage = await open(ports);
  try {
    const { hardState, snapshotIndex, lastIndex, configurations } = storage.recovered;
    const live = snapshotIndex === 0 ? new LiveSet() : await loadState(storage, machine, snapshotIndex);
    for (let next = snapshotIndex + 1; next <= lastIndex;) {
      const entries = await storage.read(next, lastIndex, readBytesMax);
      next = entries.at(-1)!.index + 1;
      for (const entry of entries)
        if (entry.kind === entryKind.command)
          machine.apply([{ position: entry.index as LogPosition, payload: entryPayload(entry) }], live);
    }
    const configuration = configurations.at(-1) ?? null;
    const snapshot = await storage.snapshots.create(
      lastIndex + lostEntriesMax,
      hardState.term,
      configuration,
      machine.snapshot(),
    );
    await storage.installSnapshot(snapshot, null, { committedIndex: lastIndex, live });
  } finally {
    await storage.close();
  }
}

function open(ports: Omit<SoleMemberPorts, 'random'>): Promise<Storage> {
  // The segment size matters only for the little that is written here.
  return openStorage({ ...ports, segmentBytes: 1024 * 1024, fsync: 'always', alone: true });
}

/** Appends the new configuration in a term above all earlier ones, so that this node's earlier votes do not matter. */
async function appendConfiguration(storage: Storage, node: NodeId): Promise<void> {
  const { hardState, lastIndex, terms, configurations } = storage.recovered;
  const term = Math.max(hardState.term, terms.at(-1)?.term ?? 0) + 1;
  const level = configurations.at(-1)?.configuration.level ?? supportedLevels.max;
  const entry = makeConfigurationEntry(lastIndex + 1, term, { ...configurationOf([node]), level });
  await new Promise<void>((resolve, reject) => {
    storage.onFailure(reject);
    storage.write({ hardState: { term, votedFor: node, standing: 'voter' }, entries: [entry] }, resolve);
  });
}
