import { reservedHeapBytes } from '../../model/heap-account.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { storeFull } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { ConsumerRequest } from '../../protocol/messages.ts';
import { bytesPerSelectorCharacter, subscriptionPrices } from '../../state/limits/costs.ts';
import type { AttachedNode } from '../nodes/attached-node.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';

const consumerBytes = subscriptionPrices.match.atMaster;
/** Subscriptions with more consumers than this leave a part of the reserve to smaller ones. */
const smallWindowConsumers = 64;
const smallWindowShare = 0.25;

/**
 * Counts and bounds the master's memory for the consumers that its own `SubscriptionRoom` does not count. The price of a
 * queue includes one consumer, and each node takes its first match for that one. Only the master sees them all.
 */
export class ConsumerRoom {
  readonly #options: BrokerOptions;
  readonly #dispatcher: Dispatcher;
  readonly #nodes: ReadonlyMap<number, AttachedNode>;
  #consumedQueues = 0;

  constructor(options: BrokerOptions, dispatcher: Dispatcher, nodes: ReadonlyMap<number, AttachedNode>) {
    this.#options = options;
    this.#dispatcher = dispatcher;
    this.#nodes = nodes;
  }

  get usedBytes(): number {
    let bytes = -this.#consumedQueues * consumerBytes;
    for (const node of this.#nodes.values())
      bytes += node.node === this.#options.node ? node.queues.size * consumerBytes : node.consumerBytes;
    return Math.max(0, bytes);
  }

  /**
   * Only a subscription to several queues can be refused. The nodes admit the others at their full price, and a worker
   * needs one to drain a queue in a full broker.
   */
  refusalOf(node: AttachedNode, { destination, window: number }: ConsumerRequest): Refusal | null {
    if (number === 0) return null;
    const window = this.#dispatcher.findWindow(node, number);
    // The further requests of a refused subscription would take queues from one that fits.
    if (window?.isRefused !== true && this.#fits(node, destination, window?.consumers ?? 0)) return null;
    if (window !== undefined) window.isRefused = true;
    return storeFull(destination, "subscriptions to patterns take their share of the master's heap");
  }

  /** Call it after the dispatcher has added the consumer, and before its node does. */
  add(consumer: DispatchConsumer): void {
    const { clients, queue } = consumer.queue;
    if (clients === 1) this.#consumedQueues++;
    // The account of the state has only the queues with messages.
    const queueBytes = clients === 1 && queue.list.length === 0 ? subscriptionPrices.queue.atMaster : 0;
    consumer.heapBytes = consumerBytes + queueBytes + bytesPerSelectorCharacter * consumer.attributes.selector.length;
  }

  /** Call it after the dispatcher has removed the consumer. */
  remove(consumer: DispatchConsumer): void {
    if (consumer.queue.clients === 0) this.#consumedQueues--;
  }

  #fits(node: AttachedNode, queue: string, siblings: number): boolean {
    const { heapBytesMax, remoteSubscriptionRoom } = this.#options;
    if (heapBytesMax === Infinity || this.#dispatcher.countConsumers(queue).consumers === 0) return true;
    if (node.node === this.#options.node && node.queues.has(queue)) return true;
    const keptShare = siblings < smallWindowConsumers ? 0 : smallWindowShare;
    return (
      consumerBytes + keptShare * reservedHeapBytes('remoteSubscriptions', heapBytesMax) <= remoteSubscriptionRoom()
    );
  }
}
