import { isUndecided } from '@lockstep/core';
import { RecentMap } from '@lockstep/kernel';

import { transactionOperations as operations } from '../codec/layouts.ts';
import type { AnyStructure, CommandHead, Structure } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import type { HeldDelivery } from '../session/held-deliveries.ts';
import type { JmsConsumer } from '../session/jms-consumer.ts';
import type { JmsConsumers } from '../session/jms-consumers.ts';
import type { JmsContext } from '../session/jms-context.ts';
import { acksMayBeLost, takenBack } from '../session/open-transaction.ts';
import type { OpenTransaction } from '../session/open-transaction.ts';
import type { StaleCopies } from '../session/stale-copies.ts';
import { headersOfStep, PreparedBranches } from './prepared-branches.ts';
import { ReplayProbe } from './replay-probe.ts';
import {
  answerTo,
  asXaFailure,
  asXaRollback,
  invalidXid,
  notPrepared,
  unknownBranch,
  unknownOperation,
  wasPrepared,
  xaVotes,
  xidInUse,
} from './xa-answers.ts';
import type { XaDecision } from './xa-answers.ts';
import { toWireXid, toXidText } from './xids.ts';
import { SilentConsumers } from './silent-consumers.ts';

/** A branch that is not prepared. It ends with its connection. */
interface OpenBranch {
  readonly xid: string;
  readonly transaction: OpenTransaction;
  /** The consumers whose deliveries it acknowledges. They stay open for it, even if the client closes them. */
  readonly consumers: Set<JmsConsumer>;
  /** Its last command was an END. */
  hasEnded: boolean;
  /** Null: it has not ended during a replay. */
  probe: ReplayProbe | null;
}

/** More than the sessions that work on a connection at one time. */
const recentMax = 1024;

const replayed = new JmsRefusal('rolled-back', 'The XA branch was open during a fail-over. Repeat it.');

/**
 * The XA transactions of a connection (ADR 0073). Until it is prepared, a branch is an ordinary transaction of this
 * connection. Start, join and resume are all a BEGIN, and suspend is an END, so neither changes an open branch.
 *
 * After a reconnect the client replays its unfinished branches without their acknowledgements. Such a branch is never
 * prepared or committed here. Its PREPARE only asks what has become of the original.
 */
export class XaBranches {
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  readonly #staleCopies: StaleCopies;
  readonly #createTransaction: () => OpenTransaction;
  readonly #open = new Map<string, OpenBranch>();
  readonly #prepared: PreparedBranches;
  readonly #silent: SilentConsumers;
  /** The branch that has acknowledged each delivery last. */
  readonly #xids = new WeakMap<HeldDelivery, string>();
  /** The numbers of the deliveries of earlier connections that branches have acknowledged. */
  readonly #earlierDeliveries = new RecentMap<number, true>(recentMax);
  /** The branches whose PREPARE has failed. Some managers still roll them back. */
  readonly #failed = new RecentMap<string, true>(recentMax);

  constructor(
    context: JmsContext,
    consumers: JmsConsumers,
    staleCopies: StaleCopies,
    createTransaction: () => OpenTransaction,
  ) {
    this.#context = context;
    this.#consumers = consumers;
    this.#staleCopies = staleCopies;
    this.#createTransaction = createTransaction;
    this.#prepared = new PreparedBranches(context);
    this.#silent = new SilentConsumers(context, consumers, () =>
      [...this.#open.values()].some(({ hasEnded, transaction }) => hasEnded && transaction.acknowledged.size === 0),
    );
  }

  find(id: AnyStructure): OpenTransaction | undefined {
    return this.#open.get(toXidText(id) ?? '')?.transaction;
  }

