import { isUndecided, nextToPrepare } from '@lockstep/core';
import type { BranchAction, BranchName, BranchOrder, BranchOwner, BranchStatus, PartGoal } from '@lockstep/core';

import type { Frame } from '../../codec/index.ts';
import { FrameError } from '../frame-error.ts';
import type { MasterQuestions } from '../parked-frame.ts';
import type { SessionContext } from '../session-context.ts';

/**
 * The headers with which the translation of OpenWire turns a COMMIT into a step of two-phase commit. They mean nothing
 * on other connections. `login` names another user whose branch is meant, and `cause` is that of `leave`.
 */
export const branchHeaders = {
  step: 'lockstep-branch',
  xid: 'lockstep-xid',
  login: 'lockstep-branch-login',
  cause: 'lockstep-cause',
} as const;

/** The `subscription` of a MESSAGE which says that a branch with work of the session has changed. It needs no ACK. */
export const branchSubscription = 'branches';

/**
 * Two steps write nothing to the log:
 *
 * - `catchUp`: the RECEIPT says that `OwnedBranches` knows all that this node's master knows. That master may have been
 *   replaced without knowing it.
 * - `read`: the same, and a majority has confirmed the master. It is for answers that no later entry checks.
 */
export type BranchStep = Exclude<BranchAction, 'handBack' | 'handBackPart'> | 'catchUp' | 'read';

/** The parts of a branch, as one session sees them. */
export interface BranchParts {
  /** Null: no session has a part. */
  readonly goal: PartGoal | null;
  readonly hasOwn: boolean;
  readonly hasOthers: boolean;
  /** The session's part is the first that is not prepared. */
  readonly isNext: boolean;
  /** See `BranchReader.failureOf`. */
  readonly failure: string | undefined;
}

/** The branches of a session's user, as far as its node has applied them. */
export interface OwnedBranches {
  readonly owner: BranchOwner;
  /** See `BrokerPort.recordsBranchParts`. */
  readonly recordsParts: boolean;
  /** Whether the user may list and decide the branches of the other users of its virtual host. */
  readonly recoversOthers: boolean;
  /** `login`: see `findOtherOwner`; absent: the user's own. */
  statusOf(xid: string, login?: string): BranchStatus;
  partsOf(xid: string): BranchParts;
  /** The login of another user of the virtual host that has an unfinished branch with this id. */
  findOtherOwner(xid: string): string | undefined;
  /** The ids of all that the user may decide: see `BranchReader.listUnfinished`. */
  listUnfinished(): readonly string[];
}

const noBody = new Uint8Array(0);

/** Handles the steps of two-phase commit for one session (ADR 0073). */
export class BranchHandler implements OwnedBranches {
  readonly #context: SessionContext;
  /** For each branch that this session has prepared: the function that ends its acknowledgements. */
  readonly #prepared = new Map<string, (isSettled: boolean) => void>();

  constructor(context: SessionContext) {
    this.#context = context;
  }

  get recordsParts(): boolean {
    return this.#context.broker.recordsBranchParts && this.#context.restricted === null;
  }

  get recoversOthers(): boolean {
    return this.#context.access.recoversBranches === true && this.#context.restricted === null;
  }

  statusOf(xid: string, login?: string): BranchStatus {
    return this.#context.broker.branches.statusOf(this.#nameOf(xid, login));
  }

