import { isTopic } from '@lockstep/kernel';
import { addAmount, subtractAmount } from '../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../model/destinations/queue-amounts.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import { Fifo } from '../model/fifo.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { Refusal } from '../model/requests.ts';
import type { MessageTotals } from '../model/status.ts';
import { isJob } from '../schedule/job.ts';
import { boundQueues } from '../state/enqueue-message.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { queueFull } from '../model/refusals.ts';
import type { SequencedMessage } from '../model/commands/sequenced-message-reader.ts';

const noAmounts: QueueAmounts = new Map();
const nothing: MessageTotals = { messages: 0, bytes: 0 };

/** What the limits need to know of consumers: see `Dispatcher`. */
export interface QueueConsumers {
  countForLimits(queue: string, policy: DestinationPolicy): MessageTotals;
  countTakenAtOnce(queue: string, size: number): number;
  canDispatch(queue: string): boolean;
  isDispatching(queue: string): boolean;
}

/**
 * Enforces the limits of queues whose policy refuses further messages. Messages in flight count as if they were in the
 * queue.
 */
export class QueueLimits {
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #consumers: () => QueueConsumers;
  readonly #inFlight: QueueAmounts = new Map();
  /** The queues for which each topic message in flight counts, by its route. Bindings may change before it is applied. */
  readonly #routed = new Map<string, Fifo<readonly string[]>>();
  /** A message has been routed to a queue with `rejectsTopics`. Until then, routes need not be examined. */
  #hasRejectingQueues = false;

  constructor(state: ReplicatedState, options: BrokerOptions, consumers: () => QueueConsumers) {
    this.#state = state;
    this.#options = options;
    this.#consumers = consumers;
  }

  /**
   * Returns why the message is refused; null: it is accepted and added to `before`, the messages that enter the log
   * with it.
   */
  refusalOf(message: SequencedMessage, before: QueueAmounts): Refusal | null {
    const queues = this.#queuesOf(message);
    for (const queue of queues) {
      const refusal = this.#refusalOf(queue, message.size, before);
      if (refusal !== null) return refusal;
    }
    for (const queue of queues) addAmount(before, queue, 1, message.size);
    return null;
  }