  handle({ commandId, responseRequired, operation, transactionId }: Structure<'TransactionInfo'>): void {
    const command = { commandId, responseRequired };
    if (operation === operations.recover) return this.#recover(command);
    const xid = toXidText(transactionId);
    if (xid === null) return this.#context.refuse(command, invalidXid);
    switch (operation) {
      case operations.begin:
        return this.#begin(command, xid);
      case operations.end:
        return this.#end(command, xid);
      case operations.prepare:
        return this.#prepare(command, xid);
      case operations.commit:
        return this.#commitInOnePhase(command, xid);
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

  /**
   * The client acknowledges all that a consumer has received since its last finished branch. So the range may begin
   * with deliveries of other branches, which stay theirs. It ends with one that this branch has received.
   */
  acknowledge(ack: Structure<'MessageAck'>, consumer: JmsConsumer, range: readonly HeldDelivery[]): void {
    const branch = this.#open.get(toXidText(ack.transactionId)!)!;
    const own: HeldDelivery[] = [];
    this.#silent.noteAck(consumer);
    for (const delivery of range) {
      const xid = this.#xids.get(delivery) ?? branch.xid;
      const isOfOther =
        delivery.isCommitting || (xid !== branch.xid && this.#open.get(xid)?.transaction.acknowledged.has(delivery));
      if (this.#prepared.isStale(delivery, xid) || (delivery.isCommitting && delivery === range.at(-1)))
        branch.transaction.failure ??= takenBack;
      else if (isOfOther !== true || delivery === range.at(-1)) own.push(delivery);
    }
    for (const delivery of own) this.#xids.set(delivery, branch.xid);
    branch.transaction.acknowledge(consumer, own);
    if (!branch.consumers.has(consumer)) consumer.retain();
    branch.consumers.add(consumer);
  }

  /**
   * Returns why a branch fails that acknowledges a delivery which this connection does not have. The sessions of a
   * message-driven bean finish their deliveries after a reconnect, and then drop them. If each of them ended the new
   * connection, slow beans would never get anything done. So only a delivery that comes back does.
   */
  failureOfUnheld({ lastMessageId: id, messageCount }: Structure<'MessageAck'>): JmsRefusal {
    if (id === null || messageCount > 1 || this.#earlierDeliveries.has(id.brokerSequence)) return takenBack;
    this.#earlierDeliveries.set(id.brokerSequence, true);
    return replayed;
  }

  /** Ends the open branches. */
  close(): void {
    this.#silent.cancel();
    for (const branch of this.#open.values()) {
      branch.probe?.cancel();
      this.#releaseConsumers(branch);
    }
    this.#open.clear();
  }

  #begin(command: CommandHead, xid: string): void {
    const { client, limits } = this.#context;
    const known = this.#open.get(xid);
    if (known !== undefined) {
      known.hasEnded = false;
      return client.answer(command);
    }
    if (this.#open.size >= limits.transactions && !this.#dropReplayed()) {
      // The client would not learn of a refusal, and could resume the branch without its first part.
      const text = `A connection may have ${limits.transactions} open XA branches (limits.transactions).`;
      return this.#context.end(new JmsRefusal('limit-reached', text));
    }
    this.#open.set(xid, {
      xid,
      transaction: this.#createTransaction(),
      consumers: new Set(),
      hasEnded: false,
      probe: null,
    });
    client.answer(command);
  }

  /** A client also replays branches that nobody will finish. False: no open branch is a replayed one. */
  #dropReplayed(): boolean {
    const branch = [...this.#open.values()].find(({ probe }) => probe !== null);
    if (branch === undefined) return false;
    branch.probe!.cancel();
    this.#open.delete(branch.xid);
    this.#abort(branch);
    return true;
  }

  /** END never fails, because the client would then not deliver the branch's messages again. */
  #end(command: CommandHead, xid: string): void {
    const branch = this.#open.get(xid);
    if (branch !== undefined) branch.hasEnded = true;
    if (branch === undefined || !this.#context.restoration.isReplaying) return this.#context.client.answer(command);
    branch.probe ??= new ReplayProbe(this.#context, () => {
      branch.transaction.failure = replayed;
      this.#abort(branch);
    });
    branch.probe.withhold(command);
  }

  /** Removes an open branch for its PREPARE, commit or rollback. */
  #take(xid: string): OpenBranch | undefined {
    const branch = this.#open.get(xid);
    branch?.probe?.finish();
    this.#open.delete(xid);
    return branch;
  }

