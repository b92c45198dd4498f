import type { Address, Clock, Disk, Logger, MutualTls, Network, NodeId, Random } from '@lockstep/kernel';
import type { RaftNode } from '../node/raft-node.ts';
import type { RaftStatus, Standing } from '../node/types.ts';
import type { MemberState } from './peers/peer-hello.ts';
import type { OnReplicated } from './loop/replication-times.ts';
import type { RecoveryMachine, StateMachine } from './types.ts';

export interface MemberAddress {
  readonly id: NodeId;
  /** Address of its peer listener. */
  readonly address: Address;
}

export interface ReplicatedLogOptions {
  readonly node: NodeId;
  /** Id of the logical broker; members of another one are refused. At most 255 bytes, like node ids. */
  readonly broker: string;
  /**
   * The members that found the cluster, including this one; to join an existing cluster, some of its members. Once the
   * log holds a configuration, only that counts, and differences are logged.
   */
  readonly members: readonly MemberAddress[];
  /** A member without a state machine, from the moment it founds or joins a cluster. */
  readonly witness?: boolean;
  /** Address to listen on for other members; null in a cluster of one. */
  readonly listen: Address | null;
  /** The secret that all members share. Null: members do not authenticate each other by a secret. */
  readonly secret: Uint8Array | null;
  /** Used for all connections between members; null: no TLS. A member's certificate must name it: see `certifies`. */
  readonly tls?: MutualTls | null;
  /** Opaque text that this node sends to the other members; `aboutMember` returns theirs. At most 255 bytes. */
  readonly about: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Rooted at the data directory. */
  readonly disk: Disk;
  readonly network: Network;
  readonly log: Logger;
  readonly machine: StateMachine;
  /** Makes the second, empty state machine that a takeover needs. Left out: this node can't lead one. */
  readonly recoveryMachine?: () => RecoveryMachine;
  /** Returns the clusters whose logs the state of `machine` continues. Left out: only those of takeovers count. */
  readonly formerClusters?: () => readonly string[];
  /** The caller carries out an offline repair. While a repair is unfinished, the log opens for no other caller. */
  readonly isRepairing?: boolean;
  /** The caller is a command that serves no clients. A restored node stays as it is: waiting, or closed. */
  readonly isOffline?: boolean;
  readonly settings?: Partial<ReplicatedLogSettings>;
  /**
   * The program's version, stored in the data directory so that an older program can name it. Left out: no version is
   * stored.
   */
  readonly program?: string;
  /** For metrics; called while this member leads. */
  readonly onReplicated?: OnReplicated;
  /**
   * Highest feature level to support, to imitate an older program in upgrade tests (`levels.ts`); null: all that this
   * program supports.
   */
  readonly levelMax?: number | null;
  /**
   * The feature level does not rise while this node is a member, except in a new cluster. The node still supports all
   * levels, so it accepts any level that is in use.
   */
  readonly holdsLevel?: boolean;
  /** Called with the Raft node before its first input, so that a simulation can check all inputs and batches. */
  readonly observeRaft?: ((node: RaftNode) => void) | undefined;
  /** For tests: the Raft node, the loop and the storage also check the invariants that take time. */
  readonly checksInvariants?: boolean;
}

