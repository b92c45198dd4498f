import { encodeText } from '@lockstep/kernel';
import { writeDeclaration } from '../model/commands/declarations.ts';
import { defaultPriority } from '../model/attributes.ts';
import { writeAttributes } from '../model/commands/attributes.ts';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DeadLetter } from '../model/effects.ts';
import { chunkLength } from '../state/duplicate-ids.ts';
import type { CapturedDuplicateIds } from '../state/duplicate-ids.ts';
import { persistentFlag, removedSlot, returnedFlag, sharedFlag } from '../state/message-chunk.ts';
import type { MessageChunk } from '../state/message-chunk.ts';
import type { MessageTraits } from '../state/message-traits.ts';
import type { PendingCopy } from '../state/pending-copies.ts';
import { writeRevision } from '../state/settings-history.ts';
import type { SettingsRevision } from '../state/settings-history.ts';
import type { TransactionPart, ProposalStreamView } from '../state/proposal-stream-state.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { captureState, sortByHash } from './capture-state.ts';
import type { CapturedState, CapturedList, CapturedQueue } from './capture-state.ts';
import { countScale, messageFlag, recordType, stateSnapshotVersion } from './format.ts';
import { writeLinkItem, writePlace } from './links.ts';
import { writeAccount } from './accounts.ts';

/** A record exceeds this size by at most one message. */
const recordBytes = 8 * 1024;
/** A chunk ends with the first record that reaches this size, so it stays below 64 KiB. */
const chunkBytes = 40 * 1024;
/** A chunk also ends after this many slots, because many of them may be empty. */
const chunkSlots = 32_768;
/** A queue counts as this many slots. */
const queueSlots = 8;

/**
 * A snapshot of the state at the time of construction, in chunks of at most 64 KiB. Each chunk is made on demand and
 * takes little time. Equal states give equal bytes. It can be read once.
 */
export class StateSnapshot implements Iterable<Uint8Array> {
  readonly #capture: CapturedState;
  readonly #chunk = new ByteWriter(chunkBytes * 2);
  readonly #record = new ByteWriter(recordBytes * 2);
  #slots = 0;
  #messageCount = 0;
  #slotsInChunk = 0;
  #previous = 0;
  #deadLetter: DeadLetter | null = null;

  constructor(state: ReplicatedState) {
    this.#capture = captureState(state);
  }

  /** Number of message slots read so far, as a measure of the cost. */
  get slots(): number {
    return this.#slots;
  }

