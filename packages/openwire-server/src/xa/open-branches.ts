import { isUndecided } from '@lockstep/core';

import type { CommandHead } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import type { HeldDelivery } from '../session/held-deliveries.ts';
import type { JmsConsumer } from '../session/jms-consumer.ts';
import type { JmsConsumers } from '../session/jms-consumers.ts';
import type { JmsContext } from '../session/jms-context.ts';
import { acksMayBeLost, takenBack } from '../session/open-transaction.ts';
import type { OpenTransaction } from '../session/open-transaction.ts';
import type { PreparedBranches } from './prepared-branches.ts';
import { ReplayProbe } from './replay-probe.ts';
import { SilentConsumers } from './silent-consumers.ts';
import { causeOfLoss, overlapsFailed, replayed, rolledBackByClient } from './xa-answers.ts';
import { isOfAtomikos, isOfNarayana } from './xids.ts';

/** This connection's part of a branch, until it is prepared. It ends with the connection. */
export interface OpenBranch {
  readonly xid: string;
  readonly transaction: OpenTransaction;
  /** The consumers whose deliveries it acknowledges. They stay open for it, even if the client closes them. */
  readonly consumers: Set<JmsConsumer>;
  /** The branches whose deliveries its acknowledgements have passed over. */
  readonly overlapped: Set<OpenBranch>;
  /** The id of its END, if that was its last command. A client keeps these ids when it replays. */
  endId: number | null;
  /** Null: it has not ended during a replay. */
  probe: ReplayProbe | null;
  /** Whether the log knows of this part. An array: the request is unanswered, and these functions wait for it. */
  enlistment: 'none' | (() => void)[] | 'logged';
  /** The branch has failed, or was rolled back, over another connection. */
  isVoid: boolean;
}

/**
 * The XA branches in which a connection works (ADR 0073). Until it is prepared, its part of a branch is an ordinary
 * transaction. Start, join and resume are all a BEGIN, and suspend is an END, so neither changes an open branch.
 *
 * Nothing in a BEGIN says whether other connections work in the same branch. So each part *enlists* in the log as soon
 * as it has work, and its END is answered when that entry is committed.
 */
export class OpenBranches {
  readonly #context: JmsContext;
  readonly #consumers: JmsConsumers;
  readonly #prepared: PreparedBranches;
  readonly #createTransaction: () => OpenTransaction;
  readonly #silent: SilentConsumers;
  readonly #byXid = new Map<string, OpenBranch>();
  /** Those that have neither ended nor enlisted. */
  readonly #idle = new Set<OpenBranch>();
  /** Those with a probe. */
  readonly #probed = new Set<OpenBranch>();
  /** The probe of the latest END, and the highest id of an END with a probe. */
  #lastProbe: ReplayProbe | null = null;
  #highestProbedId = 0;
  /** The branch that has acknowledged each delivery last. */
  readonly #owners = new WeakMap<HeldDelivery, OpenBranch>();
  /** The client has replayed more ended parts than its sessions can have unfinished. */
  #replaysJoinedParts = false;

