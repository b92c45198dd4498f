import type { NodeId, Random } from '@lockstep/kernel';
import type { Configuration, ConfigurationAt } from './configuration.ts';

/**
 * `noop`: the first entry that a new leader commits (Raft §8). `command`: for the state machine. `configuration`: a new
 * configuration, from this entry on (thesis §4.1). The numbers are stored in records.
 */
export const entryKind = { noop: 0, command: 1, configuration: 2 } as const;
export type EntryKind = (typeof entryKind)[keyof typeof entryKind];

/**
 * One entry of the log. `record` has the same bytes in the journal and on the way to a follower; only the driver
 * interprets them.
 */
export interface Entry {
  readonly index: number;
  readonly term: number;
  readonly kind: EntryKind;
  readonly record: Uint8Array;
  /**
   * Set exactly in configuration entries: the content of the record, which the driver decodes whenever it creates an
   * entry from bytes. Bytes that do not contain a valid configuration (`isConfiguration`) are a damaged record.
   */
  readonly configuration?: Configuration;
}

/**
 * `voter`: counts in majorities. `abstaining`: the member's disk was empty when it joined a cluster that already had a
 * log. It receives entries, but neither votes nor counts for commits and check-quorum until it holds everything that
 * was committed when it joined, because it may have acknowledged entries before it lost its disk.
 */
export type Standing = 'voter' | 'abstaining';

/**
 * State that must be on disk before any reply that depends on it leaves the node (Raft §5, figure 2; plus the
 * standing).
 */
export interface HardState {
  readonly term: number;
  readonly votedFor: NodeId | null;
  readonly standing: Standing;
}

export interface DurableWrite {
  readonly hardState: HardState | null;
  /**
   * Consecutive entries; the first replaces the entry at its index and everything after it. May be empty, and always is
   * together with `install`.
   */
  readonly entries: readonly Entry[];
}

/** `candidate`: the member campaigns, including the pre-vote. */
export type RaftRole = 'follower' | 'candidate' | 'leader';

export interface PeerProgress {
  readonly id: NodeId;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: number;
  readonly standing: Standing;
  /** The member has replied within the last election timeout. */
  readonly alive: boolean;
  /** A learner that has recently received everything; see `MembershipChange`. */
  readonly caughtUp: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: NodeId | null;
  readonly standing: Standing;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly persistedIndex: number;
  /** The configuration in use, and whether its entry is committed. */
  readonly configuration: ConfigurationAt;
  readonly configurationCommitted: boolean;
  /** On the leader: every other member, including learners and witnesses. Otherwise empty. */
  readonly peers: readonly PeerProgress[];
}

/**
 * The state found on disk. `terms`: runs of entries with the same term, oldest first, from `firstIndex` to `lastIndex`.
 */
