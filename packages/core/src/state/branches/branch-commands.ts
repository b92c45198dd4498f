import type { ByteReader, LogPosition } from '@lockstep/kernel';

import {
  branchKeyOf,
  isDecidedByOperator,
  isEnlisting,
  isPreparing,
  isUndecided,
  nextToPrepare,
  partLost,
} from '../../model/branches.ts';
import type { BranchAction, BranchMessages, BranchName, BranchOrder } from '../../model/branches.ts';
import { readBranchAction, readBranchOrder } from '../../model/commands/branches.ts';
import type { LoggedBranchOrder } from '../../model/commands/branches.ts';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { readSettlements } from '../../model/commands/settlements-reader.ts';
import { returnedFlag } from '../messages/message-chunk.ts';
import type { MessageCommands } from '../messages/message-commands.ts';
import type { ProposalSequenceState, TransactionPart } from '../nodes/proposal-sequence-state.ts';
import { Settler } from '../queues/settler.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { Branch, Branches } from './branches.ts';
import type { PartList } from './part-lists.ts';

/**
 * Applies the commands of two-phase commit. An action that does not fit the branch's status has no effect, so each can
 * be repeated. The requester reads the result from the status.
 */
export class BranchCommands {
  readonly #state: ReplicatedState;
  readonly #branches: Branches;
  readonly #names: DestinationNames;
  readonly #messages: MessageCommands;
  readonly #settler: Settler;
  readonly #lost: LostEntries;

  constructor(state: ReplicatedState, names: DestinationNames, messages: MessageCommands, lost: LostEntries) {
    this.#state = state;
    this.#branches = state.branches;
    this.#names = names;
    this.#messages = messages;
    this.#settler = new Settler(state.messages, state.copies, lost);
    this.#lost = lost;
  }

