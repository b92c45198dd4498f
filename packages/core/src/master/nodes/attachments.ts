import { TurnBudget } from '@lockstep/kernel';
import type { Steps, TurnList } from '@lockstep/kernel';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { AttachedConsumer, ConsumerKey, ConsumerRequest, NodeMessage } from '../../protocol/messages.ts';
import { AttachedNode } from './attached-node.ts';
import type { AwaitedNodes } from './awaited-nodes.ts';
import { exclusiveRegistrationOf, queueOfRegistration } from './node-registrations.ts';
import type { NodeRegistrations } from './node-registrations.ts';
import type { MasterPorts } from '../master-ports.ts';

type Attach = Extract<NodeMessage, { type: 'attach' }>;
type Drain = Extract<NodeMessage, { type: 'drain' | 'drainWorker' }>;
type Release = Extract<NodeMessage, { type: 'release' | 'withdraw' }>;

/**
 * Consumers of attaching nodes resumed in one turn. This takes some 20 ms of CPU time in a new process, and less later.
 */
const consumersPerTurn = 500;
/** The cost of a step that only looks up a consumer or a queue, in consumers. */
const lookupCost = 0.125;
/** The key of follow-up work that concerns no single node. No node has this name. */
const noNode = '';

export interface AttachResult {
  readonly attachedNode: AttachedNode;
  readonly leaseExpired: boolean;
}

/** Knows the nodes that take part in a mastership, with their consumers, and those that have yet to attach. */
export class Attachments {
  /** Consumers of large attachments that may still be resumed in this turn of the event loop. */
  readonly turnBudget: TurnBudget = new TurnBudget(consumersPerTurn);
  readonly awaited: AwaitedNodes;
  readonly #dispatcher: Dispatcher;
  readonly #registrations: NodeRegistrations;
  readonly #turns: TurnList<boolean>;
  readonly #deliveriesMax: number;
  readonly #attachedNodes = new Map<number, AttachedNode>();
  /**
   * The consumers that have subscribed as exclusive ones. The attributes do not tell, because a draining consumer loses
   * the attribute `exclusive` while it still needs the exclusive registration.
   */
  readonly #exclusive = new Set<DispatchConsumer>();
  /**
   * The queues whose new consumers get their registrations only when the wait for an absent node has ended: see
   * `#startIfRegistered`.
   */
  readonly #unregistered = new Set<string>();
  /** Unfinished work that follows a node's attachment or the expiry of its lease, by node. */
  readonly #followUps = new Map<string, Steps>();

  constructor(
    { options, turns }: MasterPorts,
    awaited: AwaitedNodes,
    dispatcher: Dispatcher,
    registrations: NodeRegistrations,
  ) {
    this.awaited = awaited;
    this.#turns = turns;
    this.#deliveriesMax = options.deliveriesMax;
    this.#dispatcher = dispatcher;
    this.#registrations = registrations;
  }

  /** The queue has a consumer, or may have one on a node that has yet to attach. */
  isUsed(queue: string): boolean {
    return this.#dispatcher.countConsumers(queue).consumers > 0 || this.awaited.hasRegistration(queue);
  }

  findNode(epoch: number): AttachedNode | undefined {
    return this.#attachedNodes.get(epoch);
  }

  /** Call it when all awaited nodes are silent. Queues then deliver the messages that these nodes cannot hold. */
  beginEarlyDeliveries(): void {
    if (this.awaited.areSilent) return;
    this.awaited.areSilent = true;
    this.#follow(noNode, this.#resumeQueues(this.awaited.queuesWithReattachedConsumers));
  }

