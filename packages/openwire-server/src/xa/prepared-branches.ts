import { isUndecided } from '@lockstep/core';
import type { BranchStatus } from '@lockstep/core';
import { branchHeaders } from '@lockstep/stomp-server';
import type { BranchStep } from '@lockstep/stomp-server';

import type { JmsRefusal } from '../jms-refusal.ts';
import type { HeldDelivery } from '../session/held-deliveries.ts';
import type { JmsContext } from '../session/jms-context.ts';
import type { OpenTransaction } from '../session/open-transaction.ts';
import type { StompHeaders } from '../stomp-headers.ts';

/** The state keeps the cause of a failed branch, so it is cut to this length. */
const causeLengthMax = 256;

/** Gets the status that results from a step, or why nothing has happened. */
type OnResult = (result: BranchStatus | JmsRefusal) => void;

export function headersOfStep(step: BranchStep, xid: string): StompHeaders {
  return [
    [branchHeaders.step, step],
    [branchHeaders.xid, xid],
  ];
}

/**
 * Asks the broker about branches, and keeps the deliveries of those that this connection has prepared. What becomes of
 * these deliveries depends on who ends the branch:
 *
 *   the branch is                       the broker                 the client
 *   committed                           removes the messages       drops its copies
 *   rolled back by this connection      leaves them with it        delivers its copies again
 *   rolled back by a joined connection  the same                   the same
 *   rolled back by an operator          puts them in their queue   does nothing
 *   rolled back by another connection   puts them in their queue   delivers its copies again if that is in the same JVM
 *
 * In the last case the copies are *stale*, and a branch that acknowledges one must fail.
 */
export class PreparedBranches {
  readonly #context: JmsContext;
  /** By xid. */
  readonly #transactions = new Map<string, OpenTransaction>();
  /** The xids whose rollback this connection has requested, until the answer. */
  readonly #rollingBack = new Set<string>();
  readonly #stale = new WeakSet<HeldDelivery>();

  constructor(context: JmsContext) {
    this.#context = context;
  }

  add(xid: string, transaction: OpenTransaction): void {
    this.#end(xid, 'prepare', 'committed');
    this.#transactions.set(xid, transaction);
  }

  /** `xid`: the branch that has acknowledged the delivery last. */
  isStale(delivery: HeldDelivery, xid: string): boolean {
    return this.#stale.has(delivery) || (this.#transactions.has(xid) && this.#statusOf(xid) === 'rolledBack');
  }

  /** Carries out a step through the log. */
  request(step: BranchStep, xid: string, onResult: OnResult): void {
    if (step === 'rollBack') this.#rollingBack.add(xid);
    this.#context.stomp.write('COMMIT', headersOfStep(step, xid), (refusal) => {
      if (step === 'rollBack') this.#rollingBack.delete(xid);
      if (refusal !== null) return onResult(refusal);
      this.#endIfDecided(xid, step);
      onResult(this.#statusOf(xid));
    });
  }

  /** Decides a branch of the user `login`. */
  requestForOther(step: BranchStep, xid: string, login: string, onResult: OnResult): void {
    this.#context.stomp.write('COMMIT', [...headersOfStep(step, xid), [branchHeaders.login, login]], (refusal) =>
      onResult(refusal ?? this.#context.branches().statusOf(xid, login)),
    );
  }

  /** Ends this connection's part, and with it the branch. Without a receipt, a refusal ends the connection instead. */
  leave(xid: string, { message }: JmsRefusal): void {
    const cause = message.slice(0, causeLengthMax).toWellFormed();
    this.#context.stomp.write('COMMIT', [...headersOfStep('leave', xid), [branchHeaders.cause, cause]]);
  }

  /** Another connection, or an operator, may have decided the branch. */
  handleChange(xid: string): void {
    if (!this.#transactions.has(xid) || this.#rollingBack.has(xid)) return;
    const { goal, hasOwn } = this.#context.branches().partsOf(xid);
    if (hasOwn && goal === 'rollBack') this.request('rollBack', xid, () => {});
    else this.#endIfDecided(xid, 'abandon');
  }

  #statusOf(xid: string): BranchStatus {
    return this.#context.branches().statusOf(xid);
  }

  #endIfDecided(xid: string, step: BranchStep): void {
    if (!this.#transactions.has(xid) || this.#rollingBack.has(xid)) return;
    const status = this.#statusOf(xid);
    if (!isUndecided(status) && !this.#context.branches().partsOf(xid).hasOwn) this.#end(xid, step, status);
  }

  #end(xid: string, step: BranchStep, status: BranchStatus): void {
    const transaction = this.#transactions.get(xid);
    if (transaction === undefined) return;
    this.#transactions.delete(xid);
    if (status !== 'rolledBack') return transaction.settle('prepared');
    transaction.release();
    if (step === 'rollBack') return;
    for (const [delivery, { getsCopies }] of transaction.acknowledged) if (!getsCopies) this.#stale.add(delivery);
  }
}
