import type { EdgeSession, SessionSubscribeRequest } from './edge-session.ts';
import type { QueueSubscription } from './queue-subscription.ts';
import type { TopicSubscription } from './topic-subscription.ts';

interface Delivered {
  readonly consumer: QueueSubscription;
  readonly position: number;
}

/** From this number of consumers on, idle ones of empty queues are removed. */
export const idleMin = 1000;

/**
 * A subscription to several queues, and perhaps topics. The node and the master keep a consumer for each queue; all
 * share one prefetch window. A message may be in two of the queues, so the subscription assigns its own delivery tags:
 * negative ones for queues, positive ones for topics.
 */
export class MultiQueueSubscription {
  readonly kind = 'multi-queue';
  readonly session: EdgeSession;
  readonly request: SessionSubscribeRequest;
  /** `ConsumerRequest.window`. */
  readonly window: number;
  /** Consumers by queue. */
  readonly consumers: Map<string, QueueSubscription> = new Map();
  /** Queues that are named without wildcards. They keep their consumers. */
  readonly names: ReadonlySet<string>;
  readonly patterns: readonly string[];
  /** The consumer of all its topics; null: it has none. */
  topic: TopicSubscription | null = null;
  /** False once the subscription has ended. Its consumers receive nothing from then on, and end one by one. */
  isOpen = true;
  /** Number of consumers at which idle ones are searched for. */
  sweepAt: number = idleMin;
  /** Unacknowledged messages by tag, in the order in which they were written to the client. */
  readonly #delivered = new Map<number, Delivered>();
  #lastTag = 0;

  constructor(
    session: EdgeSession,
    request: SessionSubscribeRequest,
    window: number,
    queues: { readonly names: readonly string[]; readonly patterns: readonly string[] },
  ) {
    this.session = session;
    this.request = request;
    this.window = window;
    this.names = new Set(queues.names);
    this.patterns = queues.patterns;
  }

  /** Returns the tag for the next message in flight to the client. */
  nextTag(): number {
    return --this.#lastTag;
  }

  /** Records that the client holds the message. */
  recordWritten(tag: number, consumer: QueueSubscription, position: number): void {
    this.#delivered.set(tag, { consumer, position });
  }

  isUnsettled(tag: number): boolean {
    const delivered = this.#delivered.get(tag);
    return delivered?.consumer.isUnsettled(delivered.position) === true;
  }

  /** Removes the tags and returns their positions by consumer, in order. */
  take(tags: readonly number[]): ReadonlyMap<QueueSubscription, number[]> {
    const taken = new Map<QueueSubscription, number[]>();
    for (const tag of tags) {
      const delivered = this.#delivered.get(tag);
      if (delivered === undefined) continue;
      this.#delivered.delete(tag);
      const positions = taken.get(delivered.consumer);
      if (positions === undefined) taken.set(delivered.consumer, [delivered.position]);
      else positions.push(delivered.position);
    }
    return taken;
  }

  /** Returns the consumer of the message that the client has held longest. */
  findOldestHolder(isHeld: (consumer: QueueSubscription, position: number) => boolean): QueueSubscription | undefined {
    for (const { consumer, position } of this.#delivered.values()) if (isHeld(consumer, position)) return consumer;
    return undefined;
  }

  /** The consumers with a message at the client. */
  holders(): readonly QueueSubscription[] {
    const holders = new Set<QueueSubscription>();
    for (const { consumer } of this.#delivered.values()) holders.add(consumer);
    return [...holders].filter((consumer) => this.consumers.get(consumer.destination) === consumer);
  }
}
