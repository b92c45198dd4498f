import type { NodeId } from '@lockstep/kernel';

/** A cluster that a takeover has replaced. The new cluster has kept the entries up to `position`. */
export interface FormerCluster {
  readonly clusterId: string;
  readonly position: number;
}

/**
 * Describes the takeover from which a cluster stems. The members of that cluster send the notice in each hello, and so
 * do the nodes of the replaced cluster once they have heard of the takeover.
 */
export interface TakeoverNotice {
  /** Counts the takeovers of the broker. */
  readonly number: number;
  /** The cluster that the takeover made. */
  readonly clusterId: string;
  /** The last `formersMax` clusters that takeovers have replaced, oldest first. Never empty. */
  readonly formers: readonly FormerCluster[];
  /** The member that has taken over, with its address for peers. Versions before 0.5 leave it out. */
  readonly leader?: { readonly id: NodeId; readonly address: string };
}

/** The positions that a takeover leaves out: more entries than a log is expected to have lost at its end. */
export const skippedEntries = 1_000_000_000;

/** 2025-12-01: the time from which `positionAfterLoss` counts. */
const positionsFromMs = 1_764_547_200_000;
/** How fast `positionAfterLoss` grows with the clock: faster than a broker writes entries on average. */
const positionsPerMs = 200;
/**
 * The limit for a position that comes from the clock. A correct clock reaches the limit in 2048. If a node is restored
 * while its clock is set far into the future, the limit keeps its positions far below 2^53, the end of the safe
 * integers.
 */
const clockPositionMax = 2 ** 47;

/**
 * The position after which a log continues that has lost its end. It grows with the clock: if one copy of the data is
 * restored on Monday and again on Friday, Friday's broker must not reuse the positions, and thus message ids, of Monday's.
 */
export function positionAfterLoss(lastIndex: number, wallMs: number): number {
  const byClock = Math.floor(wallMs - positionsFromMs) * positionsPerMs;
  return Math.max(lastIndex + skippedEntries, Math.min(byClock, clockPositionMax));
}

/**
 * Whether a log that ends at `lastIndex` has lost entries that its snapshot covers. A gap of `skippedEntries` or more is
 * not a loss: a takeover or restore has written its snapshot, and crashed before it reset the log.
 */
export function lacksEntriesBefore(snapshotIndex: number, lastIndex: number): boolean {
  return lastIndex < snapshotIndex && snapshotIndex < lastIndex + skippedEntries;
}

/** The number of replaced clusters that fit into a hello. */
export const formersMax = 5;

/** The notice of a takeover that replaces `former`, which itself stems from `previous`. */
export function nextNotice(
  previous: TakeoverNotice | undefined,
  former: FormerCluster,
  clusterId: string,
): TakeoverNotice {
  const formers = [...(previous?.formers ?? []), former].slice(-formersMax);
  return { number: (previous?.number ?? 0) + 1, clusterId, formers };
}

/** The last entry of the cluster `clusterId` that the takeover has kept; null: it has not replaced that cluster. */
export function keptPosition(notice: TakeoverNotice | undefined, clusterId: string | null): number | null {
  const formers = notice?.formers ?? [];
  const at = formers.findIndex((former) => former.clusterId === clusterId);
  // If y has replaced x at entry 500, and z has replaced y with a log that ended at 480, z has x's entries only up to 480.
  return at === -1 ? null : Math.min(...formers.slice(at).map(({ position }) => position));
}

/** If two rival takeovers have replaced the same cluster, returns the last entry that both have kept; otherwise null. */
export function sharedPosition(one: TakeoverNotice, other: TakeoverNotice): number | null {
  const isLine = keptPosition(one, other.clusterId) !== null || keptPosition(other, one.clusterId) !== null;
  const shared = one.formers.findLast(({ clusterId }) => keptPosition(other, clusterId) !== null);
  if (one.clusterId === other.clusterId || isLine || shared === undefined) return null;
  return Math.min(keptPosition(one, shared.clusterId)!, keptPosition(other, shared.clusterId)!);
}

/** All that is left in the data directory of a node that has set its data aside. */
export interface RejoinFile {
  readonly formerClusterId: string;
  /**
   * The addresses of the members that may have taken over. The node's own configuration need not name these members.
   */
  readonly addresses: Readonly<Record<string, string>>;
  /** The cluster whose leader has told this node to set its data aside and join. */
  readonly successorId?: string;
  /** The node may return as a voter. Otherwise it expects to be added as a standby member. */
  readonly mayVote?: boolean;
  /** The folders into which the node has moved its data by itself, so that the operator may not know of them. */
  readonly unsaved?: readonly string[];
}

/** Asks for `finishSetAside`. `isSaved`: an operator has saved the log in a file. */
export type AsideOrder = Omit<RejoinFile, 'unsaved'> & { readonly isSaved: boolean };

/** What an `Identity` holds about takeovers. */
export interface TakeoverIdentity {
  /** The takeover from which this node's cluster stems, or the one that has replaced it. */
  readonly takeover?: TakeoverNotice;
  /**
   * The members that the takeover left behind, with their addresses. This node dials them until `untilMs` (wall clock),
   * to tell them of the takeover.
   */
  readonly leftBehind?: { readonly addresses: Readonly<Record<string, string>>; readonly untilMs: number };
  /**
   * The cluster that this standby member has agreed to join if a takeover makes it. Usually the member joins only if
   * its log does not go beyond the last entry that the takeover has kept, and `position` is 0.
   *
   * But its log may have ended in an older term than the log of the takeover's leader. Its entries beyond the leader's
   * last one were then never committed, so it may discard them. `position` is then the end of its log when it agreed.
   */
  readonly joins?: { readonly clusterId: string; readonly position: number };
  /** The number of messages whose records this node lacked when it took over. */
  readonly lacking?: number;
  /** The next start sets the data aside. */
  readonly aside?: AsideOrder;
  /** Why this node's takeover, which a crash has interrupted, must never take effect. */
  readonly abandoned?: string;
  /** This node has begun to become the only voter, and must finish that before it opens its log. */
  readonly unfinished?: {
    /** The last entry of the log when the takeover or restore began. */
    readonly position: number;
    /** Later than all terms that this node and `followers` have seen. */
    readonly term: number;
    readonly followers: readonly NodeId[];
    /** The cluster that it leaves, and the term of its entry at `position`. */
    readonly former?: { readonly clusterId: string; readonly term: number };
  };
}
