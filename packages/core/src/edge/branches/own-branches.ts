import type { TurnTask } from '@lockstep/kernel';

import { branchKeyOf, isPending, isPreparing, partLost } from '../../model/branches.ts';
import type { BranchName, BranchOrder } from '../../model/branches.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { PendingSettlements } from '../queues/queue-subscription.ts';
import type { QueueSubscriptions } from '../queues/queue-subscriptions.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

interface OwnBranch {
  readonly name: BranchName;
  /** The acknowledgements that the session has prepared; null: it has prepared nothing, or taken them back. */
  groups: readonly PendingSettlements[] | null;
  /** The position of the branch, if the session has prepared all of it; otherwise 0. */
  position: number;
}

interface LoggedOrder {
  readonly order: BranchOrder;
  readonly groups: readonly PendingSettlements[];
}

/**
 * The unfinished branches in which this node's sessions have worked. A session is told when another changes its branch.
 *
 * Prepared acknowledgements have left the consumers' ledgers, so that a consumer can end meanwhile. If the same session
 * rolls its branch back, they return there: as after any refused transaction, the client still has the messages.
 */
export class OwnBranches implements TurnTask<BrokerEffect[]> {
  readonly #context: EdgeContext;
  readonly #consumers: QueueSubscriptions;
  readonly #sequence: ProposalSequence;
  /** For each session, by `branchKeyOf`. */
  readonly #bySession = new Map<EdgeSession, Map<string, OwnBranch>>();
  /** The sessions of each branch, by `branchKeyOf`. */
  readonly #sessions = new Map<string, Set<EdgeSession>>();
  /** The keys of the branches whose sessions are yet to be told of a change. */
  readonly #changed = new Set<string>();
  /** The keys of their sessions, by position. */
  readonly #senders = new Map<number, number>();

  constructor(context: EdgeContext, consumers: QueueSubscriptions, sequence: ProposalSequence) {
    this.#context = context;
    this.#consumers = consumers;
    this.#sequence = sequence;
  }

  /** Call it at the start, and when a snapshot has replaced the state. */
  followState(): void {
    const noteChange = (key: string): void => {
      if (!this.#sessions.has(key)) return;
      this.#changed.add(key);
      this.#context.turns.add(this);
    };
    this.#context.state.branches.onChanged = noteChange;
    for (const key of this.#sessions.keys()) noteChange(key);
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
    if (own === undefined) return { order, groups };
    const hasPart = this.#hasPart(session, order);
    // A session that has lost its part of a joined branch cannot take back the messages of the others.
    const mayTakeBack = (hasPart || own.position !== 0) && own.groups?.every((group) => this.#isOpen(group)) === true;
    const returned = mayTakeBack ? own.groups : null;
    own.groups = null;
    for (const group of returned ?? []) this.#consumers.get(group.consumer)!.outstanding.push(group);
    const ofWhole = returned === null ? 'rollBack' : 'handBack';
    const action = hasPart ? 'handBackPart' : ofWhole;
    return { order: { ...order, action }, groups: returned ?? [] };
  }

  /** The log has answered the order. Returns whether its consumers hold the messages of `groups` again. */
  complete(session: EdgeSession, { order, groups }: LoggedOrder, isAccepted: boolean): boolean {
    const { branches, applied } = this.#context.state;
    const key = branchKeyOf(order);
    const hasPrepared = isAccepted && isPreparing(order);
    if (session.hasEnded) this.#leave(session, order);
    else if (hasPrepared || branches.partsOf(order) !== undefined) this.#add(session, order);
    const own = this.#bySession.get(session)?.get(key);
    if (own !== undefined && hasPrepared) {
      own.groups = groups;
      own.position = branches.find(order)?.position === applied && !branches.partsOf(order) ? applied : 0;
      if (own.position !== 0) this.#senders.set(applied, session.key);
    }
    if (own !== undefined && this.#isOver(order)) this.#remove(session, key);
    if (isPreparing(order) || order.action === 'commitAlone') return !isAccepted;
    return isAccepted && branches.statusOf(order) === 'rolledBack';
  }

  endSession(session: EdgeSession): void {
    for (const [key, { name }] of this.#bySession.get(session) ?? []) {
      this.#leave(session, name);
      this.#remove(session, key);
    }
  }

  get hasWork(): boolean {
    return this.#changed.size > 0;
  }

  flush(effects: BrokerEffect[]): void {
    for (const key of this.#changed) {
      for (const session of this.#sessions.get(key) ?? []) {
        const { name, position } = this.#bySession.get(session)!.get(key)!;
        const isOver = this.#isOver(name);
        // A session that has prepared a whole branch only needs to know of its end.
        if (isOver || position === 0) effects.push({ type: 'branchChanged', session: session.id, xid: name.xid });
        if (isOver) this.#remove(session, key);
      }
    }
    this.#changed.clear();
  }

  #hasPart({ id }: EdgeSession, name: BranchName): boolean {
    return this.#context.state.branches.partsOf(name)?.sessions.has(id) === true;
  }

  /** A committed branch stays while it sends, because `senderOf` needs it. */
  #isOver(name: BranchName): boolean {
    const { branches } = this.#context.state;
    const branch = branches.find(name);
    return branches.partsOf(name) === undefined && (branch === undefined || !isPending(branch));
  }

  #leave(session: EdgeSession, { host, login, xid }: BranchName): void {
    const order: BranchOrder = { action: 'leave', host, login, xid, part: session.id, cause: partLost };
    if (!this.#hasPart(session, order) || this.#sequence.epoch === 0) return;
    // A session that has ended gets no reply, so any token does.
    session.addLogged(0);
    this.#sequence.commit(session, [], [], [], order);
  }

  #add(session: EdgeSession, { host, login, xid }: BranchName): void {
    const key = branchKeyOf({ host, login, xid });
    const ofSession = this.#bySession.getOrInsert(session, new Map());
    if (!ofSession.has(key)) ofSession.set(key, { name: { host, login, xid }, groups: null, position: 0 });
    this.#sessions.getOrInsert(key, new Set()).add(session);
  }

  #remove(session: EdgeSession, key: string): void {
    const ofSession = this.#bySession.get(session)!;
    const sessions = this.#sessions.get(key)!;
    this.#senders.delete(ofSession.get(key)!.position);
    ofSession.delete(key);
    sessions.delete(session);
    if (ofSession.size === 0) this.#bySession.delete(session);
    if (sessions.size === 0) this.#sessions.delete(key);
  }

  #isOpen({ consumer }: PendingSettlements): boolean {
    return this.#consumers.get(consumer)?.isOpen === true;
  }
}
