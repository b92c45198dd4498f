import { branchKeyOf, isPreparing, isUndecided } from '../../model/branches.ts';
import type { BranchOrder } from '../../model/branches.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { PendingSettlements } from '../queues/queue-subscription.ts';
import type { QueueSubscriptions } from '../queues/queue-subscriptions.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

interface OwnBranch {
  readonly position: number;
  readonly groups: readonly PendingSettlements[];
}

/**
 * The undecided branches that this node's sessions have prepared. Their acknowledgements have left the consumers'
 * ledgers, so that a consumer can end meanwhile. If the same session rolls its branch back, they return there: as after
 * any refused transaction, the client still has the messages.
 */
export class OwnBranches {
  readonly #context: EdgeContext;
  readonly #consumers: QueueSubscriptions;
  /** For each session, by `branchKeyOf`. */
  readonly #bySession = new Map<EdgeSession, Map<string, OwnBranch>>();
  /** The keys of their sessions, by position. */
  readonly #senders = new Map<number, number>();

  constructor(context: EdgeContext, consumers: QueueSubscriptions) {
    this.#context = context;
    this.#consumers = consumers;
  }

  /** Returns the key of the session that has prepared the branch; 0: it is none of this node's. */
  senderOf(position: number): number {
    return this.#senders.get(position) ?? 0;
  }

  /** Returns the order for the log. A rollback hands the messages back if their consumers are still there. */
  toLogged(session: EdgeSession, order: BranchOrder): BranchOrder {
    const own = order.action === 'rollBack' ? this.#bySession.get(session)?.get(branchKeyOf(order)) : undefined;
    return own?.groups.every((group) => this.#isOpen(group)) === true ? { ...order, action: 'handBack' } : order;
  }

  /** The log has carried out the session's order, which has the proposal number `number`. */
  complete(session: EdgeSession, order: BranchOrder, groups: readonly PendingSettlements[], number: number): void {
    if (session.hasEnded) return;
    const { branches, applied } = this.#context.state;
    const key = branchKeyOf(order);
    if (isPreparing(order)) {
      const ofSession = this.#bySession.get(session) ?? new Map<string, OwnBranch>();
      this.#bySession.set(session, ofSession.set(key, { position: applied, groups }));
      this.#senders.set(applied, session.key);
      return;
    }
    const own = this.#bySession.get(session)?.get(key);
    const status = branches.statusOf(order);
    if (own === undefined || isUndecided(status)) return;
    this.#bySession.get(session)!.delete(key);
    this.#senders.delete(own.position);
    if (order.action !== 'handBack' || status !== 'rolledBack') return;
    const open = own.groups.filter((group) => this.#isOpen(group));
    this.#consumers.completeSettlements(number, open, false, () => {});
  }

  endSession(session: EdgeSession): void {
    for (const { position } of this.#bySession.get(session)?.values() ?? []) this.#senders.delete(position);
    this.#bySession.delete(session);
  }

  #isOpen({ consumer }: PendingSettlements): boolean {
    return this.#consumers.get(consumer)?.isOpen === true;
  }
}
