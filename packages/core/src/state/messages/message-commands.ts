import { assert, decodeText, encodeText, isTopic } from '@lockstep/kernel';
import type { ByteReader, LogPosition } from '@lockstep/kernel';

import { defaultPriority } from '../../model/attributes.ts';
import type { MessageAttributes } from '../../model/attributes.ts';
import { readAttributes } from '../../model/commands/attributes.ts';
import type { ByteRange } from '../../model/commands/attributes.ts';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { importedFlag } from '../../model/commands/format.ts';
import { readSettlements } from '../../model/commands/settlements-reader.ts';
import { readContentSize } from '../../model/commands/sequenced-message-reader.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { readRouteBrokers, readRouteTopic } from '../../model/destinations/topic-route.ts';
import { isInRanges } from '../../model/recovery.ts';
import type { ImportOmissions, ReconciliationOrder } from '../../model/recovery.ts';
import { addSchedule, findNamesake, isScheduleMessage } from '../../schedule/schedule.ts';
import { duplicateKey, unknownOriginal } from './duplicate-ids.ts';
import { enqueueMessage } from './enqueue-message.ts';
import { deliveriesMax, flagsOf, returnedFlag } from './message-chunk.ts';
import { noTraits, traitsOf } from './message-traits.ts';
import type { MessageTraits } from './message-traits.ts';
import type { ProposalSequenceState, TransactionPart } from '../nodes/proposal-sequence-state.ts';
import { ReconciliationEnd } from '../recovery/recovery-history.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import type { LostEntries } from '../recovery/lost-entries.ts';
import { MissingCounter, Settler } from '../queues/settler.ts';
import type { KeyResult, MessageKey } from '../../model/message-key.ts';
import { findUnchanged, freeKey, giveKey } from '../keys/key-rules.ts';

/**
 * Applies the commands that add and settle messages, one by one, in transactions or as an import. `sequence` is that of a
 * `sequenced` command; null: the command belongs to none.
 */
