import { isUndecided } from '@lockstep/core';
import type { BranchStatus } from '@lockstep/core';
import { RecentMap } from '@lockstep/kernel';

import { transactionOperations as operations } from '../codec/layouts.ts';
import type { AnyStructure, CommandHead, Structure } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import type { HeldDelivery } from '../session/held-deliveries.ts';
import type { JmsConsumer } from '../session/jms-consumer.ts';
import type { JmsConsumers } from '../session/jms-consumers.ts';
import type { JmsContext } from '../session/jms-context.ts';
import { takenBack } from '../session/open-transaction.ts';
import type { OpenTransaction } from '../session/open-transaction.ts';
import type { StaleCopies } from '../session/stale-copies.ts';
import { JoinedParts } from './joined-parts.ts';
import type { Completion } from './joined-parts.ts';
import { OpenBranches } from './open-branches.ts';
import type { OpenBranch } from './open-branches.ts';
import { headersOfStep, PreparedBranches } from './prepared-branches.ts';
import {
  answerTo,
  asXaFailure,
  asXaRollback,
  causeOfLoss,
  invalidXid,
  joinedLate,
  notPrepared,
  ofOtherUser,
  replayed,
  unknownBranch,
  unknownOperation,
  wasPrepared,
  xaVotes,
  xidInUse,
} from './xa-answers.ts';
import type { XaDecision } from './xa-answers.ts';
import { isOfAtomikos, isOfNarayana, toWireXid, toXidText } from './xids.ts';

/** More than the sessions that work on a connection at one time. */
const recentMax = 1024;

/**
 * Answers the requests of a connection's transaction managers (ADR 0073).
 *
 * After a reconnect the client replays its unfinished branches without their acknowledgements. Such a branch is never
 * prepared or committed here. Its PREPARE only asks what has become of the original.
 */
export class XaBranches {
  readonly open: OpenBranches;
  readonly joined: JoinedParts;
  readonly #context: JmsContext;
  readonly #staleCopies: StaleCopies;
  readonly #prepared: PreparedBranches;
  /** The numbers of the deliveries of earlier connections that branches have acknowledged. */
  readonly #earlierDeliveries = new RecentMap<number>(recentMax);
  /** The branches whose PREPARE has failed. Some managers still roll them back. */
  readonly #failed = new RecentMap<string>(recentMax);

