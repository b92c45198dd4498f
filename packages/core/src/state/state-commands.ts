import { assert, ByteReader, decodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { readKeptSubscription } from '../links/kept-subscription.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { commandType, commandVersion } from '../model/commands/format.ts';
import { readIdHashing } from '../model/commands/id-hashing.ts';
import type { LiveRecords } from '../model/live-records.ts';
import { advanceSchedule } from '../schedule/schedule.ts';
import type { SequenceListener } from '../protocol/sequence-listener.ts';
import { LinkCommands } from './links/link-commands.ts';
import type { LinkRecovery } from './links/link-recovery.ts';
import { LostEntries } from './recovery/lost-entries.ts';
import { MessageCommands } from './messages/message-commands.ts';
import { applyQueueCommand } from './queues/queue-admin-commands.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { SequenceCommands } from './nodes/sequence-commands.ts';
import { applyBind, applyStreamChange, applyUnbind } from './declarations/declaration-commands.ts';
import { applyRecordChange } from './streams/stream-record-commands.ts';
import { anyStream } from './streams/stream-records.ts';
import type { TransactionPart } from './nodes/proposal-sequence-state.ts';
import type { KeyResult } from '../model/message-key.ts';
import { readBranchOrder } from '../model/commands/branches.ts';
import { BranchCommands } from './branches/branch-commands.ts';

const noParts: readonly TransactionPart[] = [];

/** Applies the log's commands to a state, through one module for each group of commands. */
export class StateCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;
  readonly #input = new ByteReader();
  readonly #messages: MessageCommands;
  readonly #sequences: SequenceCommands;
  readonly #links: LinkCommands;
  readonly branches: BranchCommands;
  readonly lostEntries: LostEntries = new LostEntries();

  constructor(state: ReplicatedState, names: DestinationNames) {
    this.#state = state;
    this.#names = names;
    this.#messages = new MessageCommands(state, names, this.lostEntries);
    this.branches = new BranchCommands(state, names, this.#messages, this.lostEntries);
    this.#sequences = new SequenceCommands(state, names, this.lostEntries, this.branches);
    this.#links = new LinkCommands(state, this.lostEntries);
  }

  get linkRecovery(): LinkRecovery {
    return this.#links.recovery;
  }

  /**
   * Applies a command at once. `records` learns which records are needed from now on, and which no longer; `listener`
   * learns the outcomes of the sequences. A command that is outdated (its sequence is void, its number was applied, a
   * message of its transaction is gone) has no effect. Returns false for a refused transaction outside of sequences,
   * for a deleted schedule or branch, and for a message from another broker, unless it goes to local subscribers of a topic.
   */
  apply(
    position: LogPosition,
    command: Uint8Array,
    records: LiveRecords,
    listener: SequenceListener | null = null,
  ): boolean {
    const state = this.#state;
    // Called for each entry of the log, so the messages are only built on failure.
    if (position <= state.applied)
      assert(false, `command ${position} is out of order: ${state.applied} was already applied`);
    state.messages.records = records;
    const input = this.#input;
    input.start(command);
    const version = input.byte();
    if (version !== commandVersion) assert(false, `the command at ${position} has the unknown version ${version}`);
    const type = input.byte();
    state.applied = position;
    switch (type) {
      case commandType.sequenced:
        this.#applySequenced(position, input, listener);
        return true;
      case commandType.enqueue:
        this.#messages.enqueue(position, input);
        return true;
      case commandType.relayed:
      case commandType.linkGap:
        return true;
      case commandType.published:
      case commandType.publishedToAll:
        if (!this.#sequences.publish(input.number(), input.number())) return true;
        input.skip(1);
        this.#messages.enqueue(position, input);
        return true;
      case commandType.fire:
        if (!advanceSchedule(state.messages, input.number(), input.number(), true)) return false;
        input.skip(1);
        this.#messages.enqueue(position, input);
        return true;
      case commandType.branchSend:
        return this.branches.send(position, input);
      case commandType.settle:
        // An empty `settle` command stands for a lost message of an import: see `DamagedImports`.
        if (input.at === input.end) state.messages.streams.noteHole(anyStream, position);
        this.#messages.settle(input);
        return true;
      case commandType.transactionPart:
        this.#messages.addPart(null, position, input);
        return true;
      case commandType.transactionEnd:
        return this.#messages.endTransaction(null, position, input) !== null;
      case commandType.importEnd:
      case commandType.localImportEnd:
        state.messages.lateArrivals.isImporting = true;
        this.#messages.endImport(position, input, type === commandType.localImportEnd);
        state.messages.lateArrivals.isImporting = false;
        return true;
      case commandType.startMastership:
        this.#startMastership(position, input);
        return true;
      case commandType.takeOver:
      case commandType.takeOverWithHistory:
        return this.#links.takeOver(type, position, input, () => this.#messages.readPart(position, input));
      default:
        this.#applyOther(type, position, input, listener);
        return true;
    }
  }

  /** For a log with a lost entry at `lost`: removes the parts of incomplete transactions. Returns their positions. */
  abandonParts(lost: LogPosition): readonly LogPosition[] {
    this.lostEntries.add(lost);
    this.linkRecovery.lose(lost);
    this.#state.messages.streams.lose(lost);
    this.#state.messages.keys.noteLostEntry(lost);
    this.#sequences.acceptGaps();
    const { transactions, proposalSequences } = this.#state;
    const positions: LogPosition[] = [];
    for (const sequence of [null, ...proposalSequences.byNode.values()])
      for (const { position } of transactions.take(sequence)) positions.push(position);
    // Later transactions may have settled these messages.
    for (const position of positions) this.lostEntries.add(position);
    return positions;
  }

  /** See `Replica.lacksParts`. */
  lacksParts(command: Uint8Array, hasLostEntries: boolean): boolean {
    const input = this.#input;
    input.start(command);
    input.skip(1);
    let type = input.byte();
    let parts = this.#state.transactions.unsequenced;
    if (type === commandType.sequenced) {
      if (!hasLostEntries) return false;
      parts = this.#state.proposalSequences.open(input.number())?.parts ?? [];
      input.number();
      type = input.byte();
    }
    const { transactionEnd, branchEnd, importEnd, localImportEnd } = commandType;
    if (type === branchEnd) {
      const order = readBranchOrder(input);
      if (this.branches.lacksEnlistment(order) && this.#state.branches.partsOf(order) !== undefined) return true;
    } else if (type !== transactionEnd && type !== importEnd && type !== localImportEnd) return false;
    return input.number() !== parts.length;
  }

  #applySequenced(position: LogPosition, input: ByteReader, listener: SequenceListener | null): void {
    const epoch = input.number();
    const number = input.number();
    const sequence = this.#sequences.acceptNumber(epoch, number);
    if (sequence === null) return;
    let accepted = true;
    let parts = noParts;
    let key: KeyResult | undefined;
    const inner = input.byte();
    switch (inner) {
      case commandType.enqueue:
        key = this.#messages.enqueue(position, input);
        break;
      case commandType.settle:
        this.#messages.settle(input);
        break;
      case commandType.transactionPart:
        this.#messages.addPart(sequence, position, input);
        break;
      case commandType.transactionEnd:
      case commandType.branchEnd: {
        const ended =
          inner === commandType.branchEnd
            ? this.branches.end(sequence, position, input)
            : this.#messages.endTransaction(sequence, position, input);
        accepted = ended !== null;
        parts = ended ?? parts;
        break;
      }
      case commandType.temporary:
        this.#state.temporaryQueues.applyCommand(sequence, input);
        break;
      default:
        assert(false, `the command at ${position} holds the unknown type ${inner}`);
    }
    listener?.completed(epoch, number, accepted, parts, key);
  }

  #applyOther(type: number, position: LogPosition, input: ByteReader, listener: SequenceListener | null): void {
    switch (type) {
      case commandType.openSequence:
        return this.#sequences.openSequence(position, input, listener);
      case commandType.refuse:
        return this.#sequences.refuse(input, listener);
      case commandType.register:
        return this.#sequences.register(input, listener);
      case commandType.expireLease:
        return this.#sequences.expireLease(position, input, listener);
      case commandType.rangeStarts:
        return this.#sequences.raiseRangeStarts(position, input);
      case commandType.bind:
        return applyBind(this.#state, this.#names, position, input);
      case commandType.unbind:
        return applyUnbind(this.#state, this.#names, input);
      case commandType.postpone:
        advanceSchedule(this.#state.messages, input.number(), input.number(), false);
        return;
      case commandType.link:
        this.#links.apply(position, input);
        return;
      case commandType.pauseLink: {
        const isPaused = input.byte() === 1;
        return this.#state.links.setPaused(decodeText(input.prefixed()), isPaused);
      }
      case commandType.keepSubscription:
        return this.#state.links.setKeptSubscription(readKeptSubscription(input));
      case commandType.settings:
      case commandType.settingsRemovingHosts:
      case commandType.hostRemoved:
        this.#state.settings.apply(type, input);
        return this.branches.endInRemovedHosts();
      case commandType.decideBranch:
        return this.branches.decideForOperator(input);
      case commandType.streams:
        return applyStreamChange(this.#state, this.#names, position, input);
      case commandType.streamRecords:
        return applyRecordChange(this.#state, position, input);
      case commandType.forgetIds:
        return this.#forgetIds(input);
      case commandType.idHashing:
        return this.#state.duplicateIds.displaced.setHashing(readIdHashing(input));
      case commandType.forgetHashedIds:
        return this.#state.duplicateIds.displaced.forgetOld(input.number(), input.number());
      case commandType.lost:
        for (const lost of this.abandonParts(position)) this.#state.messages.release(lost);
        return;
      default:
        assert(
          applyQueueCommand(this.#state, this.#names, type, position, input),
          `the command at ${position} has the unknown type ${type}`,
        );
    }
  }

  #forgetIds(input: ByteReader): void {
    const atMs = input.number();
    while (input.at < input.end)
      this.#state.duplicateIds.forgetAged(decodeText(input.prefixed()), input.number(), atMs);
  }

  #startMastership(position: LogPosition, input: ByteReader): void {
    const state = this.#state;
    state.transactions.drop(null);
    if (state.messages.streams.isEndLost) state.messages.streams.lose(position);
    state.mastershipStart = { position, wallMs: (state.loggedMs = input.number()) };
    state.duplicateIds.limit({ idsMax: input.number(), ageMs: input.number() });
    if (input.at < input.end) state.messages.streams.offsets.beginHistory(decodeText(input.prefixed()), position);
  }
}
