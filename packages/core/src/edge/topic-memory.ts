import type { Message } from '../model/effects.ts';
import type { BrokerOptions } from '../model/options.ts';
import { memoryBytesOf, memoryOverheadBytes } from '../state/costs.ts';

/** The part of `BrokerOptions.heapBytesMax` for the objects of the messages. Their bytes are outside the heap. */
const objectShare = 1 / 6;
/** The memory always suffices for this many full backlogs, and has at least this size. */
const backlogsMin = 2;
const memoryBytesMin = 16 * 1024 * 1024;

/** A topic message, which all its subscriptions at this node share. */
export interface SharedTopicMessage {
  readonly message: Message;
  /** The subscriptions for which it waits, or whose clients have not settled it. */
  holders: number;
}

/** Counts the topic messages that this node keeps for its subscriptions, each of them once. */
export class TopicMemory {
  readonly #options: BrokerOptions;
  #messages = 0;
  #bytes = 0;

  constructor(options: BrokerOptions) {
    this.#options = options;
  }

  /** The part of the bound that is in use. */
  get fullness(): number {
    return this.shareOf(this.#messages, this.#bytes);
  }

  /** Returns the part of the bound that these messages take. `bytes`: see `memoryBytesOf`. */
  shareOf(messages: number, bytes: number): number {
    const { heapBytesMax, topicBacklogBytesMax, messageBytesMax } = this.#options;
    const bytesMin = Math.max(memoryBytesMin, backlogsMin * topicBacklogBytesMax);
    const ofObjects = (messages * memoryOverheadBytes) / Math.max(bytesMin, objectShare * heapBytesMax);
    return Math.max(ofObjects, bytes / Math.max(bytesMin + backlogsMin * messageBytesMax, heapBytesMax));
  }

  hold(shared: SharedTopicMessage): void {
    if (shared.holders++ > 0) return;
    this.#messages++;
    this.#bytes += memoryBytesOf(shared.message);
  }

  release(shared: SharedTopicMessage): void {
    if (--shared.holders > 0) return;
    this.#messages--;
    this.#bytes -= memoryBytesOf(shared.message);
  }
}
