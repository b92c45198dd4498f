import { assert, ByteReader, decodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { readDeclaration } from '../model/commands/declarations.ts';
import { defaultPriority, priorityMax } from '../model/attributes.ts';
import { readAttributes } from '../model/commands/attributes.ts';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { persistentFlag, returnedFlag, sharedFlag } from '../state/messages/message-chunk.ts';
import { noTraits } from '../state/messages/message-traits.ts';
import type { MessageTraits } from '../state/messages/message-traits.ts';
import type { Queue } from '../state/queues/queue.ts';
import type { RecoveryHistory } from '../model/recovery.ts';
import { ReplicatedState } from '../state/replicated-state.ts';
import type { DeadLetter } from '../model/effects.ts';
import { ProposalSequenceState } from '../state/nodes/proposal-sequence-state.ts';
import { countScale, messageFlag, sectionType, stateSnapshotVersion } from './format.ts';
import { LinkItemReader, readPlace } from './links.ts';
import { readIdHashing } from '../model/commands/id-hashing.ts';
import { readAccount } from './accounts.ts';
import { recordStream } from '../state/streams/stream-changes.ts';
import { readStreamItem } from './stream-store.ts';
import { readKeys } from './keys.ts';
import { BranchItemReader } from './branches.ts';

const { settingsPiece, settingsEnd, recoveriesPiece, recoveriesEnd } = sectionType;
const pieceTypes: ReadonlySet<number> = new Set([settingsPiece, settingsEnd, recoveriesPiece, recoveriesEnd]);

/** Builds a new state from the chunks of a snapshot, divided anywhere. Invalid bytes cause an AssertionError. */
export class StateSnapshotReader {
  readonly #names: DestinationNames;
  readonly #refersTo: (position: LogPosition) => void;
  readonly #state: ReplicatedState;
  readonly #links: LinkItemReader;
  readonly #branches: BranchItemReader;
  readonly #input = new ByteReader();
  /** The pieces of an incomplete revision of the settings, or of the recoveries. */
  readonly #pieces = new ByteWriter(0);
  /** Bytes of an incomplete section. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  /** Number of bytes needed to continue. */
  #neededBytes = 1;
  #sequence: ProposalSequenceState | null = null;
  #queue: Queue | null = null;
  #priority = defaultPriority;
  #messageCount = 0;
  /** Shared by messages with the same details. */
  #deadLetter: DeadLetter | null = null;
  #hasBegun = false;
  #hasEnded = false;

  /** `refersTo` is called with each position that the state refers to, while it is read. */
  constructor(names: DestinationNames, refersTo: (position: LogPosition) => void) {
    this.#names = names;
    this.#refersTo = refersTo;
    this.#state = new ReplicatedState();
    this.#branches = new BranchItemReader(this.#state.branches, names, refersTo);
    this.#links = new LinkItemReader(this.#state, refersTo);
  }

  /** Reads a chunk, which is not kept. */
  write(chunk: Uint8Array): void {
    // A Buffer's `slice` is a view.
    this.#rest.push(new Uint8Array(chunk));
    this.#restBytes += chunk.length;
    if (this.#restBytes < this.#neededBytes) return;
    const bytes = joinPieces(this.#rest, this.#restBytes);
    const rest = bytes.subarray(this.#readSections(bytes));
    this.#rest = [rest];
    this.#restBytes = rest.length;
  }

  /** Returns the state after the last chunk was written. */
  finish(): ReplicatedState {
    assert(this.#hasEnded && this.#restBytes === 0, 'the snapshot is incomplete');
    return this.#state;
  }

  /** Returns the offset of the first incomplete section. */
  #readSections(bytes: Uint8Array): number {
    const input = this.#input;
    for (let at = 0; ;) {
      input.start(bytes);
      input.at = at;
      const length = readCompleteNumber(input);
      if (length === null || length > bytes.length - input.at) {
        this.#neededBytes = length === null ? bytes.length - at + 1 : input.at - at + length;
        return at;
      }
      at = input.at + length;
      input.end = at;
      this.#section(input);
      assert(input.at === input.end, 'a snapshot section is longer than its fields');
    }
  }

  #section(input: ByteReader): void {
    const type = input.byte();
    const isInPlace = !this.#hasEnded && this.#hasBegun === (type !== sectionType.head);
    assert(isInPlace, 'the snapshot has a section before its head or after its end');
    if (pieceTypes.has(type)) return this.#piece(input, type);
    switch (type) {
      case sectionType.head:
        this.#head(input);
        break;
      case sectionType.removingHosts:
        return this.#removingHosts(input);
      case sectionType.duplicateIds:
        this.#duplicateIds(input);
        break;
      case sectionType.idHashing:
        return this.#state.duplicateIds.displaced.setHashing(readIdHashing(input));
      case sectionType.hashedIds:
        return this.#state.duplicateIds.displaced.read(input.text(), input);
      case sectionType.declarations:
        this.#declarations(input);
        break;
      case sectionType.links:
        while (input.at < input.end) this.#links.read(input);
        break;
      case sectionType.branches:
        while (input.at < input.end) this.#branches.read(input);
        break;
      case sectionType.copies:
        this.#copies(input);
        break;
      case sectionType.part:
        this.#part(null, input);
        break;
      case sectionType.sequence:
        this.#readSequence(input);
        break;
      case sectionType.sequencePart:
        this.#part(this.#openSequence, input);
        break;
      case sectionType.registrations:
        while (input.at < input.end) this.#openSequence.registrations.add(this.#names.read(input));
        break;
      case sectionType.refused:
        while (input.at < input.end) this.#openSequence.refused.set(input.number(), input.number());
        break;
      case sectionType.owners:
        this.#owners(input);
        break;
      case sectionType.accounts:
        while (input.at < input.end) readAccount(input, this.#names, this.#state);
        break;
      case sectionType.streams:
        while (input.at < input.end) readStreamItem(input, this.#names, this.#state.messages.streams);
        break;
      case sectionType.hostRemovals:
        while (input.at < input.end) this.#state.hostRemovals.set(decodeText(input.prefixed()), input.number());
        break;
      case sectionType.scheduleNames:
        return this.#scheduleNames(input);
      case sectionType.doubtfulKeys:
        this.#state.messages.keys.doubtfulBelow = input.number();
        break;
      default:
        this.#queueSection(input, type);
    }
  }

  /** Reads a section of the queues, or the end that follows them. */
  #queueSection(input: ByteReader, type: number): void {
    switch (type) {
      case sectionType.queue:
        this.#beginQueue(this.#names.read(input), input.number(), input.byte() === 1);
        if (input.at < input.end) this.#queue!.rangeStart = input.number();
        break;
      case sectionType.priority:
        this.#priority = input.number();
        assert(this.#priority <= priorityMax, `the snapshot has the priority ${this.#priority}`);
        break;
      case sectionType.messages:
        this.#messages(input);
        break;
      case sectionType.keys:
        return readKeys(input, this.#state.messages.keys, this.#queue);
      case sectionType.dispatchRange:
        // This section follows the queues. The ranges are therefore still disabled while the messages are read, and
        // adding those messages moves no range.
        this.#state.messages.dispatchRange.messages = input.number();
        break;
      case sectionType.end:
        assert(input.number() === this.#messageCount, 'the snapshot lacks messages');
        this.#hasEnded = true;
        break;
      default:
        assert(false, `the snapshot has the unknown section type ${type}`);
    }
  }

  #head(input: ByteReader): void {
    this.#hasBegun = true;
    const version = input.number();
    assert(version === stateSnapshotVersion, `the snapshot has the unknown version ${version}`);
    const applied = input.number();
    const mastershipStart = { position: input.number(), wallMs: input.number() };
    this.#state.applied = applied;
    this.#state.messages.lateArrivals.knownAfter = applied;
    this.#state.mastershipStart = mastershipStart;
    this.#state.loggedMs = mastershipStart.wallMs;
    this.#state.duplicateIds.limit({ idsMax: input.number(), ageMs: input.number() });
  }

  #piece(input: ByteReader, type: number): void {
    this.#pieces.raw(input.bytes.subarray(input.skip(input.end - input.at), input.end));
    const bytes = this.#pieces.view(0, this.#pieces.length);
    if (type === sectionType.settingsEnd) {
      const whole = new ByteReader();
      whole.start(bytes);
      this.#state.settings.add(whole);
    } else if (type === sectionType.recoveriesEnd)
      this.#state.recoveries = JSON.parse(decodeText(bytes)) as RecoveryHistory;
    else return;
    this.#pieces.clear();
  }

  #removingHosts(input: ByteReader): void {
    const { settings } = this.#state;
    while (input.at < input.end) settings.removingHosts = [...settings.removingHosts, decodeText(input.prefixed())];
  }

  #scheduleNames(input: ByteReader): void {
    while (input.at < input.end) {
      const [key, digest] = [input.text(), input.text()];
      const [position, sinceMs, ranMs] = [input.number(), input.number(), input.number()];
      this.#state.messages.scheduleNames.set({ key, digest, position, sinceMs, ranMs });
    }
  }

  #owners(input: ByteReader): void {
    while (input.at < input.end) this.#state.temporaryQueues.addOwner(this.#openSequence, decodeText(input.prefixed()));
  }

  #copies(input: ByteReader): void {
    const { copies, messages } = this.#state;
    copies.isEnabled = true;
    while (input.at < input.end) {
      const [destination, position, size] = [this.#names.read(input), input.number() as LogPosition, input.number()];
      if (messages.retainShared(position, size)) this.#refersTo(position);
      copies.add({ destination, position, size, place: readPlace(input) });
    }
  }

  #beginQueue(name: string, suspectBelow: number, paused: boolean): void {
    assert(this.#state.temporaryQueues.admits(name), `the snapshot has ${name} without its owner`);
    this.#queue = this.#state.messages.queue(name);
    this.#queue.suspectBelow = suspectBelow;
    this.#queue.paused = paused;
    this.#priority = defaultPriority;
  }

  get #openSequence(): ProposalSequenceState {
    assert(this.#sequence !== null, 'the snapshot has sequence data without a sequence');
    return this.#sequence;
  }

  #readSequence(input: ByteReader): void {
    const node = decodeText(input.prefixed());
    const run = decodeText(input.prefixed());
    const sequence = new ProposalSequenceState(node, input.number(), run);
    sequence.number = input.number();
    sequence.published = input.number();
    sequence.leaseExpiredAt = input.number();
    sequence.acceptsGap = input.number() === 1;
    this.#state.proposalSequences.restore(sequence);
    this.#sequence = sequence;
  }

  #declarations(input: ByteReader): void {
    while (input.at < input.end) {
      const [position, usedMs] = [input.number(), input.number()];
      const declaration = readDeclaration(input, this.#names);
      this.#state.declarations.set(declaration, position, usedMs);
      recordStream(this.#state, declaration, position);
    }
  }

  #duplicateIds(input: ByteReader): void {
    while (input.at < input.end) {
      const destination = this.#names.read(input);
      this.#state.duplicateIds.append(destination, input.prefixed(), input.number());
    }
  }

  #part(sequence: ProposalSequenceState | null, input: ByteReader): void {
    const destination = this.#names.read(input);
    const position = input.number() as LogPosition;
    const size = input.number();
    const timestampMs = input.number();
    const attributes = readAttributes(input);
    this.#state.transactions.add(sequence, { position, destination, size, timestampMs, attributes });
    this.#refersTo(position);
  }

  #messages(input: ByteReader): void {
    const queue = this.#queue;
    assert(queue !== null, 'the snapshot has messages without a queue');
    for (let position = 0; input.at < input.end;) {
      const distance = input.number();
      assert(distance > 0, 'the snapshot has messages out of order');
      position += distance;
      const size = input.number();
      const flags = input.number();
      const counts = countsOf(flags);
      let traits = this.#readTraits(input, flags);
      if (queue.isForward) traits = { ...(traits ?? noTraits), forward: this.#links.readForward(input) };
      this.#state.messages.add(queue, this.#priority, position, size, counts, traits);
      const isKnown = (counts & sharedFlag) !== 0 && !this.#state.messages.retainShared(position, size);
      if (!isKnown) this.#refersTo(position as LogPosition);
      this.#messageCount++;
    }
  }

  #readTraits(input: ByteReader, flags: number): MessageTraits | null {
    const deadLetter = (flags & messageFlag.dead) === 0 ? null : this.#readDeadLetter(input, flags);
    const hasOthers = (flags & messageFlag.traits) !== 0;
    if (!hasOthers) return deadLetter === null ? null : { ...noTraits, deadLetter };
    return { deadLetter, expiresAtMs: input.number(), notBeforeMs: input.number(), group: input.number() };
  }

  #readDeadLetter(input: ByteReader, flags: number): DeadLetter {
    if ((flags & messageFlag.deadLetterFollows) !== 0) {
      const last = this.#deadLetter;
      const reason = this.#names.read(input);
      const originalDestination = this.#names.read(input);
      const isSame = last?.reason === reason && last.originalDestination === originalDestination;
      if (!isSame) this.#deadLetter = { reason, originalDestination };
    }
    assert(this.#deadLetter !== null, 'the snapshot has a dead letter without a reason');
    return this.#deadLetter;
  }
}

/** Null: the number's last byte is missing. The reader's position is undefined then. */
function readCompleteNumber(input: ByteReader): number | null {
  for (let at = input.at; at < input.end; at++) if (input.bytes[at]! < 0x80) return input.number();
  return null;
}

function joinPieces(pieces: readonly Uint8Array[], length: number): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

/** Converts a section's flags to `MessageChunk.counts`. */
function countsOf(flags: number): number {
  let counts = Math.floor(flags / countScale);
  if ((flags & messageFlag.returned) !== 0) counts |= returnedFlag;
  if ((flags & messageFlag.shared) !== 0) counts |= sharedFlag;
  if ((flags & messageFlag.persistent) !== 0) counts |= persistentFlag;
  return counts;
}
