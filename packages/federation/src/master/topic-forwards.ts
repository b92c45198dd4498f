import type { LinkPort, TopicForward, TopicBinding } from '@lockstep/core';
import { assert, hostOf } from '@lockstep/kernel';

import type { Link } from '../link/link.ts';
import type { MessageRouter } from '../routing/message-router.ts';
import { OversizedForwards } from './oversized-forwards.ts';

/** Assigned messages are removed from a queue when there are more than this. */
const assignedMax = 1024;

const noBrokers: readonly string[] = [];

/** Messages for one broker that take the same route, in order. Those before `head` are assigned to a link. */
interface ForwardQueue {
  readonly key: string;
  readonly broker: string;
  readonly messages: TopicForward[];
  head: number;
}

/**
 * Topic messages that wait for links. Messages of a topic for the same broker that arrived over the same path also
 * continue over the same route, so only the first of each queue needs a routing decision.
 */
export class TopicForwards<M> {
  readonly #router: MessageRouter;
  readonly #links: ReadonlyMap<string, Link<M>>;
  readonly #queues = new Map<string, ForwardQueue>();
  readonly oversized: OversizedForwards = new OversizedForwards();
  /** When a waiting message may return to a broker that it has passed; Infinity: none waits for that. */
  #returnMs = Infinity;
  #lastPosition = 0;

  constructor(router: MessageRouter, links: ReadonlyMap<string, Link<M>>) {
    this.#router = router;
    this.#links = links;
  }

  /** When `assignToLinks` is due even if nothing happens; Infinity: never. */
  get nextMs(): number {
    return Math.min(this.#returnMs, this.oversized.dueMs);
  }

  /** The highest log position among the messages that were added. */
  get lastPosition(): number {
    return this.#lastPosition;
  }

  /** Messages that return from a link get their old place, unless they are oversized. */
  add(messages: readonly TopicForward[], nowMs: number): void {
    const unordered = new Set<ForwardQueue>();
    for (const message of messages) {
      this.#lastPosition = Math.max(this.#lastPosition, message.position);
      for (const broker of message.to) {
        if (message.isOversized === true) {
          this.oversized.add(message, broker, nowMs);
          continue;
        }
        const key = `${message.destination} ${broker} ${message.path.join()}`;
        const queue = this.#queues.get(key);
        if (queue === undefined) this.#queues.set(key, { key, broker, messages: [message], head: 0 });
        else {
          if (message.position < queue.messages.at(-1)!.position) unordered.add(queue);
          queue.messages.push(message);
        }
      }
    }
    for (const queue of unordered) {
      queue.messages.splice(0, queue.head);
      queue.messages.sort((left, right) => left.position - right.position);
      queue.head = 0;
    }
  }

  /** Drops the messages for that broker in some virtual hosts. */
  remove(broker: string, hasHost: (host: string) => boolean): void {
    const isDropped = (one: string, destination: string): boolean => one === broker && hasHost(hostOf(destination));
    for (const [key, queue] of this.#queues)
      if (isDropped(queue.broker, queue.messages[0]!.destination)) this.#queues.delete(key);
    this.oversized.remove(isDropped);
  }

  /** Drops the messages of that virtual host. */
  removeHost(host: string): void {
    for (const [key, { messages }] of this.#queues)
      if (hostOf(messages[0]!.destination) === host) this.#queues.delete(key);
    this.oversized.remove((_, destination) => hostOf(destination) === host);
  }

  /** Assigns messages to the links that have capacity now. Each link gets them in the order of the log. */
  assignToLinks(nowMs: number): ReadonlyMap<string, readonly TopicBinding[]> {
    this.#returnMs = Infinity;
    const due = this.oversized.takeDue(nowMs);
    if (due.length > 0) this.add(due, nowMs);
    const assigned = new Map<string, TopicBinding[]>();
    // The queue with the oldest message comes last. A queue that has to wait drops out.
    const open = [...this.#queues.values()].sort((left, right) => positionOf(right) - positionOf(left));
    while (open.length > 0) {
      const same = [open.pop()!];
      while (open.length > 0 && positionOf(open.at(-1)!) === positionOf(same[0]!)) same.push(open.pop()!);
      const reached = this.#assignFirst(same, nowMs, assigned);
      for (const queue of same) if (reached.includes(queue.broker) && this.#advance(queue)) insertInOrder(open, queue);
    }
    return assigned;
  }

  /** See `LinkStore.canReroute`. */
  canReroute(port: LinkPort, link: string): boolean {
    const series = port.bound(link);
    if (series === null) return false;
    // Messages for the same brokers take the same route.
    const checked = new Set<string>();
    for (let number = Math.max(series.settled, port.reroutedUpTo(link)) + 1; number <= series.last; number++) {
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

  /** Assigns the message with which all these queues begin. Returns the brokers whose next messages may follow. */
  #assignFirst(
    queues: readonly ForwardQueue[],
    nowMs: number,
    assigned: Map<string, TopicBinding[]>,
  ): readonly string[] {
    const message = queues[0]!.messages[queues[0]!.head]!;
    const brokers = queues.map(({ broker }) => broker);
    const { byLink, nextMs, tooLargeFor = noBrokers } = this.#router.routeTopicMessage(message, brokers, nowMs);
    this.#returnMs = Math.min(this.#returnMs, nextMs);
    for (const broker of tooLargeFor) this.oversized.add(message, broker, nowMs);
    let reached = tooLargeFor;
    for (const [link, to] of byLink) {
      this.#links.get(link)!.reserveTopicMessage(message.position, message.bytes, nowMs);
      const binding = { position: message.position, to };
      const bindings = assigned.get(link);
      if (bindings === undefined) assigned.set(link, [binding]);
      else bindings.push(binding);
      reached = reached.length === 0 ? to : [...reached, ...to];
    }
    return reached;
  }

  /** Removes the first message. False: it was the last. */
  #advance(queue: ForwardQueue): boolean {
    if (++queue.head === queue.messages.length) {
      this.#queues.delete(queue.key);
      return false;
    }
    if (queue.head > assignedMax && queue.head * 2 > queue.messages.length) {
      queue.messages.splice(0, queue.head);
      queue.head = 0;
    }
    return true;
  }
}

function positionOf({ messages, head }: ForwardQueue): number {
  assert(head < messages.length, 'a queue of forwards ends with its last message');
  return messages[head]!.position;
}

/** `queues` are in descending order of their first messages. */
function insertInOrder(queues: ForwardQueue[], queue: ForwardQueue): void {
  const position = positionOf(queue);
  let [from, to] = [0, queues.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (positionOf(queues[middle]!) >= position) from = middle + 1;
    else to = middle;
  }
  if (from === queues.length) queues.push(queue);
  else queues.splice(from, 0, queue);
}
