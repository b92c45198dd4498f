/** Lets the log of a simulated run start at a high position, to find numbers that overflow their formats. */
import { Broker, defaultBrokerOptions } from '@lockstep/core';
import type { BrokerId, Clock, Disk, LogPosition, NodeId } from '@lockstep/kernel';
import { silentLogger } from '@lockstep/kernel';
import { openStorage, SnapshotWriter } from '@lockstep/raft-log/offline';
import type { SimRandom } from '@lockstep/testkit';

import { knownSeeds } from './known-seeds.ts';

/** Positions above which a number no longer fits a smaller format. */
const boundaries = [2 ** 31, 2 ** 32, 2 ** 33, 2 ** 42, 2 ** 52 - 2 ** 20];
/** A run writes some thousand entries, so many runs cross the boundary. */
const beforeBoundary = 2000;
/** The log of a known seed starts at 0, because another start would change the seed's run. */
const fixedSeeds = new Set(knownSeeds.map(({ seed }) => seed));
const noLiveRecords = { size: 0, has: () => false, countBetween: () => 0, next: () => null };

/** Selects the position at which the log of a run starts: 0 in half of the runs. */
export function drawLogStart(random: SimRandom, seed: number): number {
  if (random.chance(0.5) || fixedSeeds.has(seed)) return 0;
  return random.pick(boundaries) - random.below(beforeBoundary);
}

/** The state of an empty broker at a position. */
function emptyState(position: number): Iterable<Uint8Array> {
  const broker = new Broker({ ...defaultBrokerOptions, wallMs: () => 0 });
  let opening: Uint8Array | null = null;
  broker.startMastership({
    propose: ([command]) => {
      opening = command!.slice();
      return position as LogPosition;
    },
  });
  broker.resign();
  broker.apply(position as LogPosition, opening!, { retain: () => {}, release: () => {} }, []);
  return broker.replica.snapshot();
}

export interface Founder {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly broker: BrokerId;
  readonly node: NodeId;
  readonly members: readonly NodeId[];
  readonly witnesses: readonly NodeId[];
}

/** Prepares an empty disk as that of a founder whose log starts at a position, with a snapshot of the state there. */
export async function startLogAt(position: number, founder: Founder): Promise<void> {
  const { disk, clock, broker, node, members, witnesses } = founder;
  const options = { disk, clock, log: silentLogger, segmentBytes: 4096, fsync: 'always' } as const;
  const storage = await openStorage(options);
  const identity = {
    broker,
    node,
    clusterId: 'simulated',
    incarnation: `${node}-1`,
    members,
    state: 'founded',
  } as const;
  await storage.writeIdentity(
    witnesses.length === 0 ? { formatVersion: 1, ...identity } : { formatVersion: 2, ...identity, witnesses },
  );
  const hardState = { term: 1, votedFor: null, standing: 'voter' } as const;
  await new Promise<void>((resolve) => {
    storage.write({ hardState, entries: [] }, resolve);
  });
  const state = witnesses.includes(node) ? [] : emptyState(position);
  const snapshot = await writeSnapshot(disk, position, state);
  // Like a snapshot from a leader: the journal restarts after it.
  const receiver = await storage.snapshots.receive(position, 1, snapshot.length);
  await receiver.write(snapshot);
  const damage = await receiver.finish(() => {});
  if (damage !== null) throw new Error(damage);
  await storage.installSnapshot(receiver, null, { committedIndex: 0, live: noLiveRecords });
  await storage.close();
}

async function writeSnapshot(disk: Disk, index: number, state: Iterable<Uint8Array>): Promise<Uint8Array> {
  const file = await disk.open('founding', 'create');
  const writer = new SnapshotWriter(file);
  await writer.begin({ index, term: 1, configuration: null });
  for (const chunk of state) await writer.add(chunk);
  const bytes = new Uint8Array(await writer.end());
  await file.read(bytes, 0);
  await file.close();
  await disk.remove('founding');
  return bytes;
}
