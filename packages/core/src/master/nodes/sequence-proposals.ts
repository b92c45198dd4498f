import { isTopic } from '@lockstep/kernel';

import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { commandType } from '../../model/commands/format.ts';
import { writeRefusedNumbers, writeSequencedHead } from '../../model/commands/sequence-encoder.ts';
import { SequencedMessageReader } from '../../model/commands/sequenced-message-reader.ts';
import { sequencedType } from '../../model/commands/sequenced.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { MasterContext } from '../master-context.ts';
import { settlementWaitMs } from '../proposer.ts';
import type { Proposer } from '../proposer.ts';
import type { Refusal } from '../../model/requests.ts';
import type { NodeMessage, SessionKey, SettlementGroup } from '../../protocol/messages.ts';
import {
  independentKeyBase,
  refusalKeyOf,
  removeCompletedRefusals,
  noteRefused,
} from '../../protocol/refused-sessions.ts';
import type { AttachedNode } from './attached-node.ts';
import { predecessorRefused, notUnacknowledged, tooManyBranches } from '../../model/refusals.ts';
import type { SettlementWriter } from '../queues/settlement-writer.ts';
import type { CostAdmission } from '../limits/admission.ts';
import { branchesPerOwnerMax, isEnlisting, isPreparing } from '../../model/branches.ts';
import type { BranchOrder } from '../../model/branches.ts';
import { writeBranchOrder } from '../../model/commands/branches.ts';

type Propose = Extract<NodeMessage, { type: 'propose' }>;
type Settle = Extract<NodeMessage, { type: 'settle' }>;
type Commit = Extract<NodeMessage, { type: 'commit' }>;

/**
 * `later`: nothing was proposed, and the message must be handled again, for example because the log is busy. `invalid`:
 * the message does not match the sequence.
 */
export type ProposalAcceptance = 'accepted' | 'later' | 'invalid';

/** Consecutive numbers of one session that are refused for the same reason. */
interface RefusedRun {
  readonly session: SessionKey;
  readonly number: number;
  through: number;
  readonly refusal: Refusal;
}

const scratchBytesKept = 1024 * 1024;

/**
 * Proposes the commands of the nodes' clients: SENDs, settlements and transactions. Each node numbers its commands
 * without gaps, and sends all unapplied ones again to a new master. This class proposes each number once, and in order.
 * If the limits refuse a command, the log gets a refusal with its number instead.
 *
 * Invariant: `AttachedNode.number` is the last number that is applied or in flight. For example, it is 7, and the node
 * sends 6 to 9. The master skips 6 and 7, and proposes 8 and 9. A message that began with 9 would be invalid.
 *
 * Each of a node's messages has the `number` of its first command. `lastCompleted` is the last number whose outcome the
 * node knows, so that the master can forget the refusals up to it. A `SettlementGroup` is the messages that one
 * consumer settles with one outcome.
 */
export class SequenceProposals {
  readonly #state: MasterContext['state'];
  readonly #proposer: Proposer;
  readonly #dispatcher: Dispatcher;
  readonly #consumers: MasterContext['consumers'];
  readonly #limits: CostAdmission;
  readonly #writer: SettlementWriter;
  readonly #reader: SequencedMessageReader;
  readonly #scratch = new ByteWriter(scratchBytesKept);

  constructor({ state, proposer, dispatcher, consumers, limits, writer, names }: MasterContext) {
    this.#reader = new SequencedMessageReader(names);
    this.#state = state;
    this.#proposer = proposer;
    this.#dispatcher = dispatcher;
    this.#consumers = consumers;
    this.#limits = limits;
    this.#writer = writer;
  }