  partsOf(xid: string): BranchParts {
    const { id, broker } = this.#context;
    const list = broker.branches.partsOf(this.#nameOf(xid));
    const hasOwn = list?.sessions.has(id) === true;
    return {
      goal: list?.goal ?? null,
      hasOwn,
      hasOthers: (list?.sessions.size ?? 0) > (hasOwn ? 1 : 0),
      isNext: list !== undefined && nextToPrepare(list) === id,
      failure: broker.branches.failureOf(this.#nameOf(xid)),
    };
  }

  findOtherOwner(xid: string): string | undefined {
    const { host, login } = this.owner;
    const owner = this.#context.broker.branches.findUnfinished(host, xid)?.login;
    return owner === login || this.#context.restricted !== null ? undefined : owner;
  }

  listUnfinished(): readonly string[] {
    const { branches, host } = this.#context.broker;
    const listed = branches.listUnfinished(this.recoversOthers ? undefined : this.owner);
    return [...new Set(listed.filter((branch) => branch.host === host).map(({ xid }) => xid))];
  }

  get owner(): BranchOwner {
    return { host: this.#context.broker.host, login: this.#context.access.owner ?? '' };
  }

  #nameOf(xid: string, login?: string): BranchName {
    return { ...this.owner, ...(login !== undefined && { login }), xid };
  }

  /** It does not wait for the session's earlier requests, because a pull can stay unanswered. */
  #read(frame: Frame, master: MasterQuestions): null {
    const { unanswered, requests, events } = this.#context;
    const token = unanswered.add('COMMIT', '', frame.header('receipt'), 0);
    void master
      .catchUp(() => !requests.isStopped)
      .then(() => (requests.isStopped ? undefined : events.onCompleted?.(token, null)));
    return null;
  }

  /** Handles a step that names no open transaction. */
  handle(frame: Frame, step: BranchStep): FrameError | null {
    const context = this.#context;
    // A restricted user has no branches.
    if (context.restricted !== null) return context.writeReceipt(frame);
    const { master } = context.services;
    if (step === 'read' && master !== undefined) return this.#read(frame, master);
    if (step === 'read' || step === 'catchUp') return context.requireCatchUp() ?? context.writeReceipt(frame);
    const login = frame.header(branchHeaders.login);
    if (login !== undefined && !this.recoversOthers)
      return new FrameError({ code: 'forbidden', message: 'The user may not finish the XA branches of other users' });
    const branch = { ...this.orderOf(frame, step), ...(login !== undefined && { login }) };
    const token = context.unanswered.add('COMMIT', '', frame.header('receipt'), 0);
    if (login === undefined) context.completions?.set(token, () => this.#endIfDecided(branch.xid, step === 'rollBack'));
    context.broker.submit({ type: 'commit', session: context.id, token, sends: [], settlements: [], branch });
    return null;
  }

  orderOf(frame: Frame, action: BranchAction): BranchOrder {
    const name = this.#nameOf(frame.header(branchHeaders.xid) ?? '');
    return { action, ...name, part: this.#context.id, cause: frame.header(branchHeaders.cause) ?? '' };
  }

  /** Returns why this session can prepare no branch; null: it can. */
  refusePreparing(): FrameError | null {
    if (this.#context.restricted === null) return null;
    return new FrameError({ code: 'forbidden', message: 'Two-phase commit is closed to restricted users' });
  }

  /** Returns the completion of a request that prepares. `endSettlements`: see `Transaction.awaitOutcome`. */
  awaitPrepared({ xid }: BranchOrder, endSettlements: (isSettled: boolean) => void): (isAccepted: boolean) => void {
    return (isAccepted) => {
      if (!isAccepted) return endSettlements(false);
      this.#prepared.get(xid)?.(true);
      this.#prepared.set(xid, endSettlements);
    };
  }

  /** Handles the effect `branchChanged`. */
  reportChange(xid: string): void {
    const { writer } = this.#context;
    this.#endIfDecided(xid, false);
    writer.begin('MESSAGE');
    writer.header('subscription', branchSubscription);
    writer.header(branchHeaders.xid, xid);
    writer.end(noBody);
  }

  /** The client has the messages again only after its own rollback. After another's, they are back in their queues. */
  #endIfDecided(xid: string, isOwnRollback: boolean): void {
    const status = this.statusOf(xid);
    if (!this.#prepared.has(xid) || isUndecided(status) || this.partsOf(xid).hasOwn) return;
    this.#prepared.get(xid)!(!isOwnRollback || status !== 'rolledBack');
    this.#prepared.delete(xid);
  }
}
