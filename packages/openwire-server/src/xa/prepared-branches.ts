import { isUndecided } from '@lockstep/core';
import type { BranchStatus } from '@lockstep/core';
import { branchHeaders } from '@lockstep/stomp-server';
import type { BranchStep } from '@lockstep/stomp-server';

import type { JmsRefusal } from '../jms-refusal.ts';
import type { HeldDelivery } from '../session/held-deliveries.ts';
import type { JmsContext } from '../session/jms-context.ts';
import type { OpenTransaction } from '../session/open-transaction.ts';
import type { StompHeaders } from '../stomp-headers.ts';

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
 *   rolled back by an operator          puts them in their queue   does nothing
 *   rolled back by another connection   puts them in their queue   delivers its copies again if that is in the same JVM
 *
 * In the last case the copies are *stale*, and a branch that acknowledges one must fail.
 */
export class PreparedBranches {
  readonly #context: JmsContext;
  /** By xid, oldest first. */
  readonly #transactions = new Map<string, OpenTransaction>();
  readonly #stale = new WeakSet<HeldDelivery>();

  constructor(context: JmsContext) {
    this.#context = context;
  }

  add(xid: string, transaction: OpenTransaction): void {
    this.#end(xid, 'prepare', 'committed');
    this.#transactions.set(xid, transaction);
    this.#checkOldest();
  }

  /** `xid`: the branch that has acknowledged the delivery last. */
  isStale(delivery: HeldDelivery, xid: string): boolean {
    return this.#stale.has(delivery) || (this.#transactions.has(xid) && this.#statusOf(xid) === 'rolledBack');
  }

  /** Carries out a step through the log. `onAnswer` gets the status that results, or why nothing has happened. */
  request(step: BranchStep, xid: string, onAnswer: (result: BranchStatus | JmsRefusal) => void): void {
    this.#context.stomp.write('COMMIT', headersOfStep(step, xid), (refusal) => {
      if (refusal !== null) return onAnswer(refusal);
      const status = this.#statusOf(xid);
      if (!isUndecided(status)) this.#end(xid, step, status);
      onAnswer(status);
    });
  }

  #statusOf(xid: string): BranchStatus {
    return this.#context.branches().statusOf(xid);
  }

  /** Nobody tells this connection if another one ends its branch. Each new branch therefore looks at an old one. */
  #checkOldest(): void {
    const [xid, transaction] = this.#transactions.entries().next().value!;
    this.#transactions.delete(xid);
    this.#transactions.set(xid, transaction);
    if (!isUndecided(this.#statusOf(xid))) this.request('abandon', xid, () => {});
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
