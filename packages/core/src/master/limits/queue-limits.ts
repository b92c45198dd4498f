import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { queueFull } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { MessageTotals } from '../../model/status.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';

const nothing: MessageTotals = { messages: 0, bytes: 0 };

/** What the limits need to know of consumers: see `Dispatcher`. */
export interface QueueConsumers {
  countForLimits(queue: string, policy: DestinationPolicy): MessageTotals;
  countTakenAtOnce(queue: string, size: number): number;
  canDispatch(queue: string): boolean;
  isDispatching(queue: string): boolean;
}

/**
 * Checks `maxMessages` and `maxBytes` of the queues whose policy keeps new messages out when they are full: `whenFull`
 * is `wait` or `reject`. `QueueOverflow` handles the policies that remove old messages instead.
 */
export class QueueLimits {
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #consumers: () => QueueConsumers;
  readonly #inFlight: QueueAmounts;

  /** `inFlight`: the messages that are proposed for each queue. They count as if they were in the queue already. */
  constructor(state: ReplicatedState, options: BrokerOptions, consumers: () => QueueConsumers, inFlight: QueueAmounts) {
    this.#state = state;
    this.#options = options;
    this.#consumers = consumers;
    this.#inFlight = inFlight;
  }

  /**
   * Returns why the queues refuse to grow by these amounts. `includesWaiting`: a full queue with `whenFull: wait`
   * refuses too, and not only one with `reject`.
   */
  refusalOf(added: QueueAmounts, includesWaiting: boolean): Refusal | null {
    for (const [queue, amount] of added) {
      const refuses = includesWaiting || this.#options.policyOf(queue).whenFull === 'reject';
      const refusal = refuses ? this.#excess(queue, amount) : null;
      if (refusal !== null) return refusal;
    }
    return null;
  }

  /** Returns how many more messages the limits of a queue admit, apart from those in flight; Infinity: any number. */
  countFree(queue: string): number {
    if (!this.#options.hasQueueLimits()) return Infinity;
    const policy = this.#options.policyOf(queue);
    if (!keepsNewMessagesOut(policy)) return Infinity;
    const { messages, bytes } = this.#consumers().countForLimits(queue, policy);
    return bytes >= policy.maxBytes ? 0 : Math.max(0, policy.maxMessages - messages);
  }

  /**
   * Returns whether a queue that is bound to a topic misses a message because it is full. Topic messages in flight are
   * reserved only for a queue with `rejectsTopics`, so another queue may exceed its limit by that many.
   *
   * A full queue with `rejectsTopics` normally refuses the message instead (`refusalOf`). It misses the message only if
   * `mayRefuse` is false, as for the run of a schedule, which no client could send again.
   */
  misses(queue: string, size: number, mayRefuse: boolean): boolean {
    if (!this.#options.hasQueueLimits()) return false;
    const policy = this.#options.policyOf(queue);
    if (!keepsNewMessagesOut(policy)) return false;
    if (policy.rejectsTopics && mayRefuse) return false;
    // These policies need the exact check, which includes the messages in flight in the log and the consumers' room.
    if (policy.rejectsTopics || !policy.countUnacknowledged)
      return this.#excess(queue, { messages: 1, bytes: size }) !== null;
    const found = this.#state.queues.get(queue);
    const { messages, bytes } = this.#state.branches.amountFor(queue) ?? nothing;
    return (found?.list.length ?? 0) + messages >= policy.maxMessages || (found?.bytes ?? 0) + bytes >= policy.maxBytes;
  }

  /** Returns the limit of the queue that the added messages would exceed. */
  #excess(queue: string, added: MessageTotals): Refusal | null {
    const policy = this.#options.policyOf(queue);
    const { maxMessages, maxBytes } = policy;
    const consumers = this.#consumers();
    const stored = consumers.countForLimits(queue, policy);
    const inFlight = this.#inFlight.get(queue) ?? nothing;
    const prepared = this.#state.branches.amountFor(queue) ?? nothing;
    let messages = stored.messages + inFlight.messages + prepared.messages + added.messages;
    let bytes = stored.bytes + inFlight.bytes + prepared.bytes + added.bytes;
    if (!policy.countUnacknowledged && (messages > maxMessages || bytes > maxBytes)) {
      // With this policy, messages that consumers hold do not count. After a fail-over, the clients of a node that has
      // yet to attach may hold all of the queue's messages, so nothing is refused.
      if (!consumers.canDispatch(queue)) return null;
      // Consumers may have capacity and still leave messages in the queue, because of selectors, groups or delays.
      const isFull = stored.messages >= maxMessages || stored.bytes >= maxBytes;
      const size = added.bytes / added.messages;
      const taken = isFull && !consumers.isDispatching(queue) ? 0 : consumers.countTakenAtOnce(queue, size);
      messages -= taken;
      bytes -= taken * size;
    }
    if (added.messages > 0 && messages > maxMessages)
      return queueFull(queue, `${maxMessages} messages are allowed (maxMessages)`);
    if (added.bytes > 0 && bytes > maxBytes) return queueFull(queue, `${maxBytes} bytes are allowed (maxBytes)`);
    return null;
  }
}

/** Whether the policy keeps new messages out of a full queue. Other policies have no limit, or remove old messages. */
export function keepsNewMessagesOut({ maxMessages, maxBytes, whenFull }: DestinationPolicy): boolean {
  return (maxMessages !== Infinity || maxBytes !== Infinity) && (whenFull === 'wait' || whenFull === 'reject');
}

/** Whether the policy has a limit at which a queue removes old messages. */
export function removesOldest(policy: DestinationPolicy): boolean {
  return (policy.maxMessages !== Infinity || policy.maxBytes !== Infinity) && !keepsNewMessagesOut(policy);
}
