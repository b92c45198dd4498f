import { isUndecided } from '@lockstep/core';
import type { BranchAction, BranchOrder, BranchOwner, BranchStatus } from '@lockstep/core';

import type { Frame } from '../../codec/index.ts';
import { FrameError } from '../frame-error.ts';
import type { SessionContext } from '../session-context.ts';

/**
 * The headers with which the translation of OpenWire turns a COMMIT into a step of two-phase commit. They mean nothing
 * on other connections.
 */
export const branchHeaders = { step: 'lockstep-branch', xid: 'lockstep-xid' } as const;

/** `catchUp`: the RECEIPT says that `OwnedBranches` knows all branches whose preparation has been confirmed. */
export type BranchStep = Exclude<BranchAction, 'handBack'> | 'catchUp';

/** The branches of a session's user, as far as its node has applied them. */
export interface OwnedBranches {
  statusOf(xid: string): BranchStatus;
  /** See `BranchReader.listUnfinished`. */
  listUnfinished(): readonly string[];
}

/** Handles the steps of two-phase commit for one session (ADR 0073). */
export class BranchHandler implements OwnedBranches {
  readonly #context: SessionContext;
  /** For each branch that this session has prepared: the function that ends its acknowledgements. */
  readonly #prepared = new Map<string, (isSettled: boolean) => void>();

  constructor(context: SessionContext) {
    this.#context = context;
  }

  statusOf(xid: string): BranchStatus {
    return this.#context.broker.branches.statusOf({ ...this.#owner, xid });
  }

  listUnfinished(): readonly string[] {
    return this.#context.broker.branches.listUnfinished(this.#owner).map(({ xid }) => xid);
  }

  get #owner(): BranchOwner {
    return { host: this.#context.broker.host, login: this.#context.access.owner ?? '' };
  }

  /** Handles a step that names no open transaction. */
  handle(frame: Frame, step: BranchStep): FrameError | null {
    const context = this.#context;
    // A restricted user has no branches.
    if (context.restricted !== null) return context.writeReceipt(frame);
    if (step === 'catchUp') return context.catchUp.require() ?? context.writeReceipt(frame);
    const branch = this.orderOf(frame, step);
    const token = context.unanswered.add('COMMIT', '', frame.header('receipt'), 0);
    context.completions?.set(token, () => this.#endIfDecided(branch));
    context.broker.submit({ type: 'commit', session: context.id, token, sends: [], settlements: [], branch });
    return null;
  }

  orderOf(frame: Frame, action: BranchAction): BranchOrder {
    return { action, ...this.#owner, xid: frame.header(branchHeaders.xid) ?? '' };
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

  /** The client has the messages again only after its own rollback. After another's, they are back in their queues. */
  #endIfDecided({ xid, action }: BranchOrder): void {
    const status = this.statusOf(xid);
    if (isUndecided(status)) return;
    this.#prepared.get(xid)?.(action !== 'rollBack' || status !== 'rolledBack');
    this.#prepared.delete(xid);
  }
}
