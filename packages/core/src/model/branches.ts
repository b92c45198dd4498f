// The vocabulary of two-phase commit (ADR 0073). A *branch* is this broker's part of a transaction that a transaction
// manager coordinates.
import type { LogPosition } from '@lockstep/kernel';

/** The most branches that one user may have prepared, or decided by an operator and not forgotten. */
export const branchesPerOwnerMax = 10_000;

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
export const branchActions = ['prepare', 'prepareOnce', 'abandon', 'commit', 'rollBack', 'handBack', 'forget'] as const;
export type BranchAction = (typeof branchActions)[number];

/** What an operator can decide. */
export type OperatorAction = Extract<BranchAction, 'commit' | 'rollBack' | 'forget'>;

export interface BranchOrder extends BranchName {
  readonly action: BranchAction;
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
  /** Empty once the branch is decided. */
  readonly held: readonly BranchMessages[];
}

/** The branches as a node has applied them. */
export interface BranchReader {
  statusOf(name: BranchName): BranchStatus;
  /** The branches that wait for a decision, or for their manager to learn of an operator's. Oldest first. */
  listUnfinished(owner?: BranchOwner): readonly BranchView[];
}

export function isUndecided(status: BranchStatus): boolean {
  return status === 'prepared' || status === 'revived';
}

/** Whether the branch has effects that its queues do not show yet. */
export function isPending({ status, sends }: BranchView): boolean {
  return isUndecided(status) || sends.size > 0;
}

export function isDecidedByOperator(status: BranchStatus): boolean {
  return status === 'committedByOperator' || status === 'rolledBackByOperator';
}

export function isPreparing({ action }: Pick<BranchOrder, 'action'>): boolean {
  return action === 'prepare' || action === 'prepareOnce';
}

export function ownerKeyOf({ host, login }: BranchOwner): string {
  return JSON.stringify([host, login]);
}

export function branchKeyOf({ host, login, xid }: BranchName): string {
  return JSON.stringify([host, login, xid]);
}
