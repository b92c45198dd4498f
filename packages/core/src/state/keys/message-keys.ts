import { hostOf } from '@lockstep/kernel';

import type { StoredKey } from '../../model/message-key.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { keyBytesOf, keyIndexBytes } from '../limits/costs.ts';
import type { Queue } from '../queues/queue.ts';
import { KeyIndex } from './key-index.ts';

/** Changes the keys of messages, together with their indexes and costs (ADR 0057). */
export class MessageKeys {
  /** The queues that have superseded messages. */
  readonly supersededQueues: Set<Queue> = new Set();
  /** Tells the master that a message has become superseded. The callback must not search the queue's list. */
  onSuperseded: ((queue: Queue, position: number) => void) | null = null;
  /**
   * The position of the last entry that a repair has lost while messages had keys. That entry may have removed any
   * message below this position. Part of the replicated state.
   */
  doubtfulBelow = 0;
  readonly #costs: CostAccount;
  #indexes = 0;

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  /**
   * Sets or removes the key of the message that the queue's list has just found. No other current message may have it.
   */
  setFound(queue: Queue, key: StoredKey | undefined): void {
    const { position, size, key: old } = queue.list.found;
    if (old === key) return;
    const index = queue.keys ?? this.#openIndex(queue);
    queue.list.setKey(key);
    if (old !== undefined) index.count(old, position, size, -1);
    if (key !== undefined) index.count(key, position, size, 1);
    this.#addCost(queue, keyBytesOf(key) - keyBytesOf(old));
    if (index.messages === 0) this.#closeIndex(queue);
    if (old?.isSuperseded === true && index.superseded.size === 0) this.supersededQueues.delete(queue);
    if (key?.isSuperseded !== true) return;
    this.supersededQueues.add(queue);
    this.onSuperseded?.(queue, position);
  }

  noteLostEntry(position: number): void {
    if (this.#indexes > 0) this.doubtfulBelow = position;
  }

  #openIndex(queue: Queue): KeyIndex {
    this.#indexes++;
    this.#addCost(queue, keyIndexBytes);
    queue.keys = new KeyIndex();
    return queue.keys;
  }

  #closeIndex(queue: Queue): void {
    this.#indexes--;
    this.#addCost(queue, -keyIndexBytes);
    queue.keys = null;
  }

  #addCost({ name }: Queue, heapBytes: number): void {
    this.#costs.all.heapBytes += heapBytes;
    this.#costs.ofHost(hostOf(name)).heapBytes += heapBytes;
  }
}