  constructor(
    context: JmsContext,
    consumers: JmsConsumers,
    prepared: PreparedBranches,
    createTransaction: () => OpenTransaction,
  ) {
    this.#context = context;
    this.#consumers = consumers;
    this.#prepared = prepared;
    this.#createTransaction = createTransaction;
    this.#silent = new SilentConsumers(context, consumers, () =>
      this.#byXid.values().some((branch) => this.#mayBeGivenUp(branch)),
    );
  }

  get(xid: string): OpenBranch | undefined {
    return this.#byXid.get(xid);
  }

  /** Returns null if the connection has too many. */
  begin({ commandId }: CommandHead, xid: string): OpenBranch | null {
    // Atomikos may finish all parts of a connection over others, so that no request ends its replay. But a replay does
    // not wait for the answers to its ENDs, and its commands are older than those that follow it.
    if (this.#lastProbe?.hasClientWaited === true && commandId > this.#highestProbedId && isOfAtomikos(xid))
      this.#context.restoration.end();
    const branch = this.#byXid.get(xid) ?? this.#create(xid);
    if (branch === null) return null;
    branch.endId = null;
    if (branch.enlistment === 'none') this.#idle.add(branch);
    if (this.#consumers.holdsDeliveries) this.noteWork(branch);
    return branch;
  }

  /** A replayed branch enlists only at its END, because it may be one that was finished long ago. */
  noteWork(branch: OpenBranch): void {
    if (branch.enlistment === 'none' && !this.#context.restoration.isReplaying) this.enlist(branch);
  }

  /** The client only says at the END which branch has received a delivery. Its connection may be lost before that. */
  noteDelivery(): void {
    for (const branch of this.#idle) this.noteWork(branch);
  }

  /** `onLogged` is called at once if the part has enlisted, or if the feature level is too low for that. */
  enlist(branch: OpenBranch, onLogged: () => void = () => {}): void {
    this.#idle.delete(branch);
    if (branch.enlistment === 'logged' || !this.#context.branches().recordsParts) return onLogged();
    if (branch.enlistment !== 'none') return void branch.enlistment.push(onLogged);
    const waiting = (branch.enlistment = [onLogged]);
    this.#prepared.request(branch.transaction.mayBeReplayed ? 'enlistOnce' : 'enlist', branch.xid, (result) => {
      // A manager may ignore a failed END, and commit the other parts.
      if (result instanceof JmsRefusal) return this.#context.end(result);
      branch.enlistment = 'logged';
      this.voidIfLost(branch);
      for (const proceed of waiting) proceed();
    });
  }

  /** END never fails, because the client would then not deliver the branch's messages again. */
  end(command: CommandHead, branch: OpenBranch): void {
    const { client, restoration } = this.#context;
    const hasWork = branch.enlistment !== 'none' || !branch.transaction.isEmpty || this.findObstacle(branch) !== null;
    const whenKnown = (answer: () => void): void => (hasWork ? this.enlist(branch, answer) : answer());
    branch.endId = command.commandId;
    this.#idle.delete(branch);
    if (!restoration.isReplaying) {
      this.#dropIfVoid(branch);
      return whenKnown(() => client.answer(command));
    }
    branch.probe ??= new ReplayProbe(this.#context, () => {
      branch.transaction.failure = replayed;
      this.abort(branch);
      if (this.#byXid.get(branch.xid) === branch) this.leave(branch, replayed);
    });
    this.#probed.add(branch);
    this.#lastProbe = branch.probe;
    this.#highestProbedId = Math.max(this.#highestProbedId, command.commandId);
    branch.probe.withhold(command, whenKnown);
  }

  /**
   * The client acknowledges all that a consumer has received since its last finished branch. So the range may begin
   * with deliveries of other branches, which stay theirs. It ends with one that this branch has received.
   */
  acknowledge(branch: OpenBranch, consumer: JmsConsumer, range: readonly HeldDelivery[]): void {
    const own: HeldDelivery[] = [];
    this.#silent.noteAck(consumer);
    if (this.#owners.get(range.at(-1)!) !== branch) this.noteRepeated(range.at(-1)!);
    for (const delivery of range) {
      const owner = this.#owners.get(delivery) ?? branch;
      const isUnfinished = owner !== branch && (owner.isVoid || this.#byXid.get(owner.xid) === owner);
      const isOfOther = delivery.isCommitting || (isUnfinished && owner.transaction.acknowledged.has(delivery));
      if (this.#prepared.isStale(delivery, owner.xid) || (delivery.isCommitting && delivery === range.at(-1)))
        branch.transaction.failure ??= takenBack;
      else if (!isOfOther || delivery === range.at(-1)) own.push(delivery);
      else branch.overlapped.add(owner);
    }
    for (const delivery of own) this.#owners.set(delivery, branch);
    branch.transaction.acknowledge(consumer, own);
    if (!branch.consumers.has(consumer)) consumer.retain();
    branch.consumers.add(consumer);
  }

  /**
   * The client gives the delivery to its application again. So it has rolled back the branch that has acknowledged it,
   * although the manager's request has not reached the broker.
   */
  noteRepeated(delivery: HeldDelivery): void {
    const owner = this.#owners.get(delivery);
    if (owner?.transaction.acknowledged.has(delivery) === true) this.#giveUp(owner);
  }

  #giveUp(branch: OpenBranch): void {
    if (this.#byXid.get(branch.xid) !== branch || branch.endId === null || branch.enlistment === 'none') return;
    branch.isVoid = true;
    this.remove(branch);
    this.abort(branch);
    this.leave(branch, rolledBackByClient);
    branch.transaction.acknowledged.clear();
  }

  /** See `JmsTransactions.withdraw`. */
  withdraw(delivery: HeldDelivery): void {
    this.#owners.get(delivery)?.transaction.acknowledged.delete(delivery);
  }

  /** A branch that was open at a reconnect may have lost acknowledgements, also if it has ended afterwards. */
  findObstacle({ xid, transaction, overlapped }: OpenBranch): JmsRefusal | null {
    // The client may have rolled the other branch back, and received its deliveries again in this one. This branch's
    // rollback repeats them all, so the next branch knows.
    for (const other of overlapped) {
      // Atomikos finishes a session's branch before it begins the next.
      if (isOfAtomikos(other.xid)) this.#giveUp(other);
      if (!other.isVoid) continue;
      other.transaction.acknowledged.clear();
      transaction.failure ??= overlapsFailed;
    }
    const obstacle = transaction.findObstacle();
    if (obstacle !== null || transaction.acknowledged.size > 0) return obstacle;
    // Atomikos goes on if `end` throws, which it does before the acknowledgement.
    if (isOfAtomikos(xid) && this.#silent.hasUnproven(xid, transaction.sendingSession, () => this.#listRunning()))
      return acksMayBeLost;
    // This call also begins to watch a silent consumer, which may never get a further message and so a further branch.
    const silence = this.#silent.findObstacle(transaction.sendingSession);
    return transaction.mayBeReplayed && !this.#consumers.isEmpty ? acksMayBeLost : silence;
  }

  /** Tells the other parts that this one has failed. */
  leave(branch: OpenBranch, cause: JmsRefusal): void {
    if (branch.enlistment !== 'none') this.#prepared.leave(branch.xid, cause);
  }

  /** Ends the work of a part that the log no longer has, or that it has asked to roll back. */
  voidIfLost(branch: OpenBranch): void {
    const { xid, transaction } = branch;
    const branches = this.#context.branches();
    const parts = branches.partsOf(xid);
    if (branch.enlistment !== 'logged' || (parts.hasOwn && parts.goal !== 'rollBack')) return;
    branch.isVoid = true;
    transaction.failure ??= causeOfLoss(parts);
    this.abort(branch);
    this.#dropIfVoid(branch);
    // After its manager's rollback, the client has these messages again.
    if (branches.statusOf(xid) === 'rolledBack') transaction.acknowledged.clear();
    if (parts.hasOwn) this.#prepared.request('rollBack', xid, () => {});
  }

  /** The branch's PREPARE, commit or rollback begins. */
  remove(branch: OpenBranch): void {
    if (this.#byXid.get(branch.xid) === branch) this.#byXid.delete(branch.xid);
    this.#idle.delete(branch);
    this.#probed.delete(branch);
    branch.probe?.giveUp();
    // Narayana ends a joined resource only if `isSameRM` is still true, so the id must not change during a branch.
    if (isOfNarayana(branch.xid) && this.#byXid.values().every((other) => other.endId !== null && mayBeLeftOver(other)))
      this.#context.useOwnResourceId();
  }

  abort(branch: OpenBranch): void {
    branch.transaction.abort();
    this.release(branch);
  }

  /** The branch needs its consumers no more. */
  release({ consumers, overlapped }: OpenBranch): void {
    for (const consumer of consumers) consumer.release();
    consumers.clear();
    overlapped.clear();
  }

  close(): void {
    this.#silent.cancel();
    for (const branch of this.#byXid.values()) {
      branch.probe?.cancel();
      this.release(branch);
    }
    this.#byXid.clear();
    this.#idle.clear();
  }

  #listRunning(): readonly OpenBranch[] {
    return [...this.#byXid.values()].filter(({ endId }) => endId === null);
  }

  /**
   * Whether the branch's `end` may have thrown, and its manager has not rolled it back: see `SilentConsumers`. A part
   * that was finished over another connection looks the same, but is known to the log if it had any delivery.
   */
  #mayBeGivenUp({ xid, endId, transaction, probe, enlistment }: OpenBranch): boolean {
    const branches = this.#context.branches();
    if (endId === null || transaction.acknowledged.size > 0 || isOfAtomikos(xid)) return false;
    if (!branches.recordsParts) return true;
    return (probe === null ? enlistment !== 'none' : !this.#replaysJoinedParts) && branches.statusOf(xid) === 'unknown';
  }

  /**
   * A manager finishes a joined branch over another connection, so no request may come for this part. It stays only if
   * the state could not answer such a request, or if `SilentConsumers` must know that it was never rolled back.
   */
  #dropIfVoid(branch: OpenBranch): void {
    if (!branch.isVoid || branch.endId === null) return;
    const { mayBeReplayed, acknowledged } = branch.transaction;
    const status = this.#context.branches().statusOf(branch.xid);
    if (mayBeReplayed ? status === 'unknown' || acknowledged.size > 0 : isUndecided(status)) return;
    this.remove(branch);
    this.abort(branch);
  }

  #create(xid: string): OpenBranch | null {
    const { limits, restoration } = this.#context;
    // The client replays each part that was finished over another connection, for as long as it lives. Only an END that
    // it still waits for can be unknown to the log. Each of its sessions has at most one such END, and one after that.
    if (this.#probed.size > 2 * (restoration.sessions + 1) && this.#context.branches().recordsParts) {
      this.#replaysJoinedParts = true;
      this.#dropOldest(this.#probed);
    }
    if (this.#byXid.size >= limits.transactions && !this.#dropOldest(this.#byXid.values().filter(mayBeLeftOver)))
      return null;
    const branch: OpenBranch = {
      xid,
      transaction: this.#createTransaction(),
      consumers: new Set(),
      overlapped: new Set(),
      endId: null,
      probe: null,
      enlistment: 'none',
      isVoid: false,
    };
    this.#byXid.set(xid, branch);
    return branch;
  }

  /** Drops the branch that has ended first. False: none has ended. */
  #dropOldest(branches: Iterable<OpenBranch>): boolean {
    let oldest: OpenBranch | null = null;
    for (const branch of branches) if ((branch.endId ?? Infinity) < (oldest?.endId ?? Infinity)) oldest = branch;
    if (oldest === null) return false;
    this.remove(oldest);
    this.abort(oldest);
    if (!oldest.isVoid) this.leave(oldest, replayed);
    return true;
  }
}

/** Whether the branch may be one that nobody will finish over this connection. */
function mayBeLeftOver({ probe, isVoid, enlistment, transaction }: OpenBranch): boolean {
  return probe !== null || isVoid || (enlistment === 'none' && transaction.isEmpty && transaction.failure === null);
}
