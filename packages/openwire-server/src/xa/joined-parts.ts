import { isUndecided } from '@lockstep/core';

import { JmsRefusal } from '../jms-refusal.ts';
import type { JmsContext } from '../session/jms-context.ts';
import { takenBack } from '../session/open-transaction.ts';
import type { OnAnswer } from '../session/stomp-requests.ts';
import type { StaleCopies } from '../session/stale-copies.ts';
import type { OpenBranch, OpenBranches } from './open-branches.ts';
import { headersOfStep } from './prepared-branches.ts';
import type { PreparedBranches } from './prepared-branches.ts';
import { causeOfLoss, notEnded, outcomeUnknown, wasPrepared } from './xa-answers.ts';

/** What a manager asks of a branch that is not prepared: a vote, or a commit in one phase. */
export type Completion = 'prepare' | 'commit';

/** True: the wait is over. */
type Waiter = () => boolean;

/**
 * Carries out a manager's request for all parts of a branch (ADR 0073). The request goes into the log, each connection
 * then prepares or rolls back its own part, and the manager is answered when all have done so.
 *
 * No STOMP request stays unanswered meanwhile. That would hold up this connection's parts of other branches.
 */
export class JoinedParts {
  readonly #context: JmsContext;
  readonly #open: OpenBranches;
  readonly #prepared: PreparedBranches;
  readonly #staleCopies: StaleCopies;
  /** By xid. */
  readonly #waiters = new Map<string, Waiter[]>();
  /** The parts whose PREPARE is unanswered. */
  readonly #preparing = new WeakSet<OpenBranch>();
  /** The parts over whose connection the manager has asked. */
  readonly #asked = new WeakSet<OpenBranch>();

  constructor(context: JmsContext, open: OpenBranches, prepared: PreparedBranches, staleCopies: StaleCopies) {
    this.#context = context;
    this.#open = open;
    this.#prepared = prepared;
    this.#staleCopies = staleCopies;
  }

  /** After a refusal, the caller must roll the branch back. */
  collect(branch: OpenBranch, completion: Completion, onAnswer: OnAnswer): void {
    const { xid } = branch;
    this.#asked.add(branch);
    const wait = (): void => this.#wait(xid, () => this.#answerIfCollected(branch, completion, onAnswer));
    // A part without work enlists too, so that the branch fails if this connection is lost.
    this.#open.enlist(branch, () => {
      const isFirst = this.#context.branches().partsOf(xid).isNext && this.#open.get(xid) === branch;
      if (completion === 'prepare' && isFirst) {
        this.#prepareOwn(branch);
        return wait();
      }
      this.#prepared.request(completion === 'prepare' ? 'collect' : 'collectAndCommit', xid, (result) => {
        if (result instanceof JmsRefusal) return onAnswer(result);
        this.handleChange(xid);
        wait();
      });
    });
  }

  /** Rolls back all parts of a branch, unless it is prepared. */
  rollBack(xid: string, onDone: () => void): void {
    const branches = this.#context.branches();
    const proceed = (): void => {
      const { goal, failure } = branches.partsOf(xid);
      if (isUndecided(branches.statusOf(xid)) || (goal === null && failure === undefined)) onDone();
      else this.#prepared.request('rollBack', xid, () => this.whenHandedBack(xid, onDone));
    };
    if (!branches.recordsParts) onDone();
    else if (branches.partsOf(xid).hasOwn) proceed();
    else this.#prepared.request('catchUp', '', proceed);
  }

  /** After a rollback, the client delivers the messages of all parts again. So each part must hold its own by then. */
  whenHandedBack(xid: string, onDone: () => void): void {
    this.#wait(xid, () => {
      if (this.#context.branches().partsOf(xid).goal === 'rollBack') return false;
      onDone();
      return true;
    });
  }

  /** The branch may have changed in the log. */
  handleChange(xid: string): void {
    const branch = this.#open.get(xid);
    const { goal, isNext } = this.#context.branches().partsOf(xid);
    const isDue = isNext && (goal === 'prepare' || goal === 'commit');
    if (branch?.enlistment === 'logged' && isDue) this.#prepareOwn(branch);
    else if (branch !== undefined && !branch.isVoid) this.#open.voidIfLost(branch);
    this.#prepared.handleChange(xid);
    const waiters = this.#waiters.get(xid) ?? [];
    this.#waiters.delete(xid);
    for (const waiter of waiters) this.#wait(xid, waiter);
  }

  #wait(xid: string, waiter: Waiter): void {
    if (!waiter()) this.#waiters.set(xid, [...(this.#waiters.get(xid) ?? []), waiter]);
  }

  #answerIfCollected(branch: OpenBranch, completion: Completion, onAnswer: OnAnswer): boolean {
    const branches = this.#context.branches();
    const parts = branches.partsOf(branch.xid);
    const status = branches.statusOf(branch.xid);
    const { failure } = branch.transaction;
    const isCollecting = parts.goal !== null && parts.goal !== 'rollBack' && !wasPrepared(status);
    if (this.#preparing.has(branch) || (isCollecting && failure === null)) return false;
    const hasCause = failure !== null || parts.failure !== undefined;
    if (wasPrepared(status)) onAnswer(null);
    // A snapshot has skipped the end of the branch, and so many later ones that its outcome is forgotten.
    else if (status === 'unknown' && completion === 'commit' && !hasCause) this.#context.interrupt(outcomeUnknown);
    else onAnswer(failure ?? causeOfLoss(parts));
    return true;
  }

  #prepareOwn(branch: OpenBranch): void {
    const { xid, transaction } = branch;
    // The client may still be sending the messages of a part that has not ended.
    if (branch.endId === null && !this.#asked.has(branch)) return this.#failOwn(branch, notEnded);
    this.#open.remove(branch);
    const obstacle = this.#open.findObstacle(branch);
    if (obstacle !== null) return this.#failOwn(branch, obstacle);
    this.#preparing.add(branch);
    transaction.prepare(headersOfStep('preparePart', xid), (refusal) => {
      const parts = this.#context.branches().partsOf(xid);
      this.#preparing.delete(branch);
      if (refusal === null) this.#prepared.add(xid, transaction);
      else this.#failOwn(branch, parts.hasOwn && parts.goal !== 'rollBack' ? refusal : causeOfLoss(parts));
      this.#open.release(branch);
      this.handleChange(xid);
    });
  }

  #failOwn(branch: OpenBranch, cause: JmsRefusal): void {
    branch.transaction.failure = cause;
    this.#open.abort(branch);
    if (this.#asked.has(branch)) return;
    this.#open.leave(branch, cause);
    if (cause === takenBack) this.#staleCopies.endConnection({ commandId: 0, responseRequired: false });
  }
}
