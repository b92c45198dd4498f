import type { Steps } from '@lockstep/kernel';

import { dropsNonPersistent } from '../../state/queues/last-delivery.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { MasterContext } from '../master-context.ts';
import { passSliceCost, QueuePasses } from './queue-passes.ts';

/** The cost of a search among some hundred messages. Each removed message costs 1. */
const searchCost = 4;
const pauseMs = 1;

/**
 * Removes expired messages from their queues, also from queues without consumers: it drops them or makes them dead
 * letters. It checks whole chunks of a queue's list, and looks at single messages only in the chunks that contain
 * expired ones. Unacknowledged messages stay with their consumers. While no message has an expiry, it does nothing.
 */
export class Expiry extends QueuePasses {
  readonly #context: MasterContext;

  constructor(context: MasterContext) {
    super(context, pauseMs);
    this.#context = context;
  }

  protected isNeeded(): boolean {
    return this.#context.state.messages.expiringQueues.size > 0;
  }

  protected *allQueues(): Iterable<string> {
    for (const { name } of this.#context.state.messages.expiringQueues) yield name;
  }

  protected beginPass(): number {
    return this.#context.now();
  }

  /**
   * For a queue whose `x-expires` has passed: removes a batch of the oldest messages as expired. Returns true if no
   * message is left to remove.
   *
   * With the policy `expired: asked`, only a message that was sent with `persistent:true` becomes a dead letter. A
   * message without an expiry does not store that header, so here every message counts as persistent unless it was sent
   * with `persistent:false`.
   */
  expireAll(name: string): boolean {
    const queue = this.#context.state.queues.get(name);
    if (queue === undefined) return true;
    const { list } = queue;
    const positions: number[] = [];
    for (let from = 0; positions.length < passSliceCost && list.findFrom(from); from = list.position + 1)
      positions.push(list.position);
    return this.#remove(queue, positions, true) && positions.length < passSliceCost;
  }

  protected *examine(name: string): Steps<number> {
    const queue = this.#context.state.queues.get(name);
    if (queue === undefined || queue.expiring === 0) return Infinity;
    const { list } = queue;
    for (const priority of list.priorities) yield* this.#examineList(queue, priority);
    return Math.min(...list.priorities.map((priority) => list.list(priority)!.earliestExpiryMs));
  }

  *#examineList(queue: Queue, priority: number): Steps {
    for (let from = 0; from !== Infinity;) {
      const expired: number[] = [];
      // The list may have been removed since the last step.
      from = queue.list.list(priority)?.findExpired(this.#context.now(), from, expired) ?? Infinity;
      // The log does not accept commands at present. The next pass finds the messages again.
      if (expired.length > 0 && !this.#remove(queue, expired)) return;
      yield searchCost + expired.length;
    }
  }

  /**
   * Drops the messages or makes them dead letters, as the policy `expired` says. `assumesAsked`: see `expireAll`.
   * False: some are not proposed, because the log or the dead letters must wait.
   */
  #remove({ name, list }: Queue, positions: readonly number[], assumesAsked = false): boolean {
    const { options, settlements, expired: counts } = this.#context;
    const policy = options.policyOf(name);
    const { expired, deadLetterQueue: to } = policy;
    const dropped: number[] = [];
    const dead: number[] = [];
    for (const position of positions) {
      list.find(position);
      // A message that was sent without the header `persistent` has neither of the two flags.
      const includesUnmarked = expired === 'dead-letter' || assumesAsked;
      const wantsDeadLetter = includesUnmarked ? !dropsNonPersistent(list, policy) : list.found.isPersistent;
      (wantsDeadLetter && expired !== 'discard' && to !== null && to !== name ? dead : dropped).push(position);
    }
    const gone = settlements.propose(name, dropped, 'expired');
    if (gone === null) return false;
    counts.add(name, gone);
    this.#publishAdvisories(name, dropped);
    if (to === null) return true;
    const died = settlements.propose(name, dead, { to, reason: 'expired' });
    if (died === null) return false;
    counts.add(name, died);
    this.#publishAdvisories(name, dead);
    return true;
  }

  #publishAdvisories(destination: string, positions: readonly number[]): void {
    const { advisories } = this.#context;
    if (!advisories.hasSubscribers) return;
    for (const position of positions) {
      advisories.publishEvent({ kind: 'Expired', destination, details: { messageId: String(position) } });
    }
  }
}
