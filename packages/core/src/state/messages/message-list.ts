import type { LogPosition } from '@lockstep/kernel';
import type { DeadLetter } from '../../model/effects.ts';
import {
  deliveriesIn,
  deliveriesMax,
  MessageChunk,
  nonPersistentFlag,
  persistentFlag,
  removedSlot,
  returnedDeadFlag,
  returnedFlag,
  sharedFlag,
  withDeliveries,
  lostConnectionsIn,
  lostConnectionUnit,
} from './message-chunk.ts';
import type { MessageTraits } from './message-traits.ts';
import { addDelayed, noneDelayed } from './trait-columns.ts';
import type { DelayedCount } from './trait-columns.ts';
import type { StoredKey } from '../../model/message-key.ts';

/**
 * Epochs with which all lists of a state compare their chunks. So the start of a snapshot or a mastership needs no pass
 * over the messages.
 */
export interface Epochs {
  /**
   * Increases with each snapshot. Chunks of an earlier epoch are shared with a snapshot, and are copied before a
   * change.
   */
  snapshot: number;
  /** Increases with each mastership, which invalidates the dispatcher's earlier notes. */
  mastership: number;
}

/** A `MessageList` without the methods that change the replicated state. */
export type MessageListView = Omit<
  MessageList,
  | 'insert'
  | 'removeFound'
  | 'setCount'
  | 'setKey'
  | 'setNotBefore'
  | 'setReturned'
  | 'shortenExpiry'
  | 'countLostConnection'
>;

const firstCapacity = 8;
const capacityMax = 512;
/** A merged chunk keeps some room. Otherwise the insertion of one older message would split it again. */
const mergedMax = 448;
/** A chunk with no more messages than this looks for a neighbour to merge with. */
const sparseMax = mergedMax / 2;

/**
 * A queue's live messages, ordered by position. Appending takes O(1) and searching O(log n); a removal moves no other
 * message. The getters below describe the message that the last search has found, until the list changes.
 */
export class MessageList {
  readonly #epochs: Epochs;
  readonly #chunks: MessageChunk[];
  #spare: MessageChunk | null = null;
  #length = 0;
  #chunk: MessageChunk;
  #slot = 0;

  constructor(epochs: Epochs) {
    this.#epochs = epochs;
    this.#chunk = new MessageChunk(firstCapacity, epochs.snapshot);
    this.#chunks = [this.#chunk];
  }

  get length(): number {
    return this.#length;
  }

  get chunkCount(): number {
    return this.#chunks.length;
  }

  /** The position of the newest message; 0: there is none. */
  get lastPosition(): number {
    const chunk = this.#chunks.findLast(({ live }) => live > 0);
    let slot = (chunk?.used ?? 0) - 1;
    while (slot >= 0 && chunk!.sizes[slot] === removedSlot) slot--;
    return chunk?.positions[slot] ?? 0;
  }

