import { isTopic } from '@lockstep/kernel';
import { addAmount, subtractAmount } from '../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../model/destinations/queue-amounts.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { Refusal } from '../model/requests.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { queueFull } from '../model/refusals.ts';
import type { StreamedMessage } from '../model/commands/streamed-message-reader.ts';

const noAmounts: QueueAmounts = new Map();

/**
 * Enforces the limits of queues whose policy refuses further messages. Messages in flight count as if they were in the
 * queue.
 */
export class QueueLimits {
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #inFlight: QueueAmounts = new Map();

  constructor(state: ReplicatedState, options: BrokerOptions) {
    this.#state = state;
    this.#options = options;
  }

  /**
   * Returns why the message is refused; null: it is accepted and added to `before`, the messages that enter the log
   * with it.
   */
  refusalOf(message: StreamedMessage, before: QueueAmounts): Refusal | null {
    for (const queue of expandQueues(message.destination)) {
      const refusal = this.#refusalOf(queue, message.size, before);
      if (refusal !== null) return refusal;
    }
    this.add(message, before);
    return null;
  }

  /** Adds an accepted message to `before`, the messages that enter the log with it. */
  add({ destination, size }: StreamedMessage, before: QueueAmounts): void {
    for (const queue of expandQueues(destination)) addAmount(before, queue, 1, size);
  }

  /**
   * Returns why a message from another broker is refused; null: it is accepted. That broker keeps it, so nobody has to
   * wait here.
   */
  refusalOfReceived({ destination, size }: StreamedMessage): Refusal | null {
    for (const queue of expandQueues(destination)) {
      const refusal = keepsOut(this.#options.policyOf(queue)) ? this.#excess(queue, size, noAmounts) : null;
      if (refusal !== null) return refusal;
    }
    return null;
  }

  /** Returns how many more messages the limits of a queue admit, apart from those in flight; Infinity: any number. */
  countFree(queue: string): number {
    const policy = this.#options.policyOf(queue);
    if (!keepsOut(policy)) return Infinity;
    const found = this.#state.queues.get(queue);
    if ((found?.bytes ?? 0) >= policy.bytesMax) return 0;
    return Math.max(0, policy.messagesMax - (found?.list.length ?? 0));
  }

  /**
   * Returns whether a queue that is bound to a topic accepts one more message. Messages in flight are not counted, so
   * the limit may be exceeded by these.
   */
  hasCapacity(queue: string): boolean {
    if (!this.#options.hasQueueLimits()) return true;
    const policy = this.#options.policyOf(queue);
    if (!keepsOut(policy)) return true;
    const { messagesMax, bytesMax } = policy;
    const found = this.#state.queues.get(queue);
    return found === undefined || (found.list.length < messagesMax && found.bytes < bytesMax);
  }

  noteProposed({ destination, size }: StreamedMessage): void {
    for (const queue of expandQueues(destination)) {
      if (keepsOut(this.#options.policyOf(queue))) addAmount(this.#inFlight, queue, 1, size);
    }
  }

  /** No messages are in flight, so applied commands need not be examined. */
  get isNothingInFlight(): boolean {
    return this.#inFlight.size === 0;
  }

  /** Handles an applied command with that message. */
  noteApplied({ destination, size }: StreamedMessage): void {
    for (const queue of expandQueues(destination)) subtractAmount(this.#inFlight, queue, size);
  }

  #refusalOf(destination: string, size: number, before: QueueAmounts): Refusal | null {
    const policy = this.#options.policyOf(destination);
    return policy.whenFull === 'reject' && keepsOut(policy) ? this.#excess(destination, size, before) : null;
  }

  /** Returns the limit of the queue that one more message would exceed. */
  #excess(destination: string, size: number, before: QueueAmounts): Refusal | null {
    const { messagesMax, bytesMax } = this.#options.policyOf(destination);
    const queue = this.#state.queues.get(destination);
    const inFlight = this.#inFlight.get(destination);
    const sameBatch = before.get(destination);
    const messages = (queue?.list.length ?? 0) + (inFlight?.messages ?? 0) + (sameBatch?.messages ?? 0) + 1;
    const bytes = (queue?.bytes ?? 0) + (inFlight?.bytes ?? 0) + (sameBatch?.bytes ?? 0) + size;
    if (messages > messagesMax) return queueFull(destination, `${messagesMax} messages are allowed (maxMessages)`);
    if (bytes > bytesMax) return queueFull(destination, `${bytesMax} bytes are allowed (maxBytes)`);
    return null;
  }
}

/** Whether the policy keeps new messages out of a full queue. Others have no limit, or remove old messages. */
function keepsOut({ messagesMax, bytesMax, whenFull }: DestinationPolicy): boolean {
  return (messagesMax !== Infinity || bytesMax !== Infinity) && (whenFull === 'wait' || whenFull === 'reject');
}

/** A full queue that is bound to a topic never causes a refusal: it misses the message instead (`TopicRouter`). */
function expandQueues(destination: string): readonly string[] {
  return isTopic(destination) ? [] : splitComposite(destination);
}
