import { assert } from '@lockstep/kernel';
import type { MessageAttributes } from '../../model/attributes.ts';
import type { DeadLetter } from '../../model/effects.ts';
import type { MessageTraits } from './message-traits.ts';
import { noneDelayed, TraitColumns } from './trait-columns.ts';
import type { DelayedCount } from './trait-columns.ts';
import type { StoredKey } from '../../model/message-key.ts';

/** Size of an empty slot, whose message was removed. */
export const removedSlot = 0xffff_ffff;

/** Maximum number of deliveries that `counts` can hold besides the flags. */
export const deliveriesMax = 0x1fff;

/** Flag in `counts`: the message was delivered to a client that returned it, or is about to. */
export const returnedFlag = 0x8000;

/** Flag in `counts`: the record is, or was, in other queues as well (`SharedRecords`). */
export const sharedFlag = 0x4000;

/** Flag in `counts`: the sender has explicitly asked for persistence (`persistent:true`). */
export const persistentFlag = 0x2000;

/**
 * Flag in `counts`: the message was sent to a queue with `persistent:false`, and never becomes a dead letter. Versions up
 * to 0.2.0 keep 16 bits of `counts`, so they ignore it in a snapshot.
 */
export const nonPersistentFlag = 0x1_0000;

/** Added to `counts` for each counted delivery that has ended with a lost connection, up to `deliveriesMax` times. */
export const lostConnectionUnit = 0x2_0000;

/** Flag in `counts`: like `returnedFlag`, but set only since the message has become a dead letter. */
export const returnedDeadFlag = 0x40_00_00_00;

/** Bytes per slot: position, size, count. */
const slotBytes = 16;

/** The dispatcher's notes on the messages of a chunk, valid for one mastership. */
class DeliveryNotes {
  readonly holders: Uint32Array;
  readonly deliveryNumbers: Float64Array;
  mastership: number;

  constructor(capacity: number, mastership: number) {
    this.holders = new Uint32Array(capacity);
    this.deliveryNumbers = new Float64Array(capacity);
    this.mastership = mastership;
  }
}

/**
 * A range of a queue's messages, with one array per property. Slots are ordered by position; a removed message leaves
 * an empty slot. A chunk with an earlier `epoch` belongs to a snapshot and must not be changed, except for the
 * dispatcher's notes.
 */
export class MessageChunk {
  readonly capacity: number;
  /** The state's snapshot epoch in which the chunk was created. */
  epoch: number;
  readonly positions: Float64Array;
  /** Header block and body together, in bytes; or `removedSlot`. */
  readonly sizes: Uint32Array;
  /** Number of counted deliveries, and the flags. */
  readonly counts: Uint32Array;
  /** Used slots, including those of removed messages. */
  used = 0;
  live = 0;
  readonly #bytes: Uint8Array;
  /** Allocated with the first message that has traits. */
  #traits: TraitColumns | null = null;
  /** Allocated with the first delivery, so that neither a backlog nor a slave needs them. Not replicated. */
  #notes: DeliveryNotes | null = null;

  /** `capacity` must be a multiple of eight. */
  constructor(capacity: number, epoch: number) {
    assert(capacity > 0 && capacity % 8 === 0, 'the capacity of a chunk is not a multiple of eight');
    this.capacity = capacity;
    this.epoch = epoch;
    const memory = new ArrayBuffer(capacity * slotBytes);
    this.#bytes = new Uint8Array(memory);
    this.positions = new Float64Array(memory, 0, capacity);
    this.sizes = new Uint32Array(memory, capacity * 8, capacity);
    this.counts = new Uint32Array(memory, capacity * 12, capacity);
  }

  /** Returns a copy that may be changed. The notes move to it. */
  copy(epoch: number): MessageChunk {
    const copy = new MessageChunk(this.capacity, epoch);
    copy.#bytes.set(this.#bytes);
    copy.#traits = this.#traits?.copy() ?? null;
    copy.#notes = this.#notes;
    this.#notes = null;
    copy.used = this.used;
    copy.live = this.live;
    return copy;
  }

  deadLetter(slot: number): DeadLetter | null {
    return this.#traits?.deadLetter(slot) ?? null;
  }

  /** See `MessageTraits`. */
  expiresAtMs(slot: number): number {
    return this.#traits?.expiresAtMs(slot) ?? 0;
  }

  /** See `MessageTraits`. */
  notBeforeMs(slot: number): number {
    return this.#traits?.notBeforeMs(slot) ?? 0;
  }

  /** See `MessageTraits`. */
  group(slot: number): number {
    return this.#traits?.group(slot) ?? 0;
  }

  /**
   * By slot; null: no message has one. A key is not a trait, because it does not follow its message out of the queue.
   */
  get keys(): readonly (StoredKey | undefined)[] | null {
    return this.#traits?.keys ?? null;
  }

