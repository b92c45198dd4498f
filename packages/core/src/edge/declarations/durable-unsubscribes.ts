import type { Stored } from '../../state/declarations/declarations.ts';
import type { NodeOutbox } from '../nodes/node-outbox.ts';
import type { PendingTopicRequest } from '../topics/pending-topic-requests.ts';

interface PendingUnbinding {
  readonly queue: string;
  /** Log position of the binding to delete; 0: this node knew of none. */
  readonly position: number;
  readonly answer: PendingTopicRequest;
}

/** Requests of this node's clients to delete durable subscriptions, until the master has confirmed them. */
export class DurableUnsubscribes {
  readonly #outbox: NodeOutbox;
  readonly #waiting = new Map<number, PendingUnbinding>();
  #last = 0;

  constructor(outbox: NodeOutbox) {
    this.#outbox = outbox;
  }

  request(queue: string, binding: Stored | undefined, answer: PendingTopicRequest): void {
    const number = ++this.#last;
    this.#waiting.set(number, { queue, position: binding?.position ?? 0, answer });
    this.#outbox.send({ type: 'unbind', number, queue });
  }

  /** Removes and returns the request that the master has answered. */
  take(number: number): PendingTopicRequest | null {
    const answer = this.#waiting.get(number)?.answer ?? null;
    this.#waiting.delete(number);
    return answer;
  }

  /**
   * Sends the requests again to a new master. A request whose binding is already deleted is not sent but returned, for
   * the caller to answer. This also holds if the queue has a new binding by now, which the request must not delete.
   */
  resendAll(bindingOf: (queue: string) => Stored | undefined): readonly PendingTopicRequest[] {
    const completed: PendingTopicRequest[] = [];
    for (const [number, { queue, position, answer }] of this.#waiting) {
      if (position !== 0 && bindingOf(queue)?.position !== position) {
        this.#waiting.delete(number);
        completed.push(answer);
      } else this.#outbox.send({ type: 'unbind', number, queue });
    }
    return completed;
  }

  clear(): void {
    this.#waiting.clear();
  }
}