  *[Symbol.iterator](): Generator<Uint8Array, void, undefined> {
    this.#writeHead();
    for (const revision of this.#capture.settings) yield* this.#settings(revision);
    yield* this.#duplicateIds(this.#capture.duplicateIds);
    const declarations = [...this.#capture.declarations].sort((a, b) => a.position - b.position);
    yield* this.#runs(recordType.declarations, declarations, (stored) => {
      this.#record.number(stored.position);
      this.#record.number(stored.usedMs);
      writeDeclaration(this.#record, stored);
    });
    yield* this.#runs(recordType.links, this.#capture.links, (item) => writeLinkItem(this.#record, item));
    if (this.#capture.copies !== null) yield* this.#copies(this.#capture.copies);
    yield* this.#parts(recordType.part, this.#capture.parts);
    const streams = [...this.#capture.streams].sort((a, b) => a.epoch - b.epoch);
    for (const stream of streams) yield* this.#stream(stream);
    yield* this.#runs(recordType.accounts, this.#capture.accounts, (account) => writeAccount(this.#record, account));
    for (const bin of this.#capture.bins) for (const queue of sortByHash(bin)) yield* this.#queue(queue);
    this.#beginRecord(recordType.end);
    this.#record.number(this.#messageCount);
    this.#endRecord();
    yield this.#takeChunk();
  }

  #writeHead(): void {
    const { applied, mastershipStart, duplicateLimits } = this.#capture;
    this.#beginRecord(recordType.head);
    const record = this.#record;
    record.number(stateSnapshotVersion);
    record.number(applied);
    record.number(mastershipStart.position);
    record.number(mastershipStart.wallMs);
    record.number(duplicateLimits.idsMax);
    record.number(duplicateLimits.ageMs);
    this.#endRecord();
  }

  *#settings(revision: SettingsRevision): Generator<Uint8Array, void, undefined> {
    const whole = new ByteWriter(0);
    writeRevision(whole, revision);
    for (let from = 0; from < whole.length; from += recordBytes) {
      const to = Math.min(from + recordBytes, whole.length);
      this.#beginRecord(to === whole.length ? recordType.settingsEnd : recordType.settingsPiece);
      this.#record.raw(whole.view(from, to));
      this.#endRecord();
      if (this.#isFull()) yield this.#takeChunk();
    }
  }

  /** Written in their order, which is significant. */
  *#duplicateIds({ chunks, head, length }: CapturedDuplicateIds): Generator<Uint8Array, void, undefined> {
    const record = this.#record;
    this.#beginRecord(recordType.duplicateIds);
    for (let i = head; i < head + length; i++) {
      const { destination, id, timestampMs } = chunks[Math.floor(i / chunkLength)]![i % chunkLength]!;
      record.prefixed(encodeText(destination));
      record.prefixed(encodeText(id));
      record.number(timestampMs);
      if (record.length < recordBytes) continue;
      this.#endRecord();
      if (this.#isFull()) yield this.#takeChunk();
      this.#beginRecord(recordType.duplicateIds);
    }
    if (record.length > 1) this.#endRecord();
    if (this.#isFull()) yield this.#takeChunk();
  }

  *#copies(copies: readonly PendingCopy[]): Generator<Uint8Array, void, undefined> {
    this.#beginRecord(recordType.copies);
    this.#endRecord();
    yield* this.#runs(recordType.copies, copies, ({ destination, position, size, place }) => {
      this.#record.prefixed(encodeText(destination));
      this.#record.number(position);
      this.#record.number(size);
      writePlace(this.#record, place);
    });
  }

  *#parts(type: number, parts: readonly TransactionPart[]): Generator<Uint8Array, void, undefined> {
    for (const { destination, position, size, timestampMs, attributes } of parts) {
      this.#beginRecord(type);
      this.#record.prefixed(encodeText(destination));
      this.#record.number(position);
      this.#record.number(size);
      this.#record.number(timestampMs);
      writeAttributes(this.#record, attributes);
      this.#endRecord();
      if (this.#isFull()) yield this.#takeChunk();
    }
  }

  *#stream(stream: ProposalStreamView): Generator<Uint8Array, void, undefined> {
    const record = this.#record;
    this.#beginRecord(recordType.stream);
    record.prefixed(encodeText(stream.node));
    record.prefixed(encodeText(stream.run));
    record.number(stream.epoch);
    record.number(stream.number);
    record.number(stream.published);
    record.number(stream.leaseExpiredAt);
    record.number(stream.acceptsGap ? 1 : 0);
    this.#endRecord();
    yield* this.#parts(recordType.streamPart, stream.parts);
    yield* this.#runs(recordType.marks, [...stream.marks].sort(), (queue) => record.prefixed(encodeText(queue)));
    yield* this.#runs(recordType.refused, stream.refused, ([session, through]) => {
      record.number(session);
      record.number(through);
    });
    yield* this.#runs(recordType.owners, [...stream.owners].sort(), (owner) => record.prefixed(encodeText(owner)));
  }

