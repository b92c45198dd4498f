import { selfQualifiedName } from '@lockstep/kernel';
import type { EdgeContext } from '../edge-context.ts';
import type { QueueSubscription } from './queue-subscription.ts';

/** Lets the subscription also consume these queues. The set changes with the state. */
type Extend = (queues: Iterable<string>) => void;

interface Extension {
  readonly isBare: boolean;
  readonly extend: Extend;
}

/**
 * This node's subscriptions to a single queue `Q`. As in Artemis, such a subscription also gets the messages for
 * `Q::Q`. If the client has written `Q` without a prefix (a *bare* name), it also gets the messages for every `A::Q`.
 *
 * Those messages stay in `/queue/A::Q`, where released versions put them and where the subscribers of `A::Q` expect
 * them. When such a queue has messages, the subscription is extended to consume that queue too.
 */
export class BareSubscriptions {
  readonly #context: EdgeContext;
  readonly #byQueue = new Map<string, Map<QueueSubscription, Extension>>();

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  add(consumer: QueueSubscription, isBare: boolean, extend: Extend): void {
    const { destination } = consumer;
    const consumers = this.#byQueue.getOrInsertComputed(destination, () => new Map());
    consumers.set(consumer, { isBare, extend });
    this.#context.turns.add(this);
    this.recheck(consumer);
  }

  /**
   * Extends the subscription to qualified queues that it does not consume yet. Has no effect for a consumer that was
   * not added here.
   */
  recheck(consumer: QueueSubscription): void {
    const queues = this.#context.state.messages.qualified.of(consumer.destination);
    const extension = this.#byQueue.get(consumer.destination)?.get(consumer);
    if (queues === undefined || extension === undefined) return;
    const own = selfQualifiedName(consumer.destination);
    if (extension.isBare) extension.extend(queues);
    else if (queues.has(own)) extension.extend([own]);
  }

  delete(consumer: QueueSubscription): void {
    const consumers = this.#byQueue.get(consumer.destination);
    if (consumers?.delete(consumer) === true && consumers.size === 0) this.#byQueue.delete(consumer.destination);
  }

  clear(): void {
    this.#byQueue.clear();
  }

  /** True while there are subscriptions, because any entry of the log may put a message into a queue `A::Q`. */
  get hasWork(): boolean {
    return this.#byQueue.size > 0;
  }

  flush(): void {
    const { added } = this.#context.state.messages.qualified;
    if (added.size === 0) return;
    for (const queue of added) for (const consumer of this.#byQueue.get(queue)?.keys() ?? []) this.recheck(consumer);
    added.clear();
  }
}
