import { encodeText, isForwardQueue } from '@lockstep/kernel';

import { writeDeclaration } from '../model/commands/declarations.ts';
import { defaultPriority } from '../model/attributes.ts';
import { writeAttributes } from '../model/commands/attributes.ts';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DeadLetter } from '../model/effects.ts';
import { IdWriter } from '../state/messages/id-history.ts';
import { writeIdHashing } from '../model/commands/id-hashing.ts';
import { hashedIdsPerSection, writeHashedIds } from '../state/messages/hashed-ids.ts';
import type { CapturedDuplicateIds } from '../state/messages/id-history.ts';
import { persistentFlag, removedSlot, returnedFlag, sharedFlag } from '../state/messages/message-chunk.ts';
import type { MessageChunk } from '../state/messages/message-chunk.ts';
import type { MessageTraits } from '../state/messages/message-traits.ts';
import type { PendingCopy } from '../state/messages/pending-copies.ts';
import { noRecoveries } from '../model/recovery.ts';
import { writeRevision } from '../state/settings-history.ts';
import type { SettingsRevision } from '../state/settings-history.ts';
import type { TransactionPart, ProposalSequenceView } from '../state/nodes/proposal-sequence-state.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { CapturedList, CapturedQueue } from './capture-queues.ts';
import { captureState } from './capture-state.ts';
import type { CapturedState } from './capture-state.ts';
import { countScale, messageFlag, sectionType, stateSnapshotVersion } from './format.ts';
import { writeForward, writeLinkItem, writePlace } from './links.ts';
import { writeAccount } from './accounts.ts';
import { writeStreamItem } from './stream-store.ts';
import { listKeys, writeKey } from './keys.ts';

/** A section exceeds this size by at most one message. */
const sectionBytes = 8 * 1024;
/** A chunk ends with the first section that reaches this size, so it stays below 64 KiB. */
const chunkBytes = 40 * 1024;
/** A chunk also ends after this many slots, because many of them may be empty. */
const chunkSlots = 32_768;
/** A queue counts as this many slots. */
const queueSlots = 8;
/**
 * Queues that are captured for each chunk. The accounts, one for each queue, are written before the queues, and a chunk
 * holds about half this many accounts. So all queues are captured before the first queue is written.
 */
const queuesPerChunk = 4000;

/**
 * A snapshot of the state at the time of construction, in chunks of at most 64 KiB. Each chunk is made on demand and
 * takes little time. Equal states give equal bytes. It can be read once.
 */
