import type { Clock, Disk, Logger, NodeId } from '@lockstep/kernel';
import type { ConfigurationAt } from '../node/index.ts';
import type { DurableWrite, Entry, HardState, RecoveredLog } from '../node/types.ts';
import type { LivePositions } from './live-set.ts';
import type { MachineFormats } from './types.ts';

/**
 * The owner of this data directory. Written when the cluster is founded or joined, and again when its membership
 * changes.
 */
export interface Identity {
  /** 2: it has fields that a program of feature level 1 would ignore. */
  readonly formatVersion: 1 | 2;
  readonly broker: string;
  readonly node: NodeId;
  readonly clusterId: string;
  /** Changes whenever a node starts with an empty disk. */
  readonly incarnation: string;
  /**
   * The members of the newest configuration that this node knows to be committed. Without one: the founding members, or
   * none when this node joined a cluster whose log holds its configuration.
   */
  readonly members: readonly NodeId[];
  /** Index of that configuration's entry; left out: the members are the founding ones. */
  readonly membersAt?: number;
  /** The members without a state machine, and this node if it has none, whether or not it is a member. */
  readonly witnesses?: readonly NodeId[];
  /** `founding`: this node is prepared, but no member has yet reported that all are; it has no vote yet. */
  readonly state: 'founding' | 'founded';
}

export interface StorageOptions {
  readonly disk: Disk;
  readonly log: Logger;
  /** Used only by `fsync: interval`. */
  readonly clock: Clock;
  /** Approximate size of a segment file; a longer entry gets a segment of its own. */
  readonly segmentBytes: number;
  /**
   * `interval` (one second) and `never` weaken the guarantee of a receipt, as the documentation says. Votes, snapshots
   * and finished segments are synced in any case.
   */
  readonly fsync: 'always' | 'interval' | 'never';
  /**
   * Bytes at the end of the journal to keep after a snapshot, for followers that are slightly behind. Default: one
   * segment.
   */
  readonly retainBytes?: number;
  /**
   * False: other members can restore records that are damaged here. Damage is then cut off, and this node becomes
   * `abstaining` first, until it has recovered everything. True: no member can, and damage is a `CorruptionError`. Left
   * out: derived from the newest intact configuration, or from the identity.
   */
  readonly alone?: boolean;
  /** Size limit of the cache for records read from disk. Default: 64 MiB. */
  readonly cacheBytes?: number;
  /** Detects stored data that the state machine cannot read. Left out: there is no such check. */
  readonly machine?: MachineFormats | null;
  /** The highest feature level that this program supports. Left out: that of `levels.ts`. */
  readonly levelMax?: number;
  /** This program's version, to store in the data directory. Left out: the stored version stays. */
  readonly program?: string | null;
}

/** The location of a record that can no longer be read. */
export interface RecordDamage {
  readonly position: number;
  readonly file: string;
  readonly offset: number;
  /** The problem, as a phrase that follows a colon. */
  readonly detail: string;
}

/**
 * `missing`: no file holds the record. A `RecordDamage`: no file holds an intact copy. An entry's record is a view of
 * immutable memory.
 */
export type RecordRead = Entry | RecordDamage | 'missing';

export interface LiveRead {
  /** Whole records in ascending order, concatenated (`parseRecords`). */
  readonly bytes: Uint8Array;
  /** The first position that was not read; one past the end of the range when all were. */
  readonly next: number;
  /** Live positions before `next` without an intact record on this disk. */
  readonly missing: readonly number[];
}

/** The part of the log that survives the installation of a snapshot. */
export interface KeptRecords {
  /** Entries up to this index are known to be committed. */
  readonly committedIndex: number;
  /** The records that the snapshot's state refers to. */
  readonly live: LivePositions;
}

/** For a log whose records are not needed once they are applied. */
export const noLiveRecords: LivePositions = { size: 0, has: () => false, countBetween: () => 0, next: () => null };

/** A file of the record store, as compaction sees it. */
export interface RecordFileInfo {
  readonly id: number;
  readonly path: string;
  /**
   * `segment`: a retired segment with everything that was ever written to it. `store`: a file that was written for its
   * records.
   */
  readonly kind: 'segment' | 'store';
  readonly firstPosition: number;
  readonly lastPosition: number;
  readonly count: number;
  /** Size of the file without its sidecar. */
  readonly bytes: number;
  /** Number of records that were found damaged. */
  readonly damagedCount: number;
}

/** Limits the rate of reads and writes: called after each number of bytes; the work continues when it resolves. */
export type IoPace = (bytes: number) => Promise<void>;

export interface RewriteResult {
  /** Number of records in the new files. */
  readonly kept: number;
  readonly bytes: number;
  /** Wanted records without an intact copy in any file. For `rewrite`: if there are any, nothing was changed. */
  readonly damaged: readonly number[];
}

/**
 * The record store for compaction and scrubbing: files of committed records that have left the log; the files may
 * overlap.
 */
