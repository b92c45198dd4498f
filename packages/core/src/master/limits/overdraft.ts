import { hostOf } from '@lockstep/kernel';

import { countLeft } from '../../model/queue-account.ts';
import type { PricingPorts } from './net-cost.ts';

interface Loan {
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
export class Credit {
  readonly #ports: PricingPorts;
  readonly #loans = new Map<string, Loan[]>();

  constructor(ports: PricingPorts) {
    this.#ports = ports;
  }

  /** Whether more than `max` queues of the host still take room. */
  exceeds(host: string, max: number): boolean {
    const loans = this.#loans.get(host) ?? [];
    // One run of a schedule can fill thousands of queues, so the loop ends as soon as the answer is known.
    for (let i = loans.length - 1, open = 0; i >= 0 && open <= max; i--) {
      if (this.#isOpen(loans[i]!)) open++;
      else loans.splice(i, 1);
    }
    return loans.length > max;
  }

  has(queue: string): boolean {
    return this.#loans.get(hostOf(queue))?.some((loan) => loan.queue === queue) === true;
  }

  add(host: string, queues: readonly string[]): void {
    const added = queues.map((queue) => ({ queue, deadLettered: this.#deadLetteredOf(queue) }));
    this.#loans.set(host, [...(this.#loans.get(host) ?? []), ...added]);
  }

  /** Call it when the host is within its limits again, even with the queues that were filled beyond them. */
  forget(host: string): void {
    this.#loans.delete(host);
  }

  #isOpen({ queue, deadLettered }: Loan): boolean {
    if (this.#ports.opening.has(queue) || this.#isFilled(queue)) return true;
    const { deadLetterQueue } = this.#ports.options.policyOf(queue);
    return deadLetterQueue !== null && this.#deadLetteredOf(queue) !== deadLettered && this.#isFilled(deadLetterQueue);
  }

  /** The queue's account also counts the messages that are on their way into the queue (`PendingCopies`). */
  #isFilled(queue: string): boolean {
    const { queues, accounts } = this.#ports.state;
    const account = accounts.all.get(queue);
    return (queues.get(queue)?.list.length ?? 0) > 0 || (account !== undefined && account.entered > countLeft(account));
  }

  #deadLetteredOf(queue: string): number {
    return this.#ports.state.accounts.all.get(queue)?.left.deadLettered ?? 0;
  }
}