  /** Writes the items into as many records of that type as necessary. */
  *#runs<Item>(
    type: number,
    items: Iterable<Item>,
    write: (item: Item) => void,
  ): Generator<Uint8Array, void, undefined> {
    this.#beginRecord(type);
    for (const item of items) {
      write(item);
      if (this.#record.length < recordBytes) continue;
      this.#endRecord();
      if (this.#isFull()) yield this.#takeChunk();
      this.#beginRecord(type);
    }
    if (this.#record.length > 1) this.#endRecord();
    if (this.#isFull()) yield this.#takeChunk();
  }

  *#queue({ name, suspectBelow, paused, lists }: CapturedQueue): Generator<Uint8Array, void, undefined> {
    this.#beginRecord(recordType.queue);
    this.#record.prefixed(encodeText(name));
    this.#record.number(suspectBelow);
    this.#record.byte(paused ? 1 : 0);
    this.#endRecord();
    this.#slotsInChunk += queueSlots;
    for (const list of lists) yield* this.#list(list);
  }

  *#list({ priority, chunks }: CapturedList): Generator<Uint8Array, void, undefined> {
    if (priority !== defaultPriority) {
      this.#beginRecord(recordType.priority);
      this.#record.number(priority);
      this.#endRecord();
    }
    this.#beginMessages();
    for (const chunk of chunks) {
      // A record ends by its size and not with the chunk, because replicas may divide their chunks differently.
      for (let slot = 0; slot < chunk.used;) {
        slot = this.#messages(chunk, slot);
        if (this.#record.length < recordBytes) continue;
        this.#endRecord();
        if (this.#isFull()) yield this.#takeChunk();
        this.#beginMessages();
      }
    }
    if (this.#record.length > 1) this.#endRecord();
    if (this.#isFull()) yield this.#takeChunk();
  }

  /** Writes messages from `slot` on until the record is full or the chunk ends. Returns the next slot. */
  #messages(chunk: MessageChunk, from: number): number {
    const { positions, sizes, counts, used } = chunk;
    const record = this.#record;
    let slot = from;
    while (slot < used && record.length < recordBytes) {
      const at = slot++;
      const size = sizes[at]!;
      if (size === removedSlot) continue;
      const flags = flagsOf(counts[at]!);
      const position = positions[at]!;
      record.number(position - this.#previous);
      record.number(size);
      this.#previous = position;
      this.#messageCount++;
      const traits = chunk.traits(at);
      if (traits === null) record.number(flags);
      else this.#writeTraits(flags, traits);
    }
    this.#slots += slot - from;
    this.#slotsInChunk += slot - from;
    return slot;
  }

  /** `flags`: as in the record, without those for traits. */
  #writeTraits(flags: number, { deadLetter, expiresAtMs, notBeforeMs, group }: MessageTraits): void {
    const hasOthers = expiresAtMs !== 0 || notBeforeMs !== 0 || group !== 0;
    const all = flags + (hasOthers ? messageFlag.traits : 0);
    if (deadLetter === null) this.#record.number(all);
    else this.#writeDeadLetter(all, deadLetter);
    if (!hasOthers) return;
    this.#record.number(expiresAtMs);
    this.#record.number(notBeforeMs);
    this.#record.number(group);
  }

  #writeDeadLetter(count: number, deadLetter: DeadLetter): void {
    const record = this.#record;
    const { reason, originalDestination } = deadLetter;
    const last = this.#deadLetter;
    if (last !== null && last.reason === reason && last.originalDestination === originalDestination) {
      record.number(count + messageFlag.dead);
      return;
    }
    this.#deadLetter = deadLetter;
    record.number(count + messageFlag.dead + messageFlag.deadLetterFollows);
    record.prefixed(encodeText(reason));
    record.prefixed(encodeText(originalDestination));
  }

  #beginMessages(): void {
    this.#beginRecord(recordType.messages);
    this.#previous = 0;
    this.#deadLetter = null;
  }

  #beginRecord(type: number): void {
    this.#record.clear();
    this.#record.byte(type);
  }

  #endRecord(): void {
    this.#chunk.prefixed(this.#record.view(0, this.#record.length));
  }

  #isFull(): boolean {
    return this.#chunk.length >= chunkBytes || this.#slotsInChunk >= chunkSlots;
  }

  #takeChunk(): Uint8Array {
    const bytes = this.#chunk.view(0, this.#chunk.length).slice();
    this.#chunk.clear();
    this.#slotsInChunk = 0;
    return bytes;
  }
}

/** Converts `MessageChunk.counts` to the format of a record. */
function flagsOf(counts: number): number {
  let flags = (counts & ~(returnedFlag | sharedFlag | persistentFlag)) * countScale;
  if ((counts & returnedFlag) !== 0) flags += messageFlag.returned;
  if ((counts & sharedFlag) !== 0) flags += messageFlag.shared;
  if ((counts & persistentFlag) !== 0) flags += messageFlag.persistent;
  return flags;
}