export interface RecordFiles {
  /** Sorted by first position. */
  readonly files: readonly RecordFileInfo[];
  /** The bytes that the wanted records take in a file, including the gaps after them. Reads nothing from disk. */
  recordBytes(id: number, wanted: (position: number) => boolean): number;
  /**
   * Replaces these files with files that hold only their wanted records; without wanted records, the files are deleted.
   * Calls `pace` about every 256 KiB read. Concurrent calls must not share a file. A crash leaves the old files, the
   * new ones, or both, which is harmless. When no intact copy of a wanted record exists on this disk, the record is
   * marked as damaged and nothing else changes.
   */
  rewrite(ids: readonly number[], wanted: (position: number) => boolean, pace: IoPace): Promise<RewriteResult>;
  /** Reads the wanted records of a file from disk; marks and returns the damaged ones. */
  check(id: number, wanted: (position: number) => boolean, pace: IoPace): Promise<readonly RecordDamage[]>;
}

/**
 * Damage that a crash cannot explain. The node must not start, because acknowledged entries may be lost. `message`
 * names the file, the offset and the remedy.
 */
export class CorruptionError extends Error {
  override readonly name = 'CorruptionError';
  readonly file: string;
  readonly offset: number;
  /** The problem alone, without location and remedy. */
  readonly detail: string;
  constructor(file: string, offset: number, detail: string) {
    super(
      `${file} is damaged at byte ${offset}: ${detail}. A crash can't cause this, so the node does not start: ` +
        `entries that it acknowledged may be lost. If the broker has other members, move this data directory away and start the node with an empty one: ` +
        `it copies everything from them. If it has none, "lockstep verify" lists what is lost, and "lockstep repair" keeps the rest.`,
    );
    this.file = file;
    this.offset = offset;
    this.detail = detail;
  }
}

/**
 * Journal, hard state, snapshots and record store of one node, in its data directory. Only the driver uses it. A failed
 * write or sync makes the storage unusable, and the process must end: the page cache can no longer be trusted.
 */
