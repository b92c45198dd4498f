import { TurnBudget } from '@lockstep/kernel';
import type { Steps, TurnList } from '@lockstep/kernel';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { DispatchConsumer } from '../dispatch/queue-dispatch.ts';
import type { ProposalSequenceView } from '../../state/nodes/proposal-sequence-state.ts';
import type { AttachedConsumer, ConsumerKey, ConsumerRequest, NodeMessage } from '../../protocol/messages.ts';
import { AttachedNode } from './attached-node.ts';
import type { ConsumerMarks } from './consumer-marks.ts';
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

export interface AttachResult {
  readonly attachedNode: AttachedNode;
  readonly leaseExpired: boolean;
}

/** The marks do not change until their node has attached: a lease expiry replaces the object. */
type Awaited = Pick<ProposalSequenceView, 'node' | 'marks'>;

/** Knows the nodes that take part in a mastership, with their consumers, and those that have yet to attach. */
export class Attachments {
  /** Consumers of large attachments that may still be resumed in this turn of the event loop. */
  readonly turnBudget: TurnBudget = new TurnBudget(consumersPerTurn);
  readonly #dispatcher: Dispatcher;
  readonly #marks: ConsumerMarks;
  readonly #turns: TurnList<boolean>;
  readonly #deliveriesMax: number;
  readonly #attachedNodes = new Map<number, AttachedNode>();
  /**
   * Sequences by epoch whose nodes have yet to attach. Such a node may hold messages unknown to this mastership, have
   * clients with temporary queues, or subscribers whose topics other brokers must keep sending. Taken from the state when the mastership began.
   */
  readonly #awaited = new Map<number, Awaited>();
  /** Unfinished work that follows a node's attachment or the expiry of its lease, by node. */
  readonly #followUps = new Map<string, Steps>();

  constructor({ state, options, turns }: MasterPorts, dispatcher: Dispatcher, marks: ConsumerMarks) {
    const servingNodes = options.servingNodes();
    this.#turns = turns;
    this.#deliveriesMax = options.deliveriesMax;
    this.#dispatcher = dispatcher;
    this.#marks = marks;
    for (const { node, epoch, marks: queues, owners } of state.sequences.values()) {
      const mayHaveDemand = state.links.hasLinked && servingNodes.includes(node);
      if (queues.size + owners.size > 0 || mayHaveDemand) this.#awaited.set(epoch, { node, marks: queues });
    }
  }

  get awaited(): readonly string[] {
    return [...this.#awaited.values()].map(({ node }) => node);
  }

  /** Returns the awaited nodes for which the queue has to wait. */
  findAwaitedFor(queue: string): readonly string[] {
    return [...this.#awaited.values()].filter(({ marks }) => marks.has(queue)).map(({ node }) => node);
  }

  /** The queue has a consumer, or may have one on a node that has yet to attach. */
  isUsed(queue: string): boolean {
    return this.#dispatcher.countConsumers(queue).consumers > 0 || this.findAwaitedFor(queue).length > 0;
  }

  findNode(epoch: number): AttachedNode | undefined {
    return this.#attachedNodes.get(epoch);
  }

  /** A queue delivers nothing while a node that has not attached to this master may hold messages of it. */
  canDispatch(queue: string): boolean {
    if (this.#awaited.size === 0) return true;
    for (const { marks } of this.#awaited.values()) if (marks.has(queue)) return false;
    return true;
  }

  /**
   * Replaces the node's consumers with those of the message, except those that are not `isReady`. `leaseExpired`: the
   * messages that they report as held were not accepted. Null: a later turn has to continue, since there are many
   * consumers. They then hold their messages but receive nothing yet.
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
    this.#serveIfMarked(attachedNode, consumer);
    this.#dispatcher.publishConsumerEvent(consumer, 'started');
  }

  unsubscribe(attachedNode: AttachedNode, key: ConsumerKey): void {
    const consumer = attachedNode.consumers.get(key);
    if (consumer === undefined) return;
    this.#dispatcher.unsubscribe(consumer);
    if (attachedNode.remove(consumer)) this.#marks.scheduleCheck(attachedNode, consumer.queue.queue.name);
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

  /** Handles an applied mark of the node. */
  handleMarked(attachedNode: AttachedNode, queue: string): void {
    this.#marks.handleApplied(attachedNode, queue);
    // `#stopAwaiting` does not find a queue whose mark was removed before its step.
    if (this.#followUps.size > 0 || this.#awaited.size > 0) this.#dispatcher.resumeQueue(queue);
    if (!attachedNode.isAttached || !this.#marks.isSet(attachedNode, queue)) return;
    for (const consumer of this.#dispatcher.consumersOf(queue)) {
      if (consumer.receiver === attachedNode) consumer.queue.setServed(consumer, true);
    }
  }

  /** Makes the messages of the sequence's node ready again and removes its state, which is returned. */
  handleLeaseExpiry(epoch: number): AttachedNode | undefined {
    const attachedNode = this.#attachedNodes.get(epoch);
    if (attachedNode !== undefined) {
      this.#attachedNodes.delete(epoch);
      this.#marks.forget(attachedNode);
      attachedNode.detach();
    }
    const node = attachedNode?.node ?? this.#awaited.get(epoch)?.node;
    if (node !== undefined) this.#follow(node, this.#removeAll(attachedNode, epoch));
    return attachedNode;
  }

  /**
   * Runs steps within the turn's budget; true: they are done. New work may exceed the budget by as much again, so that a
   * node with few consumers does not wait for one with many.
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

  /** Queues that wait for the node go on waiting until all its consumers are served, so that none is passed over. */
  *#serveAll(attachedNode: AttachedNode, { epoch, marks }: ProposalSequenceView): Steps {
    for (const consumer of attachedNode.consumers.values()) {
      if (!attachedNode.isAttached) return;
      this.#serveIfMarked(attachedNode, consumer);
      yield 2 * lookupCost;
    }
    for (const queue of marks) {
      if (!attachedNode.isAttached) return;
      const isUnused = !attachedNode.queues.has(queue);
      if (isUnused) this.#marks.scheduleCheck(attachedNode, queue);
      yield isUnused ? 1 : lookupCost;
    }
    yield* this.#stopAwaiting(epoch);
  }

  *#removeAll(attachedNode: AttachedNode | undefined, epoch: number): Steps {
    for (const consumer of attachedNode?.consumers.values() ?? []) {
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
    return consumer;
  }

  #addConsumer(attachedNode: AttachedNode, request: ConsumerRequest): DispatchConsumer {
    const consumer = this.#dispatcher.subscribe(attachedNode, request);
    attachedNode.add(consumer);
    return consumer;
  }

  #serveIfMarked(attachedNode: AttachedNode, consumer: DispatchConsumer): void {
    const { name } = consumer.queue.queue;
    if (this.#marks.isSet(attachedNode, name)) consumer.queue.setServed(consumer, true);
    else this.#marks.scheduleCheck(attachedNode, name);
  }

  /** The messages of that sequence's node are known: its queues need not wait for it any longer. */
  *#stopAwaiting(epoch: number): Steps {
    const awaited = this.#awaited.get(epoch);
    if (awaited === undefined) return;
    this.#awaited.delete(epoch);
    for (const queue of awaited.marks) {
      this.#dispatcher.resumeQueue(queue);
      yield lookupCost;
    }
  }
}
