import type { Message } from '../../model/effects.ts';
import type { HeapAccount } from '../../model/heap-account.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { memoryBytesOf, memoryOverheadBytes } from '../../state/limits/costs.ts';

/** The place of a message in the list of one subscription, which has spare room. */
const placeBytes = 12;
/** Unless the heap is full, the memory suffices for this many full backlogs, and has at least this size. */
const backlogsMin = 2;
const memoryBytesMin = 16 * 1024 * 1024;

/** A topic message, which all its subscriptions at this node share. */
export interface SharedTopicMessage {
  readonly message: Message;
  /** The subscriptions for which it waits, or whose clients have not settled it. */
  holders: number;
}

/** Counts the topic messages that this node keeps for its subscriptions, each of them once, and their places. */
export class TopicMemory {
  readonly #options: BrokerOptions;
  readonly #heap: HeapAccount;
  /** Objects of this size fit whatever else the heap has. */
  readonly #safeBytes: number;
  #messages = 0;
  #bytes = 0;
  #places = 0;

  constructor(options: BrokerOptions, heap: HeapAccount) {
    this.#options = options;
    this.#heap = heap;
    this.#safeBytes = heap.reservedFor('topicMessages') / 2;
    heap.measure('topicMessages', () => objectBytesOf(this.#messages, this.#places));
  }

  /** The part of the bound that is in use. It can be too low while it is below a half. */
  get fullness(): number {
    if (objectBytesOf(this.#messages, this.#places) <= this.#safeBytes) return this.#shareOfBytes(this.#bytes);
    return this.shareOf(this.#messages, this.#bytes, this.#places);
  }

  /** Returns the part of the bound that these messages take. `bytes`: see `memoryBytesOf`. */
  shareOf(messages: number, bytes: number, places: number = messages): number {
    const wanted = Math.max(this.#bytesMin, this.#heap.maxFor('topicMessages'));
    const room = Math.min(wanted, this.#heap.leftFor('topicMessages'));
    return Math.max(objectBytesOf(messages, places) / room, this.#shareOfBytes(bytes));
  }

  /** The bytes of the messages are outside the heap. */
  #shareOfBytes(bytes: number): number {
    const { heapBytesMax, messageBytesMax } = this.#options;
    return bytes / Math.max(this.#bytesMin + backlogsMin * messageBytesMax, heapBytesMax);
  }

  get #bytesMin(): number {
    return Math.max(memoryBytesMin, backlogsMin * this.#options.topicBacklogBytesMax);
  }

  hold(shared: SharedTopicMessage): void {
    this.#places++;
    if (shared.holders++ > 0) return;
    this.#messages++;
    this.#bytes += memoryBytesOf(shared.message);
  }

  release(shared: SharedTopicMessage): void {
    this.#places--;
    if (--shared.holders > 0) return;
    this.#messages--;
    this.#bytes -= memoryBytesOf(shared.message);
  }
}

function objectBytesOf(messages: number, places: number): number {
  return messages * memoryOverheadBytes + places * placeBytes;
}