  /**
   * Proposes SENDs, and the commands that register the owners of temporary queues. `sessions`: one for each command.
   */
  propose(attachedNode: AttachedNode, { number, lastCompleted, commands: all, sessions }: Propose): ProposalAcceptance {
    const commands = this.#skipAccepted(attachedNode, number, all, all.length);
    if (commands === null) return 'invalid';
    if (commands.length === 0) return 'accepted';
    if (!areNext(attachedNode, commands, commandType.enqueue, commandType.temporary)) return 'invalid';
    if (attachedNode.refused.size > 0) removeCompletedRefusals(attachedNode.refused, lastCompleted);
    // The usual case is that no session is refused and all commands fit, so that one check admits them together.
    const hasRefusals = attachedNode.refused.size > 0 || attachedNode.publisher.isAnyRefused(sessions);
    if (hasRefusals || !this.#limits.admitAll(commands)) {
      return this.#proposePermitted(
        attachedNode,
        commands,
        sessions.slice(all.length - commands.length),
        lastCompleted,
      );
    }
    // A producer that sends faster than the log commits has its proposals held back briefly, so that they share
    // commits.
    const waitMs = attachedNode.fastProducer.waitMsOf(sessions, this.#state.applied);
    if (this.#proposer.propose(commands, waitMs) === null) return 'later';
    attachedNode.number += commands.length;
    return 'accepted';
  }

  /**
   * Proposes ACKs and NACKs as one command. They are never refused: a message that its consumer may not settle any more
   * is left out. `canWait`: the node lets the command wait, to share a disk write.
   */
  settle(attachedNode: AttachedNode, { number, groups, canWait }: Settle): ProposalAcceptance {
    if (number <= attachedNode.number) return this.#acceptRepeat(attachedNode, groups);
    if (number !== attachedNode.number + 1) return 'invalid';
    this.#scratch.clear();
    writeSequencedHead(this.#scratch, attachedNode.epoch, number, commandType.settle);
    const settling: SettlementGroup[] = [];
    for (const group of groups) {
      const positions = this.#beginSettling(attachedNode, group);
      if (positions.length === 0) continue;
      settling.push({ ...group, positions });
      this.#writer.write(this.#scratch, group, positions, consumerOf(attachedNode, group));
    }
    const waitMs = canWait && !settling.some((group) => isAwaited(attachedNode, group)) ? settlementWaitMs : 0;
    return this.#proposeUpTo(attachedNode, [this.#scratchFrom(0)], number, settling, waitMs);
  }

  /** Commits or prepares the whole transaction, or refuses it as a whole. */
  commit(
    attachedNode: AttachedNode,
    { number, session, lastCompleted, commands: all, groups: named, branch, sender }: Commit,
  ): ProposalAcceptance {
    const handsBack = branch?.action === 'handBack' || branch?.action === 'handBackPart';
    if (handsBack) this.#expectHandBack(attachedNode, branch, named);
    const groups = handsBack ? [] : named;
    // Each SEND of the transaction has a number, and its end has the next one.
    const last = number + all.length;
    const commands = this.#skipAccepted(attachedNode, number, all, all.length + 1);
    if (commands === null) return 'invalid';
    // The node repeats a COMMIT that is in the log already. If that transaction was refused, its ACKs have had no
    // effect and the client still holds the messages, so none are released.
    if (attachedNode.number >= last)
      return this.#acceptRepeat(attachedNode, attachedNode.refused.has(refusalKeyOf(session, last)) ? [] : groups);
    if (!areNext(attachedNode, commands, commandType.transactionPart)) return 'invalid';
    removeCompletedRefusals(attachedNode.refused, lastCompleted);
    const refusal = attachedNode.isRefused(session)
      ? refusalBehind(attachedNode, session)
      : this.#admitTransaction(commands, groups, branch);
    if (refusal !== null) return this.#refuse(attachedNode, session, last, refusal, lastCompleted);
    const settling: SettlementGroup[] = [];
    for (const group of groups) {
      const positions = this.#beginSettling(attachedNode, group);
      settling.push({ ...group, positions });
      if (positions.length === group.positions.length) continue;
      // The client has lost one of the messages, for example by a timeout, so nothing of the transaction may happen.
      this.#undo(settling);
      this.#limits.reservations.cancel();
      return this.#refuse(attachedNode, session, last, notUnacknowledged(), lastCompleted);
    }
    this.#scratch.clear();
    const { transactionEnd, branchEnd } = commandType;
    writeSequencedHead(this.#scratch, attachedNode.epoch, last, branch === undefined ? transactionEnd : branchEnd);
    if (branch !== undefined) writeBranchOrder(this.#scratch, { ...branch, sender, timeMs: this.#dispatcher.now() });
    this.#scratch.number(all.length);
    for (const group of branch?.action === 'handBackPart' ? named : groups) {
      this.#writer.write(this.#scratch, group, group.positions, consumerOf(attachedNode, group));
    }
    return this.#proposeUpTo(attachedNode, [...commands, this.#scratchFrom(0)], last, settling);
  }

  /**
   * `groups` settle nothing here, but name the consumers that get the branch's messages back. After a fail-over or an
   * expired lease, these are not the consumers that this master has noted. It can safely run again.
   */
  #expectHandBack(attachedNode: AttachedNode, branch: BranchOrder, groups: readonly SettlementGroup[]): void {
    const status = this.#state.branches.statusOf(branch);
    const hasPart = this.#state.branches.partsOf(branch)?.sessions.has(branch.part) === true;
    if (status === 'rolledBack' && !hasPart) return;
    // An operator has decided the branch, so the consumers will not hold what their node has reported for them.
    if (status !== 'prepared' && !hasPart) return void this.#acceptRepeat(attachedNode, groups);
    for (const group of groups) {
      const consumer = consumerOf(attachedNode, group);
      if (consumer === null || consumer.isGone) continue;
      for (const position of group.positions) consumer.dispatch.inFlight.assignSettlement(consumer, position);
    }
  }

  /**
   * Handles settlements that a node repeats although they are already in the log. The node had not applied these
   * settlements when it attached, so it has reported their messages as still held by its consumers. This method
   * releases the messages. Otherwise a returned message would stay assigned to its old consumer, and another consumer
   * that has got it since could not acknowledge it.
   */
  #acceptRepeat(attachedNode: AttachedNode, groups: readonly SettlementGroup[]): ProposalAcceptance {
    for (const { consumer, positions } of groups)
      this.#consumers.release(attachedNode, { type: 'withdraw', consumer, positions });
    return 'accepted';
  }

  /**
   * Returns the commands that were not accepted before; null: the first of them is not the next one. `count`: how many
   * numbers the message uses.
   */
  #skipAccepted(
    attachedNode: AttachedNode,
    number: number,
    commands: readonly Uint8Array[],
    count: number,
  ): readonly Uint8Array[] | null {
    const acceptedCount = Math.min(count, Math.max(0, attachedNode.number + 1 - number));
    if (number > attachedNode.number + 1) return null;
    return acceptedCount === 0 ? commands : commands.slice(acceptedCount);
  }

  /**
   * The slow path of `propose`, for when the commands do not fit the limits together, or a session has been refused. It
   * checks each command by itself. A command that is not permitted is replaced in the log by a refusal with the same
   * number.
   */
  #proposePermitted(
    attachedNode: AttachedNode,
    commands: readonly Uint8Array[],
    sessions: readonly SessionKey[],
    lastCompleted: number,
  ): ProposalAcceptance {
    // What the log gets, in order. A reservation ends with its own command, whose index here is `decided.length`.
    const decided: (Uint8Array | RefusedRun)[] = [];
    const newlyRefused = new Set<SessionKey>();
    for (const [i, command] of commands.entries()) {
      const session = sessions[i]!;
      const number = attachedNode.number + 1 + i;
      // After one command of a session is refused, its later commands are refused too. They would otherwise overtake
      // the refused message, which the client sends again.
      const isBehind = attachedNode.isRefused(session) || newlyRefused.has(session);
      let refusal: Refusal | null;
      // A non-persistent message gets its RECEIPT before the commit. If the master fails in between, the node repeats
      // the command to this master. The client will not send the message again, so the limits must not refuse it.
      if (number <= (attachedNode.receipted.get(session) ?? 0))
        refusal = this.#limits.admitReceipted(command, decided.length);
      else if (isBehind) refusal = refusalBehind(attachedNode, session);
      else refusal = this.#limits.admit(this.#limits.costOf([command]), decided.length);
      if (refusal === null || this.#isStoredAlready(command, refusal)) {
        decided.push(command);
        continue;
      }
      // A session with a higher key has declared its requests independent, so a refusal does not affect its later ones.
      if (session < independentKeyBase) newlyRefused.add(session);
      const last = decided.at(-1);
      if (last !== undefined && 'refusal' in last && extendsRun(last, session, refusal)) last.through = number;
      else decided.push({ session, number, through: number, refusal });
    }
    const proposals = decided.map((decision) =>
      'refusal' in decision ? refuseCommand(attachedNode, decision, lastCompleted) : decision,
    );
    if (this.#proposer.propose(proposals) === null) return 'later';
    attachedNode.number += commands.length;
    for (const decision of decided) {
      if (!('refusal' in decision)) continue;
      noteRefused(attachedNode.refused, refusalKeyOf(decision.session, decision.through), decision.through);
    }
    return 'accepted';
  }

  /**
   * Whether a message that a full queue or host would refuse is a duplicate, and so may pass. A client repeats a
   * message whose RECEIPT was lost, and the original may have filled the queue. The repetition takes no room there, and
   * a refusal would tell the client that its message is not stored.
   */
  #isStoredAlready(command: Uint8Array, { code }: Refusal): boolean {
    // A duplicate still takes room in the log, so a full store refuses it. The refusal's `code` does not show whether
    // the store is full, because a full host is reported before a full disk.
    if ((code !== 'queue-full' && code !== 'host-full') || this.#limits.isStoreFull) return false;
    const { destination: sentTo = '', attributes, timestampMs = 0 } = this.#reader.read(command) ?? {};
    const destination = isTopic(sentTo) ? readRouteTopic(sentTo) : sentTo;
    const id = attributes?.duplicateId ?? '';
    return id !== '' && this.#state.duplicateIds.isDuplicate({ destination, id, timestampMs });
  }

  /** Reserves the room for the transaction's SENDs, less what its ACKs free. Null: it is admitted. */
  #admitTransaction(
    commands: readonly Uint8Array[],
    groups: readonly SettlementGroup[],
    branch: BranchOrder | undefined,
  ): Refusal | null {
    const prepares = branch !== undefined && isPreparing(branch);
    const { branches } = this.#state;
    const counted = prepares ? branches : branch !== undefined && isEnlisting(branch) ? branches.parts : null;
    if (counted !== null && counted.countOf(branch!) >= branchesPerOwnerMax) return tooManyBranches();
    if (commands.length === 0) return null;
    const cost = this.#limits.costOf(commands);
    if ('code' in cost) return cost;
    // A worker must be able to drain a queue in a full broker, so a branch with acknowledgements pays only later.
    if (prepares && groups.length === 0) cost.addBranch(commands.length);
    for (const { destination, positions, outcome } of groups)
      if (outcome === 'ack' || outcome === 'discard') cost.addRemovals(destination, positions);
    const refusal = this.#limits.admit(cost);
    return refusal !== null && commands.every((command) => this.#isStoredAlready(command, refusal)) ? null : refusal;
  }

  /** Refuses all numbers up to `through`. */
  #refuse(
    attachedNode: AttachedNode,
    session: SessionKey,
    through: number,
    refusal: Refusal,
    lastCompleted: number,
  ): ProposalAcceptance {
    const command = refuseCommand(
      attachedNode,
      { session, number: attachedNode.number + 1, through, refusal },
      lastCompleted,
    );
    const result = this.#proposeUpTo(attachedNode, [command], through, []);
    if (result === 'accepted') noteRefused(attachedNode.refused, refusalKeyOf(session, through), through);
    return result;
  }

