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

interface LoggedOrder {
  readonly order: BranchOrder;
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

  /**
   * Returns the order for the log, with its settlements. A rollback hands the messages back if their consumers are still
   * there. Their settlements are then outstanding again, so that each master learns who will hold the messages.
   */
  toLogged(session: EdgeSession, order: BranchOrder, groups: readonly PendingSettlements[]): LoggedOrder {
    const own = order.action === 'rollBack' ? this.#bySession.get(session)?.get(branchKeyOf(order)) : undefined;
    if (own?.groups.every((group) => this.#isOpen(group)) !== true) return { order, groups };
    this.#remove(session, order);
    for (const group of own.groups) this.#consumers.get(group.consumer)!.outstanding.push(group);
    return { order: { ...order, action: 'handBack' }, groups: own.groups };
  }

  /** The log has answered the order. Returns whether its consumers hold the messages of `groups` again. */
  complete(session: EdgeSession, { order, groups }: LoggedOrder, isAccepted: boolean): boolean {
    const { branches, applied } = this.#context.state;
    const status = branches.statusOf(order);
    if (!isPreparing(order)) {
      if (!isUndecided(status)) this.#remove(session, order);
      return isAccepted && status === 'rolledBack';
    }
    if (!isAccepted || session.hasEnded) return !isAccepted;
    this.#remove(session, order);
    const ofSession = this.#bySession.get(session) ?? new Map<string, OwnBranch>();
    this.#bySession.set(session, ofSession.set(branchKeyOf(order), { position: applied, groups }));
    this.#senders.set(applied, session.key);
    return false;
  }

  endSession(session: EdgeSession): void {
    for (const { position } of this.#bySession.get(session)?.values() ?? []) this.#senders.delete(position);
    this.#bySession.delete(session);
  }

  #remove(session: EdgeSession, order: BranchOrder): void {
    const ofSession = this.#bySession.get(session);
    const key = branchKeyOf(order);
    this.#senders.delete(ofSession?.get(key)?.position ?? 0);
    ofSession?.delete(key);
  }

  #isOpen({ consumer }: PendingSettlements): boolean {
    return this.#consumers.get(consumer)?.isOpen === true;
  }
}