export class StateSnapshot implements Iterable<Uint8Array> {
  readonly #capture: CapturedState;
  readonly #chunk = new ByteWriter(chunkBytes * 2);
  readonly #section = new ByteWriter(sectionBytes * 2);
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
    yield* this.#runs(sectionType.removingHosts, this.#capture.removingHosts, (host) =>
      this.#section.prefixed(encodeText(host)),
    );
    const { recoveries } = this.#capture;
    if (recoveries !== noRecoveries)
      yield* this.#pieces(
        encodeText(JSON.stringify(recoveries)),
        sectionType.recoveriesPiece,
        sectionType.recoveriesEnd,
      );
    for (const ofHost of this.#capture.duplicateIds) yield* this.#duplicateIds(ofHost);
    yield* this.#hashedIds();
    yield* this.#runs(sectionType.declarations, this.#capture.declarations, (stored) => {
      this.#section.number(stored.position);
      this.#section.number(stored.usedMs);
      writeDeclaration(this.#section, stored);
    });
    yield* this.#runs(sectionType.links, this.#capture.links, (item) => writeLinkItem(this.#section, item));
    if (this.#capture.copies !== null) yield* this.#copies(this.#capture.copies);
    yield* this.#parts(sectionType.part, this.#capture.parts);
    const sequences = [...this.#capture.sequences].sort((a, b) => a.epoch - b.epoch);
    for (const sequence of sequences) yield* this.#sequence(sequence);
    yield* this.#runs(sectionType.branches, this.#capture.branches, (writeItem) => writeItem(this.#section));
    yield* this.#runs(sectionType.accounts, this.#capture.accounts, (account) => writeAccount(this.#section, account));
    yield* this.#runs(sectionType.streams, this.#capture.streamStore, (item) => writeStreamItem(this.#section, item));
    yield* this.#runs(sectionType.hostRemovals, this.#capture.hostRemovals, ([host, position]) => {
      this.#section.prefixed(encodeText(host));
      this.#section.number(position);
    });
    yield* this.#runs(sectionType.scheduleNames, this.#capture.scheduleNames, (schedule) => {
      for (const text of [schedule.key, schedule.digest]) this.#section.text(text);
      for (const number of [schedule.position, schedule.sinceMs, schedule.ranMs]) this.#section.number(number);
    });
    const { doubtfulKeysBelow } = this.#capture;
    if (doubtfulKeysBelow > 0)
      yield* this.#runs(sectionType.doubtfulKeys, [doubtfulKeysBelow], (position) => this.#section.number(position));
    for (const queue of this.#capture.queues.sorted())
      if (this.#capture.hasForwardQueues || !isForwardQueue(queue.name)) yield* this.#queue(queue);
    const { rangeMessages } = this.#capture;
    if (rangeMessages > 0)
      yield* this.#runs(sectionType.dispatchRange, [rangeMessages], (count) => this.#section.number(count));
    this.#beginSection(sectionType.end);
    this.#section.number(this.#messageCount);
    this.#endSection();
    yield this.#takeChunk();
  }

  #writeHead(): void {
    const { applied, mastershipStart, duplicateLimits } = this.#capture;
    this.#beginSection(sectionType.head);
    const section = this.#section;
    section.number(stateSnapshotVersion);
    section.number(applied);
    section.number(mastershipStart.position);
    section.number(mastershipStart.wallMs);
    section.number(duplicateLimits.idsMax);
    section.number(duplicateLimits.ageMs);
    this.#endSection();
  }

  *#settings(revision: SettingsRevision): Generator<Uint8Array, void, undefined> {
    const whole = new ByteWriter(0);
    writeRevision(whole, revision);
    yield* this.#pieces(whole.view(0, whole.length), sectionType.settingsPiece, sectionType.settingsEnd);
  }

  *#pieces(whole: Uint8Array, type: number, lastType: number): Generator<Uint8Array, void, undefined> {
    for (let from = 0; from < whole.length; from += sectionBytes) {
      const to = Math.min(from + sectionBytes, whole.length);
      this.#beginSection(to === whole.length ? lastType : type);
      this.#section.raw(whole.subarray(from, to));
      this.#endSection();
      if (this.#isFull()) yield this.#takeChunk();
    }
  }

  /** Writes the ids oldest first, because a state forgets them in that order. */
  *#duplicateIds(ids: CapturedDuplicateIds): Generator<Uint8Array, void, undefined> {
    const section = this.#section;
    const writer = new IdWriter(ids);
    this.#beginSection(sectionType.duplicateIds);
    while (!writer.isDone) {
      writer.write(section, sectionBytes);
      if (section.length < sectionBytes) continue;
      this.#endSection();
      if (this.#isFull()) yield this.#takeChunk();
      this.#beginSection(sectionType.duplicateIds);
    }
    if (section.length > 1) this.#endSection();
    if (this.#isFull()) yield this.#takeChunk();
  }

  *#hashedIds(): Generator<Uint8Array, void, undefined> {
    const { idHashing, hashedIds } = this.#capture;
    if (idHashing === null) return;
    yield* this.#runs(sectionType.idHashing, [idHashing], (hashing) => writeIdHashing(this.#section, hashing));
    for (const [host, ids] of hashedIds) {
      for (let from = 0; from < ids.length; from += hashedIdsPerSection) {
        this.#beginSection(sectionType.hashedIds);
        this.#section.text(host);
        writeHashedIds(this.#section, ids, from);
        this.#endSection();
        if (this.#isFull()) yield this.#takeChunk();
      }
    }
  }

  *#copies(copies: readonly PendingCopy[]): Generator<Uint8Array, void, undefined> {
    this.#beginSection(sectionType.copies);
    this.#endSection();
    yield* this.#runs(sectionType.copies, copies, ({ destination, position, size, place }) => {
      this.#section.prefixed(encodeText(destination));
      this.#section.number(position);
      this.#section.number(size);
      writePlace(this.#section, place);
    });
  }

  *#parts(type: number, parts: readonly TransactionPart[]): Generator<Uint8Array, void, undefined> {
    for (const { destination, position, size, timestampMs, attributes } of parts) {
      this.#beginSection(type);
      this.#section.prefixed(encodeText(destination));
      this.#section.number(position);
      this.#section.number(size);
      this.#section.number(timestampMs);
      writeAttributes(this.#section, attributes);
      this.#endSection();
      if (this.#isFull()) yield this.#takeChunk();
    }
  }

  *#sequence(sequence: ProposalSequenceView): Generator<Uint8Array, void, undefined> {
    const section = this.#section;
    this.#beginSection(sectionType.sequence);
    section.prefixed(encodeText(sequence.node));
    section.prefixed(encodeText(sequence.run));
    section.number(sequence.epoch);
    section.number(sequence.number);
    section.number(sequence.published);
    section.number(sequence.leaseExpiredAt);
    section.number(sequence.acceptsGap ? 1 : 0);
    this.#endSection();
    yield* this.#parts(sectionType.sequencePart, sequence.parts);
    yield* this.#runs(sectionType.registrations, [...sequence.registrations].sort(), (queue) =>
      section.prefixed(encodeText(queue)),
    );
    yield* this.#runs(sectionType.refused, sequence.refused, ([session, through]) => {
      section.number(session);
      section.number(through);
    });
    yield* this.#runs(sectionType.owners, [...sequence.owners].sort(), (owner) => section.prefixed(encodeText(owner)));
  }

  /** Writes the items into as many sections of that type as necessary. */
  *#runs<Item>(
    type: number,
    items: Iterable<Item>,
    write: (item: Item) => void,
  ): Generator<Uint8Array, void, undefined> {
    this.#beginSection(type);
    for (const item of items) {
      write(item);
      if (this.#section.length < sectionBytes) continue;
      this.#endSection();
      if (this.#isFull()) yield this.#takeChunk();
      this.#beginSection(type);
    }
    if (this.#section.length > 1) this.#endSection();
    if (this.#isFull()) yield this.#takeChunk();
  }

  *#queue({ name, suspectBelow, rangeStart, paused, lists }: CapturedQueue): Generator<Uint8Array, void, undefined> {
    this.#beginSection(sectionType.queue);
    this.#section.prefixed(encodeText(name));
    this.#section.number(suspectBelow);
    this.#section.byte(paused ? 1 : 0);
    if (rangeStart !== 0) this.#section.number(rangeStart);
    this.#endSection();
    this.#slotsInChunk += queueSlots;
    for (const list of lists) yield* this.#list(list);
  }

  *#list({ priority, chunks }: CapturedList): Generator<Uint8Array, void, undefined> {
    if (priority !== defaultPriority) {
      this.#beginSection(sectionType.priority);
      this.#section.number(priority);
      this.#endSection();
    }
    this.#beginMessages();
    for (const chunk of chunks) {
      // A section ends by its size and not with a `MessageChunk`, because replicas may divide their messages into
      // chunks differently.
      for (let slot = 0; slot < chunk.used;) {
        slot = this.#messages(chunk, slot);
        if (this.#section.length < sectionBytes) continue;
        this.#endSection();
        if (this.#isFull()) yield this.#takeChunk();
        this.#beginMessages();
      }
    }
    if (this.#section.length > 1) this.#endSection();
    if (this.#isFull()) yield this.#takeChunk();
    if (chunks.some(({ keys }) => keys !== null))
      yield* this.#runs(sectionType.keys, listKeys(chunks), (key) => writeKey(this.#section, key));
  }

  /** Writes messages from `slot` on until the section is full or the chunk ends. Returns the next slot. */
  #messages(chunk: MessageChunk, from: number): number {
    const { positions, sizes, counts, used } = chunk;
    const section = this.#section;
    let slot = from;
    while (slot < used && section.length < sectionBytes) {
      const at = slot++;
      const size = sizes[at]!;
      if (size === removedSlot) continue;
      const flags = flagsOf(counts[at]!);
      const position = positions[at]!;
      section.number(position - this.#previous);
      section.number(size);
      this.#previous = position;
      this.#messageCount++;
      const traits = chunk.traits(at);
      if (traits === null) section.number(flags);
      else this.#writeTraits(flags, traits);
      if (traits?.forward !== undefined) writeForward(section, traits.forward);
    }
    this.#slots += slot - from;
    this.#slotsInChunk += slot - from;
    return slot;
  }

  /** `flags`: as in the section, without those for traits. */
  #writeTraits(flags: number, { deadLetter, expiresAtMs, notBeforeMs, group }: MessageTraits): void {
    const hasOthers = expiresAtMs !== 0 || notBeforeMs !== 0 || group !== 0;
    const all = flags + (hasOthers ? messageFlag.traits : 0);
    if (deadLetter === null) this.#section.number(all);
    else this.#writeDeadLetter(all, deadLetter);
    if (!hasOthers) return;
    this.#section.number(expiresAtMs);
    this.#section.number(notBeforeMs);
    this.#section.number(group);
  }

  #writeDeadLetter(count: number, deadLetter: DeadLetter): void {
    const section = this.#section;
    const { reason, originalDestination } = deadLetter;
    const last = this.#deadLetter;
    if (last !== null && last.reason === reason && last.originalDestination === originalDestination) {
      section.number(count + messageFlag.dead);
      return;
    }
    this.#deadLetter = deadLetter;
    section.number(count + messageFlag.dead + messageFlag.deadLetterFollows);
    section.prefixed(encodeText(reason));
    section.prefixed(encodeText(originalDestination));
  }

  #beginMessages(): void {
    this.#beginSection(sectionType.messages);
    this.#previous = 0;
    this.#deadLetter = null;
  }

  #beginSection(type: number): void {
    this.#section.clear();
    this.#section.byte(type);
  }

  #endSection(): void {
    this.#chunk.prefixed(this.#section.view(0, this.#section.length));
  }

  #isFull(): boolean {
    return this.#chunk.length >= chunkBytes || this.#slotsInChunk >= chunkSlots;
  }

  #takeChunk(): Uint8Array {
    const bytes = this.#chunk.view(0, this.#chunk.length).slice();
    this.#chunk.clear();
    this.#slotsInChunk = 0;
    this.#capture.queues.advance(queuesPerChunk);
    return bytes;
  }
}

/** Converts `MessageChunk.counts` to the format of a section. */
function flagsOf(counts: number): number {
  let flags = (counts & ~(returnedFlag | sharedFlag | persistentFlag)) * countScale;
  if ((counts & returnedFlag) !== 0) flags += messageFlag.returned;
  if ((counts & sharedFlag) !== 0) flags += messageFlag.shared;
  if ((counts & persistentFlag) !== 0) flags += messageFlag.persistent;
  return flags;
}
