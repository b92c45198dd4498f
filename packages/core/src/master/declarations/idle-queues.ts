import { isNamedQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { MasterContext } from '../master-context.ts';
import type { QueueAdmin } from '../queues/queue-admin.ts';
import { passSliceCost, nextPass, QueuePasses } from '../queues/queue-passes.ts';

/** The cost of one proposal in a pass. For comparison, examining a queue costs 1, and so does deleting a message. */
const proposalCost = 50;
const pauseMs = 5;

/** Returns the time after which a queue that no declaration keeps is deleted if it is unused; Infinity: never. */
export function idleLimitMs({ name, paused }: Queue, policy: DestinationPolicy): number {
  const applies = policy.deleteIdleQueues && !policy.stream && isNamedQueue(name) && !paused;
  return applies ? policy.deleteIdle : Infinity;
}

/**
 * Deletes plain queues that were unused for the time in their policy, with their messages. The log has nothing about
 * their use, so the time begins anew with each master.
 */
export class IdleQueues extends QueuePasses {
  readonly #context: MasterContext;
  readonly #queueAdmin: QueueAdmin;
  /** For each queue, the time of the first pass that found it unused, by the monotonic clock. */
  #unusedSinceMs = new WeakMap<Queue, number>();

  constructor(context: MasterContext, queueAdmin: QueueAdmin) {
    super(context, pauseMs);
    this.#context = context;
    this.#queueAdmin = queueAdmin;
  }

  protected isNeeded(): boolean {
    return this.#context.options.deletesIdleQueues();
  }

  protected allQueues(): Iterable<string> {
    return this.#context.state.queues.keys();
  }

  protected beginPass(): number {
    return this.#context.options.monotonicMs();
  }

  handlePolicyChange(): void {
    if (!this.#context.options.deletesIdleQueues()) this.#unusedSinceMs = new WeakMap();
    this.examineAll();
  }

  /** The queue has been in use. A consumer that comes and goes between two passes would otherwise stay unnoticed. */
  handleConsumerLeft(name: string): void {
    const queue = this.#context.state.queues.get(name);
    if (queue !== undefined) this.#unusedSinceMs.delete(queue);
  }

  /** Returns how long the queue has been unused under a policy that deletes it; -Infinity: it is in use. */
  idleMs(queue: Queue): number {
    const { consumers, dispatcher, options } = this.#context;
    // The consumers include those behind links.
    const [consumer] = dispatcher.consumersOf(queue.name);
    if (consumer !== undefined || consumers.isUsed(queue.name)) return -Infinity;
    const nowMs = options.monotonicMs();
    return nowMs - (this.#unusedSinceMs.get(queue) ?? nowMs);
  }

  protected *examine(name: string): Steps<number> {
    const { state, options } = this.#context;
    const queue = state.queues.get(name);
    if (queue === undefined) return Infinity;
    const leftMs = this.#leftMs(queue);
    if (leftMs > 0) return options.monotonicMs() + leftMs;
    yield* this.#delete(queue);
    return nextPass;
  }

  /** Returns the time until the queue is deleted, or must be examined again. Infinity: not before the queue changes. */
  #leftMs(queue: Queue): number {
    const { state, options, changes, dispatcher } = this.#context;
    // Either value can rule the deletion out: a limit of Infinity means never, and an idle time of -Infinity in use.
    const limitMs = state.declarations.keeps(queue.name) ? Infinity : idleLimitMs(queue, options.policyOf(queue.name));
    const idleMs = limitMs === Infinity || changes.isInFlight(queue.name) ? -Infinity : this.idleMs(queue);
    if (idleMs !== -Infinity) {
      if (!this.#unusedSinceMs.has(queue)) this.#unusedSinceMs.set(queue, options.monotonicMs());
      return limitMs - idleMs;
    }
    this.#unusedSinceMs.delete(queue);
    const [consumer] = dispatcher.consumersOf(queue.name);
    // A queue without consumers still counts as used while a node that may have a consumer has not attached, or while a
    // change of its declaration is in flight. The end of that wait does not count as a change of the queue, so the next
    // pass looks again.
    return limitMs === Infinity || consumer !== undefined ? Infinity : 1;
  }

  /**
   * Deletes the queue's messages in steps, and then the queue. If a consumer arrives between two steps, the remaining
   * messages stay. Messages that are sent meanwhile also stay, and count as a new queue with its own idle time.
   */
  *#delete(queue: Queue): Steps {
    const through = this.#context.state.applied;
    const search = { queue: queue.name, through, of: 'all', foundMax: passSliceCost, seenMax: passSliceCost } as const;
    for (let from: number | null = 0; from !== null;) {
      const { positions, next } = this.#queueAdmin.find({ ...search, from });
      if (this.#queueAdmin.drop(queue.name, positions, false, 'deleted') === null) return;
      from = next;
      yield proposalCost + positions.length;
      if (this.#leftMs(queue) > 0) return;
    }
    if (this.#queueAdmin.forget(queue.name) !== null) this.#unusedSinceMs.delete(queue);
  }
}