export interface RecoveredLog {
  readonly hardState: HardState;
  /** 0, 0 if there is no snapshot. */
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
  /** The journal's first entry; `lastIndex + 1` if it is empty. At most `snapshotIndex + 1`. */
  readonly firstIndex: number;
  /** `snapshotIndex` if the journal has nothing above it. */
  readonly lastIndex: number;
  readonly terms: readonly { readonly index: number; readonly term: number }[];
  /**
   * All configuration entries in the journal, oldest first, after the snapshot's configuration if it has one. Empty:
   * the founding configuration is in use.
   */
  readonly configurations: readonly ConfigurationAt[];
}

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * The configuration in use while neither log nor snapshot contains one: the same on all founding members, and
   * `configurationOf([])` on a node that joins later. Members are ranked by their ids as strings: when the leader dies,
   * the first one alive campaigns first.
   */
  readonly founding: Configuration;
  /**
   * This member has no state machine, and is a witness in every configuration that contains it. The driver makes sure
   * that both agree.
   */
  readonly witness?: boolean;
  readonly random: Random;
  readonly recovered: RecoveredLog;
  /**
   * Before its restart, the member knew that the recovered log is committed up to here. It never replaces these
   * entries, but applies them only when a leader says so. Default 0.
   */
  readonly committedIndex?: number;
  /**
   * Ticks without a leader before a member campaigns: chosen at random from [electionTicks, 2 × electionTicks). Also
   * the time after which a leader steps down if no majority responds.
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /**
   * For this many ticks after its start, a restarted node behaves as if it had just heard from a leader, and takes part
   * in no election. A leader that heard from the node just before the restart still counts the node towards its
   * majority. Together with `electionTicks`, this ensures that at most one member at a time considers itself a leader
   * with a majority. Default 0.
   */
  readonly ledTicks?: number;
  /**
   * This member has just founded the cluster together with the others, so no leader exists: it campaigns soon instead
   * of waiting for one.
   */
  readonly isNewCluster?: boolean;
  /**
   * Limits for one append and for the appends in flight to one follower, in record bytes. A single entry may exceed
   * `appendBytesMax`.
   */
  readonly appendBytesMax: number;
  readonly inflightBytesMax: number;
  readonly inflightAppendsMax: number;
  /**
   * Limits for the entries that one follower is sent in a turn, so that the turn stays short while a follower catches
   * up. The last append of a turn may exceed `turnBytesMax`.
   */
  readonly turnEntriesMax: number;
  readonly turnBytesMax: number;
  /** Record bytes that are proposed and not committed. `propose` refuses more. */
  readonly uncommittedBytesMax: number;
  /**
   * Record bytes of entries that stay in memory although they are applied and on every disk that needs them. Slow
   * followers can raise this to four times the value.
   */
  readonly tailBytesMax: number;
  /** For tests: each batch, and the state that it leaves, is checked (`check-invariants.ts`). */
  readonly checksInvariants?: boolean;
  /** Creates an entry with its record. The function must copy `payload` before it returns. */
  readonly makeEntry: (index: number, term: number, kind: EntryKind, payload: Uint8Array) => Entry;
  /** Like `makeEntry`, for a configuration entry. The function must also set `Entry.configuration`. */
  readonly makeConfigurationEntry: (index: number, term: number, configuration: Configuration) => Entry;
}

/**
 * A change of the membership, applied completely or not at all. Members that are not named stay as they are.
 *
 * The leader completes the change by itself, and so does any later leader. New voters begin as learners, and leaving
 * voters stay until the new ones have caught up. Then one joint configuration makes the whole exchange, and the leader
 * ends it once it is committed. Until the new voters have caught up, further changes are possible: removing one of them
 * cancels the wait for it, for example. A leader that loses its vote transfers leadership once that is committed, and
 * continues as a follower.
 */
export interface MembershipChange {
  /**
   * `voter`: votes as soon as it has caught up. An added member has either an empty disk, and then abstains at first,
   * or its own disk from an earlier membership. In the second case, its `witness` value must be the same as in that
   * membership.
   */
  readonly add?: readonly {
    readonly id: NodeId;
    readonly role: 'voter' | 'learner' | 'standby';
    readonly witness: boolean;
    readonly address: string;
  }[];
  readonly remove?: readonly NodeId[];
  /** Learners that vote as soon as they have caught up. */
  readonly promote?: readonly NodeId[];
  /** Voters that become standby members. Such a change never waits: all of `promote` must have caught up. */
  readonly demote?: readonly NodeId[];
  readonly addresses?: Readonly<Record<string, string>>;
  readonly level?: number;
}

/** Why a membership change was refused, without any effect. */
export type ChangeRefusal =
  | ProposeRefusal
  /**
   * The configuration in use is not committed or is joint, or this leader has not committed an entry of its term. Try
   * again soon.
   */
  | { readonly reason: 'change-under-way' }
  /** Too many of the remaining voters are dead, silent or abstaining: the change could be neither completed nor reverted. */
  | { readonly reason: 'no-quorum-after-change' }
  /** A change with `demote` promotes a member that has not caught up. */
  | { readonly reason: 'not-caught-up' }
  /** The change is invalid; `detail` says why, and names the members. */
  | { readonly reason: 'invalid'; readonly detail: string };

/** Why a proposal was refused, without any effect. */
export type ProposeRefusal =
  | { readonly reason: 'not-leader'; readonly leader: NodeId | null }
  /**
   * `transferring`: leadership is being transferred. `no-quorum`: no majority has confirmed this leader within
   * `electionTicks`.
   */
  | { readonly reason: 'transferring' | 'no-quorum' }
  | { readonly reason: 'too-much-uncommitted' };
