import type { Clock, Disk, Logger, NodeId } from '@lockstep/kernel';
import type { ConfigurationAt, Entry } from '../node/index.ts';
import type { LivePositions } from './live-set.ts';
import type { RestorePhase } from './peers/peer-hello.ts';
import type { TakeoverIdentity } from './standby/takeover-notice.ts';
import type { MachineFormats } from './types.ts';

/**
 * The owner of this data directory. Written when the cluster is founded or joined, and again when its membership
 * changes.
 */
export interface Identity extends TakeoverIdentity {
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
  /** Describes what the journal has lost at its end. The field stays until the log has skipped the lost positions. */
  readonly lostEnd?: string;
  /**
   * Set after a restore, until all configured nodes have joined: the nodes that have been members since the restore.
   */
  readonly admitted?: readonly NodeId[];
  /** Set with `admitted`: the nodes of the lost broker's other site, which join as standby members. */
  readonly otherSite?: readonly string[];
  readonly restore?: Exclude<RestorePhase, 'none'>;
  /** The other restored node that serves instead of this one, so that this node stays closed (`RestoreGate`). */
  readonly closedBy?: NodeId;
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
   * out: true if this node is the only member.
   */
  readonly refusesDamage?: boolean;
  /**
   * What happens if the journal of the only member has lost its end since a crash. `accept`: the identity gets
   * `lostEnd`. Left out: the journal is not compared with the history file `committed`, so such a loss goes unnoticed.
   */
  readonly lostEnd?: 'accept' | 'refuse';
  /** Damage in entries that the snapshot covers is not an error, even with `refusesDamage`: the caller gives up their records. */
  readonly acceptsLostRecords?: boolean;
  /** Size limit of the cache for records read from disk. Default: 64 MiB. */
  readonly cacheBytes?: number;
  /** Detects stored data that the state machine cannot read. Left out: there is no such check. */
  readonly machine?: MachineFormats | null;
  /** The highest feature level that this program supports. Left out: that of `levels.ts`. */
  readonly levelMax?: number;
  /**
   * Called with the feature level of the newest configuration entry, before anything is changed. It throws to refuse
   * the data. It is not called if there is no such entry, or if damage may hide a later one.
   */
  readonly checkLevelInUse?: (level: number) => void;
  /** This program's version, to store in the data directory. Left out: the stored version stays. */
  readonly program?: string | null;
  /** For tests: each write checks the whole journal, and each removal of a file that its live records are kept. */
  readonly checksInvariants?: boolean;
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

/** Limits the rate of reads and writes: called after each number of bytes; the work continues when it resolves. */
export type IoPace = (bytes: number) => Promise<void>;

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
        `entries that it acknowledged may be lost. Keep this data directory: "lockstep verify" lists what is lost, and "lockstep restore DATA --partial" saves the rest. ` +
        `If the broker has no other members, "lockstep repair" does so in place. If they serve, start this node with another data directory: it copies everything from them.`,
    );
    this.file = file;
    this.offset = offset;
    this.detail = detail;
  }
}

export interface SnapshotInfo {
  readonly index: number;
  readonly term: number;
  /** Size of the snapshot's file. */
  readonly bytes: number;
  /** The configuration in use at `index`; null: the log held none. */
  readonly configuration: ConfigurationAt | null;
}
