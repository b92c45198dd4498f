// The vocabulary of two-phase commit (ADR 0073). A *branch* is this broker's part of a transaction that a transaction
// manager coordinates.
import type { LogPosition } from '@lockstep/kernel';

/** The most branches that one user may have prepared, or decided by an operator and not forgotten. */
export const branchesPerOwnerMax = 10_000;

/** From this feature level on, the log records the parts of each branch. */
export const branchPartsLevel = 12;

export interface BranchOwner {
  readonly host: string;
  /** Empty: the client has not logged in. */
  readonly login: string;
}

/** Each owner has its own ids, so that no user can finish or block the branch of another. */
export interface BranchName extends BranchOwner {
  /** The id that the manager has given the branch. Core does not read it. */
  readonly xid: string;
}

/**
 * What a manager can ask for. The order is stored in logs.
 *
 * - `prepare`: the transaction's messages wait for a decision.
 * - `prepareOnce`: the same, unless a branch with that name has been decided. The request may be a repetition.
 * - `abandon`: an unknown branch will never be prepared, although its `prepare` may still be on its way. A known branch
 *   stays as it is.
 * - `rollBack`: the acknowledged messages return to their queues, and count a delivery.
 * - `handBack`: like `rollBack`, but the consumers that have acknowledged the messages hold them again.
 * - `forget`: the manager has learnt of an operator's decision.
 */
const wholeActions = ['prepare', 'prepareOnce', 'abandon', 'commit', 'rollBack', 'handBack', 'forget'] as const;

/**
 * What a session can do with its *part* of a branch, which is the work that it has done under the branch's name. The
 * order is stored in logs.
 *
 * - `enlist`: the session has a part. The branch can no longer be prepared or committed without it.
 * - `enlistOnce`: the same, unless a branch with that name has been decided. The request may be a repetition.
 * - `commitAlone`: commits the transaction in one phase, if the branch has no other part.
 * - `collect`: asks the sessions to prepare their parts, one after the other. The last one prepares the branch.
 * - `collectAndCommit`: the same, and the last one commits the branch.
 * - `preparePart`: like `prepare`, for the part whose turn it is. For the first part, it includes `collect`.
 * - `handBackPart`: rolls the branch back. Each session ends its own part that way, and holds its messages again.
 * - `leave`: the part is lost. Unless the branch is prepared, it fails.
 */
const partActions = [
  'enlist',
  'enlistOnce',
  'commitAlone',
  'collect',
  'collectAndCommit',
  'preparePart',
  'handBackPart',
  'leave',
] as const;

export const branchActions: readonly [...typeof wholeActions, ...typeof partActions] = [
  ...wholeActions,
  ...partActions,
];
export type BranchAction = (typeof branchActions)[number];

/** What an operator can decide. */
export type OperatorAction = Extract<BranchAction, 'commit' | 'rollBack' | 'forget'>;

export interface BranchOrder extends BranchName {
  readonly action: BranchAction;
  /** The session that asks. It is only stored and sent if `concernsPart`. */
  readonly part: string;
  /** For `leave`: why the branch fails, as text for its manager. Otherwise empty. */
  readonly cause: string;
}

/** What a branch's parts are asked to do. `work`: nothing yet. The order is stored in snapshots. */
export const partGoals = ['work', 'prepare', 'commit', 'rollBack'] as const;
export type PartGoal = (typeof partGoals)[number];

export interface PartListView extends BranchName {
  /** For each session with a part, the epoch of its node's sequence. In the order of their enlistment. */
  readonly sessions: ReadonlyMap<string, number>;
  /** The sessions whose parts are not prepared, in the same order. */
  readonly unprepared: ReadonlySet<string>;
  readonly goal: PartGoal;
}

/**
 * The order is stored in snapshots.
 *
 * ```text
 *                                 commit                      forget
 *   unknown --> prepared --+-------------> committed  <------------- committedByOperator
 *      |           |       +-------------> rolledBack <------------- rolledBackByOperator
 *      |           v            rollBack
 *      |        revived    like prepared, but only an operator can roll it back
 *      +------> abandoned
 * ```
 *
 * A branch with several parts is `joining` while only some of them are prepared. It then becomes `prepared`,
 * `committed` or `rolledBack`.
 *
 * A branch is `revived` if the broker has lost log entries since it was prepared, as in a restore. One of them may have
 * committed it, and its manager would roll back a branch that it has forgotten.
 */
