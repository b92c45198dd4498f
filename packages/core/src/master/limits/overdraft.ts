import { hostOf } from '@lockstep/kernel';

import { countLeft } from '../../model/queue-account.ts';
import type { PricingPorts } from './net-cost.ts';

interface OverdrawnQueue {
  readonly queue: string;
  /** The number of dead letters in the queue's account when the queue was filled. */
  readonly deadLettered: number;
}

/**
 * The queues that were empty, and have then got messages although the broker or their virtual host was at a limit.
 * `CostAdmission` allows only a few such queues in each virtual host at a time.
 *
 * Each queue counts until consumers have emptied it. If one of its messages becomes a dead letter, that
 * frees no room, so the queue then counts until its dead letter queue is empty as well.
 */
export class Overdraft {
  readonly #ports: PricingPorts;
  readonly #queuesByHost = new Map<string, OverdrawnQueue[]>();

  constructor(ports: PricingPorts) {
    this.#ports = ports;
  }

  /** Whether more than `max` queues of the host still take room. */
  exceeds(host: string, max: number): boolean {
    const overdrawn = this.#queuesByHost.get(host) ?? [];
    // One run of a schedule can fill thousands of queues, so the loop ends as soon as the answer is known.
    for (let i = overdrawn.length - 1, open = 0; i >= 0 && open <= max; i--) {
      if (this.#takesRoom(overdrawn[i]!)) open++;
      else overdrawn.splice(i, 1);
    }
    return overdrawn.length > max;
  }

  has(queue: string): boolean {
    return this.#queuesByHost.get(hostOf(queue))?.some((one) => one.queue === queue) === true;
  }

  add(host: string, queues: readonly string[]): void {
    const added = queues.map((queue) => ({ queue, deadLettered: this.#deadLetteredOf(queue) }));
    this.#queuesByHost.set(host, [...(this.#queuesByHost.get(host) ?? []), ...added]);
  }

  /** Call it when the host is within its limits again, even with the queues that were filled beyond them. */
  forget(host: string): void {
    this.#queuesByHost.delete(host);
  }

  #takesRoom({ queue, deadLettered }: OverdrawnQueue): boolean {
    if (this.#ports.opening.has(queue) || this.#hasMessages(queue)) return true;
    const { deadLetterQueue } = this.#ports.options.policyOf(queue);
    return (
      deadLetterQueue !== null && this.#deadLetteredOf(queue) !== deadLettered && this.#hasMessages(deadLetterQueue)
    );
  }

  /** The queue's account also counts the messages that are on their way into the queue (`PendingCopies`). */
  #hasMessages(queue: string): boolean {
    const { queues, accounts } = this.#ports.state;
    const account = accounts.all.get(queue);
    return (queues.get(queue)?.list.length ?? 0) > 0 || (account !== undefined && account.entered > countLeft(account));
  }

  #deadLetteredOf(queue: string): number {
    return this.#ports.state.accounts.all.get(queue)?.left.deadLettered ?? 0;
  }
}