  /**
   * Replaces the node's consumers with those that its `attach` message lists, except the consumers that are not
   * `isReady`. In the result, `leaseExpired` means that the node's lease has expired while it was away, so its
   * consumers have lost the messages that it reports as held.
   *
   * Null: the node has many consumers, and the call must be repeated in a later turn. The consumers that are restored
   * so far hold their messages, but receive nothing yet.
   */
  attach(
    sequence: ProposalSequenceView,
    message: Attach,
    isReady: (request: AttachedConsumer) => boolean,
  ): AttachResult | null {
    if (this.#followUps.has(sequence.node)) return null;
    const attachedNode =
      this.#attachedNodes.get(sequence.epoch) ??
      new AttachedNode(sequence, this.#deliveriesMax, this.#dispatcher.timers);
    this.#attachedNodes.set(sequence.epoch, attachedNode);
    const leaseExpired = sequence.leaseExpiredAt > message.attachedAt;
    const { consumers } = message;
    const progress = attachedNode.attachProgress?.consumers === consumers ? attachedNode.attachProgress : null;
    const steps = progress?.steps ?? this.#replaceConsumers(attachedNode, consumers, isReady, leaseExpired);
    attachedNode.attachProgress = { consumers, steps };
    if (!this.#advance(steps, progress === null)) return null;
    attachedNode.attachProgress = null;
    attachedNode.isAttached = true;
    this.#follow(sequence.node, this.#serveAll(attachedNode, sequence));
    return { attachedNode, leaseExpired };
  }

  get hasWork(): boolean {
    return this.#followUps.size > 0;
  }

  /** Continues the work that follows attachments and lease expiries. */
  flush(): void {
    for (const [node, steps] of this.#followUps) if (this.#advance(steps, false)) this.#followUps.delete(node);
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
    if (consumer !== undefined) this.#dispatcher.drain(consumer, held, type === 'drainWorker');
  }

  /** See `QueueDispatch.release`. */
  release(attachedNode: AttachedNode, { type, consumer: key, positions }: Release): void {
    const consumer = attachedNode.consumers.get(key);
    consumer?.queue.release(consumer, positions, type === 'withdraw');
  }

  /** See `QueueDispatch.handleUndeliverable`. */
  handleUndeliverable(attachedNode: AttachedNode, key: ConsumerKey, position: number): void {
    const consumer = attachedNode.consumers.get(key);
    consumer?.queue.handleUndeliverable(consumer, position);
  }

  /** Handles an applied registration of the node. */
  handleRegistered(attachedNode: AttachedNode, registration: string): void {
    const queue = queueOfRegistration(registration);
    this.#registrations.handleApplied(attachedNode, registration);
    // `#stopAwaiting` resumes the queues of a node's registrations over several turns, and misses a queue whose registration is removed
    // in the meantime.
    if (this.#followUps.size > 0 || !this.awaited.isEmpty) this.#dispatcher.resumeQueue(queue);
    if (!attachedNode.isAttached || !this.#registrations.isSet(attachedNode, registration)) return;
    for (const consumer of this.#dispatcher.consumersOf(queue)) {
      if (consumer.receiver === attachedNode) this.#startIfRegistered(attachedNode, consumer);
    }
  }

  /**
   * Handles the lease expiry of the node with this epoch. The messages that its consumers held become ready again.
   * Removes and returns the master's state for the node.
   */
  handleLeaseExpiry(epoch: number): AttachedNode | undefined {
    const attachedNode = this.#attachedNodes.get(epoch);
    if (attachedNode !== undefined) {
      this.#attachedNodes.delete(epoch);
      this.#registrations.forget(attachedNode);
      attachedNode.detach();
    }
    const node = attachedNode?.node ?? this.awaited.find(epoch)?.node;
    if (node !== undefined) this.#follow(node, this.#removeAll(attachedNode, epoch));
    return attachedNode;
  }

  /**
   * Runs steps within the turn's budget; true: they are done. Work that has just begun (`isNew`) gets a whole budget of
   * its own, so that a node with few consumers does not wait for one with many.
   */
  #advance(steps: Steps, isNew: boolean): boolean {
    for (let allowance = isNew ? consumersPerTurn : 0; allowance > 0 || !this.turnBudget.isSpent;) {
      const step = steps.next();
      if (step.done === true) return true;
      allowance -= step.value;
      this.turnBudget.spend(step.value);
    }
    return false;
  }

  #follow(node: string, work: Steps): void {
    const earlier = this.#followUps.get(node) ?? [];
    const steps = (function* (): Steps {
      yield* earlier;
      yield* work;
    })();
    if (this.#advance(steps, true)) return void this.#followUps.delete(node);
    this.#followUps.set(node, steps);
    this.#turns.add(this);
  }

  *#replaceConsumers(
    attachedNode: AttachedNode,
    consumers: readonly AttachedConsumer[],
    isReady: (request: AttachedConsumer) => boolean,
    leaseExpired: boolean,
  ): Steps {
    const reported = new Set<ConsumerKey>();
    for (const request of consumers) {
      if (isReady(request)) reported.add(this.#resume(attachedNode, request, leaseExpired).key);
      yield 1;
    }
    for (const key of attachedNode.consumers.keys()) {
      if (!reported.has(key)) this.unsubscribe(attachedNode, key);
      yield reported.has(key) ? lookupCost : 1;
    }
  }

  /**
   * Starts the deliveries to the consumers of a node that has attached. The queues that wait for the node resume only
   * after all its consumers are served, so that no consumer is passed over.
   */
  *#serveAll(attachedNode: AttachedNode, { epoch, registrations }: ProposalSequenceView): Steps {
    for (const consumer of attachedNode.consumers.values()) {
      if (!attachedNode.isAttached) return;
      this.#startIfRegistered(attachedNode, consumer);
      yield 2 * lookupCost;
    }
    for (const registration of registrations) {
      if (!attachedNode.isAttached) return;
      const isUnused = !attachedNode.neededRegistrations.has(registration);
      if (isUnused) this.#registrations.scheduleCheck(attachedNode, registration);
      yield isUnused ? 1 : lookupCost;
    }
    yield* this.#stopAwaiting(epoch);
  }

  *#removeAll(attachedNode: AttachedNode | undefined, epoch: number): Steps {
    for (const consumer of attachedNode?.consumers.values() ?? []) {
      this.#exclusive.delete(consumer);
      this.#dispatcher.unsubscribe(consumer);
      yield 1;
    }
    yield* this.#stopAwaiting(epoch);
  }

  /** Restores the consumer with the messages that its node reports. It receives nothing yet. */
  #resume(attachedNode: AttachedNode, request: AttachedConsumer, leaseExpired: boolean): DispatchConsumer {
    const existing = attachedNode.consumers.get(request.consumer);
    const consumer = existing ?? this.#addConsumer(attachedNode, request);
    const positions = leaseExpired ? [] : request.held;
    if (existing !== undefined || positions.length > 0) consumer.queue.replaceUnacknowledged(consumer, positions);
    consumer.isClosing = request.prefetchMessages === 0;
    this.awaited.noteReported(attachedNode.epoch, request.destination, consumer.attributes.selector);
    return consumer;
  }

  #addConsumer(attachedNode: AttachedNode, request: ConsumerRequest): DispatchConsumer {
    const consumer = this.#dispatcher.subscribe(attachedNode, request);
    if (consumer.attributes.exclusive) this.#exclusive.add(consumer);
    attachedNode.add(consumer, this.#registrationsOf(consumer));
    return consumer;
  }

  #registrationsOf(consumer: DispatchConsumer): readonly string[] {
    const { name } = consumer.queue.queue;
    return this.#exclusive.has(consumer) ? [name, exclusiveRegistrationOf(name)] : [name];
  }

  #startIfRegistered(attachedNode: AttachedNode, consumer: DispatchConsumer): void {
    const missing = this.#registrationsOf(consumer).filter(
      (registration) => !this.#registrations.isSet(attachedNode, registration),
    );
    if (missing.length === 0) return consumer.queue.startDeliveries(consumer);
    // Suppose that the queue's only consumer was at node a, which has not attached to this master, and a new consumer
    // subscribes at node b. That consumer gets no registration until the wait for a has ended. Otherwise, after another change
    // of master, the registrations of a and b would look as if both had shared the queue. That master would deliver messages to
    // b early, ahead of those that a holds.
    const { name } = consumer.queue.queue;
    if (this.awaited.lacksReattachedConsumer(name)) return void this.#unregistered.add(name);
    for (const registration of missing) this.#registrations.scheduleCheck(attachedNode, registration);
  }

  /**
   * The node with this epoch has reported which messages it holds, or its lease has expired. The queues that it has
   * marked stop waiting for it.
   */
  *#stopAwaiting(epoch: number): Steps {
    const awaited = this.awaited.find(epoch);
    if (awaited === undefined) return;
    this.awaited.delete(epoch);
    yield* this.#resumeQueues(awaited.registrations);
    for (const queue of [...this.#unregistered]) {
      this.#unregistered.delete(queue);
      for (const consumer of this.#dispatcher.consumersOf(queue)) {
        const { receiver } = consumer;
        if (receiver instanceof AttachedNode && receiver.isAttached) this.#startIfRegistered(receiver, consumer);
        yield lookupCost;
      }
    }
  }

  *#resumeQueues(queues: Iterable<string>): Steps {
    for (const queue of queues) {
      this.#dispatcher.resumeQueue(queue);
      yield lookupCost;
    }
  }
}