export const branchStatuses = [
  'unknown',
  'prepared',
  'revived',
  'committed',
  'rolledBack',
  'abandoned',
  'committedByOperator',
  'rolledBackByOperator',
  'joining',
] as const;
export type BranchStatus = (typeof branchStatuses)[number];

/** A message that a branch sends if it is committed. */
export interface BranchSend {
  /** The position of its record. It enters its queues with a new one. */
  readonly position: LogPosition;
  /** For a topic, with the queues that get it (`encodeTopicRoute`). */
  readonly destination: string;
  readonly size: number;
}

/** The messages of one queue that a branch has acknowledged. They stay there, and nobody else gets them. */
export interface BranchMessages {
  readonly queue: string;
  readonly positions: readonly number[];
}

export interface BranchView extends BranchName {
  /** The position of the entry that has prepared it. Operators name a branch by this number. */
  readonly position: number;
  readonly preparedMs: number;
  /** The client-id of the connection that has prepared it; empty: it had none. */
  readonly sender: string;
  readonly status: BranchStatus;
  /** Lost log entries may have sent its messages already, so they are marked as redelivered. */
  readonly mayHaveSent: boolean;
  /** By position, in their order. After a commit: those that have not entered their queues yet. */
  readonly sends: ReadonlyMap<number, BranchSend>;
  /** Empty once the branch is decided, and its parts have taken their messages back. */
  readonly held: readonly BranchMessages[];
}

/** The branches as a node has applied them. */
export interface BranchReader {
  statusOf(name: BranchName): BranchStatus;
  /** The branches that wait for a decision, or for their manager to learn of an operator's. Oldest first. */
  listUnfinished(owner?: BranchOwner): readonly BranchView[];
  /** Returns the oldest unfinished branch with this xid in the virtual host, regardless of its owner. */
  findUnfinished(host: string, xid: string): BranchView | undefined;
  /** Undefined: no session has a part of the branch, or its only part is prepared. */
  partsOf(name: BranchName): PartListView | undefined;
  /** Why the branch can only be rolled back; undefined: it has lost no part, or its manager has rolled it back. */
  failureOf(name: BranchName): string | undefined;
}

export function isUndecided(status: BranchStatus): boolean {
  return status === 'prepared' || status === 'revived';
}

/** Whether the branch has effects that its queues do not show yet. */
export function isPending({ status, sends, held }: BranchView): boolean {
  return isUndecided(status) || sends.size > 0 || held.length > 0;
}

export function isCommitted(status: BranchStatus): boolean {
  return status === 'committed' || status === 'committedByOperator';
}

export function isDecidedByOperator(status: BranchStatus): boolean {
  return status === 'committedByOperator' || status === 'rolledBackByOperator';
}

export function isPreparing({ action }: Pick<BranchOrder, 'action'>): boolean {
  return action === 'prepare' || action === 'prepareOnce' || action === 'preparePart';
}

export function isEnlisting({ action }: Pick<BranchOrder, 'action'>): boolean {
  return action === 'enlist' || action === 'enlistOnce';
}

export function concernsPart({ action }: Pick<BranchOrder, 'action'>): boolean {
  return branchActions.indexOf(action) >= wholeActions.length;
}

/** The session whose turn it is to prepare its part, once the branch is collected. */
export function nextToPrepare({ unprepared }: PartListView): string | undefined {
  return unprepared.values().next().value;
}

export function ownerKeyOf({ host, login }: BranchOwner): string {
  return JSON.stringify([host, login]);
}

export function branchKeyOf({ host, login, xid }: BranchName): string {
  return JSON.stringify([host, login, xid]);
}

/** The cause of a branch's failure if a session has ended with its part. */
export const partLost =
  'A connection with work in the XA branch has ended, or its node has lost the master, before the branch was prepared. Repeat the transaction.';