  /** Adds an accepted message to `before`, the messages that enter the log with it. */
  add(message: SequencedMessage, before: QueueAmounts): void {
    for (const queue of this.#queuesOf(message)) addAmount(before, queue, 1, message.size);
  }

  /**
   * Returns why a message from another broker is refused; null: it is accepted. That broker keeps it, so nobody has to
   * wait here.
   */
  refusalOfReceived(message: SequencedMessage): Refusal | null {
    for (const queue of this.#queuesOf(message)) {
      const refusal = keepsOut(this.#options.policyOf(queue)) ? this.#excess(queue, message.size, noAmounts) : null;
      if (refusal !== null) return refusal;
    }
    return null;
  }

  /** Returns how many more messages the limits of a queue admit, apart from those in flight; Infinity: any number. */
  countFree(queue: string): number {
    const policy = this.#options.policyOf(queue);
    if (!keepsOut(policy)) return Infinity;
    const { messages, bytes } = this.#consumers().countForLimits(queue, policy);
    return bytes >= policy.bytesMax ? 0 : Math.max(0, policy.messagesMax - messages);
  }

  /**
   * Returns whether a queue that is bound to a topic misses a message because it is full. Messages in flight are not
   * counted, so the limit may be exceeded by these. A queue with `rejectsTopics` misses only a message that nobody could
   * send again (`mayRefuse` false), and `refusalOf` decides about the others.
   */
  misses(queue: string, size: number, mayRefuse: boolean): boolean {
    if (!this.#options.hasQueueLimits()) return false;
    const policy = this.#options.policyOf(queue);
    if (!keepsOut(policy)) return false;
    this.#hasRejectingQueues ||= policy.rejectsTopics;
    if (policy.rejectsTopics && mayRefuse) return false;
    if (policy.rejectsTopics || !policy.countsUnacknowledged) return this.#excess(queue, size, noAmounts) !== null;
    const found = this.#state.queues.get(queue);
    return found !== undefined && (found.list.length >= policy.messagesMax || found.bytes >= policy.bytesMax);
  }

  noteProposed(message: SequencedMessage): void {
    const { destination, size } = message;
    const queues = this.#queuesOf(message);
    for (const queue of queues) if (keepsOut(this.#options.policyOf(queue))) addAmount(this.#inFlight, queue, 1, size);
    if (queues.length === 0 || !isTopic(destination)) return;
    if (!this.#routed.has(destination)) this.#routed.set(destination, new Fifo());
    this.#routed.get(destination)!.push(queues);
  }

  /** No messages are in flight, so applied commands need not be examined. */
  get isNothingInFlight(): boolean {
    return this.#inFlight.size === 0 && this.#routed.size === 0;
  }

  /** Handles an applied command with that message. */
  noteApplied({ destination, size }: SequencedMessage): void {
    const routed = this.#routed.get(destination);
    const queues = isTopic(destination) ? (routed?.shift() ?? []) : splitComposite(destination);
    if (routed?.size === 0) this.#routed.delete(destination);
    for (const queue of queues) subtractAmount(this.#inFlight, queue, size);
  }

  /** The queues that can refuse the message. Other queues of a topic miss it instead (`TopicRouter`). */
  #queuesOf({ destination, attributes = null }: SequencedMessage): readonly string[] {
    if (!isTopic(destination)) return splitComposite(destination);
    if (!this.#hasRejectingQueues || isJob(destination, attributes)) return [];
    return boundQueues(this.#state, destination).filter((queue) => {
      const policy = this.#options.policyOf(queue);
      return policy.rejectsTopics && keepsOut(policy);
    });
  }

  #refusalOf(destination: string, size: number, before: QueueAmounts): Refusal | null {
    const policy = this.#options.policyOf(destination);
    return policy.whenFull === 'reject' && keepsOut(policy) ? this.#excess(destination, size, before) : null;
  }

  /** Returns the limit of the queue that one more message would exceed. */
  #excess(queue: string, size: number, before: QueueAmounts): Refusal | null {
    const policy = this.#options.policyOf(queue);
    const { messagesMax, bytesMax } = policy;
    const consumers = this.#consumers();
    const stored = consumers.countForLimits(queue, policy);
    const [inFlight, sameBatch] = [this.#inFlight.get(queue) ?? nothing, before.get(queue) ?? nothing];
    let messages = stored.messages + inFlight.messages + sameBatch.messages + 1;
    let bytes = stored.bytes + inFlight.bytes + sameBatch.bytes + size;
    if (!policy.countsUnacknowledged && (messages > messagesMax || bytes > bytesMax)) {
      // A node that has yet to attach may hold all of them.
      if (!consumers.canDispatch(queue)) return null;
      // Consumers may have capacity and still leave messages in the queue, because of selectors, groups or delays.
      const isFull = stored.messages >= messagesMax || stored.bytes >= bytesMax;
      const taken = isFull && !consumers.isDispatching(queue) ? 0 : consumers.countTakenAtOnce(queue, size);
      messages -= taken;
      bytes -= taken * size;
    }
    if (messages > messagesMax) return queueFull(queue, `${messagesMax} messages are allowed (maxMessages)`);
    if (bytes > bytesMax) return queueFull(queue, `${bytesMax} bytes are allowed (maxBytes)`);
    return null;
  }
}

/** Whether the policy keeps new messages out of a full queue. Others have no limit, or remove old messages. */
function keepsOut({ messagesMax, bytesMax, whenFull }: DestinationPolicy): boolean {
  return (messagesMax !== Infinity || bytesMax !== Infinity) && (whenFull === 'wait' || whenFull === 'reject');
}
