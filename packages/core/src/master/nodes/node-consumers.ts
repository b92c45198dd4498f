import type { Steps } from '@lockstep/kernel';
import type { AttachedConsumer, ConsumerKey, ConsumerRequest, NodeMessage } from '../../protocol/messages.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import { AttachedNode } from './attached-node.ts';
import type { AwaitedNodes } from './awaited-nodes.ts';
import { lookupCost } from './follow-ups.ts';
import { exclusiveRegistrationOf, queueOfRegistration } from './node-registrations.ts';
import type { NodeRegistrations } from './node-registrations.ts';

type Drain = Extract<NodeMessage, { type: 'drain' | 'drainWorker' | 'drainUnseen' }>;
type Release = Extract<NodeMessage, { type: 'release' | 'withdraw' }>;

/** What a node says about its consumers when it attaches. */
export interface ConsumerReport {
  readonly consumers: readonly AttachedConsumer[];
  /** False: the consumer needs a declaration first, and is left out (`ConsumerRequests`). */
  readonly isReady: (request: AttachedConsumer) => boolean;
  /** The node's lease has expired while it was away, so its consumers have lost the messages that it reports. */
  readonly leaseExpired: boolean;
}

/**
 * Adds the consumers of the nodes' clients to the dispatcher, starts them, and removes them.
 *
 * Invariant: a consumer gets deliveries only while the log has its node's registration for the queue
 * (`NodeRegistrations`), so that the next master knows for which nodes the queue must wait. For example, the first
 * consumer of a queue at node b waits for one commit. A second one at b starts at once.
 */
export class NodeConsumers {
  readonly #awaited: AwaitedNodes;
  readonly #dispatcher: Dispatcher;
  readonly #registrations: NodeRegistrations;
  /**
   * The consumers that have subscribed as exclusive ones. The attributes do not tell, because a draining consumer loses
   * the attribute `exclusive` while it still needs the exclusive registration.
   */
  readonly #exclusive = new Set<DispatchConsumer>();
  /**
   * The queues whose new consumers are registered only when the queue has stopped waiting: see `#startIfRegistered`.
   */
  readonly #postponed = new Set<string>();

  constructor(awaited: AwaitedNodes, dispatcher: Dispatcher, registrations: NodeRegistrations) {
    this.#awaited = awaited;
    this.#dispatcher = dispatcher;
    this.#registrations = registrations;
  }

  /** The queue has a consumer, or may have one on a node that has yet to attach. */
  isUsed(queue: string): boolean {
    return this.#dispatcher.countConsumers(queue).consumers > 0 || this.#awaited.hasRegistration(queue);
  }

  subscribe(attachedNode: AttachedNode, request: ConsumerRequest): void {
    if (attachedNode.consumers.has(request.consumer)) return;
    const consumer = this.#addConsumer(attachedNode, request);
    this.#startIfRegistered(attachedNode, consumer);
    this.#dispatcher.publishConsumerEvent(consumer, 'started');
  }

  unsubscribe(attachedNode: AttachedNode, key: ConsumerKey): void {
    const consumer = attachedNode.consumers.get(key);
    if (consumer === undefined) return;
    this.#dispatcher.unsubscribe(consumer);
    const registrations = this.#registrationsOf(consumer);
    this.#exclusive.delete(consumer);
    attachedNode.remove(consumer, registrations);
    for (const registration of registrations)
      if (!attachedNode.neededRegistrations.has(registration))
        this.#registrations.scheduleCheck(attachedNode, registration);
  }

  /** See `Dispatcher.drain`. */
  drain(attachedNode: AttachedNode, { type, consumer: key, held }: Drain): void {
    const consumer = attachedNode.consumers.get(key);
    if (consumer !== undefined) this.#dispatcher.drain(consumer, held, type);
  }

  /** See `InFlightMessages.release`. */
  release(attachedNode: AttachedNode, { type, consumer: key, positions }: Release): void {
    const consumer = attachedNode.consumers.get(key);
    consumer?.dispatch.inFlight.release(consumer, positions, type === 'withdraw');
  }

  /** See `InFlightMessages.handleUndeliverable`. */
  handleUndeliverable(attachedNode: AttachedNode, key: ConsumerKey, position: number): void {
    const consumer = attachedNode.consumers.get(key);
    consumer?.dispatch.inFlight.handleUndeliverable(consumer, position);
  }