export interface ReplicatedLogSettings {
  readonly tickMs: number;
  /** Election timeout: a member stands for election after a leader's silence of one to two times this, at random. */
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** A leader whose own writes repeatedly take this long transfers leadership. Null: half of `electionMs`. */
  readonly slowDiskMs: number | null;
  /**
   * Treat a member as dead, and elect at once, when its connection broke and its address refuses new ones. Disable
   * behind proxies.
   */
  readonly refusedMeansDead: boolean;
  /**
   * An empty node with a peer listener waits this long before it founds a cluster. The node may have lost its disk, and
   * a standby site may have taken over from it. That site then has the time to dial the node (`Greeter`), and to keep
   * it from founding a second broker.
   */
  readonly foundingWaitMs: number;
  readonly segmentBytes: number;
  readonly fsync: 'always' | 'interval' | 'never';
  /**
   * A snapshot is due when the log's growth, or the size of the last snapshot's records that have died since, exceeds
   * both this and the last snapshot's size.
   */
  readonly snapshotBytes: number;
  /**
   * Limits for the size of log, record store and snapshot on disk; `ReplicatedLog.disk` shows whether they are
   * exceeded. Null: 80 % and 90 % of the file system in use.
   */
  readonly softLimitBytes: number | null;
  readonly hardLimitBytes: number | null;
  /** Size limit of the cache for records read from disk. */
  readonly cacheBytes: number;
  /** Read rate of compaction while disk usage is normal; it rises with the excess usage. 0: no compaction. */
  readonly compactionBytesPerSecond: number;
  /** Rate limit for records sent to all other members together: a new member requests as much as it can get. */
  readonly recordBytesPerSecond: number;
  /** Read rate of the scrubber. */
  readonly scrubBytesPerSecond: number;
  /** Pause before each of the scrubber's rounds: after the start, and after the round before. */
  readonly scrubPauseMs: number;
  /** Size limit of one proposal's payload. Exceeding it is a bug of the caller (an assertion). */
  readonly payloadBytesMax: number;
  /** Limit for the records of one append; a single larger entry is allowed. */
  readonly appendBytesMax: number;
  readonly inflightBytesMax: number;
  readonly inflightAppendsMax: number;
  /**
   * Limits for the entries that one follower is sent at a time. This happens up to twice in a turn of the event loop:
   * before and after entries are applied.
   */
  readonly turnEntriesMax: number;
  readonly turnBytesMax: number;
  readonly uncommittedBytesMax: number;
  readonly tailBytesMax: number;
  /** A peer with more buffered bytes than this gets no entries. */
  readonly peerBufferedBytesMax: number;
}

const mebibyte = 1024 * 1024;

export const defaultSettings: ReplicatedLogSettings = {
  tickMs: 20,
  electionMs: 500,
  heartbeatMs: 100,
  slowDiskMs: null,
  refusedMeansDead: true,
  foundingWaitMs: 0,
  segmentBytes: 64 * mebibyte,
  fsync: 'always',
  snapshotBytes: 64 * mebibyte,
  softLimitBytes: null,
  hardLimitBytes: null,
  cacheBytes: 64 * mebibyte,
  compactionBytesPerSecond: 16 * mebibyte,
  recordBytesPerSecond: 128 * mebibyte,
  scrubBytesPerSecond: 4 * mebibyte,
  scrubPauseMs: 600_000,
  payloadBytesMax: 128 * mebibyte,
  appendBytesMax: mebibyte,
  inflightBytesMax: 8 * mebibyte,
  inflightAppendsMax: 64,
  turnEntriesMax: 1024,
  turnBytesMax: mebibyte / 2,
  uncommittedBytesMax: 64 * mebibyte,
  tailBytesMax: 64 * mebibyte,
  peerBufferedBytesMax: 16 * mebibyte,
};

export interface ReplicatedLogStatus {
  readonly node: NodeId;
  /** Null: this node is not a member of any cluster yet. */
  readonly clusterId: string | null;
  readonly state: MemberState;
  /** Members that have not connected yet, while the cluster is being founded or joined. */
  readonly waitingFor: readonly NodeId[];
  /**
   * A node with data, such as a standby member, that counts this empty node as a member. This node then founds no
   * cluster.
   */
  readonly holder?: NodeId;
  /** The nodes in the configuration of a restored node that have not joined it yet. */
  readonly awaited?: readonly NodeId[];
  /**
   * Set while this restored node serves nobody. `closedBy`: another restored node, which serves instead of this one;
   * null: this node still asks whether there is such a node.
   */
  readonly gate?: { readonly closedBy: NodeId | null };
  /** Null until `state` is `founded`. */
  readonly raft: RaftStatus | null;
  readonly leading: boolean;
  readonly appliedIndex: number;
  /** The feature level in use; see `levels.ts`. */
  readonly level: number;
  /** The members that keep the level from rising, as they last told this node; left out: none. */
  readonly levelHolders?: readonly NodeId[];
  /**
   * This node has been removed from the cluster: either the change is committed, or another member proves it and no
   * leader contacts this node.
   */
  readonly removed: boolean;
  /** Left out: neither standby members nor takeovers concern this node. */
  readonly site?: SiteStatus;
  /** Set while this follower stores no entries, because its disk is full. */
  readonly isPaused?: true;
  /** Describes what this start has found missing at the end of the journal; left out: nothing. */
  readonly lostEnd?: string;
  /** Sorted by id. */
  readonly members: readonly MemberStatus[];
}