  #abort(branch: OpenBranch): void {
    branch.transaction.abort();
    this.#releaseConsumers(branch);
  }

  #releaseConsumers({ consumers }: OpenBranch): void {
    for (const consumer of consumers) consumer.release();
    consumers.clear();
  }

  /** A branch that was open at a reconnect may have lost acknowledgements, also if it has ended afterwards. */
  #findObstacle({ transaction }: OpenBranch): JmsRefusal | null {
    const obstacle = transaction.findObstacle();
    if (obstacle !== null || transaction.acknowledged.size > 0) return obstacle;
    // This call also begins to watch a silent consumer, which may never get a further message and so a further branch.
    const silence = this.#silent.findObstacle(transaction.sendingSession);
    return transaction.mayBeReplayed && !this.#consumers.isEmpty ? acksMayBeLost : silence;
  }

  #prepare(command: CommandHead, xid: string): void {
    const branch = this.#take(xid);
    if (branch === undefined) return this.#repeatVote(command, xid, null);
    const { transaction } = branch;
    const onFailed = (cause: JmsRefusal): void => {
      this.#releaseConsumers(branch);
      if (transaction.mayBeReplayed && transaction.acknowledged.size === 0)
        return this.#repeatVote(command, xid, cause);
      if (isUndecided(this.#context.branches().statusOf(xid))) return this.#context.refuse(command, xidInUse);
      this.#failed.set(xid, true);
      this.#reportRollback(command, cause);
    };
    const obstacle = this.#findObstacle(branch);
    if (obstacle !== null) {
      transaction.abort();
      return onFailed(obstacle);
    }
    if (transaction.isEmpty) {
      this.#releaseConsumers(branch);
      return this.#vote(command, xaVotes.readOnly);
    }
    transaction.prepare(headersOfStep(transaction.mayBeReplayed ? 'prepareOnce' : 'prepare', xid), (refusal) => {
      if (refusal !== null) return onFailed(refusal);
      this.#prepared.add(xid, transaction);
      this.#releaseConsumers(branch);
      this.#vote(command, xaVotes.ok);
    });
  }

  /**
   * Answers a PREPARE that may have been made over an earlier connection. That one may still be on its way to the log,
   * so the question goes through the log too. `cause`: why it votes for rollback otherwise; null: it has not begun here.
   */
  #repeatVote(command: CommandHead, xid: string, cause: JmsRefusal | null): void {
    this.#prepared.request('abandon', xid, (status) => {
      if (status instanceof JmsRefusal) return this.#context.client.answer(command, asXaFailure(status));
      if (wasPrepared(status)) return this.#vote(command, xaVotes.ok);
      if (cause !== null) this.#failed.set(xid, true);
      this.#context.client.answer(command, cause === null ? unknownBranch : asXaRollback(cause));
    });
  }

  #vote({ commandId: correlationId, responseRequired }: CommandHead, result: number): void {
    if (responseRequired) this.#context.client.send({ kind: 'IntegerResponse', correlationId, result });
  }

  #reportRollback(command: CommandHead, cause: JmsRefusal): void {
    if (cause === takenBack) this.#staleCopies.endConnection(command, asXaRollback(cause));
    else this.#context.refuse(command, asXaRollback(cause));
  }

  #commitInOnePhase(command: CommandHead, xid: string): void {
    const branch = this.#take(xid);
    if (branch === undefined) return this.#decide(command, xid, 'commit');
    const onAnswer = (refusal: JmsRefusal | null): void => {
      this.#releaseConsumers(branch);
      if (refusal === null) this.#context.client.answer(command);
      else this.#reportRollback(command, refusal);
    };
    const obstacle = this.#findObstacle(branch);
    if (obstacle === null) return branch.transaction.commit(onAnswer);
    branch.transaction.abort();
    onAnswer(obstacle);
  }

  #commitPrepared(command: CommandHead, xid: string): void {
    const isOpen = this.#open.get(xid)?.transaction.mayBeReplayed === false;
    if (isOpen) return this.#context.refuse(command, notPrepared);
    this.#dropOpen(xid);
    this.#decide(command, xid, 'commit');
  }

  #rollBack(command: CommandHead, xid: string): void {
    const branch = this.#dropOpen(xid);
    const isUnprepared = branch !== undefined || this.#failed.has(xid);
    if (isUnprepared && !isUndecided(this.#context.branches().statusOf(xid))) this.#context.client.answer(command);
    else this.#decide(command, xid, 'rollBack');
  }

  #dropOpen(xid: string): OpenBranch | undefined {
    const branch = this.#take(xid);
    if (branch !== undefined) this.#abort(branch);
    return branch;
  }

  #decide(command: CommandHead, xid: string, decision: XaDecision): void {
    this.#prepared.request(decision, xid, (status) => {
      this.#context.client.answer(
        command,
        status instanceof JmsRefusal ? asXaFailure(status) : answerTo(decision, status),
      );
    });
  }

  #recover(command: CommandHead): void {
    const { client } = this.#context;
    this.#prepared.request('catchUp', '', (status) => {
      if (status instanceof JmsRefusal) return client.answer(command, asXaFailure(status));
      const data = this.#context.branches().listUnfinished().map(toWireXid);
      client.send({ kind: 'DataArrayResponse', correlationId: command.commandId, data });
    });
  }
}