  /**
   * Applies a `branchEnd`, and returns the messages that have entered their queues. Null: the branch could not be
   * prepared or committed, and the transaction has had no effect.
   */
  end(sequence: ProposalSequenceState, position: LogPosition, input: ByteReader): readonly TransactionPart[] | null {
    const order = readBranchOrder(input);
    if (this.lacksEnlistment(order) && this.#branches.parts.find(order) === undefined)
      this.#enlist(order, sequence.epoch);
    if (order.action === 'commitAlone') return this.#commitAlone(sequence, position, order, input);
    if (isPreparing(order)) return this.#prepare(sequence, position, order, input) ? [] : null;
    const list = this.#branches.parts.find(order);
    const ownList = list?.sessions.has(order.part) === true ? list : undefined;
    if (isEnlisting(order)) this.#enlist(order, sequence.epoch);
    else if (order.action === 'collect' || order.action === 'collectAndCommit') this.#collect(ownList, order.action);
    else if (order.action === 'leave') this.#leave(ownList, order.part, order.cause);
    else if (order.action === 'abandon') this.#abandon(order, list);
    else if (order.action === 'handBackPart' && ownList !== undefined) this.#handBack(ownList, order.part, input);
    else this.#decideForManager(order, order.action === 'handBackPart' ? 'rollBack' : order.action);
    return [];
  }

  /**
   * Whether the order finishes a part whose `enlist` may be among the lost entries of a damaged log. If the branch has
   * no other part, `end` enlists it.
   */
  lacksEnlistment(order: BranchOrder): boolean {
    if (this.#lost.lastPosition === 0 || (order.action !== 'commitAlone' && order.action !== 'preparePart'))
      return false;
    const isListed = this.#branches.parts.find(order)?.sessions.has(order.part) === true;
    return !isListed && this.#branches.failureOf(order) === undefined;
  }

  /** The sequence's lease has expired, or its process has ended. Its sessions may never finish their parts. */
  loseParts(epoch: number): void {
    for (const list of this.#branches.parts.all()) {
      for (const [session, ofSession] of list.sessions) if (ofSession === epoch) this.#leave(list, session, partLost);
    }
  }

  /** Applies a `decideBranch`. */
  decideForOperator(input: ByteReader): void {
    const action = readBranchAction(input);
    const branch = this.#branches.open.get(input.number());
    if (branch !== undefined) this.#decide(branch, action, true);
  }

  /**
   * Applies a `branchSend`, which commits its branch. False: it sends nothing, because the branch lacks that message, or
   * because an earlier message has the same duplicate id.
   */
  send(position: LogPosition, input: ByteReader): boolean {
    const [prepared, original] = [input.number(), input.number()];
    const branch = this.#branches.open.get(prepared);
    // In a damaged log, the entry is all that is left of the message.
    const isSent = branch ? this.#branches.removeSend(branch, original) : this.#isLost(prepared, original);
    if (!isSent) return false;
    if (branch !== undefined) this.#decide(branch, 'commit', false);
    if (branch?.sends.size === 0) this.#noteChange(branch);
    input.skip(1);
    const isDuplicate = this.#messages.isDuplicate(position, input);
    this.#messages.enqueue(position, input, branch?.mayHaveSent === true ? returnedFlag : 0);
    return !isDuplicate;
  }

  /** Ends the branches of the virtual hosts that are being removed, so that their messages can be deleted. */
  endInRemovedHosts(): void {
    const { removingHosts } = this.#state.settings;
    for (const list of this.#branches.parts.all()) if (removingHosts.includes(list.host)) this.#endParts(list);
    for (const branch of this.#branches.open.values()) {
      if (!removingHosts.includes(branch.host)) continue;
      this.#rollBack(branch, 'requeue');
      branch.status = 'rolledBack';
      this.#branches.closeIfFinished(branch);
    }
  }

  /** The log has lost entries, which may have decided any branch and sent its messages. */
  revive(): void {
    for (const epoch of this.#branches.parts.listEpochs()) this.loseParts(epoch);
    for (const branch of this.#branches.open.values()) {
      if (branch.status === 'prepared') branch.status = 'revived';
      branch.mayHaveSent = true;
    }
  }

  /** Removes the messages whose records are lost. */
  dropSends(records: ReadonlySet<number>): void {
    for (const branch of this.#branches.open.values()) {
      for (const position of branch.sends.keys())
        if (records.has(position)) this.#branches.removeSend(branch, position);
      this.#branches.closeIfFinished(branch);
    }
  }

  #isLost(...positions: readonly number[]): boolean {
    return positions.some((position) => this.#lost.has(position));
  }

  /** Without a part in the list, the session learns that it has not joined. */
  #enlist(order: BranchOrder, epoch: number): void {
    const { parts, outcomes } = this.#branches;
    const status = this.#branches.statusOf(order);
    const isNew = this.#mayUseName(order, order.action === 'enlist');
    if ((!isNew && status !== 'joining') || this.#branches.failureOf(order) !== undefined) return;
    outcomes.delete(branchKeyOf(order));
    parts.add(order, order.part, epoch);
  }

  /** `mayReuse`: a manager may use the id of a finished branch again. */
  #mayUseName(name: BranchName, mayReuse: boolean): boolean {
    if (this.#state.settings.removingHosts.includes(name.host)) return false;
    const status = this.#branches.statusOf(name);
    return status === 'unknown' || (mayReuse && status !== 'abandoned' && this.#branches.find(name) === undefined);
  }

  #commitAlone(
    sequence: ProposalSequenceState,
    position: LogPosition,
    order: BranchOrder,
    input: ByteReader,
  ): readonly TransactionPart[] | null {
    const list = this.#branches.parts.find(order);
    const isAlone = list?.goal === 'work' && list.sessions.size === 1 && list.sessions.has(order.part);
    const sent = this.#messages.endTransaction(sequence, position, input, isAlone);
    if (sent !== null) this.#branches.parts.removeAll(order);
    return sent;
  }

  #collect(list: PartList | undefined, action: 'collect' | 'collectAndCommit'): void {
    if (list?.goal !== 'work') return;
    list.goal = action === 'collect' ? 'prepare' : 'commit';
    this.#noteChange(list);
  }

  #prepare(
    sequence: ProposalSequenceState,
    position: LogPosition,
    order: LoggedBranchOrder,
    input: ByteReader,
  ): boolean {
    const list = this.#branches.parts.find(order);
    const parts = this.#messages.takeParts(sequence, position, input, this.#mayPrepare(order, list));
    if (parts === null) return false;
    const { host, login, xid, sender, timeMs: preparedMs } = order;
    const sends = parts.map(({ position, destination, size }) => ({ position, destination, size }));
    let branch = this.#branches.find(order);
    if (branch === undefined) {
      const head = { host, login, xid, sender, position, preparedMs };
      branch = { ...head, status: 'joining', mayHaveSent: false, sends: new Map(), held: [] };
      this.#branches.add(branch);
    }
    // A subscription with `noLocal` must not miss the messages of one sender because of another.
    if (sends.length > 0) branch.sender = branch.sends.size === 0 ? sender : '';
    this.#branches.addSends(branch, sends);
    branch.held = [...branch.held, ...this.#readHeld(input)];
    if (list === undefined) branch.status = 'prepared';
    else this.#notePrepared(branch, list, order.part);
    return true;
  }

  #mayPrepare(order: BranchOrder, list: PartList | undefined): boolean {
    if (order.action === 'preparePart')
      return list?.goal !== 'rollBack' && list !== undefined && nextToPrepare(list) === order.part;
    const hasParts = list !== undefined || this.#branches.failureOf(order) !== undefined;
    return !hasParts && this.#mayUseName(order, order.action === 'prepare');
  }

  /** The list of a prepared branch only stays for a rollback, in which several sessions take their messages back. */
  #notePrepared(branch: Branch, list: PartList, session: string): void {
    list.unprepared.delete(session);
    if (list.goal === 'work') list.goal = 'prepare';
    this.#noteChange(list);
    if (list.unprepared.size > 0) return;
    branch.status = 'prepared';
    if (list.goal === 'commit') this.#decide(branch, 'commit', false);
    else if (list.sessions.size === 1) this.#branches.parts.removeAll(list);
  }

  #readHeld(input: ByteReader): readonly BranchMessages[] {
    const held: { readonly queue: string; readonly positions: number[] }[] = [];
    readSettlements(input, this.#names, {
      group: (queue) => void held.push({ queue, positions: [] }),
      position: (position) => void held.at(-1)!.positions.push(position),
    });
    return held;
  }

  #leave(list: PartList | undefined, session: string, cause: string): void {
    if (list === undefined) return;
    if (list.goal !== 'rollBack' && list.unprepared.size > 0) this.#fail(list, cause);
    this.#removePart(list, session);
  }

  #fail(list: PartList, cause: string): void {
    this.#branches.parts.failures.set(branchKeyOf(list), cause);
    this.#recall(list);
  }

  /** Rolls the branch back, but leaves its acknowledged messages in it until their parts take them back, or are lost. */
  #recall(list: PartList): void {
    const branch = this.#branches.find(list);
    list.goal = 'rollBack';
    this.#noteChange(list);
    if (branch === undefined) return this.#branches.parts.removeAll(list);
    branch.status = 'rolledBack';
    this.#dropAllSends(branch);
    this.#endRecallIfDone(branch, list);
  }

  #removePart(list: PartList, session: string): void {
    this.#branches.parts.remove(list, session);
    const branch = this.#branches.find(list);
    if (branch !== undefined && list.goal === 'rollBack') this.#endRecallIfDone(branch, list);
  }

  #endRecallIfDone(branch: Branch, list: PartList): void {
    if (branch.held.length > 0 && list.sessions.size > 0) return;
    this.#settleHeld(branch, 'requeue');
    this.#endParts(branch);
    this.#branches.closeIfFinished(branch);
  }

  /** The entry's settlements name the messages that the part has prepared, if its consumers are still there. */
  #handBack(list: PartList, session: string, input: ByteReader): void {
    const isJoined = list.sessions.size > 1;
    const branch = this.#branches.find(list);
    input.number();
    if (branch !== undefined) {
      const [returned, kept] = splitHeld(branch.held, this.#readHeld(input));
      branch.held = returned;
      this.#settleHeld(branch, 'unchanged');
      branch.held = kept;
    }
    this.#recall(list);
    this.#removePart(list, session);
    this.#noteRollback(list, isJoined);
  }

  /** The original of a replayed request may have begun to collect the parts, and nobody is left to finish that. */
  #abandon(name: BranchName, list: PartList | undefined): void {
    if (list !== undefined && list.goal !== 'rollBack' && list.unprepared.size > 0) this.#fail(list, partLost);
    if (this.#branches.statusOf(name) === 'unknown') this.#branches.outcomes.set(branchKeyOf(name), 'abandoned');
  }

  #decideForManager(name: BranchName, action: BranchAction): void {
    const branch = this.#branches.find(name);
    const list = this.#branches.parts.find(name);
    const isUnprepared = branch === undefined || branch.status === 'joining' || branch.status === 'rolledBack';
    if (action !== 'rollBack' || !isUnprepared) return branch && this.#decide(branch, action, false);
    if (list !== undefined) this.#recall(list);
    this.#noteRollback(name, list !== undefined);
  }

  /** The manager has rolled back a branch that may not be prepared. `hadOthers`: further sessions must learn of that. */
  #noteRollback(name: BranchName, hadOthers: boolean): void {
    const key = branchKeyOf(name);
    const hasFailed = this.#branches.parts.failures.delete(key);
    if ((hasFailed || hadOthers) && this.#branches.statusOf(name) === 'unknown')
      this.#branches.outcomes.set(key, 'rolledBack');
  }

  #decide(branch: Branch, action: BranchAction, isOperator: boolean): void {
    const { status } = branch;
    const rollsBack = action === 'rollBack' || action === 'handBack';
    if (action === 'commit' && isUndecided(status)) {
      this.#commit(branch);
      branch.status = isOperator ? 'committedByOperator' : 'committed';
    } else if (rollsBack && (status === 'prepared' || (status === 'revived' && isOperator))) {
      this.#rollBack(branch, action === 'handBack' ? 'unchanged' : 'requeue');
      branch.status = isOperator ? 'rolledBackByOperator' : 'rolledBack';
    } else if (action === 'forget' && isDecidedByOperator(status)) {
      branch.status = status === 'committedByOperator' ? 'committed' : 'rolledBack';
    }
    this.#branches.closeIfFinished(branch);
  }

  #commit(branch: Branch): void {
    this.#settleHeld(branch, 'ack');
    this.#endParts(branch);
    if (branch.sends.size === 0) return;
    this.#branches.sending.add(branch);
    this.#state.onRareChange?.();
  }

  #rollBack(branch: Branch, outcome: 'requeue' | 'unchanged'): void {
    this.#settleHeld(branch, outcome);
    this.#endParts(branch);
    this.#dropAllSends(branch);
  }

  #dropAllSends(branch: Branch): void {
    for (const position of branch.sends.keys()) this.#branches.removeSend(branch, position);
  }

  #settleHeld(branch: Branch, outcome: 'ack' | 'requeue' | 'unchanged'): void {
    this.#settler.settleHeld(branch.held, outcome);
    for (const { queue } of branch.held) this.#state.messages.onPossibleAliasFilled?.(queue);
    branch.held = [];
  }

  #endParts(name: BranchName): void {
    this.#branches.parts.removeAll(name);
    this.#noteChange(name);
  }

  #noteChange(name: BranchName): void {
    this.#branches.onChanged?.(branchKeyOf(name));
  }
}

/** Returns those of the held messages that `named` has too, and the others. */
function splitHeld(
  held: readonly BranchMessages[],
  named: readonly BranchMessages[],
): [BranchMessages[], BranchMessages[]] {
  const keys = new Set(named.flatMap(({ queue, positions }) => positions.map((position) => `${position} ${queue}`)));
  const select = (isNamed: boolean): BranchMessages[] =>
    held
      .map(({ queue, positions }) => ({
        queue,
        positions: positions.filter((at) => keys.has(`${at} ${queue}`) === isNamed),
      }))
      .filter(({ positions }) => positions.length > 0);
  return [select(true), select(false)];
}