  setKey(slot: number, key: StoredKey | undefined): void {
    this.#traits ??= new TraitColumns(this.capacity);
    this.#traits.setKey(slot, key);
  }

  /** Returns all traits of the message; null: it has none. */
  traits(slot: number): MessageTraits | null {
    const traits = this.#traits;
    if (traits === null) return null;
    const deadLetter = traits.deadLetter(slot);
    const [expiresAtMs, notBeforeMs, group] = [traits.expiresAtMs(slot), traits.notBeforeMs(slot), traits.group(slot)];
    const forward = traits.forward(slot);
    if (forward !== undefined) return { deadLetter, expiresAtMs, notBeforeMs, group, forward };
    if (deadLetter === null && expiresAtMs === 0 && notBeforeMs === 0 && group === 0) return null;
    return { deadLetter, expiresAtMs, notBeforeMs, group };
  }

  /** A lower bound for the expiry times in the chunk; Infinity: no message expires. */
  get earliestExpiryMs(): number {
    return this.#traits?.earliestExpiryMs ?? Infinity;
  }

  /** True if some message has, or had, an expiry or delivery time. Otherwise the messages need no individual check. */
  get hasTimes(): boolean {
    return this.#traits !== null && this.#traits.hasTimes;
  }

  /** Adds expired messages without a holder to `expired`. */
  findExpired(nowMs: number, mastership: number, expired: number[]): void {
    const traits = this.#traits;
    if (traits === null || traits.earliestExpiryMs > nowMs) return;
    let earliestMs = Infinity;
    for (let slot = 0; slot < this.used; slot++) {
      const expiresAtMs = traits.expiresAtMs(slot);
      if (expiresAtMs === 0) continue;
      earliestMs = Math.min(earliestMs, expiresAtMs);
      if (expiresAtMs <= nowMs && this.holder(slot, mastership) === 0) expired.push(this.positions[slot]!);
    }
    // This only makes `earliestExpiryMs` more exact, so it is allowed even if a snapshot shares the chunk.
    traits.earliestExpiryMs = earliestMs;
  }

  /** Adds the messages to `delayed` that are not due and were never delivered. */
  findDelayed(nowMs: number, delayed: number[]): void {
    if (!this.hasTimes) return;
    for (let slot = 0; slot < this.used; slot++) {
      const isNew = (this.counts[slot]! & (deliveriesMax | returnedFlag)) === 0;
      if (isNew && this.notBeforeMs(slot) > nowMs) delayed.push(this.positions[slot]!);
    }
  }

  countDelayed(nowMs: number): DelayedCount {
    return this.#traits?.countDelayed(nowMs) ?? noneDelayed;
  }

  /** Returns the position of the first message that is due; Infinity: there is none. */
  firstDuePosition(nowMs: number): number {
    if (this.countDelayed(nowMs).count === this.live) return Infinity;
    return this.#firstDueAt(nowMs);
  }

  /** Like `firstDuePosition`, among the messages that have had no delay. */
  firstUndelayedPosition(nowMs: number): number {
    const { count, elapsed } = this.countDelayed(nowMs);
    return count + elapsed === this.live ? Infinity : this.#firstDueAt(0);
  }