  constructor(
    context: JmsContext,
    consumers: JmsConsumers,
    staleCopies: StaleCopies,
    createTransaction: () => OpenTransaction,
  ) {
    this.#context = context;
    this.#staleCopies = staleCopies;
    this.#prepared = new PreparedBranches(context);
    this.open = new OpenBranches(context, consumers, this.#prepared, createTransaction);
    this.joined = new JoinedParts(context, this.open, this.#prepared, staleCopies);
  }

  /** Returns the transaction to which a message, an acknowledgement or a failure is about to be added. */
  findForWork(id: AnyStructure): OpenTransaction | undefined {
    const branch = this.open.get(toXidText(id) ?? '');
    if (branch !== undefined) this.open.noteWork(branch);
    return branch?.transaction;
  }

  handle({ commandId, responseRequired, operation, transactionId }: Structure<'TransactionInfo'>): void {
    const command = { commandId, responseRequired };
    if (operation === operations.recover) return this.#recover(command);
    const xid = toXidText(transactionId);
    if (xid === null) return this.#context.refuse(command, invalidXid);
    const branch = this.open.get(xid);
    switch (operation) {
      case operations.begin:
        if (!isOfAtomikos(xid) && !isOfNarayana(xid)) this.#context.useOwnResourceId();
        return this.#begin(command, xid) === null ? undefined : this.#context.client.answer(command);
      case operations.end:
        return branch === undefined ? this.#context.client.answer(command) : this.open.end(command, branch);
      case operations.prepare:
        return this.#complete(command, xid, 'prepare');
      case operations.commit:
        return this.#complete(command, xid, 'commit');
      case operations.commitPrepared:
        return this.#commitPrepared(command, xid);
      case operations.rollback:
        return this.#rollBack(command, xid);
      case operations.forget:
        return this.#decide(command, xid, 'forget');
      default:
        return this.#context.refuse(command, unknownOperation);
    }
  }

  acknowledge(ack: Structure<'MessageAck'>, consumer: JmsConsumer, range: readonly HeldDelivery[]): void {
    this.open.acknowledge(this.open.get(toXidText(ack.transactionId)!)!, consumer, range);
  }

  /**
   * Returns why a branch fails that acknowledges a delivery which this connection does not have. The sessions of a
   * message-driven bean finish their deliveries after a reconnect, and then drop them. If each of them ended the new
   * connection, slow beans would never get anything done. So only a delivery that comes back does.
   */
  failureOfUnheld({ lastMessageId: id, messageCount }: Structure<'MessageAck'>): JmsRefusal {
    if (id === null || messageCount > 1 || this.#earlierDeliveries.has(id.brokerSequence)) return takenBack;
    this.#earlierDeliveries.add(id.brokerSequence);
    return replayed;
  }

  #begin(command: CommandHead, xid: string): OpenBranch | null {
    const branch = this.open.begin(command, xid);
    if (branch !== null) return branch;
    // The client would not learn of a refusal, and could resume the branch without its first part.
    const text = `A connection may have ${this.#context.limits.transactions} open XA branches (limits.transactions).`;
    this.#context.end(new JmsRefusal('limit-reached', text));
    return null;
  }

  /**
   * Handles PREPARE, or a commit in one phase. A part can enlist at any node until the manager asks, so this node
   * catches up before it finds a branch empty, or commits it alone. For a PREPARE with work, the log decides. An empty
   * branch writes no entry, so only a `read` keeps a replaced master from answering for it.
   */
  #complete(command: CommandHead, xid: string, completion: Completion): void {
    const branch = this.open.get(xid);
    const { recordsParts } = this.#context.branches();
    branch?.probe?.finish();
    const proceed = (): void => {
      if (this.open.get(xid) !== branch) this.#complete(command, xid, completion);
      else if (branch === undefined) this.#completeWithoutPart(command, xid, completion);
      else if (this.#needsCollection(branch, completion)) this.#collect(command, branch, completion);
      else this.#completeAlone(command, branch, completion);
    };
    const catchUp = (): void =>
      this.#prepared.request(branch?.transaction.isEmpty === false ? 'catchUp' : 'read', '', (result) =>
        result instanceof JmsRefusal ? this.#context.client.answer(command, asXaFailure(result)) : proceed(),
      );
    if (!recordsParts) return proceed();
    if (branch === undefined) return catchUp();
    const { isEmpty, failure } = branch.transaction;
    const next = failure !== null || (completion === 'prepare' && !isEmpty) ? proceed : catchUp;
    if (branch.enlistment === 'none' && (isEmpty || failure !== null)) next();
    else this.open.enlist(branch, next);
  }

  #needsCollection({ xid, transaction, enlistment }: OpenBranch, completion: Completion): boolean {
    const { goal, hasOwn, hasOthers, failure } = this.#context.branches().partsOf(xid);
    if (transaction.failure !== null) return false;
    if (failure !== undefined || (hasOthers && (hasOwn || goal === 'work'))) return true;
    return completion === 'prepare' && enlistment === 'logged' && !transaction.isEmpty;
  }