  /** Counts the messages at or after the position, in one step for each chunk. */
  countFrom(position: number): number {
    const index = this.#chunkIndex(position);
    const chunk = this.#chunks[index]!;
    let count = 0;
    for (let slot = chunk.lowerBound(position); slot < chunk.used; slot++)
      if (chunk.sizes[slot] !== removedSlot) count++;
    for (let i = index + 1; i < this.#chunks.length; i++) count += this.#chunks[i]!.live;
    return count;
  }

  /**
   * Returns the position of the message that follows the first `count` ones from `from` on; Infinity: there is none.
   */
  positionAfter(from: number, count: number): number {
    if (this.#length <= count) return Infinity;
    let left = count;
    for (let index = this.#chunkIndex(from); index < this.#chunks.length; index++) {
      const chunk = this.#chunks[index]!;
      const first = chunk.lowerBound(from);
      if (first === 0 && chunk.live <= left) {
        left -= chunk.live;
        continue;
      }
      for (let slot = first; slot < chunk.used; slot++)
        if (chunk.sizes[slot] !== removedSlot && left-- === 0) return chunk.positions[slot]!;
    }
    return Infinity;
  }

  /** Returns the current chunks. They do not change once the snapshot epoch has increased. */
  capture(): readonly MessageChunk[] {
    return this.#chunks.slice();
  }

  /** The position must not be in the list. `counts`: see `MessageChunk.counts`. */
  insert(position: number, size: number, counts: number, traits: MessageTraits | null): void {
    this.#length++;
    const last = this.#chunks.length - 1;
    const chunk = this.#chunks[last]!;
    if (chunk.used === 0 || chunk.positions[chunk.used - 1]! < position) {
      const end = chunk.used < chunk.capacity ? this.#writable(last) : this.#grow(chunk);
      end.append(position, size, counts, traits);
      return;
    }
    const index = this.#chunkIndex(position);
    const target =
      this.#chunks[index]!.used === this.#chunks[index]!.capacity
        ? this.#makeRoom(index, position)
        : this.#writable(index);
    target.insert(position, size, counts, traits);
  }

  find(position: number): boolean {
    const chunk = this.#chunkFor(position);
    // Messages are mostly delivered and settled in their order.
    const next = this.#slot + 1;
    const slot = next < chunk.used && chunk.positions[next] === position ? next : chunk.lowerBound(position);
    if (slot >= chunk.used || chunk.positions[slot] !== position || chunk.sizes[slot] === removedSlot) return false;
    this.#chunk = chunk;
    this.#slot = slot;
    return true;
  }

  /** Finds the first message at or after the position. */
  findFrom(position: number): boolean {
    if (this.find(position)) return true;
    let index = this.#chunkIndex(position);
    let slot = this.#chunks[index]!.lowerBound(position);
    for (; index < this.#chunks.length; index++, slot = 0) {
      const chunk = this.#chunks[index]!;
      for (; slot < chunk.used; slot++) {
        if (chunk.sizes[slot] === removedSlot) continue;
        this.#chunk = chunk;
        this.#slot = slot;
        return true;
      }
    }
    return false;
  }

  get position(): LogPosition {
    return this.#chunk.positions[this.#slot] as LogPosition;
  }

  /** Header block and body together, in bytes. */
  get size(): number {
    return this.#chunk.sizes[this.#slot]!;
  }

  /** Number of counted deliveries. */
  get count(): number {
    return deliveriesIn(this.#chunk.counts[this.#slot]!);
  }

  /** How many of the counted deliveries have ended with a lost connection. */
  get lostConnections(): number {
    return lostConnectionsIn(this.counts);
  }

  /** True if a delivery was counted or the message was returned. */
  get wasDelivered(): boolean {
    return (this.#chunk.counts[this.#slot]! & (deliveriesMax | returnedFlag)) !== 0;
  }

  /** See `setReturned`. */
  get isReturned(): boolean {
    return (this.#chunk.counts[this.#slot]! & returnedFlag) !== 0;
  }

  /** True if its record is, or was, in other queues as well. */
  get isShared(): boolean {
    return (this.#chunk.counts[this.#slot]! & sharedFlag) !== 0;
  }

  /** True if the sender has explicitly asked for persistence. */
  get isPersistent(): boolean {
    return (this.#chunk.counts[this.#slot]! & persistentFlag) !== 0;
  }

  /** True if the sender has explicitly declined persistence: see `dropsNonPersistent`. */
  get isNonPersistent(): boolean {
    return (this.#chunk.counts[this.#slot]! & nonPersistentFlag) !== 0;
  }

  /** Counted deliveries with the flags, for moving the message. */
  get counts(): number {
    return this.#chunk.counts[this.#slot]!;
  }

  /** Null: it has none. */
  get traits(): MessageTraits | null {
    return this.#chunk.traits(this.#slot);
  }

  /** The message must not be delivered after this time; 0: it never expires. */
  get expiresAtMs(): number {
    return this.#chunk.expiresAtMs(this.#slot);
  }

  /** The message must not be delivered before this time; 0: no restriction. */
  get notBeforeMs(): number {
    return this.#chunk.notBeforeMs(this.#slot);
  }

  /** True if the message, or one in the same chunk, may have an expiry or delivery time, or be superseded. */
  get mayHaveTimes(): boolean {
    return this.#chunk.hasTimes;
  }

  /** No message expires before this time. It takes one step for each chunk. */
  get earliestExpiryMs(): number {
    return this.#chunks.reduce((earliestMs, chunk) => Math.min(earliestMs, chunk.earliestExpiryMs), Infinity);
  }

  /**
   * Searches for expired messages without a holder, starting with the chunk of the position `from` (0: the first one),
   * until it has found some. Adds them to `expired`. Returns the position at which to continue, Infinity at the end.
   */
  findExpired(nowMs: number, from: number, expired: number[]): number {
    for (let index = this.#chunkIndex(from); index < this.#chunks.length; index++) {
      if (expired.length > 0) return this.#chunks[index]!.positions[0]!;
      this.#chunks[index]!.findExpired(nowMs, this.#epochs.mastership, expired);
    }
    return Infinity;
  }

  /** Like `findExpired`, for the messages of one chunk that were sent with a delay and are not due yet. */
  findDelayed(nowMs: number, from: number, delayed: number[]): number {
    const index = this.#chunkIndex(from);
    this.#chunks[index]!.findDelayed(nowMs, delayed);
    return this.#chunks[index + 1]?.positions[0] ?? Infinity;
  }

  /**
   * Counts the messages that are not due. It takes one step for each chunk, and reads the chunks in which a delivery
   * time has changed or come.
   */
  countDelayed(nowMs: number): DelayedCount {
    return this.#chunks.reduce((sum, chunk) => addDelayed(sum, chunk.countDelayed(nowMs)), noneDelayed);
  }

  /** Returns the position of the oldest message that is due; Infinity: there is none. */
  firstDuePosition(nowMs: number): number {
    return this.#firstPosition((chunk) => chunk.firstDuePosition(nowMs));
  }

  /** Like `firstDuePosition`, among the messages that have had no delay. */
  firstUndelayedPosition(nowMs: number): number {
    return this.#firstPosition((chunk) => chunk.firstUndelayedPosition(nowMs));
  }

  #firstPosition(findIn: (chunk: MessageChunk) => number): number {
    for (const chunk of this.#chunks) {
      const position = findIn(chunk);
      if (position !== Infinity) return position;
    }
    return Infinity;
  }

  /** See `groupKeyOf`; 0: no group. */
  get group(): number {
    return this.#chunk.group(this.#slot);
  }

  get key(): StoredKey | undefined {
    return this.#chunk.keys?.[this.#slot];
  }

  get deadLetter(): DeadLetter | null {
    return this.#chunk.deadLetter(this.#slot);
  }

  /** The holder in this mastership; 0: none. */
  get holder(): number {
    return this.#chunk.holder(this.#slot, this.#epochs.mastership);
  }

  /** The number of its last delivery in this mastership; 0: none. */
  get deliveryNumber(): number {
    return this.#chunk.deliveryNumber(this.#slot, this.#epochs.mastership);
  }

  /** Notes the holder and the delivery number. Not part of the replicated state. */
  noteDelivery(holder: number, deliveryNumber: number): void {
    this.#chunk.noteDelivery(this.#slot, this.#epochs.mastership, holder, deliveryNumber);
  }

  /** `count`: at most `deliveriesMax`. */
  setCount(count: number): void {
    const { counts } = this.#writableFound();
    counts[this.#slot] = withDeliveries(counts[this.#slot]!, count);
  }

  /** Notes that the delivery which is counted next has ended with a lost connection. */
  countLostConnection(): void {
    if (this.count < deliveriesMax) this.#writableFound().counts[this.#slot]! += lostConnectionUnit;
  }

  setKey(key: StoredKey | undefined): void {
    this.#writableFound().setKey(this.#slot, key);
  }

  /** Sets the earliest delivery time; 0: no restriction. */
  setNotBefore(timeMs: number): void {
    if (this.notBeforeMs !== timeMs) this.#writableFound().setNotBefore(this.#slot, timeMs);
  }

  /** Replaces the message's expiry time with an earlier one, which is not 0. */
  shortenExpiry(timeMs: number): void {
    this.#writableFound().shortenExpiry(this.#slot, timeMs);
  }

  /** Marks the message as delivered, whether or not the delivery is ever counted. */
  setReturned(): void {
    const flags = this.deadLetter === null ? returnedFlag : returnedFlag | returnedDeadFlag;
    if ((this.#chunk.counts[this.#slot]! & flags) !== flags) this.#writableFound().counts[this.#slot]! |= flags;
  }

  /** Removes the message that the last search has found. */
  removeFound(): void {
    const chunk = this.#writableFound();
    chunk.remove(this.#slot);
    this.#length--;
    const { live } = chunk;
    if (live === 0) this.#dropEmpty(chunk);
    else if (live <= sparseMax && live % 16 === 0 && this.#chunks.length > 2)
      this.#mergeSparse(this.#chunkIndex(chunk.positions[0]!));
  }

  #dropEmpty(chunk: MessageChunk): void {
    if (this.#chunks.length > 1) {
      this.#chunks.splice(this.#chunkIndex(chunk.positions[0]!), 1);
      this.#chunk = this.#chunks[0]!;
      if (chunk.capacity === capacityMax) this.#spare = chunk;
    }
    chunk.reset();
  }

  /**
   * Merges a chunk with few messages into a neighbour that has room for them. Without this, scattered messages that
   * stay in the queue while the others are consumed would each keep a nearly empty chunk alive.
   */
  #mergeSparse(index: number): void {
    const left = this.#fitsWithNext(index - 1) ? index - 1 : index;
    if (!this.#fitsWithNext(left)) return;
    const merged = new MessageChunk(capacityMax, this.#epochs.snapshot);
    merged.appendLive(this.#chunks[left]!, 0);
    merged.appendLive(this.#chunks[left + 1]!, 0);
    this.#chunks.splice(left, 2, merged);
    this.#chunk = merged;
  }

  /** The last chunk is still being filled, and is never merged. */
  #fitsWithNext(index: number): boolean {
    if (index < 0 || index + 2 >= this.#chunks.length) return false;
    const left = this.#chunks[index]!;
    const right = this.#chunks[index + 1]!;
    return left.capacity === capacityMax && right.capacity === capacityMax && left.live + right.live <= mergedMax;
  }

  #grow(last: MessageChunk): MessageChunk {
    const chunk = this.#spare ?? new MessageChunk(Math.min(capacityMax, last.capacity * 2), 0);
    this.#spare = null;
    chunk.epoch = this.#epochs.snapshot;
    this.#chunks.push(chunk);
    if (last.live <= sparseMax) this.#mergeSparse(this.#chunks.length - 2);
    return chunk;
  }

  /** Frees slots in a full chunk or splits it. Returns the chunk to which the position belongs. */
  #makeRoom(index: number, position: number): MessageChunk {
    const chunk = this.#chunks[index]!;
    const other = new MessageChunk(chunk.capacity, this.#epochs.snapshot);
    if (chunk.live <= chunk.capacity * 0.75) {
      other.appendLive(chunk, 0);
      this.#chunks[index] = other;
      if (this.#chunk === chunk) this.#chunk = other;
      return other;
    }
    const middle = chunk.used >>> 1;
    other.appendLive(chunk, middle);
    const left = this.#writable(index);
    left.truncate(middle);
    this.#chunks.splice(index + 1, 0, other);
    return position > other.positions[0]! ? other : left;
  }

  #writableFound(): MessageChunk {
    const chunk = this.#chunk;
    return chunk.epoch === this.#epochs.snapshot ? chunk : this.#writable(this.#chunkIndex(chunk.positions[0]!));
  }

  /** Returns the chunk, or replaces it with a copy if a snapshot may still read it. */
  #writable(index: number): MessageChunk {
    const chunk = this.#chunks[index]!;
    if (chunk.epoch === this.#epochs.snapshot) return chunk;
    const copy = chunk.copy(this.#epochs.snapshot);
    this.#chunks[index] = copy;
    if (this.#chunk === chunk) this.#chunk = copy;
    return copy;
  }

  #chunkFor(position: number): MessageChunk {
    const chunk = this.#chunk;
    if (chunk.used > 0 && position >= chunk.positions[0]! && position <= chunk.positions[chunk.used - 1]!) return chunk;
    return this.#chunks[this.#chunkIndex(position)]!;
  }

  /** Returns the index of the last chunk that starts at or before the position, or 0. */
  #chunkIndex(position: number): number {
    let low = 0;
    let high = this.#chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#chunks[middle]!.positions[0]! <= position) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
