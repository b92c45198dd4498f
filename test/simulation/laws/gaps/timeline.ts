import type { Entry } from '../run.ts';
import { matches, queues, topics } from './steps.ts';

/** A message as its producer knows it. Its body is its index in the timeline. */
export interface Sent {
  readonly destination: string;
  readonly colour: string;
  /** False: the message may enter its stream after later messages, or twice after a repair. */
  isOrdered: boolean;
  /** False: it expires or has no RECEIPT, or its destination had never been a stream. */
  isOwed: boolean;
  /**
   * Set if the message's topic has stopped retaining messages, or its queue has stopped collecting the topic: the index
   * of the first message after that change.
   */
  readonly lapsedFrom: number | null;
}

/** What the broker remembers of the past. When the broker's data returns to an earlier state, so does this memory. */
interface Memory {
  /** The destinations that have been streams. */
  readonly streams: Set<string>;
  /** The queues that have collected their topics as streams since they were last deleted. */
  readonly collecting: Set<string>;
  /** A backup of an earlier broker has been imported. */
  isRestored: boolean;
}

/** All messages of a run in their order, across all brokers. An import sends its messages again. */
export class Timeline {
  readonly messages: Sent[] = [];
  /**
   * `broker` counts the brokers that were set up anew. `brokerFrom` is the index of the present broker's first message.
   */
  broker = 0;
  brokerFrom = 0;
  memory: Memory = { streams: new Set(), collecting: new Set(), isRestored: false };
  /**
   * The queues that have been streams, and may have been ordinary queues for a while before they became streams again.
   */
  readonly interrupted: Set<string> = new Set();
  #policies: readonly Entry[] = [];
  readonly #lapsedFrom = new Map<string, number>();

  get policies(): readonly Entry[] {
    return this.#policies;
  }

  setPolicies(policies: readonly Entry[]): void {
    this.#policies = policies;
    for (const topic of topics) {
      if (!this.#isStreamByPolicy(topic))
        this.#lapsedFrom.set(topic, this.#lapsedFrom.get(topic) ?? this.messages.length);
      else {
        this.memory.streams.add(topic);
        this.#lapsedFrom.delete(topic);
      }
    }
    for (const queue of queues.filter((name) => !this.#isStreamByPolicy(name))) {
      this.interrupted.add(queue);
      // An ordinary queue can be deleted for being idle.
      this.memory.collecting.delete(queue);
    }
    const queue = queues[0]!;
    if (this.#policyOf(queue)['topics'] !== undefined) this.#lapsedFrom.delete(queue);
    else if (!this.#lapsedFrom.has(queue)) this.#lapsedFrom.set(queue, this.messages.length);
  }

  /** A reader has subscribed to the queue. */
  noteReader(queue: string): void {
    this.memory.streams.add(queue);
    if (!this.#lapsedFrom.has(queue)) this.memory.collecting.add(queue);
  }

  /** True if the queue's readers must get the messages of its topic, or a gap. */
  collects(queue: string): boolean {
    return this.memory.collecting.has(queue);
  }

  /** Adds a message that is not confirmed yet, and returns its index. `address`: the destination of its SEND. */
  add(destination: string, colour: string, address: string = destination): number {
    const lapsedFrom = queues.includes(address) ? null : (this.#lapsedFrom.get(destination) ?? null);
    return this.messages.push({ destination, colour, isOrdered: false, isOwed: false, lapsedFrom }) - 1;
  }

  /** `declares`: the message has made its queue a stream. */
  confirm(index: number, { expires = false, declares = false }: { expires?: boolean; declares?: boolean }): void {
    const message = this.messages[index]!;
    const { destination } = message;
    if (declares || this.#isStreamByPolicy(destination)) this.memory.streams.add(destination);
    if (destination === queues[0] && this.#isStreamByPolicy(destination) && !this.#lapsedFrom.has(destination))
      this.memory.collecting.add(destination);
    message.isOrdered = true;
    message.isOwed =
      this.memory.streams.has(destination) && !expires && this.#policyOf(destination)['timeToLive'] === undefined;
  }

  replaceBroker(): void {
    this.broker++;
    this.brokerFrom = this.messages.length;
    this.memory = { streams: new Set(), collecting: new Set(), isRestored: false };
  }

  #policyOf(name: string): Entry {
    return this.#policies.find(({ match }) => matches(String(match), name)) ?? {};
  }

  #isStreamByPolicy(name: string): boolean {
    const { stream, retain, retainFor, retainBytes } = this.#policyOf(name);
    return queues.includes(name) ? stream === true : (retain ?? retainFor ?? retainBytes) !== undefined;
  }
}
