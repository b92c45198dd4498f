import type { Message } from '../model/effects.ts';
import type { BrokerOptions } from '../model/options.ts';
import { memoryBytesOf, memoryOverheadBytes } from '../state/costs.ts';

/** The part of `BrokerOptions.heapBytesMax` for the objects of the messages. Their bytes are outside the heap. */
const objectShare = 1 / 6;
/** The place of a message in the list of one subscription, which has spare room. */
const placeBytes = 12;
/** The memory always suffices for this many full backlogs, and has at least this size. */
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
  #messages = 0;
  #bytes = 0;
  #places = 0;

  constructor(options: BrokerOptions) {
    this.#options = options;
  }

  /** The part of the bound that is in use. */
  get fullness(): number {
    return this.shareOf(this.#messages, this.#bytes, this.#places);
  }

  /** Returns the part of the bound that these messages take. `bytes`: see `memoryBytesOf`. */
  shareOf(messages: number, bytes: number, places: number = messages): number {
    const { heapBytesMax, topicBacklogBytesMax, messageBytesMax } = this.#options;
    const bytesMin = Math.max(memoryBytesMin, backlogsMin * topicBacklogBytesMax);
    const objectBytes = messages * memoryOverheadBytes + places * placeBytes;
    const ofObjects = objectBytes / Math.max(bytesMin, objectShare * heapBytesMax);
    return Math.max(ofObjects, bytes / Math.max(bytesMin + backlogsMin * messageBytesMax, heapBytesMax));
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