export interface Storage {
  readonly identity: Identity | null;
  readonly recovered: RecoveredLog;
  /** Damage that was found and cut off at the start; already logged. */
  readonly damages: readonly CorruptionError[];
  writeIdentity(identity: Identity): Promise<void>;
  /**
   * Records a committed configuration's members in the identity, durably when this resolves. Cheap when they are
   * unchanged.
   */
  updateIdentityMembers(configuration: ConfigurationAt): Promise<void>;
  /**
   * Queues a write. `done` is called, in call order, when this write and all before it are on disk. Writes that arrive
   * during an fsync share the next one. It takes a callback rather than returning a promise because this is the hot
   * path.
   */
  write(write: DurableWrite, done: () => void): void;
  /** The listener is called once, when a write has failed; no `done` is called after it. */
  onFailure(listener: (error: Error) => void): void;
  /**
   * Reads entries from `from` up to `to`, about `bytesMax` of records at most but at least one entry, including those
   * still queued by `write`. Empty when `from` has left the log. Stops before the first damaged entry; rejects with a
   * CorruptionError when that is `from` itself.
   */
  read(from: number, to: number, bytesMax: number): Promise<readonly Entry[]>;
  /**
   * Reads committed records from the log and the record store, in the order of `positions`. Neighbours share one read
   * and stay in the cache; every checksum is verified. Damage is marked, and another copy is used if there is one.
   * Rejects only when the storage is unusable.
   */
  readRecords(positions: readonly number[]): Promise<readonly RecordRead[]>;
  /**
   * Reads the damaged copies of the record again. True: one of them is intact after all, and counts as intact from then
   * on: a read may fail or return wrong bytes although the stored data is correct.
   */
  reread(position: number): Promise<boolean>;
  /**
   * Reads the finished segments of the log from disk. Marks and returns the damaged records; `readRecords` then uses
   * another copy.
   */
  checkLog(pace: IoPace): Promise<readonly RecordDamage[]>;
  /**
   * Reads the newest snapshot's file from disk. Not null: it is damaged, and `snapshotDamaged` stays true until another
   * one replaces it.
   */
  checkSnapshot(pace: IoPace): Promise<CorruptionError | null>;
  /**
   * The newest snapshot's file is damaged, so another snapshot is due. `saveSnapshot` then also accepts the same index.
   */
  readonly snapshotDamaged: boolean;
  /** The record, if it is in memory: queued for the disk, or in the cache. */
  cachedRecord(position: number): Entry | null;
  /**
   * This disk has copies without known damage of all records from `position` to the returned one, in the record store,
   * or in the log at or below `committedIndex`. More may follow. `position` − 1: it has none of `position`.
   */
  heldThrough(position: number, committedIndex: number): number;
  /** The record's size in the log or the record store; 0 when it is in neither. */
  recordBytes(position: number): number;
  /** Reads the records of the positions in `live` from `from` to `to`, about `bytesMax` at most but at least one. */
  readLive(live: LivePositions, from: number, to: number, bytesMax: number): Promise<LiveRead>;
  /**
   * Adds committed records to the record store, durably; it accepts records that it already holds. A batch consists of
   * whole records of commands whose checksums were verified. Positions ascend within a batch and across batches. The
   * bytes must not change afterwards. Rejects when the disk is full (`isOutOfSpace`).
   */
  addRecordBatches(batches: readonly Uint8Array[]): Promise<void>;
  readonly records: RecordFiles;
  /** Approximate size of log, record store and snapshot on disk. */
  readonly diskBytes: number;
  /** The last entry of the log, including entries that are queued for the disk. */
  readonly lastIndex: number;
  /** Size of the journal's records above the newest snapshot. */
  readonly bytesSinceSnapshot: number;
  /**
   * Writes a snapshot under a temporary name, syncs it, and renames it once the journal is on disk up to `index`; the
   * previous snapshot is then deleted. `write` must already have been given the entries up to `index`, but they need
   * not be on disk: a state can be captured before that.
   *
   * Log segments without entries above the snapshot then leave the log, except for a tail: those with records in `live`
   * (the records that the snapshot's state refers to; it must not change) move to the record store, the others are
   * deleted. Chunks are pulled with pauses between them. `configuration` is the one in use at `index`
   * (`RaftNode.configurationAt`); null: the log holds none.
   */
  saveSnapshot(
    index: number,
    term: number,
    chunks: Iterable<Uint8Array>,
    live: LivePositions,
    configuration?: ConfigurationAt | null,
  ): Promise<void>;
  /**
   * Keeps entries above the returned index in the log, whatever snapshots are taken; null: keeps none. Called whenever
   * segments are about to leave the log.
   */
  setLogRetention(heldIndex: () => number | null): void;
  /**
   * Removes the segments from the log that `setLogRetention` kept when the newest snapshot was taken. `index` and
   * `live` are that snapshot's; does nothing when a newer snapshot exists.
   */
  retireSegments(index: number, live: LivePositions): Promise<void>;
  readonly snapshot: SnapshotInfo | null;
  /** Opens the newest snapshot's file, to send it to a follower; null when there is none. */
  openSnapshot(): Promise<SnapshotFileReader | null>;
  /**
   * Begins to receive a snapshot file of `bytes` bytes from a leader, one at a time. Resumes an earlier transfer of the
   * same snapshot, also across a restart; deletes what was received of another one.
   */
  receiveSnapshot(index: number, term: number, bytes: number): Promise<SnapshotReceiver>;
  /** Makes a complete snapshot, ready to install. Without `chunks` it has no state: all that a witness keeps. */
  createSnapshot(
    index: number,
    term: number,
    configuration: ConfigurationAt | null,
    chunks?: Iterable<Uint8Array>,
  ): Promise<SnapshotReceiver>;
  /**
   * Makes a received snapshot the newest and empties the journal after it, atomically with respect to crashes, together
   * with `hardState`. The record store stays, and receives the log's records that are in `kept`.
   */
  installSnapshot(receiver: SnapshotReceiver, hardState: HardState | null, kept: KeptRecords): Promise<void>;
  /** Reads the state machine's chunks of the newest snapshot and verifies their checksums. */
  loadSnapshot(onChunk: (chunk: Uint8Array) => void): Promise<void>;
  /** Waits for queued writes, then closes the files. */
  close(): Promise<void>;
}

export interface SnapshotInfo {
  readonly index: number;
  readonly term: number;
  /** Size of the snapshot's file. */
  readonly bytes: number;
  /** The configuration in use at `index`; null: the log held none. */
  readonly configuration: ConfigurationAt | null;
}

/** A snapshot's file. It stays readable when a newer snapshot replaces it. */
export interface SnapshotFileReader {
  readonly info: SnapshotInfo;
  /** Reads a piece of the file to send to a follower; empty at its end. */
  read(offset: number, bytesMax: number): Promise<Uint8Array>;
  /** Waits for reads in progress. */
  close(): Promise<void>;
}

export interface SnapshotReceiver {
  readonly index: number;
  readonly term: number;
  /** Bytes received so far: an interrupted transfer resumes here. */
  readonly offset: number;
  /** The configuration in the file; known once the file is complete (`finish`). */
  readonly configuration: ConfigurationAt | null;
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Describes a format in the snapshot's beginning that this program cannot read; null: none, or the beginning has not
   * arrived yet.
   */
  unknownFormat(machine: MachineFormats | null): Promise<string | null>;
  /**
   * Verifies every checksum of the complete file, passes the state machine's chunks to `onChunk`, and syncs. Resolves
   * with null, or with the problem when the bytes are not a complete snapshot; chunks already passed on are then
   * invalid.
   */
  finish(onChunk: (chunk: Uint8Array) => void): Promise<string | null>;
  discard(): Promise<void>;
}