  /** A manager may ask over any connection. Otherwise the request is a repetition. */
  #completeWithoutPart(command: CommandHead, xid: string, completion: Completion): void {
    const { goal, failure } = this.#context.branches().partsOf(xid);
    if (goal !== 'work' && failure === undefined)
      return completion === 'prepare' ? this.#repeatVote(command, xid, null) : this.#decide(command, xid, 'commit');
    const branch = this.#begin(command, xid);
    if (branch !== null) this.#collect(command, branch, completion);
  }

  #collect(command: CommandHead, branch: OpenBranch, completion: Completion): void {
    this.joined.collect(branch, completion, (refusal) => {
      if (refusal !== null) return this.#fail(command, branch, completion, refusal);
      this.#drop(branch);
      if (completion === 'prepare') this.#vote(command, xaVotes.ok);
      // The log has committed the branch. The answer waits until its messages are in their queues.
      else this.#decide(command, branch.xid, 'commit');
    });
  }

  #completeAlone(command: CommandHead, branch: OpenBranch, completion: Completion): void {
    const { xid, transaction } = branch;
    const { isEmpty } = transaction;
    this.open.remove(branch);
    const obstacle = this.open.findObstacle(branch);
    if (obstacle !== null) return this.#fail(command, branch, completion, obstacle);
    const onAnswer = (refusal: JmsRefusal | null): void => {
      if (refusal !== null) return this.#fail(command, branch, completion, this.#explain(branch, refusal));
      if (completion === 'prepare' && !isEmpty) this.#prepared.add(xid, transaction);
      this.open.release(branch);
      if (completion === 'commit') this.#context.client.answer(command);
      else this.#vote(command, isEmpty ? xaVotes.readOnly : xaVotes.ok);
    };
    if (completion === 'commit' || isEmpty)
      transaction.commit(onAnswer, branch.enlistment === 'none' ? [] : headersOfStep('commitAlone', xid));
    // Below the feature level at which parts enlist.
    else transaction.prepare(headersOfStep(transaction.mayBeReplayed ? 'prepareOnce' : 'prepare', xid), onAnswer);
  }

  /** The log refuses a commit in the same way if a message is gone, and if the part is not the branch's only one. */
  #explain({ xid, enlistment }: OpenBranch, refusal: JmsRefusal): JmsRefusal {
    const parts = this.#context.branches().partsOf(xid);
    if (refusal !== takenBack || enlistment === 'none') return refusal;
    if (!parts.hasOwn) return causeOfLoss(parts);
    return parts.hasOthers ? joinedLate : refusal;
  }

  #fail(command: CommandHead, branch: OpenBranch, completion: Completion, cause: JmsRefusal): void {
    const { xid, transaction } = branch;
    this.#drop(branch);
    if (completion === 'prepare' && transaction.mayBeReplayed && transaction.acknowledged.size === 0)
      return this.#repeatVote(command, xid, cause);
    if (completion === 'prepare' && isUndecided(this.#context.branches().statusOf(xid)))
      return this.#context.refuse(command, xidInUse);
    this.#failed.add(xid);
    this.joined.rollBack(xid, () => {
      if (cause === takenBack) this.#staleCopies.endConnection(command, asXaRollback(cause));
      else this.#context.refuse(command, asXaRollback(cause));
    });
  }

  /** Ends a part, unless it is prepared. */
  #drop(branch: OpenBranch): void {
    this.open.remove(branch);
    this.open.abort(branch);
  }

  /**
   * Answers a PREPARE that may have been made over an earlier connection. That one may still be on its way to the log,
   * so the question goes through the log too. `cause`: why it votes for rollback otherwise; null: it has not begun here.
   */
  #repeatVote(command: CommandHead, xid: string, cause: JmsRefusal | null): void {
    const { client } = this.#context;
    this.#prepared.request('abandon', xid, (status) => {
      if (status instanceof JmsRefusal) return client.answer(command, asXaFailure(status));
      if (wasPrepared(status)) return this.#vote(command, xaVotes.ok);
      if (this.#findOtherOwner(xid, status) !== undefined) return client.answer(command, ofOtherUser);
      if (cause !== null) this.#failed.add(xid);
      this.joined.rollBack(xid, () => client.answer(command, cause === null ? unknownBranch : asXaRollback(cause)));
    });
  }

  #vote({ commandId: correlationId, responseRequired }: CommandHead, result: number): void {
    if (responseRequired) this.#context.client.send({ kind: 'IntegerResponse', correlationId, result });
  }

  #commitPrepared(command: CommandHead, xid: string): void {
    const branch = this.open.get(xid);
    const isJoined = branch?.transaction.isEmpty === true && isUndecided(this.#context.branches().statusOf(xid));
    if (branch?.transaction.mayBeReplayed === false && !isJoined) return this.#context.refuse(command, notPrepared);
    branch?.probe?.finish();
    if (branch !== undefined) this.#drop(branch);
    this.#decide(command, xid, 'commit');
  }

  #rollBack(command: CommandHead, xid: string): void {
    const branch = this.open.get(xid);
    if (branch === undefined && !this.#failed.has(xid)) return this.#decide(command, xid, 'rollBack');
    const rollBack = (): void =>
      this.joined.rollBack(xid, () => {
        if (isUndecided(this.#context.branches().statusOf(xid))) this.#decide(command, xid, 'rollBack');
        else this.#context.client.answer(command);
      });
    branch?.probe?.finish();
    if (branch !== undefined) this.#drop(branch);
    if (branch === undefined || branch.enlistment === 'none') rollBack();
    else this.open.enlist(branch, rollBack);
  }

  #decide(command: CommandHead, xid: string, decision: XaDecision): void {
    const { client } = this.#context;
    const answer = (status: BranchStatus | JmsRefusal): void =>
      client.answer(command, status instanceof JmsRefusal ? asXaFailure(status) : answerTo(decision, status));
    this.#prepared.request(decision, xid, (status) => {
      const owner = status instanceof JmsRefusal ? undefined : this.#findOtherOwner(xid, status);
      if (owner === undefined) this.joined.whenHandedBack(xid, () => answer(status));
      else if (this.#context.branches().recoversOthers) this.#prepared.requestForOther(decision, xid, owner, answer);
      else this.#context.refuse(command, ofOtherUser);
    });
  }

  /** `status`: that of the user's own branch with this id. */
  #findOtherOwner(xid: string, status: BranchStatus): string | undefined {
    return status === 'unknown' || status === 'abandoned' ? this.#context.branches().findOtherOwner(xid) : undefined;
  }

  #recover(command: CommandHead): void {
    const { client } = this.#context;
    this.#prepared.request('read', '', (status) => {
      if (status instanceof JmsRefusal) return client.answer(command, asXaFailure(status));
      const data = this.#context.branches().listUnfinished().map(toWireXid);
      client.send({ kind: 'DataArrayResponse', correlationId: command.commandId, data });
    });
  }
}
