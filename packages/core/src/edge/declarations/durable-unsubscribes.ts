import type { NodeMessage } from '../../protocol/messages.ts';
import type { Stored } from '../../state/declarations/declarations.ts';
import type { NodeOutbox } from '../nodes/node-outbox.ts';
import type { PendingTopicRequest } from '../topics/pending-topic-requests.ts';

interface PendingUnbinding {
  readonly queue: string;
  /** Log position of the binding to delete; 0: this node knew of none. */
  readonly position: number;
  readonly message: NodeMessage;
  readonly answer: PendingTopicRequest;
}

/**
 * Requests of this node's clients to delete durable subscriptions and named temporary destinations, until the master has
 * confirmed them.
 */
export class DurableUnsubscribes {
  readonly #outbox: NodeOutbox;
  readonly #waiting = new Map<number, PendingUnbinding>();
  #last = 0;

  constructor(outbox: NodeOutbox) {
    this.#outbox = outbox;
  }

  request(queue: string, binding: Stored | undefined, answer: PendingTopicRequest): void {
    const number = ++this.#last;
    const position = binding?.position ?? 0;
    // Another connection may claim a temporary destination meanwhile, and must then keep it.
    const message: NodeMessage =
      binding?.kind === 'temporary'
        ? { type: 'undeclare', number, queue, position }
        : { type: 'unbind', number, queue };
    this.#waiting.set(number, { queue, position, message, answer });
    this.#outbox.send(message);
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
    for (const [number, { queue, position, message, answer }] of this.#waiting) {
      if (position !== 0 && bindingOf(queue)?.position !== position) {
        this.#waiting.delete(number);
        completed.push(answer);
      } else this.#outbox.send(message);
    }
    return completed;
  }

  clear(): void {
    this.#waiting.clear();
  }
}
