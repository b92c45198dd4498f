import type { TopicInterest } from '../../protocol/messages.ts';
import type { NodeOutbox } from '../nodes/node-outbox.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

/** A request that is answered once the master has replied. */
export interface PendingTopicRequest {
  readonly session: EdgeSession;
  readonly token: number;
}

/** Sends this node's interest in topics to the master, with the requests that wait for its confirmation. */
export class PendingTopicRequests {
  readonly #outbox: NodeOutbox;
  /** One entry for each `interest` that was sent, oldest first; null: no request waits. */
  readonly #waiting = new Map<string, (PendingTopicRequest | null)[]>();

  constructor(outbox: NodeOutbox) {
    this.#outbox = outbox;
  }

  sendInterest(interest: TopicInterest, answer: PendingTopicRequest | null): void {
    this.#outbox.send({ type: 'interest', ...interest });
    // A closed outbox has dropped the message, and the next attachment includes all interests. So an entry is needed
    // only if a request waits for the answer.
    if (!this.#outbox.isOpen && answer === null) return;
    this.#waiting.getOrInsert(interest.topic, []).push(answer);
  }

  /** Removes the oldest entry of the topic, which the master has confirmed. */
  take(topic: string): PendingTopicRequest | null {
    const waiting = this.#waiting.get(topic);
    const answer = waiting?.shift() ?? null;
    if (waiting?.length === 0) this.#waiting.delete(topic);
    return answer;
  }

  /** Removes all waiting requests; an attachment answers them. */
  takeAll(): readonly PendingTopicRequest[] {
    const all = [...this.#waiting.values()].flat().filter((answer) => answer !== null);
    this.#waiting.clear();
    return all;
  }
}
