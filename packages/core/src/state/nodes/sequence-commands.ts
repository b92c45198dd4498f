import { decodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { refusalCodeOf } from '../../model/refusals.ts';
import { removeCompletedRefusals, noteRefused } from '../../protocol/refused-sessions.ts';
import type { SequenceListener } from '../../protocol/sequence-listener.ts';
import type { BranchCommands } from '../branches/branch-commands.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import { ProposalSequenceState } from './proposal-sequence-state.ts';
import type { ProposalSequences } from './proposal-sequence-state.ts';

/** Applies the commands that concern the nodes' proposal sequences. */
export class SequenceCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;
  readonly #sequences: ProposalSequences;
  readonly #lost: LostEntries;
  readonly #branches: BranchCommands;

  constructor(state: ReplicatedState, names: DestinationNames, lost: LostEntries, branches: BranchCommands) {
    this.#branches = branches;
    this.#state = state;
    this.#sequences = state.proposalSequences;
    this.#names = names;
    this.#lost = lost;
  }

  /** Returns the sequence of a command if the command takes effect, and marks its number as complete. */
  acceptNumber(epoch: number, number: number): ProposalSequenceState | null {
    const sequence = this.#sequences.open(epoch) ?? this.#restoreLost(epoch);
    if (sequence === null) return null;
    if (number !== sequence.number + 1 && !(sequence.acceptsGap && number > sequence.number)) return null;
    sequence.acceptsGap = false;
    sequence.number = number;
    return sequence;
  }

  /** Marks a topic message as stored; false: it was stored before. */
  publish(epoch: number, number: number): boolean {
    const sequence = this.#sequences.open(epoch);
    // Messages of a closed epoch are never repeated.
    if (sequence === undefined) return true;
    if (number <= sequence.published) return false;
    sequence.published = number;
    return true;
  }

  openSequence(position: number, input: ByteReader, listener: SequenceListener | null): void {
    const node = decodeText(input.prefixed());
    const run = decodeText(input.prefixed());
    const old = this.#sequences.byNode.get(node);
    // If the same process opens its sequence again, nothing changes, and it keeps its epoch. A new process of the node
    // ends the old sequence.
    if (old?.run === run) return;
    if (old !== undefined) {
      this.#state.transactions.drop(old);
      this.#suspectMessages(old, position, new Map());
      this.#releaseMarks(old, position, listener);
      this.#state.temporaryQueues.removeOwnersOf(old);
    }
    const sequence = new ProposalSequenceState(node, position, run);
    this.#sequences.replace(sequence);
    listener?.opened(node, run, position);
  }

  refuse(input: ByteReader, listener: SequenceListener | null): void {
    const epoch = input.number();
    const number = input.number();
    const through = input.number();
    const session = input.number();
    const lastCompleted = input.number();
    const code = refusalCodeOf(input.byte());
    const sequence = through >= number ? this.acceptNumber(epoch, number) : null;
    if (sequence === null) return;
    sequence.number = through;
    removeCompletedRefusals(sequence.refused, lastCompleted);
    noteRefused(sequence.refused, session, through);
    this.#state.transactions.drop(sequence);
    // A later version may use unknown codes. The refusal itself still applies.
    const refusal = { code: code ?? 'overloaded', message: decodeText(input.bytes.subarray(input.at, input.end)) };
    listener?.refused(epoch, number, through, refusal);
  }

  register(input: ByteReader, listener: SequenceListener | null): void {
    const sequence = this.#sequences.open(input.number());
    const on = input.byte() === 1;
    if (sequence === undefined) return;
    const queues: string[] = [];
    while (input.at < input.end) {
      const name = this.#names.read(input);
      if (on) sequence.registrations.add(name);
      else sequence.registrations.delete(name);
      queues.push(name);
    }
    listener?.registered(sequence.epoch, queues, on);
  }

  expireLease(position: number, input: ByteReader, listener: SequenceListener | null): void {
    const sequence = this.#sequences.open(input.number());
    if (sequence === undefined) return;
    const isGone = input.byte() === 1;
    const heldBelow = input.at < input.end ? input.number() : position;
    this.#suspectMessages(sequence, heldBelow, this.#readQueuePositions(input));
    this.#releaseMarks(sequence, position, listener);
    if (isGone) this.#state.temporaryQueues.removeOwnersOf(sequence);
  }

  raiseRangeStarts(position: number, input: ByteReader): void {
    const rangeMessages = input.number();
    const { dispatchRange } = this.#state.messages;
    if (input.at === input.end || !dispatchRange.isEnabled) this.#coverAllMessages(position);
    dispatchRange.messages ||= rangeMessages;
    for (const [name, start] of this.#readQueuePositions(input)) {
      const queue = this.#state.queues.get(name);
      if (queue === undefined) continue;
      if (queue.list.length > 0) queue.rangeStart = Math.max(queue.rangeStart, start);
      queue.listener?.onRangeMoved(start);
    }
  }

  /**
   * Called when an entry enables the dispatch ranges, or names no queue. A node may then hold any message of a queue
   * for which it has a registration, so the ranges of these queues start behind all their messages.
   */
  #coverAllMessages(position: number): void {
    for (const { registrations } of this.#sequences.byNode.values()) {
      for (const name of registrations) {
        const queue = this.#state.queues.get(name);
        if (queue !== undefined && queue.list.length > 0) queue.rangeStart = position;
      }
    }
  }

  #readQueuePositions(input: ByteReader): ReadonlyMap<string, number> {
    const positions = new Map<string, number>();
    while (input.at < input.end) positions.set(this.#names.read(input), input.number());
    return positions;
  }

  /** For a log with a lost entry, which may have belonged to any sequence. */
  acceptGaps(): void {
    for (const sequence of this.#sequences.byNode.values()) sequence.acceptsGap = true;
  }

  /** The messages that the sequence's node may hold count as delivered before. See `HeldBelow` for the positions. */
  #suspectMessages(
    { registrations }: ProposalSequenceState,
    inOthers: number,
    inQueues: ReadonlyMap<string, number>,
  ): void {
    for (const name of registrations) {
      const queue = this.#state.queues.get(name);
      if (queue === undefined || queue.list.length === 0) continue;
      const heldBelow = inQueues.get(name) ?? Math.min(inOthers, this.#state.messages.dispatchRange.endOf(queue));
      queue.suspectBelow = Math.max(queue.suspectBelow, heldBelow);
    }
  }

  #releaseMarks(sequence: ProposalSequenceState, position: number, listener: SequenceListener | null): void {
    sequence.registrations = new Set();
    sequence.leaseExpiredAt = position;
    this.#branches.loseParts(sequence.epoch);
    listener?.leaseExpired(sequence.epoch);
  }

  /** Restores a sequence whose `openSequence` is among the lost entries. */
  #restoreLost(epoch: number): ProposalSequenceState | null {
    if (!this.#lost.has(epoch)) return null;
    const sequence = new ProposalSequenceState(`lost-${epoch}`, epoch, '');
    sequence.acceptsGap = true;
    this.#sequences.restore(sequence);
    return sequence;
  }
}
