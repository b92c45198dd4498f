import { assert } from '@lockstep/kernel';
import type { LogPosition, NodeId } from '@lockstep/kernel';
import { chooseStateMachine } from './membership/founding-configuration.ts';
import { ReservedDisk } from './disk-limits/reserved-disk.ts';
import { capLevels } from './levels.ts';
import { LiveSet } from './live-set.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from './replicated-log-options.ts';
import type { Identity } from './storage-types.ts';
import type { Storage } from './storage/storage.ts';
import { HistoryFile } from './storage/history-file.ts';
import { openStorage } from './storage/index.ts';
import type { StateMachine } from './types.ts';
import { checkHeldLevel, isUnusedLog } from './upgrade/old-levels.ts';

/** Disk space reserved for operations that must continue when the disk is full. */
const reservedSegments = 2;

/** An opened data directory. `live`: the records that the recovered state refers to. */
export interface DataDirectory {
  readonly disk: ReservedDisk;
  readonly storage: Storage;
  readonly live: LiveSet;
  readonly history: HistoryFile;
  /** See `ReplicatedLogStatus.lostEnd`. */
  readonly lostEnd?: string;
}

/**
 * Opens this node's data directory, recovers the log, and restores the state machine from the newest snapshot.
 * @throws ForeignDataError, NewerFormatError, CorruptionError, DiskError
 */
export async function openDataDirectory(
  options: ReplicatedLogOptions,
  settings: ReplicatedLogSettings,
): Promise<DataDirectory> {
  const { log, clock } = options;
  const { segmentBytes, fsync, cacheBytes } = settings;
  const disk = await ReservedDisk.open(options.disk, log, reservedSegments * segmentBytes);
  const levels = capLevels(options.levelMax ?? null);
  const checkLevelInUse = (level: number): void => {
    if (options.holdsLevel === true) checkHeldLevel(level, levels.min);
  };
  const storage = await openStorage({
    disk,
    log,
    clock,
    segmentBytes,
    fsync,
    cacheBytes,
    lostEnd: options.recoveryMachine === undefined ? 'refuse' : 'accept',
    machine: options.machine.formats ?? null,
    levelMax: levels.max,
    checkLevelInUse,
    program: options.program ?? null,
    checksInvariants: options.checksInvariants ?? false,
  });
  let history: HistoryFile | null = null;
  try {
    // The level of a damaged log, or of one without a configuration entry, is known only now.
    const { recovered } = storage;
    if (!isUnusedLog(recovered)) checkLevelInUse(recovered.configurations.at(-1)?.configuration.level ?? 1);
    history = await HistoryFile.open({ disk, clock, fsync }, recovered);
    return { disk, storage, history, live: await recoverState(options, storage) };
  } catch (error) {
    await history?.close();
    await storage.close();
    throw error;
  }
}

/**
 * Checks that the data belongs to this node, then restores the state machine from the newest snapshot on disk. Resolves
 * with the records that its state refers to.
 * @throws ForeignDataError, NewerFormatError, CorruptionError
 */
async function recoverState(options: ReplicatedLogOptions, storage: Storage): Promise<LiveSet> {
  checkIdentity(options, storage);
  const index = storage.recovered.snapshotIndex;
  return index === 0 ? new LiveSet() : loadState(storage, chooseStateMachine(options, storage), index);
}

/** Restores the state machine from the newest snapshot. Resolves with the records that its state refers to. */
export async function loadState(storage: Storage, machine: StateMachine, index: number): Promise<LiveSet> {
  const live = new LiveSet();
  const restore = machine.restore((position) => {
    // Called for each live record, so the message is only built on failure.
    if (position > index) assert(false, `the snapshot of entry ${index} refers to ${position}, which is not in it`);
    live.retain(position);
  });
  await storage.snapshots.load((chunk) => restore.write(chunk));
  restore.finish(index as LogPosition);
  return live;
}

/** The data directory belongs to another node or another logical broker. */
class ForeignDataError extends Error {
  override readonly name = 'ForeignDataError';
}

/**
 * Checks that the data directory belongs to this node of this logical broker.
 * @throws ForeignDataError, or an Error that names the inconsistency.
 */
function checkIdentity(options: ReplicatedLogOptions, storage: Storage): void {
  const { node, broker, members, listen } = options;
  const { identity, recovered } = storage;
  const ids = members.map((member) => member.id);
  assert(new Set(ids).size === ids.length && ids.includes(node), 'the members must be distinct and include this node');
  assert(listen !== null || ids.length === 1, 'a member of a cluster needs an address to listen at');
  if (identity === null) {
    // A node that stopped while joining may have stored its standing, but no entries.
    if (recovered.lastIndex === 0 && recovered.hardState.term === 0) return;
    throw new Error('the data directory holds a journal but no identity: it is incomplete, so the node does not start');
  }
  checkOwner(identity, broker, node);
}

function checkOwner(identity: Identity, broker: string, node: NodeId): void {
  if (identity.broker === broker && identity.node === node) return;
  throw new ForeignDataError(
    `the data directory belongs to node ${identity.node} of the logical broker ${identity.broker}, not to node ${node} of ${broker}`,
  );
}