/** How standby members and takeovers concern this node. */
export interface SiteStatus {
  /** Null: this node is not a standby member. See `StandbyLag` for the fields. */
  readonly standby: { readonly lagMs: number; readonly hasCaughtUp: boolean } | null;
  /** The standby members that this node has not heard since its start. It does not serve while it waits for them. */
  readonly asking: readonly NodeId[];
  /** The takeover that has made or replaced this node's cluster, and the last entry that it has kept. */
  readonly takeover: { readonly number: number; readonly position: number } | null;
  /** The clusters that this takeover and the ones before it have replaced, oldest first. */
  readonly formers?: readonly { readonly clusterId: string; readonly position: number }[];
  readonly isReplaced: boolean;
  readonly rival: Rival | null;
  /** This node has agreed to a takeover that has not happened, and one of these members may have begun it. */
  readonly awaited: readonly NodeId[];
  /** See `RejoinFile.unsaved`. */
  readonly unsaved?: readonly string[];
}

/** Another cluster of this broker, which the node `by` reports. Both clusters have the entries up to `position`. */
export interface Rival {
  readonly by: NodeId;
  /**
   * - `takeover`: both clusters have replaced the same cluster.
   * - `removed`: a member that this cluster has removed has taken over.
   * - `unreplaced`: this cluster has replaced the other, which goes on or has not heard of the takeover yet.
   * - `founded`: one cluster was founded or restored on the nodes of the other cluster's members.
   */
  readonly cause: 'takeover' | 'removed' | 'unreplaced' | 'founded';
  readonly position: number;
}

/**
 * Role of a member in the cluster. `joining`: it gets a vote when it has caught up. `leaving`: until the change is
 * complete.
 */
export type MemberRole = 'voter' | 'learner' | 'witness' | 'joining' | 'leaving' | 'standby';

export interface MemberStatus {
  readonly id: NodeId;
  /** Null: unknown. */
  readonly address: Address | null;
  readonly part: MemberRole;
  /** A connection to it is up; true for this node itself. */
  readonly reachable: boolean;
  /** It is reachable and, on the leader, has replied recently. */
  readonly alive: boolean;
  /**
   * It has paused because its disk is full, and has not caught up since. It answers and votes, but its state is
   * outdated, and it helps to commit nothing. Only the member itself and the leader know this.
   */
  readonly isBehind?: true;
  /** `abstaining`: it has no vote until it has caught up. Null when this node does not know. */
  readonly standing: Standing | null;
  /** The last entry that it is known to have on disk; null when this node does not know. */
  readonly matchIndex: number | null;
  /** Number of entries that it is behind. */
  readonly lag: number | null;
  /** For a standby member, on the leader: how long ago the oldest entry that it lacks was committed. */
  readonly lagMs?: number;
  /**
   * Why the member cannot take part in the cluster, and the remedy. Such a problem also blocks a membership change that
   * waits for the member. Left out: no problem is known.
   */
  readonly obstacle?: string;
  /** Two processes run as this member: says which one is refused. Left out: only one is known. */
  readonly duplicate?: string;
  /** Left out: this node is connected with it in both directions, and expects a new connection to succeed. */
  readonly connectionProblem?: PeerProblem;
}

/** Why this node and another member cannot connect. That member may simply be down. */
export interface PeerProblem {
  /** For operators. */
  readonly text: string;
  /** One side refuses the certificate or the secret of the other. */
  readonly isDistrust: boolean;
  /** The open connections work, and only new ones fail. */
  readonly isConnected: boolean;
}