  /**
   * Proposes commands that use the numbers up to `last`. If the log refuses, the settlements in `settling` are undone.
   */
  #proposeUpTo(
    attachedNode: AttachedNode,
    commands: readonly Uint8Array[],
    last: number,
    settling: readonly SettlementGroup[],
    waitMs = 0,
  ): ProposalAcceptance {
    if (this.#proposer.propose(commands, waitMs) === null) {
      this.#undo(settling);
      return 'later';
    }
    for (const group of settling) this.#writer.countFailures(group, group.positions.length);
    attachedNode.number = last;
    return 'accepted';
  }

  /**
   * Marks the group's messages as settling, and returns those for which that was allowed: the group's own array if it
   * was for all. If the settlement is not proposed after all, the caller must call `#undo`.
   */
  #beginSettling(attachedNode: AttachedNode, group: SettlementGroup): readonly number[] {
    const { destination, positions, outcome } = group;
    // With `cancel`, a client deletes messages that their producer has delayed, and that are not due yet. They have
    // never been delivered, so no consumer holds them. The settlement therefore need not wait for the nodes that have
    // not attached after a fail-over.
    if (outcome === 'cancel') return positions;
    const consumer = consumerOf(attachedNode, group);
    if (consumer !== null) consumer.settledAtMs = this.#dispatcher.now();
    const comesBack = outcome === 'requeue' || outcome === 'rollback' || outcome === 'lost' || outcome === 'return';
    const heldBefore = consumer?.window.messages ?? 0;
    // Null while all positions so far were admitted, which spares the usual case a copy.
    let admitted: number[] | null = null;
    for (let i = 0; i < positions.length; i++) {
      const position = positions[i]!;
      const isAdmitted = this.#dispatcher.startSettlement(consumer, destination, position, comesBack);
      if (!isAdmitted) admitted ??= positions.slice(0, i);
      else admitted?.push(position);
    }
    if (consumer !== null) {
      // The messages that the consumer still held. Any others are settled late, after a timeout has taken them back.
      const timely = heldBefore - consumer.window.messages;
      this.#dispatcher.noteSettlement(consumer, timely < positions.length);
    }
    return admitted ?? positions;
  }

  #undo(settling: readonly SettlementGroup[]): void {
    for (const { destination, positions, outcome } of settling) {
      if (outcome === 'cancel') continue;
      for (const position of positions) this.#dispatcher.cancelSettlement(destination, position);
    }
  }

  /** Returns the command that was just written. It is valid until the next use of `#scratch`; the log copies it. */
  #scratchFrom(from: number): Uint8Array {
    return this.#scratch.view(from, this.#scratch.length);
  }
}