  #firstDueAt(timeMs: number): number {
    for (let slot = 0; slot < this.used; slot++)
      if (this.sizes[slot] !== removedSlot && this.notBeforeMs(slot) <= timeMs) return this.positions[slot]!;
    return Infinity;
  }

  setNotBefore(slot: number, timeMs: number): void {
    if (timeMs !== 0) this.#traits ??= new TraitColumns(this.capacity);
    this.#traits?.setNotBefore(slot, timeMs);
  }

  shortenExpiry(slot: number, timeMs: number): void {
    this.#traits!.shortenExpiry(slot, timeMs);
  }

  /** `counts`: see the field of that name. The same applies to the methods below. */
  append(position: number, size: number, counts: number, traits: MessageTraits | null): void {
    assert(this.used < this.capacity, 'a message is appended to a full chunk');
    this.#put(this.used++, position, size, counts, traits);
    this.live++;
  }

  /** Returns the first slot at or after the position, or `used`. */
  lowerBound(position: number): number {
    // Log positions are integers with at most one slot each, so the distance usually gives the slot.
    let high = Math.min(this.used, position - this.positions[0]! + 1);
    if (high > 0 && this.positions[high - 1] === position) return high - 1;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.positions[middle]! < position) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Reuses the slot of a removed message with this position, or inserts one. The chunk must have room. */
  insert(position: number, size: number, counts: number, traits: MessageTraits | null): void {
    const slot = this.lowerBound(position);
    const { used } = this;
    if (slot === used || this.positions[slot] !== position) {
      assert(used < this.capacity, 'a message is inserted into a full chunk');
      this.positions.copyWithin(slot + 1, slot, used);
      this.sizes.copyWithin(slot + 1, slot, used);
      this.counts.copyWithin(slot + 1, slot, used);
      this.#notes?.holders.copyWithin(slot + 1, slot, used);
      this.#notes?.deliveryNumbers.copyWithin(slot + 1, slot, used);
      this.#traits?.shift(slot, used);
      this.used++;
    }
    this.#put(slot, position, size, counts, traits);
    this.live++;
  }

  /** Removes the message in the slot. */
  remove(slot: number): void {
    assert(slot < this.used && this.sizes[slot] !== removedSlot, 'a message is removed twice');
    this.sizes[slot] = removedSlot;
    this.#traits?.put(slot, null);
    this.live--;
  }

  /** Appends the live messages of another chunk from `slot` on, with their notes. The other chunk is not changed. */
  appendLive(from: MessageChunk, slot: number): void {
    const notes = from.#notes;
    const { keys } = from;
    // A chunk keeps the notes of one mastership only. If the other chunk's notes are of an earlier one, copying them
    // would delete this chunk's present notes, so they are skipped.
    const hasNotes = notes !== null && (this.#notes === null || this.#notes.mastership <= notes.mastership);
    for (let i = slot; i < from.used; i++) {
      const size = from.sizes[i]!;
      if (size === removedSlot) continue;
      this.append(from.positions[i]!, size, from.counts[i]!, from.traits(i));
      if (keys?.[i] !== undefined) this.setKey(this.used - 1, keys[i]);
      // The holder is checked as well as the number, because a message that was never delivered has a holder while an
      // operator's command or its expiry is in flight.
      if (hasNotes && (notes.holders[i] !== 0 || notes.deliveryNumbers[i] !== 0)) {
        this.noteDelivery(this.used - 1, notes.mastership, notes.holders[i]!, notes.deliveryNumbers[i]!);
      }
    }
  }

  /** Drops the slots from `slot` on. */
  truncate(slot: number): void {
    for (let i = slot; i < this.used; i++) if (this.sizes[i] !== removedSlot) this.remove(i);
    this.used = slot;
  }

  reset(): void {
    this.used = 0;
    this.live = 0;
    this.#traits = null;
  }

  /** Returns the holder of the message in this mastership; 0: none. */
  holder(slot: number, mastership: number): number {
    const notes = this.#notes;
    return notes !== null && notes.mastership === mastership ? notes.holders[slot]! : 0;
  }

  /** Returns the number of the message's last delivery in this mastership; 0: none. */
  deliveryNumber(slot: number, mastership: number): number {
    const notes = this.#notes;
    return notes !== null && notes.mastership === mastership ? notes.deliveryNumbers[slot]! : 0;
  }

  /** The first note of a mastership deletes those of earlier ones. */
  noteDelivery(slot: number, mastership: number, holder: number, deliveryNumber: number): void {
    let notes = this.#notes;
    if (notes === null) {
      notes = new DeliveryNotes(this.capacity, mastership);
      this.#notes = notes;
    } else if (notes.mastership !== mastership) {
      notes.holders.fill(0);
      notes.deliveryNumbers.fill(0);
      notes.mastership = mastership;
    }
    notes.holders[slot] = holder;
    notes.deliveryNumbers[slot] = deliveryNumber;
  }

  #put(slot: number, position: number, size: number, counts: number, traits: MessageTraits | null): void {
    this.positions[slot] = position;
    this.sizes[slot] = size;
    this.counts[slot] = counts;
    const notes = this.#notes;
    if (notes !== null) {
      notes.holders[slot] = 0;
      notes.deliveryNumbers[slot] = 0;
    }
    if (traits !== null) this.#traits ??= new TraitColumns(this.capacity);
    this.#traits?.put(slot, traits);
  }
}

/** Returns the number of counted deliveries in `counts`. */
export function deliveriesIn(counts: number): number {
  return counts & deliveriesMax;
}

/** Returns how many of the counted deliveries in `counts` have ended with a lost connection. */
export function lostConnectionsIn(counts: number): number {
  return Math.floor((counts & ~returnedDeadFlag) / lostConnectionUnit);
}

/** Returns `counts` with the same flags and another number of deliveries, which is limited to `deliveriesMax`. */
export function withDeliveries(counts: number, deliveries: number): number {
  return (counts & ~deliveriesMax) | Math.min(deliveriesMax, deliveries);
}

/** Returns the initial `counts` of a new message. */
export function flagsOf(attributes: MessageAttributes | null): number {
  if (attributes === null || attributes.persistence === 'unsaid') return 0;
  return attributes.persistence === 'yes' ? persistentFlag : nonPersistentFlag;
}