  /** The log has applied a change of this registration. Starts the node's consumers that have waited for it. */
  handleRegistered(attachedNode: AttachedNode, registration: string): void {
    if (!attachedNode.isAttached || !this.#registrations.isSet(attachedNode, registration)) return;
    for (const consumer of this.#dispatcher.consumersOf(queueOfRegistration(registration))) {
      if (consumer.receiver === attachedNode) this.#startIfRegistered(attachedNode, consumer);
    }
  }

  /** Makes the node's consumers, and the messages that they hold, equal to its report. They receive nothing yet. */
  *restoreAll(attachedNode: AttachedNode, { consumers, isReady, leaseExpired }: ConsumerReport): Steps {
    const reported = new Set<ConsumerKey>();
    for (const request of consumers) {
      if (isReady(request)) reported.add(this.#restore(attachedNode, request, leaseExpired).key);
      yield 1;
    }
    for (const key of attachedNode.consumers.keys()) {
      if (!reported.has(key)) this.unsubscribe(attachedNode, key);
      yield reported.has(key) ? lookupCost : 1;
    }
  }

  /**
   * Starts the consumers of a node that has attached, and has those of its `registrations` removed that no consumer
   * needs. False: the node has detached meanwhile.
   */
  *startAll(attachedNode: AttachedNode, registrations: Iterable<string>): Steps<boolean> {
    for (const consumer of attachedNode.consumers.values()) {
      if (!attachedNode.isAttached) return false;
      this.#startIfRegistered(attachedNode, consumer);
      yield 2 * lookupCost;
    }
    for (const registration of registrations) {
      if (!attachedNode.isAttached) return false;
      const isUnused = !attachedNode.neededRegistrations.has(registration);
      if (isUnused) this.#registrations.scheduleCheck(attachedNode, registration);
      yield isUnused ? 1 : lookupCost;
    }
    return true;
  }

  /** Call it when the queues have stopped waiting for a node. Registers the consumers that were postponed. */
  *startPostponed(): Steps {
    for (const queue of [...this.#postponed]) {
      this.#postponed.delete(queue);
      for (const consumer of this.#dispatcher.consumersOf(queue)) {
        const { receiver } = consumer;
        if (receiver instanceof AttachedNode && receiver.isAttached) this.#startIfRegistered(receiver, consumer);
        yield lookupCost;
      }
    }
  }

  /** Removes the consumers of a node whose lease has expired. Their messages become ready again. */
  *removeAll(attachedNode: AttachedNode): Steps {
    for (const consumer of attachedNode.consumers.values()) {
      this.#exclusive.delete(consumer);
      this.#dispatcher.unsubscribe(consumer);
      yield 1;
    }
  }

  /** Restores the consumer with the messages that its node reports. It receives nothing yet. */
  #restore(attachedNode: AttachedNode, request: AttachedConsumer, leaseExpired: boolean): DispatchConsumer {
    const existing = attachedNode.consumers.get(request.consumer);
    const consumer = existing ?? this.#addConsumer(attachedNode, request);
    const positions = leaseExpired ? [] : request.held;
    if (existing !== undefined || positions.length > 0)
      consumer.dispatch.inFlight.replaceUnacknowledged(consumer, positions);
    // A node reports a consumer without a prefetch window if that consumer only waits for its last settlements.
    consumer.isClosing = request.prefetchMessages === 0;
    if (!isConditional(request))
      this.#awaited.noteReported(attachedNode.epoch, request.destination, consumer.attributes.selector);
    return consumer;
  }

  #addConsumer(attachedNode: AttachedNode, request: ConsumerRequest): DispatchConsumer {
    const consumer = this.#dispatcher.subscribe(attachedNode, request);
    if (consumer.attributes.exclusive) this.#exclusive.add(consumer);
    attachedNode.add(consumer, this.#registrationsOf(consumer));
    return consumer;
  }

  #registrationsOf(consumer: DispatchConsumer): readonly string[] {
    const { name } = consumer.dispatch.queue;
    return this.#exclusive.has(consumer) ? [name, exclusiveRegistrationOf(name)] : [name];
  }

  #startIfRegistered(attachedNode: AttachedNode, consumer: DispatchConsumer): void {
    const missing = this.#registrationsOf(consumer).filter(
      (registration) => !this.#registrations.isSet(attachedNode, registration),
    );
    consumer.pull?.noteRegistering(consumer, false);
    if (missing.length === 0) return consumer.dispatch.line.start(consumer);
    // Suppose that the queue's only consumer was at node a, which has not attached to this master, and a new consumer
    // subscribes at node b. That consumer gets no registration until the wait for a has ended. Otherwise, after another
    // change of master, the registrations of a and b would look as if both had shared the queue. That master would
    // deliver messages to b early, ahead of those that a holds.
    const { name } = consumer.dispatch.queue;
    if (this.#awaited.lacksReattachedConsumer(name)) return void this.#postponed.add(name);
    consumer.pull?.noteRegistering(consumer, true);
    for (const registration of missing) this.#registrations.scheduleCheck(attachedNode, registration);
  }
}

/**
 * True for the claim of a client-id, and for a declaration that applies only to some queues. Such a consumer, like one
 * with a selector, cannot stand in for the consumers of other nodes.
 */
function isConditional({ login, declaration }: ConsumerRequest): boolean {
  return login !== undefined || (declaration !== null && 'scope' in declaration && declaration.scope !== 'any');
}
