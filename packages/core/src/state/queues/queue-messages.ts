import type { LogPosition } from '@lockstep/kernel';
import { defaultPriority, priorityMax } from '../../model/attributes.ts';
import type { DeadLetter } from '../../model/effects.ts';
import { MessageList } from '../messages/message-list.ts';
import type { Epochs, MessageListView } from '../messages/message-list.ts';
import type { MessageTraits } from '../messages/message-traits.ts';
import { addDelayed, noneDelayed } from '../messages/trait-columns.ts';
import type { DelayedCount } from '../messages/trait-columns.ts';
import type { StoredKey } from '../../model/message-key.ts';

export interface QueueEpochs extends Epochs {
  /** The snapshot that has yet to capture some queues; null: there is none. */
  capture: {
    /** The messages are about to change for the first time since the snapshot began. */
    save(messages: QueueMessages): void;
    /** Captures the rest at once. */
    finish(): void;
  } | null;
}

const onlyDefault: readonly number[] = [defaultPriority];

/**
 * A queue's live messages, with one list per priority; usually there is only one list. The getters below describe the
 * message that the last search has found, until the messages change.
 */
export class QueueMessages {
  readonly #epochs: QueueEpochs;
  /** The snapshot epoch of the last change. */
  #changedIn: number;
  readonly #defaultList: MessageList;
  /** By priority; null: all messages have the default priority. */
  #lists: (MessageList | null)[] | null = null;
  #found: MessageList;
  #foundPriority = defaultPriority;
  #length = 0;

  constructor(epochs: QueueEpochs) {
    this.#changedIn = epochs.snapshot;
    this.#epochs = epochs;
    this.#defaultList = new MessageList(epochs);
    this.#found = this.#defaultList;
  }

  get length(): number {
    return this.#length;
  }

  /** True if there are messages of that priority. For the default priority it may be true without any. */
  has(priority: number): boolean {
    return this.list(priority) !== null;
  }

  /** True if there are, or were until recently, messages with other priorities. */
  get hasPriorities(): boolean {
    return this.#lists !== null;
  }

