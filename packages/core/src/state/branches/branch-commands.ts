import type { ByteReader, LogPosition } from '@lockstep/kernel';

import { branchKeyOf, isDecidedByOperator, isPreparing, isUndecided } from '../../model/branches.ts';
import type { BranchAction, BranchOrder, BranchMessages } from '../../model/branches.ts';
import { readBranchAction, readBranchOrder } from '../../model/commands/branches.ts';
import type { LoggedBranchOrder } from '../../model/commands/branches.ts';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { readSettlements } from '../../model/commands/settlements-reader.ts';
import { returnedFlag } from '../messages/message-chunk.ts';
import type { MessageCommands } from '../messages/message-commands.ts';
import type { ProposalSequenceState } from '../nodes/proposal-sequence-state.ts';
import { Settler } from '../queues/settler.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { Branch, Branches } from './branches.ts';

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

  /** Applies a `branchEnd`. False: the branch could not be prepared, and its transaction has had no effect. */
  end(sequence: ProposalSequenceState, position: LogPosition, input: ByteReader): boolean {
    const order = readBranchOrder(input);
    if (isPreparing(order)) return this.#prepare(sequence, position, order, input);
    const branch = this.#branches.find(order);
    if (branch !== undefined) this.#decide(branch, order.action, false);
    else if (order.action === 'abandon' && this.#branches.statusOf(order) === 'unknown')
      this.#branches.outcomes.set(branchKeyOf(order), 'abandoned');
    return true;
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
    input.skip(1);
    const isDuplicate = this.#messages.isDuplicate(position, input);
    this.#messages.enqueue(position, input, branch?.mayHaveSent === true ? returnedFlag : 0);
    return !isDuplicate;
  }

  /** Ends the branches of the virtual hosts that are being removed, so that their messages can be deleted. */
  endInRemovedHosts(): void {
    const { removingHosts } = this.#state.settings;
    for (const branch of this.#branches.open.values()) {
      if (!removingHosts.includes(branch.host)) continue;
      this.#rollBack(branch, 'requeue');
      branch.status = 'rolledBack';
      this.#branches.closeIfFinished(branch);
    }
  }

  /** The log has lost entries, which may have decided any branch and sent its messages. */
  revive(): void {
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

  #prepare(
    sequence: ProposalSequenceState,
    position: LogPosition,
    order: LoggedBranchOrder,
    input: ByteReader,
  ): boolean {
    const parts = this.#messages.takeParts(sequence, position, input, this.#mayPrepare(order));
    if (parts === null) return false;
    const { host, login, xid, sender, timeMs: preparedMs } = order;
    const sends = new Map(parts.map(({ position, destination, size }) => [position, { position, destination, size }]));
    const held = this.#readHeld(input);
    const head = { host, login, xid, sender, position, preparedMs };
    this.#branches.add({ ...head, status: 'prepared', mayHaveSent: false, sends, held });
    return true;
  }

  /** A manager may use the id of a finished branch again. */
  #mayPrepare(order: BranchOrder): boolean {
    if (this.#state.settings.removingHosts.includes(order.host)) return false;
    const status = this.#branches.statusOf(order);
    if (status === 'unknown') return true;
    return order.action === 'prepare' && status !== 'abandoned' && this.#branches.find(order) === undefined;
  }

  #readHeld(input: ByteReader): readonly BranchMessages[] {
    const held: { readonly queue: string; readonly positions: number[] }[] = [];
    readSettlements(input, this.#names, {
      group: (queue) => void held.push({ queue, positions: [] }),
      position: (position) => void held.at(-1)!.positions.push(position),
    });
    return held;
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
    if (branch.sends.size === 0) return;
    this.#branches.sending.add(branch);
    this.#state.onRareChange?.();
  }

  #rollBack(branch: Branch, outcome: 'requeue' | 'unchanged'): void {
    this.#settleHeld(branch, outcome);
    for (const position of branch.sends.keys()) this.#branches.removeSend(branch, position);
  }

  #settleHeld(branch: Branch, outcome: 'ack' | 'requeue' | 'unchanged'): void {
    this.#settler.settleHeld(branch.held, outcome);
    for (const { queue } of branch.held) this.#state.messages.onPossibleAliasFilled?.(queue);
    branch.held = [];
  }
}
