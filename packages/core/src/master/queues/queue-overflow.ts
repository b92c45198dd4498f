import type { Queue } from '../../state/queues/queue.ts';
import { findOverflow, measureOverflow } from '../limits/excess-messages.ts';
import type { MasterContext } from '../master-context.ts';

/** Messages removed from a queue at a time. More follow once these are gone. */
const removedMax = 10_000;
/** A queue may exceed its limit by this much while the dispatcher is still filling the windows of its consumers. */
const deferredBytesMax = 64 * 1024 * 1024;

/**
 * Removes the oldest messages from queues that exceed their policy's limits, where the policy demands it. This happens
 * soon after newer messages have arrived. Unacknowledged messages stay with their consumers, so a queue may exceed its
 * limit by that many. With `countUnacknowledged` false, unacknowledged messages do not count towards the limit.
 *
 * The state adds each queue that gets a message to `grownQueues`, unless that is null because no policy has a limit. A
 * queue leaves the set when it is within its limits, or has no message that could be removed.
 */
export class QueueOverflow {
  readonly #context: MasterContext;
  /**
   * Queues from which messages are being removed, each with the position of one such message. The removal is applied
   * when that message is gone.
   */
  readonly #inFlight = new Map<Queue, number>();
  /** Queues whose FULL advisory was sent. */
  readonly #full = new Set<Queue>();

  constructor(context: MasterContext) {
    this.#context = context;
  }

  /** All queues are checked once, because a queue that exceeds its new limit might never get another message. */
  handlePolicyChange(): void {
    const { state } = this.#context;
    state.messages.grownQueues = new Set(state.queues.values());
  }

  /** Trims the queues that have grown. Call it after the dispatcher, so that consumers get what they have room for. */
  trim(): void {
    const limits = this.#context.options.hasQueueLimits();
    // The first limit has just come into force. Normally only queues that grow are checked, but a queue may exceed the
    // limit without growing again, so all queues are checked once.
    if (limits && this.#context.state.messages.grownQueues === null)
      this.#context.state.messages.grownQueues = new Set(this.#context.state.queues.values());
    else if (!limits) this.#context.state.messages.grownQueues = null;
    const { grownQueues } = this.#context.state.messages;
    if (grownQueues === null || grownQueues.size === 0) return;
    for (const queue of grownQueues) {
      if (this.#context.advisories.hasSubscribers) this.#advise(queue);
      if (this.#trimQueue(queue)) grownQueues.delete(queue);
    }
  }

  /** Sends the FULL advisory once, until the queue has been below its limit again. */
  #advise(queue: Queue): void {
    const destination = queue.name;
    const policy = this.#context.options.policyOf(destination);
    const { maxMessages, maxBytes, whenFull } = policy;
    const { messages, bytes } = this.#context.dispatcher.countForLimits(destination, policy);
    const isFullOfMessages = messages >= maxMessages;
    if (!isFullOfMessages && bytes < maxBytes) this.#full.delete(queue);
    else if (!this.#full.has(queue)) {
      this.#full.add(queue);
      const usage = isFullOfMessages
        ? { usageName: 'messages', usageCount: messages, usageMax: maxMessages }
        : { usageName: 'bytes', usageCount: bytes, usageMax: maxBytes };
      this.#context.advisories.publishEvent({ kind: 'FULL', destination, details: { ...usage, whenFull } });
    }
  }

  close(): void {
    this.#context.state.messages.grownQueues = null;
  }

  /** False: the queue must be checked again. */
  #trimQueue(queue: Queue): boolean {
    const { list, name } = queue;
    const removed = this.#inFlight.get(queue);
    if (removed !== undefined && list.find(removed)) return false;
    this.#inFlight.delete(queue);
    const { options, dispatcher } = this.#context;
    const policy = options.policyOf(name);
    const excess = measureOverflow(queue, policy, dispatcher);
    if (excess === null || (excess.messages <= 0 && excess.bytes <= 0)) return true;
    // Consumers may still take the excess in the next turn, so the removal waits while the excess is small. If the
    // dispatcher stays behind the producers, the excess grows and the limit applies.
    const isClose = excess.messages < removedMax && excess.bytes < deferredBytesMax;
    if (isClose && dispatcher.isDispatching(name)) return false;
    const dropped: number[] = [];
    const dead: number[] = [];
    for (const fate of findOverflow(queue, policy, excess)) {
      (fate === 'destroyed' ? dropped : dead).push(list.position);
      if (dropped.length + dead.length === removedMax) break;
    }
    const [first] = dropped.length > 0 ? dropped : dead;
    if (first === undefined) return true;
    const { deadLetterQueue } = policy;
    // Without a dead letter queue, `dead` is empty, and the reason is not used.
    const to = deadLetterQueue === null ? 'displaced' : { to: deadLetterQueue, reason: 'queue-full' };
    const counts = [
      this.#context.settlements.propose(name, dropped, 'displaced'),
      this.#context.settlements.propose(name, dead, to),
    ];
    // Nothing was proposed if the log accepts nothing at present, or if a node that has yet to attach may hold the
    // messages.
    if (counts.some((count) => count !== null && count > 0)) this.#inFlight.set(queue, first);
    return false;
  }
}