/**
 * Returns the refusal of a command whose session has had an earlier message refused. If the earlier message was a topic
 * message, its own refusal is not in the log, and this master may fail before the node learns of it. This refusal,
 * which is logged, therefore includes that cause.
 */
function refusalBehind({ publisher }: AttachedNode, session: SessionKey): Refusal {
  return predecessorRefused(publisher.causeOf(session));
}

/** Returns whether the session's next command extends a run of refusals for the same reason. */
function extendsRun(run: RefusedRun, session: SessionKey, refusal: Refusal): boolean {
  return run.session === session && run.refusal.message === refusal.message;
}

function refuseCommand(
  { epoch }: AttachedNode,
  { refusal, ...refused }: RefusedRun,
  lastCompleted: number,
): Uint8Array {
  const out = new ByteWriter(0);
  const session = refusalKeyOf(refused.session, refused.through);
  writeRefusedNumbers(out, { epoch, ...refused, session, lastCompleted }, refusal);
  return out.view(0, out.length);
}

/** Returns whether all commands are complete, have one of the two types and use the next numbers of the sequence. */
function areNext(
  { epoch, number }: AttachedNode,
  commands: readonly Uint8Array[],
  type: number,
  other = type,
): boolean {
  for (let i = 0; i < commands.length; i++) {
    const found = sequencedType(commands[i]!, epoch, number + 1 + i);
    if (found !== type && found !== other) return false;
  }
  return true;
}

/**
 * Whether consumers may be waiting for this settlement, so that it must not be delayed. They wait for messages that
 * return, and with `strictGroupOrder` for the ACK that releases the next message of a group.
 */
function isAwaited(attachedNode: AttachedNode, group: SettlementGroup): boolean {
  if (group.outcome !== 'ack' && group.outcome !== 'auto-ack') return true;
  return (consumerOf(attachedNode, group)?.dispatch.picker.heads ?? null) !== null;
}

/** Null: the consumer is gone or unknown. */
function consumerOf({ consumers }: AttachedNode, { consumer }: SettlementGroup): DispatchConsumer | null {
  return consumers.get(consumer) ?? null;
}
