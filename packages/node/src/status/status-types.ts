import type { BrokerId, NodeId } from '@lockstep/kernel';
import type { DiskUsage, LeaderTerm, MemberRole } from '@lockstep/raft-log';

import type { MasterWait } from '../explain/types.ts';

export type NodeRole = 'master' | 'slave' | 'candidate' | 'learner' | 'witness' | 'standby' | 'replaced';

/** The response to `GET /api/v1/status`. */
export interface NodeStatus {
  readonly broker: BrokerId;
  readonly node: NodeId;
  readonly role: NodeRole;
  readonly master: NodeId | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly members: readonly ClusterMemberStatus[];
  readonly version: string;
  /** Absent in the answers of versions before 0.9.0. */
  readonly featureLevel?: FeatureLevelStatus;
  /** Client connections of this node. */
  readonly connections: number;
  readonly producers: ProducersStatus;
  /** Messages that were dropped since the process started because the client of their temporary queue was gone. */
  readonly droppedReplies: number;
  /** The logical broker's `failover:(…)` URI, with all addresses that this node knows. */
  readonly failover: string;
  /** The file system with this node's data; null before the first check. */
  readonly disk: JournalUsage | null;
  /** The masters since this process started, as this node saw them, newest first. */
  readonly masters: readonly MasterTerm[];
  /** The takeover that has made or replaced this node's site, and the last entry that it has kept. Absent: none. */
  readonly takeover?: { readonly number: number; readonly position: number };
  /** Absent while this node is connected to a master. */
  readonly waiting?: MasterWait;
}

interface FeatureLevelStatus {
  readonly inUse: number;
  /** The highest level of this node's version. */
  readonly supported: number;
  /** The members that keep the level from rising. */
  readonly heldBy: readonly NodeId[];
}

/** The disk of a node, with the limits of its journal. Nodes of earlier versions report only the disk. */
export interface JournalUsage extends DiskUsage {
  /** What the waiting messages take in the journal. The master refuses SENDs when this reaches the hard limit. */
  readonly storeBytes?: number;
  /** The limits for `ownBytes`; null: a share of the file system. */
  readonly softLimitBytes?: number | null;
  readonly hardLimitBytes?: number | null;
}

export interface ClusterMemberStatus {
  readonly id: NodeId;
  /** Address of its peer listener, `host:port`. */
  readonly address: string;
  readonly role: NodeRole;
  /**
   * Known to the master once the member has answered it, and to each member for itself; null if this node does not know
   * it.
   */
  readonly matchIndex: number | null;
  readonly lagEntries: number | null;
  /**
   * Only for a standby member. The master reports the age of the oldest entry that the member lacks. The member itself
   * reports the time since it last knew that it had all entries. Absent: this node does not know the lag.
   */
  readonly lagSeconds?: number;
  readonly alive: boolean | null;
}

/** Clients that the broker holds back or refuses on this node; see `BlockedProducers`. */
export interface ProducersStatus {
  /** Connections that currently have a waiting frame. */
  readonly held: number;
  /** Bytes of frames that were read and wait. */
  readonly parkedBytes: number;
  /** How often a connection was held back. This and `refused` count since the process started. */
  readonly holds: number;
  /** Refused SENDs and COMMITs by reason code. */
  readonly refused: Readonly<Record<string, number>>;
}

/** A period in which a node was the master. */
export interface MasterTerm extends Omit<LeaderTerm, 'leader'> {
  readonly node: NodeId;
}

/** Whether a node can serve clients. The reason is for operators. */
export interface Readiness {
  readonly ready: boolean;
  readonly reason: string;
  /** Absent while the node is connected to a master. */
  readonly waiting?: MasterWait;
}

/** The response to `GET /api/v1/members`. */
export interface MembersAnswer {
  /** The node that reports this view. */
  readonly by: NodeId;
  /** Whether the view comes from the master, which has confirmed that it still leads. */
  readonly confirmed: boolean;
  readonly members: readonly MemberWithRole[];
  /** The masters that the running nodes have seen, newest first. Absent in answers of earlier versions. */
  readonly masters?: readonly MasterTerm[];
}

/** An amount and its limit. */
export interface ResourceUse {
  readonly used: number;
  readonly max: number;
}

/** What a node's process uses of its machine. */
export interface NodeUsage {
  /** Resident bytes, and the memory of the control group or the machine. */
  readonly memory: ResourceUse;
  /** Bytes of the main thread's JavaScript heap. */
  readonly heap: ResourceUse;
  /** Open files and sockets; null: the operating system does not tell, or sets no limit. */
  readonly files: ResourceUse | null;
  readonly uptimeMs: number;
}

/** What a node reports about its process. A witness reports nothing. */
export interface ProcessDetails {
  readonly usage?: NodeUsage;
  /** Absent if the node has no admin port. */
  readonly consoleUrl?: string;
}

/** `part` is the member's role in the cluster; see raft-log's `MemberRole`. */
export interface MemberWithRole extends ClusterMemberStatus, ProcessDetails {
  readonly part: MemberRole;
  /**
   * What prevents the member from taking part, and thereby a membership change that waits for it, and the remedy;
   * absent if no obstacle is known.
   */
  readonly obstacle?: string;
  /** The member's program; absent if it has not reported it. */
  readonly version?: string;
}
