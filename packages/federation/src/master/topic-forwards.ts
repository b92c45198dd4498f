import type { LinkPort, TopicForward, TopicBinding } from '@lockstep/core';

import type { Link } from '../link/link.ts';
import type { MessageRouter } from '../routing/message-router.ts';

/** Assigned messages are removed from a queue when there are more than this. */
const assignedMax = 1024;

/** Messages that take the same route, in order. Those before `head` are assigned to a link. */
interface ForwardQueue {
  readonly messages: TopicForward[];
  head: number;
}

/**
 * Topic messages that wait for links. Messages for the same brokers that arrived over the same path also continue over
 * the same route, so only the first of each queue needs a routing decision.
 */
export class TopicForwards<M> {
  readonly #router: MessageRouter;
  readonly #links: ReadonlyMap<string, Link<M>>;
  readonly #queues = new Map<string, ForwardQueue>();
  /** When a waiting message may return to a broker that it has passed; Infinity: none waits for that. */
  nextMs: number = Infinity;

  constructor(router: MessageRouter, links: ReadonlyMap<string, Link<M>>) {
    this.#router = router;
    this.#links = links;
  }

  add(messages: readonly TopicForward[]): void {
    for (const message of messages) {
      const key = [message.destination, message.to.join(), message.path.join()].join(' ');
      const queue = this.#queues.get(key);
      if (queue === undefined) this.#queues.set(key, { messages: [message], head: 0 });
      else queue.messages.push(message);
    }
  }

  /** Drops the messages for that broker. Those that are also for others must be added again. */
  remove(broker: string): void {
    for (const [key, { messages, head }] of this.#queues)
      if (messages[head]!.to.includes(broker)) this.#queues.delete(key);
  }

  /**
   * Assigns messages to the links that have capacity now. If the addressed brokers are behind several links, the
   * message returns for the remaining ones after this binding has been applied.
   */
  assignToLinks(nowMs: number): ReadonlyMap<string, readonly TopicBinding[]> {
    this.nextMs = Infinity;
    const assigned = new Map<string, TopicBinding[]>();
    const queues = [...this.#queues].toSorted(([, left], [, right]) => positionOf(left) - positionOf(right));
    for (const [key, queue] of queues) {
      while (queue.head < queue.messages.length && this.#bindFirst(queue, nowMs, assigned)) queue.head++;
      if (queue.head === queue.messages.length) this.#queues.delete(key);
      else if (queue.head > assignedMax) {
        queue.messages.splice(0, queue.head);
        queue.head = 0;
      }
    }
    return assigned;
  }

  /** See `LinkStore.hasDetour`. */
  hasDetour(port: LinkPort, link: string): boolean {
    const series = port.bound(link);
    if (series === null) return false;
    // Messages for the same brokers take the same route.
    const checked = new Set<string>();
    for (let number = Math.max(series.settled, port.detouredTo(link)) + 1; number <= series.last; number++) {
      const { forward, destination, size: bytes } = series.at(number)!;
      if (forward === null) continue;
      const brokers = forward.to.map(([broker]) => broker);
      const key = `${destination} ${brokers.join()}`;
      if (checked.has(key)) continue;
      checked.add(key);
      const message = { destination, path: forward.path, arrivedMs: -Infinity, bytes };
      if (this.#router.routeTopicMessage(message, brokers, port.now()).byLink.size > 0) return true;
    }
    return false;
  }

  #bindFirst({ messages, head }: ForwardQueue, nowMs: number, assigned: Map<string, TopicBinding[]>): boolean {
    const message = messages[head]!;
    const { byLink, nextMs } = this.#router.routeTopicMessage(message, message.to, nowMs);
    this.nextMs = Math.min(this.nextMs, nextMs);
    const [first] = byLink;
    if (first === undefined) return false;
    const [link, to] = first;
    this.#links.get(link)!.reserve(null, message.bytes, nowMs);
    const binding = { position: message.position, to };
    const bindings = assigned.get(link);
    if (bindings === undefined) assigned.set(link, [binding]);
    else bindings.push(binding);
    return true;
  }
}

function positionOf({ messages, head }: ForwardQueue): number {
  return messages[head]!.position;
}