  /** The priorities of the messages, in no particular order. */
  get priorities(): readonly number[] {
    if (this.#lists === null) return onlyDefault;
    return this.#lists.flatMap((list, priority) => (list === null ? [] : [priority]));
  }

  /** The messages of that priority; null: there are none. */
  list(priority: number): MessageListView | null {
    return this.#list(priority);
  }

  #list(priority: number): MessageList | null {
    if (this.#lists === null) return priority === defaultPriority ? this.#defaultList : null;
    return this.#lists[priority] ?? null;
  }

  /** The position of the newest message; 0: there is none. */
  get lastPosition(): number {
    return Math.max(...this.priorities.map((priority) => this.list(priority)!.lastPosition));
  }

  /** Counts the messages at or after the position. */
  countFrom(position: number): number {
    return this.priorities.reduce((count, priority) => count + this.list(priority)!.countFrom(position), 0);
  }

  /** Counts the messages that are not due, because they were sent with a delay or wait for a redelivery. */
  countDelayed(nowMs: number): DelayedCount {
    return this.priorities.reduce((sum, one) => addDelayed(sum, this.list(one)!.countDelayed(nowMs)), noneDelayed);
  }

  /** Returns the position of the oldest message that is due; Infinity: there is none. */
  firstDuePosition(nowMs: number): number {
    return Math.min(...this.priorities.map((priority) => this.list(priority)!.firstDuePosition(nowMs)));
  }

  /** Like `firstDuePosition`, among the messages that have had no delay. */
  firstUndelayedPosition(nowMs: number): number {
    return Math.min(...this.priorities.map((priority) => this.list(priority)!.firstUndelayedPosition(nowMs)));
  }

  /**
   * For each priority, skips `count` messages from the position `from` on. Returns the lowest position among the
   * messages that come next; Infinity: there is none. The getters still describe the same message afterwards.
   */
  positionAfter(from: number, count: number): number {
    if (this.#lists === null) return this.#defaultList.positionAfter(from, count);
    return Math.min(...this.#lists.map((list) => list?.positionAfter(from, count) ?? Infinity));
  }

  /** The position must not be in any of the lists. */
  insert(priority: number, position: number, size: number, counts: number, traits: MessageTraits | null): void {
    this.#beforeChange();
    this.#length++;
    const list = priority === defaultPriority ? this.#defaultList : this.#listFor(priority);
    list.insert(position, size, counts, traits);
  }

  find(position: number): boolean {
    if (this.#lists === null) return this.#defaultList.find(position) && this.#selectDefaultList();
    for (let priority = priorityMax; priority >= 0; priority--) {
      if (this.#lists[priority]?.find(position) === true) return this.#selectList(priority);
    }
    return false;
  }

  /** Finds the first message at or after the position, whatever its priority. */
  findFrom(position: number): boolean {
    if (this.#lists === null) return this.#defaultList.findFrom(position) && this.#selectDefaultList();
    let first = -1;
    let firstPosition = Infinity;
    for (let priority = priorityMax; priority >= 0; priority--) {
      const list = this.#lists[priority];
      if (list?.findFrom(position) !== true || list.position > firstPosition) continue;
      first = priority;
      firstPosition = list.position;
    }
    return first !== -1 && this.#selectList(first);
  }

  /** Finds the first message of that priority at or after the position. */
  findFromOf(priority: number, position: number): boolean {
    if (this.#lists === null)
      return priority === defaultPriority && this.#defaultList.findFrom(position) && this.#selectDefaultList();
    return this.#lists[priority]?.findFrom(position) === true && this.#selectList(priority);
  }

  /** The list that contains the found message. It has the same getters and is slightly faster. */
  get found(): MessageListView {
    return this.#found;
  }

  get priority(): number {
    return this.#foundPriority;
  }

  get position(): LogPosition {
    return this.#found.position;
  }

  /** Header block and body together, in bytes. */
  get size(): number {
    return this.#found.size;
  }

  /** Number of counted deliveries. */
  get count(): number {
    return this.#found.count;
  }

  /** True if a delivery was counted or the message was returned. */
  get wasDelivered(): boolean {
    return this.#found.wasDelivered;
  }

  get deadLetter(): DeadLetter | null {
    return this.#found.deadLetter;
  }

  /** The message must not be delivered after this time; 0: it never expires. */
  get expiresAtMs(): number {
    return this.#found.expiresAtMs;
  }

  /** The message must not be delivered before this time; 0: no restriction. */
  get notBeforeMs(): number {
    return this.#found.notBeforeMs;
  }

  /** See `groupKeyOf`; 0: no group. */
  get group(): number {
    return this.#found.group;
  }

  /** The holder in this mastership; 0: none. */
  get holder(): number {
    return this.#found.holder;
  }

  /** The number of its last delivery in this mastership; 0: none. */
  get deliveryNumber(): number {
    return this.#found.deliveryNumber;
  }

  /** Notes the holder and the delivery number. Not part of the replicated state. */
  noteDelivery(holder: number, deliveryNumber: number): void {
    this.#found.noteDelivery(holder, deliveryNumber);
  }

  /** `count`: at most `deliveriesMax`. */
  setCount(count: number): void {
    this.#beforeChange();
    this.#found.setCount(count);
  }

  /** See `MessageList.countLostConnection`. */
  countLostConnection(): void {
    this.#beforeChange();
    this.#found.countLostConnection();
  }

  /** Only for `MessageKeys`, which keeps the index and the costs right. */
  setKey(key: StoredKey | undefined): void {
    this.#beforeChange();
    this.#found.setKey(key);
  }

  /** Sets the earliest delivery time; 0: no restriction. */
  setNotBefore(timeMs: number): void {
    this.#beforeChange();
    this.#found.setNotBefore(timeMs);
  }

  /** Replaces the message's expiry time with an earlier one, which is not 0. */
  shortenExpiry(timeMs: number): void {
    this.#beforeChange();
    this.#found.shortenExpiry(timeMs);
  }

  /** Marks the message as delivered, whether or not the delivery is ever counted. */
  setReturned(): void {
    this.#beforeChange();
    this.#found.setReturned();
  }

  /** Removes the message that the last search has found. */
  removeFound(): void {
    this.#beforeChange();
    this.#length--;
    this.#found.removeFound();
    if (this.#lists !== null && this.#found.length === 0) this.#dropFoundList(this.#lists);
  }

  #beforeChange(): void {
    const epochs = this.#epochs;
    if (this.#changedIn === epochs.snapshot) return;
    this.#changedIn = epochs.snapshot;
    epochs.capture?.save(this);
  }

  #selectDefaultList(): true {
    this.#foundPriority = defaultPriority;
    this.#found = this.#defaultList;
    return true;
  }

  #selectList(priority: number): true {
    this.#foundPriority = priority;
    this.#found = this.#list(priority)!;
    return true;
  }

  #listFor(priority: number): MessageList {
    if (this.#lists === null) {
      this.#lists = Array.from({ length: priorityMax + 1 }, () => null);
      this.#lists[defaultPriority] = this.#defaultList;
    }
    return (this.#lists[priority] ??= new MessageList(this.#epochs));
  }

  #dropFoundList(lists: (MessageList | null)[]): void {
    if (this.#found === this.#defaultList) return;
    lists[this.#foundPriority] = null;
    this.#foundPriority = defaultPriority;
    this.#found = this.#defaultList;
    if (lists.every((list) => list === null || list === this.#defaultList)) this.#lists = null;
  }
}