export class MessageCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;
  readonly #settler: Settler;
  readonly #missingCounter: MissingCounter;
  readonly #lost: LostEntries;
  /** The duplicate id of the command that `enqueue` applies. */
  readonly #id: ByteRange = { from: 0, length: 0 };

  constructor(state: ReplicatedState, names: DestinationNames, lost: LostEntries) {
    this.#state = state;
    this.#names = names;
    this.#lost = lost;
    this.#settler = new Settler(state.messages, state.copies, lost);
    this.#missingCounter = new MissingCounter(state.messages, lost);
  }

  /** Returns a result if the message has a key. `mark`: `returnedFlag` if a consumer may have had the message. */
  enqueue(position: LogPosition, input: ByteReader, mark: number = 0): KeyResult | undefined {
    const state = this.#state;
    input.byte();
    const timestampMs = (state.loggedMs = input.number());
    state.messages.streams.noteMessageTime(position, timestampMs);
    const attributes = readAttributes(input, this.#id);
    const destination = this.#names.read(input);
    if (attributes?.key !== undefined && !this.#isScheduleMessage(destination, attributes)) {
      const part = { position, destination, size: readContentSize(input), timestampMs, attributes };
      state.messages.retain(position);
      return this.#applyKeyed(part, attributes.key, input.bytes, this.#id, mark);
    }
    if (this.#id.length > 0 && !this.#isFirst(destination, timestampMs, input.bytes, this.#id)) return undefined;
    const priority = attributes?.priority ?? defaultPriority;
    const size = readContentSize(input);
    const traits = traitsOf(attributes, timestampMs);
    const isKept =
      attributes !== null && this.#isScheduleMessage(destination, attributes)
        ? addSchedule(state.messages, destination, position, size, timestampMs, attributes)
        : enqueueMessage(state, destination, priority, position, size, mark + flagsOf(attributes), traits, timestampMs);
    if (isKept) state.messages.retain(position);
    else this.#lost.addUnkept(position);
    return undefined;
  }

  /**
   * Applies a SEND with a key, whose record is retained. `id`: the place of its duplicate id in `bytes`. The id is
   * remembered only if the SEND changes the queue. So if the id of a repeated SEND is known, the original has changed
   * the queue, and the repetition reports that result.
   */
  #applyKeyed(part: TransactionPart, key: MessageKey, bytes: Uint8Array, id: ByteRange, mark: number = 0): KeyResult {
    const { messages, duplicateIds } = this.#state;
    const { destination, position, timestampMs } = part;
    const queue = messages.queues.get(destination);
    const changed: KeyResult = { outcome: key.action === 'remove' ? 'removed' : 'stored' };
    let unchanged = findUnchanged(messages.keys, queue, key);
    if (key.alwaysLeavesId === true && id.length > 0) {
      const vain = { destination, id: vainRemovalId(bytes, id), timestampMs };
      if (duplicateIds.isDuplicate(vain)) unchanged = { outcome: 'absent' };
      else if (unchanged !== null) duplicateIds.admit(vain);
    }
    if (unchanged !== null) {
      messages.release(position);
      this.#lost.addUnkept(position);
      const text = decodeText(bytes.subarray(id.from, id.from + id.length));
      return duplicateIds.isDuplicate({ destination, id: text, timestampMs }) ? changed : unchanged;
    }
    const isFirst = id.length === 0 || this.#isFirst(destination, timestampMs, bytes, id);
    if (isFirst) freeKey(messages.keys, queue, key);
    if (isFirst && key.action !== 'remove') this.#enqueuePart(part, mark, partTraits(part));
    else messages.release(position);
    return changed;
  }

  settle(input: ByteReader): void {
    readSettlements(input, this.#names, this.#settler);
  }

  /** Reads the message of a command, starting after its type. */
  readPart(position: LogPosition, input: ByteReader): TransactionPart {
    input.byte();
    const timestampMs = input.number();
    this.#state.messages.streams.noteMessageTime(position, timestampMs);
    const attributes = readAttributes(input);
    return { position, destination: this.#names.read(input), size: readContentSize(input), timestampMs, attributes };
  }

  /** Whether `enqueue` would ignore the message for its duplicate id. It leaves `input` where it is. */
  isDuplicate(position: LogPosition, input: ByteReader): boolean {
    const { at } = input;
    const { destination: sentTo, timestampMs, attributes } = this.readPart(position, input);
    input.at = at;
    const id = attributes?.duplicateId ?? '';
    const destination = isTopic(sentTo) ? readRouteTopic(sentTo) : sentTo;
    return id !== '' && this.#state.duplicateIds.isDuplicate({ destination, id, timestampMs });
  }

  addPart(sequence: ProposalSequenceState | null, position: LogPosition, input: ByteReader): void {
    this.#state.transactions.add(sequence, this.readPart(position, input));
    this.#state.messages.retain(position);
  }

  /**
   * Takes the parts of a transaction that ends. `input` then stands at its settlements. Null: the transaction has no
   * effect, because it is incomplete or not `isAllowed`, or because a message that it settles is gone.
   */
  takeParts(
    sequence: ProposalSequenceState | null,
    position: LogPosition,
    input: ByteReader,
    isAllowed: boolean = true,
  ): readonly TransactionPart[] | null {
    const count = input.number();
    const parts = this.#state.transactions.take(sequence);
    const isWhole = parts.length === count;
    assert(
      isWhole || sequence !== null,
      `the transaction that ends at ${position} has ${count} parts, but ${parts.length} arrived`,
    );
    const settlementsAt = input.at;
    this.#missingCounter.count = 0;
    readSettlements(input, this.#names, this.#missingCounter);
    input.at = settlementsAt;
    if (this.#missingCounter.count === 0 && isWhole && isAllowed) return parts;
    this.#settler.refuse(input, this.#names, sequence !== null);
    this.#state.transactions.release(parts);
    return null;
  }

  /** Ends a transaction, and returns its parts. Null: see `takeParts`. */
  endTransaction(
    sequence: ProposalSequenceState | null,
    position: LogPosition,
    input: ByteReader,
    isAllowed: boolean = true,
  ): readonly TransactionPart[] | null {
    const parts = this.takeParts(sequence, position, input, isAllowed);
    if (parts === null) return null;
    readSettlements(input, this.#names, this.#settler);
    return parts.map((part) => {
      const { destination, timestampMs, attributes } = part;
      if (attributes?.key !== undefined && !this.#isScheduleMessage(destination, attributes)) {
        const bytes = encodeText(attributes.duplicateId);
        this.#applyKeyed(part, attributes.key, bytes, { from: 0, length: bytes.length });
        return part;
      }
      const id = attributes?.duplicateId ? encodeText(attributes.duplicateId) : null;
      if (id === null || this.#isFirst(destination, timestampMs, id, { from: 0, length: id.length })) {
        this.#enqueuePart(part, 0, traitsOf(attributes, timestampMs));
        if (sequence !== null) this.#noteTopicId(part);
        return part;
      }
      this.#state.messages.release(part.position);
      if (!isTopic(destination)) return part;
      const key = duplicateKey({ destination: readRouteTopic(destination), id: attributes!.duplicateId });
      return { ...part, original: this.#state.committedTopicIds.get(key) ?? unknownOriginal };
    });
  }

  #noteTopicId({ destination, position, attributes }: TransactionPart): void {
    const id = attributes?.duplicateId ?? '';
    if (id === '' || !isTopic(destination) || isScheduleMessage(destination, attributes)) return;
    this.#state.committedTopicIds.set(duplicateKey({ destination: readRouteTopic(destination), id }), position);
  }

  /**
   * Turns the parts of an import into messages. The rest of the command lists those with a delivery history from
   * another broker. `isLocal`: the command is a `localImportEnd`.
   */
  endImport(position: LogPosition, input: ByteReader, isLocal: boolean): void {
    const count = input.number();
    const parts = this.#state.transactions.take(null);
    assert(
      parts.length === count,
      `the import that ends at ${position} has ${count} parts, but ${parts.length} arrived`,
    );
    const text = isLocal ? decodeText(input.prefixed()) : '';
    const order = text === '' ? { omitted: [] } : (JSON.parse(text) as ReconciliationOrder | ImportOmissions);
    const end = 'logs' in order ? new ReconciliationEnd(this.#state, order, count) : null;
    let next = 0;
    const enqueueNext = (deliveries: number, traits: MessageTraits | null, isRedelivered = false): void => {
      const part = parts[next++]!;
      const isOmitted = 'logs' in order ? !end!.admits(next - 1, part) : isInRanges(order.omitted, next - 1);
      // A named schedule is left out if the broker has one with the same name and destination, because the broker's own
      // may be newer.
      if (isOmitted || findNamesake(this.#state.messages, part.destination, part.attributes))
        return this.#state.messages.release(part.position);
      const { links } = this.#state;
      const named = links.hasLinked ? readRouteBrokers(part.destination) : [];
      const brokers = named.filter((broker) => broker !== links.self.broker);
      // If the import is a reconciliation, a consumer, a reader or a linked broker may have had the message from the
      // lost site, so the message is marked as redelivered.
      if (brokers.length > 0) links.doubtfulThrough = Math.max(links.doubtfulThrough, part.position);
      const mark = end !== null || isRedelivered ? returnedFlag : 0;
      if (this.#enqueuePart(part, deliveries + mark, traits, isLocal ? brokers : undefined)) end?.count();
    };
    while (input.at < input.end) {
      const part = next + input.number();
      assert(part < parts.length, `the import that ends at ${position} has no part ${part}`);
      while (next < part) enqueueNext(0, partTraits(parts[next]!));
      const deliveries = Math.min(deliveriesMax, input.number());
      const flags = input.byte();
      const deadLetter =
        (flags & importedFlag.deadLetter) === 0
          ? null
          : { reason: this.#names.read(input), originalDestination: this.#names.read(input) };
      const traits = partTraits(parts[next]!);
      const group = traits?.group ?? 0;
      const isRedelivered = (flags & importedFlag.redelivered) !== 0;
      enqueueNext(deliveries, deadLetter === null ? traits : { ...noTraits, deadLetter, group }, isRedelivered);
    }
    while (next < parts.length) enqueueNext(0, partTraits(parts[next]!));
    end?.finish(position);
    // Imported messages for streams may wait in `PendingCopies`, and there can be very many. So later messages of other
    // producers may overtake the imported ones, except where `isLastValue` forbids it.
    const { ordered } = this.#state.messages.streams;
    if (ordered.size === 0) return;
    for (const [number, part] of parts.entries()) if (end?.isLastValue(number) !== true) ordered.delete(part.position);
  }

  /**
   * Like `isScheduleMessage`, but a delayed message for a stream is a schedule too. It must enter the stream only when it is due,
   * because readers cannot come back for it.
   */
  #isScheduleMessage(destination: string, attributes: MessageAttributes): boolean {
    if (attributes.schedule === null) return false;
    const { streams } = this.#state.messages;
    return (
      isScheduleMessage(destination, attributes) ||
      splitComposite(destination).some((queue) => streams.isDeclared(queue))
    );
  }

  /** False: nobody receives it. `brokers`: see `enqueueMessage`. */
  #enqueuePart(
    part: TransactionPart,
    deliveries: number,
    traits: MessageTraits | null,
    brokers?: readonly string[],
  ): boolean {
    const { destination, position, size, timestampMs, attributes } = part;
    const { messages } = this.#state;
    const priority = attributes?.priority ?? defaultPriority;
    const counts = deliveries + flagsOf(attributes);
    const isKept =
      attributes !== null && this.#isScheduleMessage(destination, attributes)
        ? addSchedule(messages, destination, position, size, timestampMs, attributes)
        : enqueueMessage(this.#state, destination, priority, position, size, counts, traits, timestampMs, brokers);
    if (attributes?.key !== undefined)
      giveKey(messages.keys, messages.queues.get(destination), position, attributes.key);
    if (isKept) return true;
    messages.release(position);
    this.#lost.addUnkept(position);
    return false;
  }

  /** False: an earlier message has the same duplicate id, so this one has no effect. */
  #isFirst(sentTo: string, timestampMs: number, bytes: Uint8Array, range: ByteRange): boolean {
    // The destination of a topic message includes the queues that receive it, and these may change between a SEND and
    // its repetition. So the id counts under the topic alone.
    const destination = isTopic(sentTo) ? readRouteTopic(sentTo) : sentTo;
    const { duplicateIds, committedTopicIds } = this.#state;
    if (!duplicateIds.admitBytes(destination, bytes, range, timestampMs)) return false;
    if (committedTopicIds.size === 0 || !isTopic(destination)) return true;
    // A transaction may have used this id so long ago that it counts as unused again. Its entry in `committedTopicIds`
    // must not pass for the original of this message.
    const id = decodeText(bytes.subarray(range.from, range.from + range.length));
    committedTopicIds.delete(duplicateKey({ destination, id }));
    return true;
  }
}

/**
 * The duplicate id that is remembered for a `remove` which finds no message. It differs from the sender's id, so that a
 * repetition gets the answer `absent` again. No header contains a NUL.
 */
function vainRemovalId(bytes: Uint8Array, { from, length }: ByteRange): string {
  return `${decodeText(bytes.subarray(from, from + length))}\0`;
}

function partTraits({ attributes, timestampMs }: TransactionPart): MessageTraits | null {
  return traitsOf(attributes, timestampMs);
}
